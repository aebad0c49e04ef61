//! PowerShell command lines, literals and error messages.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::Object;
use serde_json::Value;

use crate::shell::args::positional_texts;

/// Maximum length of a command line on Windows.
pub const LINE_LIMIT: usize = 8191;

/// Returns the command line that runs `script`.
pub fn encoded(script: &str) -> String {
    let bytes: Vec<u8> = script.encode_utf16().flat_map(u16::to_le_bytes).collect();
    format!("powershell -encodedcommand {}", STANDARD.encode(bytes))
}

/// Appends arguments to the script: first the named ones, then the positional ones, which are always strings.
pub fn with_arguments(script: &str, schemas: &Object, parameters: &Object, operator: &str) -> String {
    // A script without declared parameters reads `$args`, where each name and value keeps its place.
    let is_bound = operator == "-" && has_keyword(script, "param", '(');
    let mut words = Vec::new();
    for (name, value) in parameters {
        let is_positional = schemas.get(name).is_some_and(|schema| schema.get("position").is_some_and(Value::is_i64));
        match value {
            _ if is_positional => {}
            // It would replace the script's default.
            Value::Null if is_bound => {}
            // Without the colon, a switch is on whatever follows it.
            Value::Bool(_) if is_bound => words.push(format!("-{name}:{}", literal(value))),
            _ => words.push(format!("{operator}{name} {}", literal(value))),
        }
    }
    words.extend(positional_texts(schemas, parameters).iter().map(|text| string(text)));
    if parameters.is_empty() {
        return script.to_owned();
    }
    let (imports, body) = script.split_at(imports_end(script));
    format!("{imports}& {{{}\n}} {}", with_status(body), words.join(" "))
}

/// Makes a script in a block or file fail if its last statement does, as one on the command line would. Nothing may follow a
/// signature or a named block, so such a script stays as it is.
pub fn with_status(script: &str) -> String {
    let last =
        script.lines().map(str::trim).rfind(|line| !line.is_empty() && (!line.starts_with('#') || line.contains("#>")));
    let may_end_in_block = last.is_some_and(|line| line.contains('}') || line.contains("#>"))
        && ["begin", "process", "end", "dynamicparam"].iter().any(|name| has_keyword(script, name, '{'));
    if may_end_in_block || script.contains("# SIG # ") {
        script.to_owned()
    } else {
        format!("{script}\nif (-not $?) {{ exit 1 }}")
    }
}

/// Returns `true` if a word occurs before this bracket, or before a comment that may precede it.
fn has_keyword(script: &str, keyword: &str, bracket: char) -> bool {
    script.to_ascii_lowercase().match_indices(keyword).any(|(at, _)| {
        !script[..at].ends_with(|c: char| c.is_alphanumeric() || "-$_".contains(c))
            && script[at + keyword.len()..].trim_start().starts_with([bracket, '#', '<'])
    })
}

/// Returns the position after the `using` statements, which can't be in a block.
fn imports_end(script: &str) -> usize {
    let (mut rest, mut end) = (script, 0);
    loop {
        rest = rest.trim_start();
        let is_import = rest.get(..6).is_some_and(|word| word.eq_ignore_ascii_case("using "));
        let split = match rest.chars().next() {
            Some('<') => rest.split_once("#>"),
            Some('#') => rest.split_once('\n'),
            _ => rest.split_once('\n').filter(|_| is_import),
        };
        let Some((_, after)) = split else { return end };
        rest = after;
        if is_import {
            end = script.len() - rest.len();
        }
    }
}

pub fn literal(value: &Value) -> String {
    match value {
        Value::Null => "$null".to_owned(),
        Value::Bool(true) => "$true".to_owned(),
        Value::Bool(false) => "$false".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => string(text),
        // Without the comma, the inner array would be unrolled.
        Value::Array(items) if matches!(items[..], [Value::Array(_)]) => format!("@(,{})", literal(&items[0])),
        Value::Array(items) => format!("@({})", items.iter().map(literal).collect::<Vec<_>>().join(", ")),
        Value::Object(object) => {
            let pairs: Vec<_> =
                object.iter().map(|(name, value)| format!("{} = {}", string(name), literal(value))).collect();
            format!("@{{{}}}", pairs.join("; "))
        }
    }
}

/// Quotes a string. Escapes special characters and typographic quotes, which PowerShell treats like plain ones.
fn string(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '\n' => quoted.push_str("`n"),
            '\r' => quoted.push_str("`r"),
            '\t' => quoted.push_str("`t"),
            '\u{7}' => quoted.push_str("`a"),
            '\u{8}' => quoted.push_str("`b"),
            '\u{c}' => quoted.push_str("`f"),
            '\u{b}' => quoted.push_str("`v"),
            '\0' => quoted.push_str("`0"),
            '"' | '\'' | '`' | '$' | '\u{201c}' | '\u{201d}' | '\u{201e}' => {
                quoted.push('`');
                quoted.push(c);
            }
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}

/// Extracts the text of PowerShell's messages from the XML after `#< CLIXML`. Returns other output unchanged.
pub fn clean_errors(stderr: &str) -> String {
    let Some(xml) = stderr.trim_start().strip_prefix("#< CLIXML") else { return stderr.to_owned() };
    let Ok(document) = roxmltree::Document::parse(xml.trim()) else { return stderr.to_owned() };
    document
        .root_element()
        .children()
        .filter(|node| node.tag_name().name() == "S")
        .filter_map(|node| node.text())
        .map(|text| text.replace("_x000D_", "\r").replace("_x000A_", "\n"))
        .collect::<String>()
        .replace("\r\n", "\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn literals() {
        assert_eq!(literal(&json!("a\"b$c\n`'")), "\"a`\"b`$c`n```'\"");
        assert_eq!(literal(&json!([1, "x", null, true])), "@(1, \"x\", $null, $true)");
        assert_eq!(literal(&json!({"k": [false]})), "@{\"k\" = @($false)}");
        assert_eq!(encoded("dir"), "powershell -encodedcommand ZABpAHIA");
    }

    #[test]
    fn arguments_follow_the_script() {
        let schemas = json!({"n": {"type": "integer", "position": 0}, "s": {"type": "string"}});
        let parameters = json!({"n": 5, "s": "a b", "e": null});
        let (schemas, parameters) = (schemas.as_object().unwrap(), parameters.as_object().unwrap());
        assert_eq!(
            with_arguments("S", schemas, parameters, "-"),
            "& {S\nif (-not $?) { exit 1 }\n} -s \"a b\" -e $null \"5\""
        );
        assert_eq!(with_arguments("S", &Object::new(), &Object::new(), "-"), "S");
    }

    #[test]
    fn errors_become_text() {
        let xml = "#< CLIXML\r\n<Objs Version=\"1.1.0.1\" xmlns=\"http://schemas.microsoft.com/powershell/2004/04\">\
                   <Obj S=\"progress\" RefId=\"0\"/><S S=\"Error\">no such_x000D__x000A_</S>\
                   <S S=\"Error\">thing_x000D__x000A_</S><S S=\"warning\">old_x000D__x000A_</S><S S=\"verbose\">done</S></Objs>";
        assert_eq!(clean_errors(xml), "no such\nthing\nold\ndone");
        assert_eq!(clean_errors("plain"), "plain");
        assert_eq!(clean_errors("#< CLIXML <broken"), "#< CLIXML <broken");
    }
}
