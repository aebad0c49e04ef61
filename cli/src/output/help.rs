//! `st2 run ACTION -h`: describes the parameters of an action.

use model::schema::effective_parameters;
use pycompat::textwrap::wrap;
use serde_json::{Map, Value};

const WIDTH: usize = 78;
const DESCRIPTION_WIDTH: usize = 70;

/// Formats the action's description and its parameters, required ones first. Immutable parameters can't be given and
/// aren't shown. `choices` has the names of parameters, each with the text for its choices.
pub fn action(action: &Value, runner: &Map<String, Value>, choices: &[(&str, String)]) -> String {
    let empty = Map::new();
    let own = action.get("parameters").and_then(Value::as_object).unwrap_or(&empty);
    let all = effective_parameters(runner, own);
    let flag = |schema: &Value, key: &str| schema.get(key).and_then(Value::as_bool).unwrap_or(false);
    let mut shown: Vec<(&String, &Value)> = all.iter().filter(|(_, schema)| !flag(schema, "immutable")).collect();
    shown.sort_by_key(|(name, schema)| {
        (schema.get("position").and_then(Value::as_i64).unwrap_or(i64::MAX), (*name).clone())
    });
    let mut out = String::from("\n");
    let description = action.get("description").and_then(Value::as_str).unwrap_or_default();
    if !description.is_empty() {
        out.push_str(&format!("{}\n\n", wrap(description, DESCRIPTION_WIDTH).join("\n")));
    }
    for (title, required) in [("Required Parameters:", true), ("Optional Parameters:", false)] {
        let part: Vec<_> = shown.iter().filter(|(_, schema)| flag(schema, "required") == required).collect();
        if part.is_empty() {
            continue;
        }
        out.push_str(&format!("{title}\n"));
        for (name, schema) in part {
            let listed = choices.iter().find(|(of, _)| *of == name.as_str()).map(|(_, text)| text.as_str());
            out.push_str(&format!("    {name}\n{}\n", details(schema, listed)));
        }
    }
    out.trim_end_matches('\n').to_owned() + "\n"
}

fn details(schema: &Value, choices: Option<&str>) -> String {
    let all = |choices: &Vec<Value>| choices.iter().map(pycompat::to_str).collect::<Vec<_>>().join(", ");
    let parts = [
        schema.get("description").and_then(Value::as_str).filter(|text| !text.is_empty()).map(str::to_owned),
        schema.get("type").map(|kind| format!("Type: {}", pycompat::to_str(kind))),
        schema.get("format").and_then(Value::as_str).map(|format| format!("Format: {format}")),
        choices.map(|choices| format!("Choices: {choices}")),
        schema.get("enum").and_then(Value::as_array).map(|choices| format!("Enum: {}", all(choices))),
        schema.get("default").filter(|item| !item.is_null()).map(|item| format!("Default: {}", pycompat::to_str(item))),
    ];
    let lines = parts.iter().flatten().flat_map(|part| wrap(part, WIDTH - 8));
    lines.map(|line| format!("        {line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn long_texts_are_wrapped() {
        let words = vec!["word"; 40].join(" ");
        let described = json!({"description": words, "parameters": {"p": {"type": "array", "default": [words]}}});
        let text = action(&described, &Map::new(), &[]);
        assert!(text.contains(&format!("\n{}\n", vec!["word"; 14].join(" "))), "{text}");
        assert!(text.lines().all(|line| line.len() <= 78), "{text}");
    }

    #[test]
    fn line_breaks_in_descriptions_become_spaces() {
        let described = json!({"description": "a\nb\n", "parameters": {"p": {"description": "c\nd\n"}}});
        assert_eq!(action(&described, &Map::new(), &[]), "\na b\n\nOptional Parameters:\n    p\n        c d\n");
    }

    #[test]
    fn parameters_are_listed_by_position_and_name() {
        let runner =
            json!({"timeout": {"type": "integer", "default": 60}, "sudo": {"type": "boolean", "default": false}});
        let described = json!({
            "description": "D",
            "parameters": {"cmd": {"required": true, "type": "string"}, "sudo": {"immutable": true}, "a": {"type": "array", "default": [1], "position": 0}},
        });
        let text = action(&described, runner.as_object().unwrap(), &[]);
        let expected = "\nD\n\nRequired Parameters:\n    cmd\n        Type: string\n\nOptional Parameters:\n    a\n        Type: array\n        Default: [1]\n\n    timeout\n        Type: integer\n        Default: 60\n";
        assert_eq!(text, expected);
    }
}
