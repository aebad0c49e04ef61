//! Parameters of an execution: rendered in dependency order, then cast by their schemas.
//!
//! [`render_request`] applies when an execution is requested, [`render_final`] when it starts. Both build a graph of the
//! context's variables and the parameters; a parameter whose value or default is a template depends on the names in it.
//! If there is no template, they skip the graph.

mod cast;
mod fragments;
mod graph;
mod hosts;

use std::collections::BTreeSet;

use model::execution::TemplateFragment;
use model::origin::{Composition, Marks, MarksByName, Origins};
use model::{ConfigDuration, Object};
use serde_json::Value;

use crate::jinja::Context;
use crate::jinja::engine::compile;
use graph::{Graph, is_immutable};

pub use crate::error::ParamError;
pub use cast::{CastError, cast, takes_structures};
pub use graph::has_template;
pub use hosts::join_hosts;

/// Parameters of an execution, split for the runner as in StackStorm.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct FinalParameters {
    /// Parameters that the runner's schema names.
    pub runner: Object,
    /// Parameters that only the action's schema names.
    pub action: Object,
    /// The parts of both that users whom roles limit have chosen.
    pub marks: MarksByName,
}

impl FinalParameters {
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.runner.get(name).or_else(|| self.action.get(name))
    }
}

/// Schemas of an action's parameters, and of its runner's.
pub type Schemas<'s> = [&'s Object; 2];

/// Parameters of a request.
#[derive(Debug, Clone, Copy)]
pub struct GivenParameters<'a> {
    pub values: &'a Object,
    /// Set if they are rendered already: then only defaults are templates.
    pub is_rendered: bool,
    /// Parameters that may contain untrusted text. Only their `fragments` are templates.
    pub untrusted: &'a BTreeSet<String>,
    pub fragments: &'a [TemplateFragment],
    /// The marks of the parameters, and of the variables of the context.
    pub marks: &'a MarksByName,
    /// Variables of the context that may contain untrusted text.
    pub untrusted_variables: &'a [&'a str],
    /// Set if missing keys are errors in their templates. For defaults, the context's keys decide that.
    pub requires_keys: bool,
    /// Numeric parameters whose templates may yield a duration such as `2h`, with their units in seconds.
    pub durations: &'a [(&'a str, u64)],
}

impl<'a> GivenParameters<'a> {
    /// Creates parameters without untrusted text.
    pub fn new(values: &'a Object, is_rendered: bool) -> Self {
        static NONE: BTreeSet<String> = BTreeSet::new();
        static UNMARKED: MarksByName = MarksByName::new();
        Self {
            values,
            is_rendered,
            untrusted: &NONE,
            fragments: &[],
            marks: &UNMARKED,
            untrusted_variables: &[],
            requires_keys: false,
            durations: &[],
        }
    }

    fn is_template(&self, name: &str, value: &Value) -> bool {
        !self.is_rendered
            && (!self.untrusted.contains(name) || self.fragments_of(name).next().is_some())
            && has_template(value)
    }

    fn fragments_of(self, name: &str) -> impl Iterator<Item = &'a TemplateFragment> {
        self.fragments.iter().filter(move |fragment| fragment.path.first().is_some_and(|first| first == name))
    }

    /// Returns the names of the parameters that are templates.
    pub fn templates(&self) -> impl Iterator<Item = &String> {
        self.values.iter().filter(|(name, value)| self.is_template(name, value)).map(|(name, _)| name)
    }
}

/// Rendered parameters.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LiveParameters {
    pub values: Object,
    /// The untrusted parameters include defaults that `values` lacks.
    pub origins: Origins,
}

/// Returns `true` if a template may read a variable that `is_selected` accepts.
pub fn reads_variable(template: &str, is_selected: impl Fn(&str) -> bool) -> bool {
    // What can't be compiled isn't rendered.
    crate::is_template(template)
        && compile(template, false).is_ok_and(|compiled| compiled.names.iter().any(|name| is_selected(name)))
}

/// Renders and casts the parameters given in a request (StackStorm's "live" parameters). Defaults of other parameters
/// are added only if they are templates, so that the rendered values are validated too. `context.vars` holds
/// `action_context`, `config_context` and all other variables that templates may use.
pub fn render_request(
    schemas: Schemas<'_>,
    given: GivenParameters<'_>,
    context: &Context<'_>,
) -> Result<LiveParameters, ParamError> {
    let LiveParameters { values: mut resolved, mut origins } = resolve(schemas, given, context)?;
    let (durations, given) = (given.durations, given.values);
    origins.untrusted.retain(|name| given.contains_key(name) || schemas.iter().any(|schema| schema.contains_key(name)));
    let templates = schemas.iter().flat_map(|schema| schema.iter()).filter(|(name, schema)| {
        schema.get("default").is_some_and(has_template) && !is_immutable(schema) && !given.contains_key(*name)
    });
    let mut live = Object::new();
    for name in given.keys().chain(templates.map(|(name, _)| name)) {
        if let Some(value) = resolved.remove(name) {
            live.insert(name.clone(), cast_marked(name, value, schemas, durations, &mut origins.marks)?);
        }
    }
    origins.marks.retain(|name, _| live.contains_key(name));
    Ok(LiveParameters { values: live, origins })
}

/// Returns the given parameters that are templates, rendered but not cast. Defaults are rendered only if these use them.
/// So the templates of a caller can have another context than the defaults.
pub fn render_templates(
    schemas: Schemas<'_>,
    given: GivenParameters<'_>,
    context: &Context<'_>,
) -> Result<LiveParameters, ParamError> {
    let is_fixed = |name: &String| schemas.iter().any(|schema| schema.get(name).is_some_and(is_immutable));
    let names: Vec<&String> = given.templates().filter(|name| !is_fixed(name)).collect();
    let mut rendered = Graph::new(schemas, given, context)?.resolve(Some(&names))?;
    rendered.values.retain(|name, _| names.contains(&name));
    rendered.origins.marks.retain(|name, _| names.contains(&name));
    Ok(rendered)
}

