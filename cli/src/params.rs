//! Conversion of `key=value` words to typed parameters.

use std::path::Path;

use model::execution::file::takes_files;
use serde_json::{Map, Value, json};

use crate::error::{Error, Result};
use crate::terminal::print_advice;

/// Schemas of the parameters. The type that the runner declares takes precedence over that of the action.
#[derive(Debug, Default)]
pub struct Schemas {
    pub runner: Map<String, Value>,
    pub action: Map<String, Value>,
}

impl Schemas {
    fn get(&self, name: &str) -> Option<&Value> {
        self.runner.get(name).or_else(|| self.action.get(name))
    }

    fn kind(&self, name: &str) -> &str {
        let kind = [&self.runner, &self.action].into_iter().find_map(|schemas| schemas.get(name)?.get("type"));
        kind.and_then(Value::as_str).unwrap_or("string")
    }
}

/// Returns `true` if the words contain a parameter whose type must be known.
pub fn need_types(words: &[String]) -> bool {
    words.first().is_some_and(|word| word.contains('='))
        && words.iter().take_while(|word| word.contains('=')).any(|word| !word.starts_with('@'))
}

/// Converts the words from left to right. The first word without `=` and all after it become `cmd`. `http` is `true`
/// for the action `core.http`, where a file is the content to send.
pub fn parse(words: &[String], schemas: &Schemas, auto_dict: bool, http: bool) -> Result<Map<String, Value>> {
    reject_files_as_text(words, &schemas.action)?;
    let mut out = Map::new();
    for (index, word) in words.iter().enumerate() {
        let Some((name, text)) = word.split_once('=') else {
            out.insert("cmd".to_owned(), json!(words[index..].join(" ")));
            break;
        };
        if let Some(name) = name.strip_prefix('@') {
            let content = read_file(text)?;
            if http {
                out.insert("file_content".to_owned(), json!(content));
                out.entry("method").or_insert_with(|| json!("POST"));
                let base = Path::new(text).file_name().map(|name| name.to_string_lossy().into_owned());
                out.entry("file_name").or_insert_with(|| json!(base));
            } else {
                out.insert(name.to_owned(), json!(content));
            }
            continue;
        }
        let value = cast(schemas.kind(name), text, schemas.get(name), auto_dict)
            .map_err(|error| Error::failed(format!("Parameter \"{name}\": {error}")))?;
        if schemas.kind(name) == "object" {
            for piece in ignored_pairs(text) {
                print_advice(&format!(
                    "warning: \"{piece}\" in the parameter {name} is ignored: write KEY=VALUE,… or a JSON object"
                ));
            }
        }
        match (out.get_mut(name), value) {
            // a repeated array parameter is extended
            (Some(Value::Array(items)), Value::Array(more)) => items.extend(more),
            (_, value) => {
                out.insert(name.to_owned(), value);
            }
        }
    }
    Ok(out)
}

/// Fails if a word has the form `@key=FILE` for a parameter that takes the file itself.
pub fn reject_files_as_text(words: &[String], schemas: &Map<String, Value>) -> Result<()> {
    for (name, path) in words.iter().map_while(|word| word.split_once('=')) {
        if let Some(name) = name.strip_prefix('@').filter(|name| schemas.get(*name).is_some_and(takes_files)) {
            return Err(Error::failed(format!(
                "Parameter \"{name}\" takes a file, not its text. Write {name}={path}, without \"@\"."
            )));
        }
    }
    Ok(())
}

fn read_file(path: &str) -> Result<String> {
    match std::fs::metadata(path) {
        Err(_) => Err(Error::failed(format!("File \"{path}\" doesn't exist"))),
        Ok(metadata) if !metadata.is_file() => Err(Error::failed(format!("\"{path}\" is not a file"))),
        Ok(_) => std::fs::read_to_string(path).map_err(|error| Error::failed(format!("{path}: {error}"))),
    }
}

fn cast(kind: &str, text: &str, schema: Option<&Value>, auto_dict: bool) -> Result<Value> {
    match kind {
        // The server knows which parameters are durations, and their units.
        "integer" | "number" if text.parse::<model::ConfigDuration>().is_ok() => Ok(text.into()),
        "integer" => integer(text),
        "number" => {
            let number = text.trim().parse::<f64>().ok().and_then(serde_json::Number::from_f64);
            number.map(Value::Number).ok_or_else(|| Error::failed(format!("'{text}' is not a number")))
        }
        "boolean" => boolean(text),
        "array" => array(text, schema, auto_dict),
        "object" => object(text),
        _ => Ok(json!(text)),
    }
}

fn integer(text: &str) -> Result<Value> {
    let digits = text.trim().replace('_', "");
    let whole = digits.parse::<i64>().map(Value::from).or_else(|_| digits.parse::<u64>().map(Value::from));
    whole.map_err(|_| Error::failed(format!("'{text}' is not a whole number")))
}

fn boolean(text: &str) -> Result<Value> {
    match text.trim().to_lowercase().as_str() {
        "true" => Ok(json!(true)),
        "false" => Ok(json!(false)),
        "none" => Ok(Value::Null),
        other => other
            .parse::<i64>()
            .map(Value::from)
            .map_err(|_| Error::failed(format!("'{text}' is not a boolean; valid values are: true, false"))),
    }
}

