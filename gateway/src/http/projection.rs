//! The choice of attributes: `include_attributes` and `exclude_attributes`.

use api::list::AttributeQuery;
use model::resource::to_object;
use model::{Object, Resource, Versioned};
use serde::Serialize;
use serde_json::Value;

use super::response::to_json;
use super::{ApiError, RequestContext, Response, Result};

/// Rules for the attributes that a request can choose. It can include those of the endpoint's response type.
#[derive(Debug, PartialEq)]
pub struct Attributes {
    /// Any name can be included.
    pub accepts_any: bool,
    /// Further names that can be included: StackStorm has them, and this response doesn't.
    pub also_accepted: &'static [&'static str],
    pub excludable: &'static [&'static str],
    /// Shown whatever the request chooses, as `id` is.
    pub mandatory: &'static [&'static str],
    /// Objects of which a request can choose parts, with dotted names; other objects are shown whole.
    pub cut: &'static [&'static str],
}

impl Attributes {
    pub const DEFAULT: Self =
        Self { accepts_any: false, also_accepted: &[], excludable: &[], mandatory: &[], cut: &[] };
    /// For resources that always show their ref.
    pub const WITH_REF: Self = Self { mandatory: &["ref"], ..Self::DEFAULT };
}

/// The attributes that a request chose.
#[derive(Debug, Clone, PartialEq)]
pub struct Projection {
    /// Dotted paths; everything if there are none.
    pub include: Vec<String>,
    pub exclude: Vec<String>,
    attributes: &'static Attributes,
}

impl Projection {
    pub fn new(ctx: &RequestContext, query: &AttributeQuery, attributes: &'static Attributes) -> Result<Self> {
        let trimmed = |names: &[String]| -> Vec<String> { names.iter().map(|name| name.trim().to_owned()).collect() };
        let (include, exclude) = (trimmed(&query.include_attributes), trimmed(&query.exclude_attributes));
        if !include.is_empty() && !exclude.is_empty() {
            return Err(ApiError::bad_request(
                "exclude_fields and include_fields arguments are mutually exclusive. \
                 You need to provide either one or another, but not both.",
            ));
        }
        for path in include.iter().filter(|_| !attributes.accepts_any) {
            let top = path.split('.').next().unwrap_or_default();
            if !attributes.also_accepted.contains(&top) && !ctx.route.attributes().iter().any(|known| known == top) {
                return Err(unknown_include(top));
            }
        }
        if let Some(name) = exclude.iter().find(|name| !attributes.excludable.contains(&name.as_str())) {
            return Err(ApiError::bad_request(format!("Invalid or unsupported exclude attribute specified: {name}")));
        }
        Ok(Self { include, exclude, attributes })
    }

    /// Returns `true` if the attribute will be shown, and thus has to be read.
    pub fn shows(&self, name: &str) -> bool {
        let is_included = |path: &String| path.split('.').next() == Some(name);
        (self.include.is_empty() || self.include.iter().any(is_included))
            && self.exclude.iter().all(|other| other != name)
    }

    /// Returns the JSON of the chosen attributes.
    pub fn render<T: Serialize>(&self, value: &T) -> Result<Vec<u8>> {
        if self.include.is_empty() && self.exclude.is_empty() {
            return to_json(value);
        }
        to_json(&self.apply(to_object(value)))
    }

    /// Responds with the chosen attributes of a resource, and its version as `ETag`.
    pub fn versioned<T: Serialize, R: Resource>(&self, value: &T, of: &Versioned<R>) -> Result<Response<T>> {
        Ok(Response::versioned_text(self.render(value)?, of))
    }

    /// Removes the attributes that weren't chosen.
    pub fn apply(&self, mut object: Object) -> Object {
        let paths: Vec<&str> = self.include.iter().map(String::as_str).collect();
        object.retain(|name, value| {
            if paths.is_empty() {
                return !self.exclude.contains(name);
            }
            let parts = below(&paths, name);
            if self.attributes.cut.contains(&name.as_str()) {
                cut(value, &parts);
            }
            !parts.is_empty() || name == "id" || self.attributes.mandatory.contains(&name.as_str())
        });
        object
    }
}

/// Returns 400 for an attribute that can't be included.
pub fn unknown_include(name: &str) -> ApiError {
    ApiError::bad_request(format!(
        "Invalid or unsupported include attribute specified: Cannot resolve field \"{name}\""
    ))
}

/// Returns what dotted paths select below a name; an empty text stands for everything.
fn below<'a>(paths: &[&'a str], name: &str) -> Vec<&'a str> {
    let parts = paths.iter().map(|path| path.split_once('.').unwrap_or((path, "")));
    parts.filter(|(top, _)| *top == name).map(|(_, rest)| rest).collect()
}

/// Keeps only the given dotted paths.
fn cut(value: &mut Value, paths: &[&str]) {
    let Some(object) = value.as_object_mut().filter(|_| !paths.contains(&"")) else { return };
    object.retain(|name, value| {
        let parts = below(paths, name);
        cut(value, &parts);
        !parts.is_empty()
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ATTRIBUTES: Attributes = Attributes { cut: &["action"], ..Attributes::DEFAULT };

    #[test]
    fn dotted_attributes_are_cut_out() {
        let object = to_object(&json!({
            "id": "1", "action": {"ref": "a.b", "pack": "a", "x": {"y": 1, "z": 2}}, "context": {"user": "u", "n": 1}, "q": 1
        }));
        let include = |paths: &[&str]| {
            let include = paths.iter().map(|path| (*path).to_owned()).collect();
            let projection = Projection { include, exclude: Vec::new(), attributes: &ATTRIBUTES };
            Value::Object(projection.apply(object.clone()))
        };
        assert_eq!(include(&["action.ref", "action.x.y"]), json!({"id": "1", "action": {"ref": "a.b", "x": {"y": 1}}}));
        assert_eq!(include(&["context.user"]), json!({"id": "1", "context": {"user": "u", "n": 1}}));
        assert_eq!(include(&["action", "action.ref"])["action"]["pack"], json!("a"));
    }
}