/// Like [`render_request`], for parameters without untrusted text.
pub fn render_live(
    schemas: Schemas<'_>,
    given: &Object,
    is_rendered: bool,
    context: &Context<'_>,
) -> Result<Object, ParamError> {
    render_request(schemas, GivenParameters::new(given, is_rendered), context).map(|live| live.values)
}

/// Completes the parameters when an execution starts: adds defaults (null where there is none), renders these, casts
/// all values and splits them. Values in `live` are not rendered again.
pub fn render_final(schemas: Schemas<'_>, live: &Object, context: &Context<'_>) -> Result<FinalParameters, ParamError> {
    complete(schemas, GivenParameters::new(live, true), context)
}

/// Like [`render_final`], for rendered parameters with their durations and marks.
pub fn complete(
    schemas: Schemas<'_>,
    live: GivenParameters<'_>,
    context: &Context<'_>,
) -> Result<FinalParameters, ParamError> {
    let [action_schema, runner_schema] = schemas;
    let mut result = FinalParameters::default();
    let LiveParameters { values, mut origins } = resolve(schemas, live, context)?;
    for (name, value) in values {
        let side = if runner_schema.contains_key(&name) {
            &mut result.runner
        } else if action_schema.contains_key(&name) {
            &mut result.action
        } else {
            continue;
        };
        let value = cast_marked(&name, value, schemas, live.durations, &mut origins.marks)?;
        side.insert(name, value);
    }
    origins.marks.retain(|name, _| result.get(name).is_some());
    result.marks = origins.marks;
    Ok(result)
}

/// Returns `true` if a default or a given parameter is a template. Otherwise rendering doesn't read its context.
pub fn needs_context(schemas: Schemas<'_>, given: GivenParameters<'_>) -> bool {
    let mut defaults = schemas.iter().flat_map(|schema| schema.values()).filter_map(|schema| schema.get("default"));
    defaults.any(has_template) || given.templates().next().is_some()
}

/// Returns the given parameters and all defaults, rendered. Defaults replace
/// null, and whatever is given for an immutable parameter.
fn resolve(
    schemas: Schemas<'_>,
    given: GivenParameters<'_>,
    context: &Context<'_>,
) -> Result<LiveParameters, ParamError> {
    if needs_context(schemas, given) {
        return Graph::new(schemas, given, context)?.resolve(None);
    }
    let mut resolved = given.values.clone();
    let mut origins = Origins::of_untrusted(given.untrusted.iter().cloned());
    for (name, marks) in given.marks {
        let is_fixed = schemas.iter().any(|schemas| schemas.get(name).is_some_and(is_immutable));
        if let Some(value) = resolved.get(name).filter(|_| !is_fixed) {
            permitted(marks.clone(), name, value, schemas).add_to(&mut origins.marks, name);
        }
    }
    for (name, schema) in schemas.iter().flat_map(|schema| schema.iter()) {
        if resolved.get(name).is_none_or(Value::is_null) || is_immutable(schema) {
            resolved.insert(name.clone(), schema.get("default").cloned().unwrap_or_default());
        }
    }
    Ok(LiveParameters { values: resolved, origins })
}

/// Applies what the schemas of a parameter permit to the marks of its value.
pub fn permitted(marks: Marks, name: &str, value: &Value, [action, runner]: Schemas<'_>) -> Marks {
    marks.permitted(action.get(name).or_else(|| runner.get(name)).unwrap_or(&Value::Null), value)
}

/// Casts a parameter, and adapts its marks.
fn cast_marked(
    name: &str,
    value: Value,
    schemas: Schemas<'_>,
    durations: &[(&str, u64)],
    all: &mut MarksByName,
) -> Result<Value, ParamError> {
    let Some(marks) = all.remove(name) else { return cast_parameter(name, value, schemas, durations) };
    let cast = cast_parameter(name, value.clone(), schemas, durations)?;
    let joined = || Composition::joined(value.as_array()?, &marks, ",", &Marks::default()).into_marks(cast.as_str()?);
    let marks = if cast == value { marks } else { joined().unwrap_or_else(|| marks.changed(Some(&value))) };
    permitted(marks.bounded(Some(&cast)), name, &cast, schemas).add_to(all, name);
    Ok(cast)
}

fn cast_parameter(
    name: &str,
    value: Value,
    [action, runner]: Schemas<'_>,
    durations: &[(&str, u64)],
) -> Result<Value, ParamError> {
    let schema = runner.get(name).or_else(|| action.get(name));
    if (value.is_object() || value.is_array()) && schema.is_some_and(takes_structures) {
        return Ok(value);
    }
    let kind = schema.and_then(|schema| schema.get("type")).and_then(Value::as_str);
    if let Some((_, unit)) = durations.iter().find(|(known, _)| *known == name)
        && let Some(Ok(ConfigDuration(duration))) = value.as_str().map(str::parse::<ConfigDuration>)
    {
        let number = duration.as_secs_f64() / *unit as f64;
        match kind {
            Some("integer") => return Ok((number.ceil() as u64).into()),
            Some("number") => return Ok(number.into()),
            _ => {}
        }
    }
    cast(join_hosts(name, value, runner), kind).map_err(|reason| {
        let text = format!("{reason} (parameter \"{name}\" of type {})", kind.unwrap_or("string"));
        ParamError::Cast { parameter: name.to_owned(), text }
    })
}

#[cfg(test)]
mod tests;
