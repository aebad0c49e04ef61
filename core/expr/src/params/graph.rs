//! Dependency graph of variables and parameters, and its evaluation in order.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, LazyLock};

use fancy_regex::Regex;
use model::origin::{Marks, MarksByName, Origins};
use model::{Json, Object};
use petgraph::Incoming;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{Dfs, Reversed, Walker};
use pycompat::json::dumps;
use serde_json::Value;

use super::fragments::Fragments;
use super::{GivenParameters, LiveParameters, permitted};
use crate::error::{ParamError, RawEvalError, RenderError};
use crate::jinja::engine::{Compiled, compile, is_global};
use crate::jinja::unparsed::as_unparsed;
use crate::jinja::{Context, nested};
use crate::keys::PackKeys;
use crate::origin::trace_rendered;
use crate::variables::{Data, Overlay};

struct Node<'v> {
    name: String,
    value: Option<Data<'v>>,
    /// Takes precedence over the value.
    template: Option<Template<'v>>,
    /// Set if it may contain untrusted text.
    is_untrusted: bool,
    /// Set if its template is a default, and not the caller's.
    is_default: bool,
    /// The marks of what was given.
    marks: Marks,
}

impl Node<'_> {
    /// Returns the marks of its rendered value. `known` has those of the variables that it uses.
    fn trace(&self, value: &Value, context: &Context<'_>, known: &MarksByName) -> Marks {
        let marks_of = |name: Option<&str>| match name {
            Some(name) => known.get(name).cloned().unwrap_or_default(),
            None => known.values().cloned().collect(),
        };
        match &self.template {
            None => self.marks.clone(),
            Some(Template::Text(_, source) | Template::Container(_, source)) => {
                Marks::from_iter([self.marks.clone().changed(None), trace_rendered(source, value, context, &marks_of)])
            }
            Some(Template::Fragments(fragments)) => fragments.trace(&self.marks, value, context, &marks_of),
        }
    }
}

