//! Selection of attributes from documents, and their formatting as table cells.

use std::borrow::Cow;
use std::collections::BTreeSet;

use expr::jsonpath::{JsonPath, PathError};
use serde_json::{Map, Value};

use super::{Zone, control, layout, time};

/// Attributes with timestamps, which are shown in the configured time zone.
const INSTANTS: &[&str] = &["start_timestamp", "end_timestamp", "occurrence_time", "expire_timestamp"];

/// Returns the value at a dotted path. The name of an attribute may itself contain dots.
pub fn at<'a>(document: &'a Value, path: &str) -> Option<&'a Value> {
    if let Some(value) = document.get(path) {
        return Some(value);
    }
    let (head, rest) = path.split_once('.')?;
    at(document.get(head)?, rest)
}

/// Returns the text at a dotted path, or an empty text.
pub fn text<'a>(document: &'a Value, path: &str) -> &'a str {
    at(document, path).and_then(Value::as_str).unwrap_or_default()
}

/// Returns `true` for the characters of plain names. A path with any others, except dots, is JSONPath.
fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-' || c == '_'
}

/// Returns the value at a path that the user has typed: like [`at`], or else the first match of the JSONPath.
pub fn find<'a>(document: &'a Value, path: &str) -> Result<Option<Cow<'a, Value>>, PathError> {
    match at(document, path) {
        None if path.split('.').any(|name| name.is_empty() || !name.chars().all(is_plain)) => {
            Ok(JsonPath::parse(path)?.first(document))
        }
        found => Ok(found.map(Cow::Borrowed)),
    }
}

/// Like [`find`], but returns `None` for an invalid path.
fn found<'a>(document: &'a Value, path: &str) -> Option<Cow<'a, Value>> {
    find(document, path).ok().flatten()
}

/// Returns the attributes that the server must send for these paths, for `include_attributes`. `None` means all.
pub fn needed<'a>(paths: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let needed = paths.into_iter().map(|path| {
        let end = path.find(|c: char| !is_plain(c) && c != '.');
        let (names, rest) = path.split_at(end.unwrap_or(path.len()));
        let names = names.split("..").next().unwrap_or_default().trim_end_matches('.');
        // a path that joins others, or leads up again, needs more than its first names
        (!names.is_empty() && !rest.contains(['|', '$', '`', ' '])).then_some(names)
    });
    Some(needed.collect::<Option<Vec<_>>>()?.join(","))
}

/// Returns the parts of a document that the paths name, nested as in the document. Missing and null values are left
/// out.
pub fn pick(document: &Value, paths: &[&str]) -> Value {
    let mut out = Map::new();
    for path in paths {
        if let Some(value) = found(document, path).filter(|value| !value.is_null()) {
            insert(&mut out, document, path, value.into_owned());
        }
    }
    Value::Object(out)
}

fn insert(out: &mut Map<String, Value>, document: &Value, path: &str, value: Value) {
    match path.split_once('.') {
        Some((head, rest)) if document.get(path).is_none() => {
            let inner = out.entry(head.to_owned()).or_insert_with(|| Value::Object(Map::new()));
            if let Value::Object(inner) = inner {
                // a JSONPath isn't a name in the document, but is split at its dots as well
                insert(inner, document.get(head).unwrap_or(&Value::Null), rest, value);
            }
        }
        _ => {
            out.insert(path.to_owned(), value);
        }
    }
}

/// Returns the names of a document's attributes: those of `first` in that order, then the others by name.
pub fn ordered<'a>(document: &'a Value, first: &[&'a str]) -> Vec<&'a str> {
    let known = first.iter().copied().filter(|name| at(document, name).is_some());
    let others = union(std::slice::from_ref(document)).into_iter().filter(|name| !first.contains(name));
    known.chain(others).collect()
}

pub fn list_cell(document: &Value, path: &str, zone: Zone) -> String {
    let text = match found(document, path).as_deref() {
        None | Some(Value::Null) => String::new(),
        Some(Value::Array(items)) if items.is_empty() => String::new(),
        // texts are joined; other lists, and those at nested paths, are formatted like Python lists
        Some(Value::Array(items)) if items[0].is_string() && !path.contains('.') => {
            items.iter().map(pycompat::to_str).collect::<Vec<_>>().join(", ")
        }
        Some(Value::String(text)) if INSTANTS.contains(&path) => time::display(text, zone),
        Some(value) => pycompat::to_str(value),
    };
    control::escape(&text).into_owned()
}

/// Formats a cell of an object's table: structures as JSON, empty ones as an empty text.
pub fn object_cell(document: &Value, path: &str) -> String {
    match found(document, path).as_deref() {
        None | Some(Value::Null) => String::new(),
        Some(value @ (Value::Array(_) | Value::Object(_))) => {
            if !pycompat::is_truthy(value) {
                return String::new();
            }
            control::unescape(&layout::json(value, false), "")
        }
        Some(value) => control::escape(&pycompat::to_str(value)).into_owned(),
    }
}

/// Returns the names of all attributes that any of the documents has, sorted.
pub fn union(documents: &[Value]) -> Vec<&str> {
    let names = documents.iter().filter_map(Value::as_object).flat_map(Map::keys).map(String::as_str);
    names.collect::<BTreeSet<_>>().into_iter().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn paths_pick_nested_parts() {
        let document =
            json!({"action": {"ref": "core.noop", "pack": "core"}, "context": {"user": "x"}, "a.b": 1, "n": null});
        let paths = ["action.ref", "context.user", "nope.x", "a.b", "n"];
        assert_eq!(
            pick(&document, &paths),
            json!({"action": {"ref": "core.noop"}, "context": {"user": "x"}, "a.b": 1})
        );
        assert_eq!(ordered(&document, &["context", "id"]), ["context", "a.b", "action", "n"]);
    }

    #[test]
    fn other_paths_are_jsonpath() {
        let document = json!({"result": [{"name": "a", "x y": 1}, {"name": "b"}], "a b": 2});
        let first = |path: &str| find(&document, path).unwrap().map(Cow::into_owned);
        assert_eq!(first("result[1].name"), Some(json!("b")));
        assert_eq!(first("result[*].'x y'"), Some(json!(1)));
        assert_eq!((first("result..name"), first("result[5]"), first("a b")), (Some(json!("a")), None, Some(json!(2))));
        assert!(find(&document, "result[").is_err());
        let picked = pick(&document, &["result[0].name", "result["]);
        assert_eq!(picked, json!({"result[0]": {"name": "a"}}));
        assert_eq!(list_cell(&document, "result[0].name", Zone::UTC), "a");
        assert_eq!(needed(["id", "a.b", "result[0].name", "a..b"]).as_deref(), Some("id,a.b,result,a"));
        assert_eq!((needed(["id", "$.a"]), needed(["a[0]|b"])), (None, None));
    }

    #[test]
    fn cells_follow_the_recordings() {
        let document =
            json!({"l": ["a", 1], "d": {"u": 1, "l": ["a"]}, "e": {}, "n": null, "b": true, "o": [{"a": 1}]});
        let paths = ["l", "d.u", "d.l", "e", "n", "b", "o", "x"];
        let cells: Vec<_> = paths.map(|path| list_cell(&document, path, Zone::UTC)).into();
        assert_eq!(cells, ["a, 1", "1", "['a']", "{}", "", "True", "[{'a': 1}]", ""]);
        let cells: Vec<_> = ["l", "e", "b"].map(|path| object_cell(&document, path)).into();
        assert_eq!(cells, ["[\n    \"a\",\n    1\n]", "", "True"]);
    }
}
