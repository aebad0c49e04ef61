//! Follows values through the templates of parameters and action chains, which read variables by their names.

use model::Object;
use model::origin::Marks;
use serde_json::Value;

use super::{Inputs, Read, Syntax, Template};
use crate::jinja::{Context, is_template};
use crate::variables::Overlay;

struct Named<'a> {
    context: &'a Context<'a>,
    marks: &'a dyn Fn(Option<&str>) -> Marks,
}

impl Inputs for Named<'_> {
    fn marks(&self, read: &Read) -> Marks {
        match read.name.as_str() {
            Read::ANYTHING => (self.marks)(None).processed(),
            name => (self.marks)(Some(name)).at(&read.path),
        }
    }

    fn evaluate_jinja(&self, expression: &str, locals: &Object) -> Option<Value> {
        let vars = Overlay { front: locals, outer: self.context.vars };
        crate::render(&format!("{{{{ {expression} }}}}").into(), &Context { vars: &vars, keys: self.context.keys }).ok()
    }
}

/// Returns the marks of `rendered`, which is the result of rendering `template`. The callback `marks` returns the marks
/// of the named variable, or of all variables if it gets `None`.
pub fn trace_rendered(
    template: &Value,
    rendered: &Value,
    context: &Context<'_>,
    marks: &dyn Fn(Option<&str>) -> Marks,
) -> Marks {
    let inputs = Named { context, marks };
    // A block can span the strings of a list or mapping.
    let has_blocks = !template.is_string() && model::has_text(template, &|text| text.contains("{%"));
    let located = if has_blocks { None } else { locate(template, rendered, &inputs) };
    located
        .unwrap_or_else(|| Template::parse(&template.to_string(), Syntax::Jinja).bound(&inputs))
        .bounded(Some(rendered))
}

fn locate(template: &Value, rendered: &Value, inputs: &Named<'_>) -> Option<Marks> {
    match (template, rendered) {
        (Value::String(text), _) if is_template(text) => {
            Some(Template::parse(text, Syntax::Jinja).trace(Some(rendered), inputs))
        }
        (Value::Array(templates), Value::Array(items)) if templates.len() == items.len() => {
            let of_item =
                |(at, (template, item)): (usize, _)| Some(locate(template, item, inputs)?.under(&at.to_string()));
            templates.iter().zip(items).enumerate().map(of_item).collect()
        }
        (Value::Object(templates), Value::Object(fields)) if templates.len() == fields.len() => {
            let of_field =
                |(name, template): (&String, _)| Some(locate(template, fields.get(name)?, inputs)?.under(name));
            templates.iter().map(of_field).collect()
        }
        (Value::Array(_) | Value::Object(_), _) => None,
        _ => Some(Marks::default()),
    }
}