enum Template<'v> {
    /// With its source.
    Text(Arc<Compiled>, &'v Value),
    /// The template compiled from the JSON of a list or object, and the original list or object.
    Container(Arc<Compiled>, &'v Value),
    Fragments(Fragments<'v>),
}

/// Variables and parameters in the order of their appearance, with edges to those that use them.
pub(super) struct Graph<'v> {
    context: &'v Context<'v>,
    schemas: [&'v Object; 2],
    given: GivenParameters<'v>,
    nodes: DiGraph<Node<'v>, ()>,
    index: HashMap<String, NodeIndex>,
    /// Names of global functions in templates, with the node that uses them: a parameter of that name takes precedence.
    optional: Vec<(String, NodeIndex)>,
}

impl<'v> Graph<'v> {
    pub(super) fn new(
        schemas: [&'v Object; 2],
        given: GivenParameters<'v>,
        context: &'v Context<'v>,
    ) -> Result<Self, ParamError> {
        let mut graph =
            Self { context, schemas, given, nodes: DiGraph::new(), index: HashMap::new(), optional: Vec::new() };
        for (name, value) in context.vars.iter() {
            graph.add_value(name, value);
        }
        for (name, value) in given.values {
            if !given.is_template(name, value) {
                graph.add_value(name, value);
            } else if given.untrusted.contains(name) {
                let scopes = [given.values, schemas[0], schemas[1]];
                let is_defined = |used: &str| {
                    used != name
                        && (is_global(used)
                            || used == "st2kv"
                            || context.vars.get(used).is_some()
                            || scopes.iter().any(|scope| scope.contains_key(used)))
                };
                let fragments = Fragments::compile(value, given.fragments_of(name), is_defined);
                let node = graph.add_uses(name, fragments.names());
                graph.nodes[node].value = Some(value.into());
                graph.nodes[node].template = Some(Template::Fragments(fragments));
            } else {
                graph.add(name, value)?;
            }
        }
        graph.add_defaults(schemas)?;
        for name in given.untrusted.iter().map(String::as_str).chain(given.untrusted_variables.iter().copied()) {
            if let Some(node) = graph.index.get(name) {
                graph.nodes[*node].is_untrusted = true;
            }
        }
        Ok(graph)
    }

    fn node(&mut self, name: &str) -> NodeIndex {
        if let Some(node) = self.index.get(name) {
            return *node;
        }
        let node = self.nodes.add_node(Node {
            name: name.to_owned(),
            value: None,
            template: None,
            is_untrusted: false,
            is_default: false,
            marks: self.given.marks.get(name).cloned().unwrap_or_default(),
        });
        self.index.insert(name.to_owned(), node);
        node
    }

    fn add_value(&mut self, name: &str, value: impl Into<Data<'v>>) {
        let node = self.node(name);
        self.nodes[node].value = Some(value.into());
    }

    /// Adds a value, or a template with its dependencies. Text with a syntax error is a plain value. A parameter can read
    /// the variable that it hides, as in `item: "{{ item }}"`.
    fn add(&mut self, name: &str, value: &'v Value) -> Result<(), ParamError> {
        if !has_template(value) {
            self.add_value(name, value);
            return Ok(());
        }
        let compiled = match value {
            Value::String(text) if self.is_parsed(name) => nested::compile(text),
            Value::String(text) => compile(text, false),
            // An expression that inserts the value as JSON keeps its type.
            container => nested::compile(&with_typed_insertions(&dumps(container))),
        };
        if matches!(compiled, Err(RenderError::Syntax(_))) {
            self.add_value(name, value);
            return Ok(());
        }
        let compiled = compiled.map_err(|error| failed(name, &error))?;
        let node = self.add_uses(name, compiled.names.iter());
        self.nodes[node].template = Some(if value.is_string() {
            Template::Text(compiled, value)
        } else {
            Template::Container(compiled, value)
        });
        Ok(())
    }

    /// Returns `true` if the text of a parameter is cast to a list or mapping.
    fn is_parsed(&self, name: &str) -> bool {
        let schema = self.schemas.iter().rev().find_map(|schemas| schemas.get(name));
        matches!(schema.and_then(|schema| schema["type"].as_str()), Some("array" | "object"))
    }

    /// Adds a node that depends on these names.
    fn add_uses<'n>(&mut self, name: &str, names: impl Iterator<Item = &'n String>) -> NodeIndex {
        let node = self.node(name);
        for used in names {
            if is_global(used) {
                self.optional.push((used.clone(), node));
            } else if used != "st2kv" && !(used == name && self.context.vars.get(name).is_some()) {
                let source = self.node(used);
                self.nodes.update_edge(source, node, ());
            }
        }
        node
    }

    /// Adds the defaults of parameters that are missing, null or immutable. As in StackStorm, a default that is a
    /// template also replaces a template of the caller, while a plain default doesn't.
    fn add_defaults(&mut self, schemas: [&'v Object; 2]) -> Result<(), ParamError> {
        for (name, schema) in schemas.iter().flat_map(|schema| schema.iter()) {
            let present = self.index.get(name).copied();
            let value = present.and_then(|node| self.nodes[node].value);
            if value.is_none_or(Data::is_null) || is_immutable(schema) {
                if let Some(node) = present.filter(|_| is_immutable(schema)) {
                    self.nodes[node].template = None;
                }
                let default = schema.get("default").unwrap_or(&Value::Null);
                self.add(name, default)?;
                let node = self.node(name);
                self.nodes[node].is_default |= has_template(default);
                if self.nodes[node].is_default || self.nodes[node].template.is_none() {
                    self.nodes[node].marks = Marks::default();
                }
            }
        }
        Ok(())
    }

    /// Returns the named nodes, and all that they use.
    fn used_by(&self, names: &[&String]) -> HashSet<NodeIndex> {
        let mut search = Dfs::empty(Reversed(&self.nodes));
        search.stack.extend(names.iter().filter_map(|name| self.index.get(*name)));
        search.iter(Reversed(&self.nodes)).collect()
    }

    /// Returns the values of all parameters, or `only` of some and those that they use. Fails if a dependency is missing or
    /// cyclic, or a template can't be rendered.
    pub(super) fn resolve(mut self, only: Option<&[&String]>) -> Result<LiveParameters, ParamError> {
        if let Some(missing) = self.nodes.node_weights().find(|node| node.value.is_none() && node.template.is_none()) {
            return Err(ParamError::Invalid(format!("Dependency unsatisfied in variable \"{}\"", missing.name)));
        }
        for (name, user) in &self.optional {
            if let Some(source) = self.index.get(name).filter(|source| *source != user) {
                self.nodes.update_edge(*source, *user, ());
            }
        }
        // Nodes that use each other are in one group, which follows those that it uses.
        let mut groups = kosaraju_scc(&self.nodes);
        groups.reverse();
        let is_cyclic = |group: &&Vec<NodeIndex>| group.len() > 1 || self.nodes.contains_edge(group[0], group[0]);
        let first = |group: &Vec<NodeIndex>| group.iter().min().map(|node| self.nodes[*node].name.as_str());
        let cyclic: BTreeSet<&str> = groups.iter().filter(is_cyclic).filter_map(first).collect();
        if !cyclic.is_empty() {
            return Err(ParamError::Invalid(format!(
                "Cyclic dependency found in the following variables: {}. Likely the variable is referencing itself",
                cyclic.into_iter().collect::<Vec<_>>().join(", ")
            )));
        }
        let mut resolved = Object::new();
        let mut origins = Origins { untrusted: BTreeSet::new(), marks: self.given.marks.clone() };
        let wanted = only.map(|names| self.used_by(names));
        for node in
            groups.into_iter().flatten().filter(|node| wanted.as_ref().is_none_or(|wanted| wanted.contains(node)))
        {
            if self.nodes.neighbors_directed(node, Incoming).any(|used| self.nodes[used].is_untrusted) {
                self.nodes[node].is_untrusted = true;
            }
            let Node { name, value, template, is_untrusted, is_default, .. } = &self.nodes[node];
            if *is_untrusted {
                origins.untrusted.insert(name.clone());
            }
            if !self.given.values.contains_key(name) && !self.schemas.iter().any(|schemas| schemas.contains_key(name)) {
                continue;
            }
            // A large variable that only shares its name with a parameter, as `trigger` does in `core.inject_trigger`.
            if template.is_none() && matches!(value, Some(Data::Unparsed(_))) {
                continue;
            }
            let are_required = if *is_default { self.context.keys.requires_keys() } else { self.given.requires_keys };
            let context = Context {
                vars: &Overlay { front: &resolved, outer: self.context.vars },
                keys: &PackKeys { keys: self.context.keys, are_required },
            };
            let limit = |limit: budget::LimitExceeded| RenderError::from(RawEvalError::from(limit));
            let value = match (self.large_data(node, &context), template) {
                (Some(data), _) => data.charged_value().map_err(limit),
                (None, Some(template)) => render(template, &context),
                (None, None) => value.map_or(Ok(Value::Null), Data::to_value).map_err(limit),
            };
            let explain = |error| if are_required { self.name_missing_setting(node, error) } else { error };
            let value = value.map_err(|error| failed(name, &explain(error)))?;
            if !origins.marks.is_empty() {
                let marks = self.nodes[node].trace(&value, &context, &origins.marks);
                origins.marks.remove(name);
                permitted(marks, name, &value, self.schemas).add_to(&mut origins.marks, name);
            }
            resolved.insert(name.clone(), value);
        }
        Ok(LiveParameters { values: resolved, origins })
    }

    /// Replaces Jinja's message about a missing attribute, if that is a setting.
    fn name_missing_setting(&self, node: NodeIndex, error: RenderError) -> RenderError {
        let Some(Template::Text(compiled, _) | Template::Container(compiled, _)) = &self.nodes[node].template else {
            return error;
        };
        let text = error.to_string();
        let attribute = text.strip_prefix("'dict object' has no attribute '").and_then(|rest| rest.strip_suffix('\''));
        let is_missing = |name: &&str| {
            compiled.written.contains(&format!("config_context.{name}"))
                && matches!(self.context.vars.get("config_context"), Some(Data::Parsed(all)) if all.get(name).is_none())
        };
        attribute.filter(is_missing).map_or(error, |name| {
            RenderError::Template(format!(
                "The setting '{name}' is missing from the configuration of the action's pack, or may not be read here. \
                 Set it, or write | default('VALUE') after its name."
            ))
        })
    }

    /// Returns the large list or mapping that a template only passes on, if its text would just be cast back.
    fn large_data(&self, node: NodeIndex, context: &Context<'_>) -> Option<Json> {
        let Node { name, template: Some(Template::Text(compiled, source)), .. } = &self.nodes[node] else {
            return None;
        };
        let is_large = |used: &String| matches!(context.vars.get(used), Some(Data::Unparsed(_)));
        // Other templates see its text.
        let is_used = self.nodes.neighbors(node).next().is_some();
        if !self.is_parsed(name) || is_used || !compiled.names.iter().any(is_large) {
            return None;
        }
        let typed = compile(source.as_str()?, true).ok()?;
        let value = budget::Budget::transient(|| context.with(|variables| typed.value(variables))).ok()?;
        as_unparsed(&value).cloned()
    }
}

/// The string `"{{name}}"` in JSON, with the character before it. StackStorm's pattern has the range `A-z`, too, which
/// includes the characters between `Z` and `a`.
#[expect(clippy::expect_used, reason = "a constant pattern, compiled by every test")]
static INSERTION: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"([\[{ ])"\{\{([A-z0-9-]+)\}\}""#).expect("valid"));

fn with_typed_insertions(json: &str) -> Cow<'_, str> {
    INSERTION.replace_all(json, "${1}{{$2 | to_complex}}")
}

fn render(template: &Template<'_>, context: &Context<'_>) -> Result<Value, RenderError> {
    match template {
        Template::Text(compiled, _) => context.with(|variables| compiled.text(variables)).map(Value::String),
        Template::Container(compiled, _) => nested::render(compiled, context),
        Template::Fragments(fragments) => fragments.render(context),
    }
}

fn failed(name: &str, error: &RenderError) -> ParamError {
    ParamError::Invalid(format!("Failed to render parameter \"{name}\": {error}"))
}

pub(super) fn is_immutable(schema: &Value) -> bool {
    schema.get("immutable") == Some(&Value::Bool(true))
}

/// Returns `true` if a text in the value, or a key, contains `{{` or `{%`.
pub fn has_template(value: &Value) -> bool {
    let has_tag = |text: &str| text.contains("{{") || text.contains("{%");
    match value {
        Value::String(text) => has_tag(text),
        Value::Array(items) => items.iter().any(has_template),
        Value::Object(fields) => fields.iter().any(|(name, field)| has_tag(name) || has_template(field)),
        _ => false,
    }
}