fn array(text: &str, schema: Option<&Value>, auto_dict: bool) -> Result<Value> {
    let items = match serde_json::from_str::<Value>(text) {
        Ok(Value::Array(items)) => items,
        Ok(value) => vec![value],
        Err(_) => text.split(',').map(|item| json!(item.trim())).collect(),
    };
    let pairs = || items.iter().map(|item| item.as_str()?.split_once(':')).collect::<Option<Vec<_>>>();
    let Some(pairs) = auto_dict.then(pairs).flatten() else { return Ok(Value::Array(items)) };
    let properties = schema.and_then(|schema| schema.get("properties").or_else(|| schema.pointer("/items/properties")));
    let mut dict = Map::new();
    for (key, value) in pairs {
        let kind = properties.and_then(|p| p.get(key)).and_then(|p| p.get("type")).and_then(Value::as_str);
        dict.insert(key.to_owned(), cast(kind.unwrap_or("string"), value, None, false)?);
    }
    Ok(json!([dict]))
}

/// Returns the parts of an object's short form that [`object`] leaves out, as StackStorm's client does.
fn ignored_pairs(text: &str) -> Vec<&str> {
    if text.trim_start().starts_with('{') {
        return Vec::new();
    }
    text.split(',').filter(|piece| !piece.is_empty() && !piece.contains('=')).collect()
}

fn object(text: &str) -> Result<Value> {
    if text.trim_start().starts_with('{') {
        return serde_json::from_str(text).map_err(|error| Error::failed(format!("not a JSON object: {error}")));
    }
    let pairs = text.split(',').filter_map(|piece| piece.split_once('='));
    Ok(Value::Object(pairs.map(|(key, value)| (key.to_owned(), json!(value))).collect()))
}

/// Variables that are only useful on this machine, and our own credentials.
const KEPT_HERE: &str = "HOME LANG LC_CTYPE LOGNAME LS_COLORS MAIL OLDPWD PATH PS1 PWD PYTHONPATH SHELL SSH_TTY \
                         ST2_API_KEY ST2_AUTH_TOKEN TERM USER _";

/// Returns the environment that is passed to an action.
pub fn environment() -> Map<String, Value> {
    let given =
        std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let wanted = given.filter(|(name, _)| !KEPT_HERE.split(' ').any(|kept| kept == name));
    wanted.map(|(name, value)| (name, json!(value))).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn schemas() -> Schemas {
        let map = |value: Value| value.as_object().cloned().unwrap();
        Schemas {
            runner: map(json!({"timeout": {"type": "integer"}, "env": {"type": "object"}})),
            action: map(json!({
                "timeout": {"type": "string"}, "f": {"type": "number"}, "b": {"type": "boolean"},
                "a": {"type": "array", "properties": {"n": {"type": "integer"}}}, "o": {"type": "object"},
            })),
        }
    }

    fn words(text: &str) -> Vec<String> {
        text.split('|').map(str::to_owned).collect()
    }

    fn read(text: &str) -> Value {
        Value::Object(parse(&words(text), &schemas(), false, false).unwrap())
    }

    #[test]
    fn values_get_the_types_of_their_parameters() {
        assert_eq!(
            read("timeout=3|f=2|b=TRUE|o=a=1,b=2,junk|x=5|cmd=a=b"),
            json!({"timeout": 3, "f": 2.0, "b": true, "o": {"a": "1", "b": "2"}, "x": "5", "cmd": "a=b"})
        );
        assert_eq!(read("o=a= 1 , b=2"), json!({"o": {"a": " 1 ", " b": "2"}}));
        assert_eq!(read("a=5|a=x"), json!({"a": [5, "x"]}));
        assert_eq!(read("a=[1,\"b\"]|o={\"x\": [1]}"), json!({"a": [1, "b"], "o": {"x": [1]}}));
        assert_eq!(read("a= 1, b|b=0"), json!({"a": ["1", "b"], "b": 0}));
        assert_eq!(read("x=1|date|+%Y|k=v"), json!({"x": "1", "cmd": "date +%Y k=v"}));
        let dict = parse(&words("a=n:1,m:3"), &schemas(), true, false).unwrap();
        assert_eq!(Value::Object(dict), json!({"a": [{"n": 1, "m": "3"}]}));
    }

    #[test]
    fn wrong_values_are_named() {
        let wrong = |text: &str| parse(&words(text), &schemas(), false, false).unwrap_err().to_string();
        assert_eq!(wrong("timeout=1,000"), "Parameter \"timeout\": '1,000' is not a whole number");
        assert_eq!(wrong("f=x"), "Parameter \"f\": 'x' is not a number");
        assert_eq!(wrong("b=zz"), "Parameter \"b\": 'zz' is not a boolean; valid values are: true, false");
        assert_eq!(wrong("@x=/nope"), "File \"/nope\" doesn't exist");
        assert_eq!(wrong("@x=/"), "\"/\" is not a file");
        assert!(wrong("o={bad").starts_with("Parameter \"o\": not a JSON object"));
    }

    #[test]
    fn ignored_parts_of_an_object_are_found() {
        assert_eq!(ignored_pairs("a=1,b:2,"), ["b:2"]);
        assert!(ignored_pairs("{\"a\": 1, \"b\": 2}").is_empty());
    }

    #[test]
    fn files_become_values() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "hello\n").unwrap();
        let word = format!("@x={}", file.path().display());
        assert_eq!(read(&word), json!({"x": "hello\n"}));
        let http = parse(&[word], &schemas(), false, true).unwrap();
        assert_eq!((&http["file_content"], &http["method"]), (&json!("hello\n"), &json!("POST")));
        assert!(!need_types(&words("@x=y|echo|a=b")) && need_types(&words("@x=y|a=b")));
    }

    proptest! {
        #[test]
        fn no_word_panics(text in "\\PC{0,30}") {
            let _ = parse(&words(&text), &schemas(), true, true);
        }
    }
}
