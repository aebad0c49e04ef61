//! Checks of the criteria of rules.

use api::file_schemas::FileKind;
use expr::criteria::{operator_names, pattern_seconds};
use expr::jsonpath::JsonPath;
use model::suggest;
use pycompat::regex::{Flags, LazyRegex};
use serde_json::Value;

use super::findings::{Findings, Place};
use super::report::Code;
use super::templates::Scope;
use crate::file_schemas;

pub const SEARCH_CONDITIONS: [&str; 4] = ["all", "any", "all2any", "any2any"];
const TIME_OPERATORS: [&str; 4] = ["timediff_lt", "timediff_gt", "td_lt", "td_gt"];

/// Returns the scope of patterns and keys, which read the event from the variables `roots`.
pub fn scope<'a>(roots: &[&'a str]) -> Scope<'a> {
    Scope { variables: Some([roots, &["st2kv", "system"][..]].concat()), keeps_invalid_text: false }
}

/// Checks criteria whose keys begin with one of `roots`.
pub fn check(criteria: &Value, place: &Place, roots: &[&str], findings: &mut Findings) {
    // Registration is stricter than matching, but doesn't look at the children of a search.
    let is_child = !roots.contains(&"trigger");
    for (key, criterion) in criteria.as_object().into_iter().flatten() {
        check_key(key, place.word(key), roots, findings);
        let (place, pattern) = (place.at(key), &criterion["pattern"]);
        let Some(operator) = criterion["type"].as_str().filter(|_| is_child || !pattern.is_null()) else {
            let message =
                format!("The criterion \"{key}\" needs a type and a pattern, as in {{type: equals, pattern: x}}.");
            findings.error(Code::InvalidDefinition, place, message);
            continue;
        };
        let operator = if is_child { operator.to_lowercase() } else { operator.to_owned() };
        if !operator_names().any(|name| name == operator) {
            let hint = suggest::hint(&operator, operator_names());
            let message = format!("The operator \"{operator}\" doesn't exist.{hint}");
            findings.error(Code::InvalidDefinition, place.at("type"), message);
        } else if operator == "search" {
            if !pattern.is_object() || !SEARCH_CONDITIONS.iter().any(|name| criterion["condition"] == *name) {
                let conditions = SEARCH_CONDITIONS.join(", ");
                let message =
                    format!("A search needs criteria as its pattern, and one of the conditions {conditions}.");
                findings.error(Code::InvalidDefinition, place.at("condition"), message);
            }
            let schema = &file_schemas::cached(FileKind::Rule)["properties"]["criteria"];
            super::fields::correct(schema, &mut pattern.clone(), &place.at("pattern"), findings);
            check(pattern, &place.at("pattern"), &["item"], findings);
        } else if TIME_OPERATORS.contains(&operator.as_str()) && !pattern.as_str().is_some_and(expr::is_template) {
            if pattern_seconds(pattern).is_err() {
                let message =
                    format!("The pattern of {operator} must be a number of seconds or a duration such as 15m.");
                findings.error(Code::InvalidDefinition, place.at("pattern"), message);
            }
        } else if let Some(text) = pattern.as_str() {
            if expr::is_template(text) {
                scope(roots).check(pattern, &place.at("pattern"), findings);
            } else if operator.ends_with("regex")
                && let Err(error) = LazyRegex::new(text, Flags::default()).compile()
            {
                let message = format!("Invalid regular expression: {error}");
                findings.error(Code::InvalidExpression, place.at("pattern"), message);
            }
        }
    }
}

fn check_key(key: &str, place: Place, roots: &[&str], findings: &mut Findings) {
    let path = key.split('#').next().unwrap_or_default();
    let (root, rest) = path.split_at(path.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(path.len()));
    if let Err(error) = JsonPath::parse(path) {
        let hint = suggest::hint(path, [path]);
        findings.error(Code::InvalidExpression, place, format!("\"{path}\" is not a valid path: {error}.{hint}"));
    } else if !root.is_empty() && !roots.contains(&root) {
        let advice = match suggest::closest(root, roots) {
            Some(meant) => suggest::propose(Some(format!("{meant}{rest}"))),
            None if root == "item" => " Only a rule with for_each has an item.".to_owned(),
            None => suggest::propose(roots.first().map(|first| format!("{first}.{path}"))),
        };
        let message =
            format!("The key \"{path}\" never has a value: it must start with {}.{advice}", roots.join(" or "));
        findings.error(Code::UnknownVariable, place, message);
    }
}
