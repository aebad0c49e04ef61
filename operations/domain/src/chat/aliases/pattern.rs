//! Regular expressions for the formats of aliases, and extraction of parameters from commands.

use std::sync::LazyLock;

use model::Object;
use pycompat::regex::{Flags, LazyRegex, RegexError, anchors};
use regex::Regex;
use serde_json::Value;

use super::pairs::{self, unquoted};

/// Reason why no parameters can be extracted from a command.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    #[error("No value supplied and no default value found.")]
    NoValue,
    #[error("Command \"{command}\" doesn't match format string \"{format}\"")]
    NoMatch { command: String, format: String },
    /// The format isn't a valid regular expression, or matching it takes too long.
    #[error("Format string \"{format}\" can't be used: {reason}")]
    Broken { format: String, reason: String },
    #[error("Command \"{command}\" matches at more than {most} places: split it into several commands", most = MAX_MATCHES)]
    TooMany { command: String },
}

/// Maximum number of places at which a command may match, because each starts an execution.
const MAX_MATCHES: usize = 100;

/// A command, split once for all formats that it is compared with.
#[derive(Debug)]
pub struct ChatCommand {
    text: String,
    /// The command without the pairs at its end, with a space before and after it.
    padded: String,
    pairs: Vec<(String, String)>,
}

impl ChatCommand {
    pub fn new(text: &str) -> Self {
        let (rest, pairs) = pairs::split(text);
        Self { text: text.to_owned(), padded: format!(" {rest} "), pairs }
    }
}

/// A format, compiled for matching.
#[derive(Debug)]
pub struct Pattern {
    format: String,
    regex: LazyRegex,
    /// Default values of the optional parameters.
    defaults: Vec<(String, String)>,
}

fn fixed(pattern: &str) -> Regex {
    #[allow(clippy::expect_used, reason = "the patterns below are literals that the tests compile")]
    Regex::new(pattern).expect("a literal pattern")
}

static OPTIONAL: LazyLock<Regex> = LazyLock::new(|| {
    fixed(r#"(?s)(?<space>\s*)\{\{\s*(?<name>[^\s{}=]+?)\s*=\s*(?<default>""|''|".+?"|'.+?'|\{.+?\}|.+?)\s*\}\}"#)
});
static REQUIRED: LazyLock<Regex> = LazyLock::new(|| fixed(r"(?s)(?<space>\s*)\{\{\s*(?<name>[^\s{}]+?)\s*\}\}"));

fn value_group(space: &str, name: &str) -> String {
    format!(r#"{space}["']?(?P<{name}>(?:(?<=').+?(?=')|(?<=").+?(?=")|{{.+?}}|.+?))["']?"#)
}

impl Pattern {
    pub fn new(format: &str) -> Self {
        let mut defaults = Vec::new();
        let optional = OPTIONAL.replace_all(format, |found: &regex::Captures<'_>| {
            let (name, default) = (&found["name"], unquoted(&found["default"]));
            defaults.push((name.to_owned(), default.to_owned()));
            format!("(?:{})?", value_group(&found["space"], name))
        });
        let parsed =
            REQUIRED.replace_all(&optional, |found: &regex::Captures<'_>| value_group(&found["space"], &found["name"]));
        let mut text = parsed.into_owned();
        let flags = Flags { dot_all: true, ..Flags::default() };
        // One that is no valid regular expression matches nothing.
        let found = anchors(&text, flags).unwrap_or_default();
        if !found.start {
            text.insert_str(0, r"^\s*");
        }
        if !found.end {
            text.push_str(r"\s*$");
        }
        Self { format: format.to_owned(), regex: LazyRegex::new(&text, flags), defaults }
    }

    pub fn extract(&self, command: &ChatCommand) -> Result<Object, PatternError> {
        if let Some(found) = self.matches(command, 1)?.pop() {
            return Ok(self.complete(found, &command.pairs));
        }
        let nothing_said = !self.format.is_empty() && command.padded.trim().is_empty();
        let nothing_given = self.defaults.iter().chain(&command.pairs).all(|(_, value)| value.is_empty());
        Err(if nothing_said && nothing_given { PatternError::NoValue } else { self.no_match(command) })
    }

    /// Like [`Pattern::extract`], for each place of the command that matches.
    pub fn extract_all(&self, command: &ChatCommand) -> Result<Vec<Object>, PatternError> {
        let all = self.matches(command, MAX_MATCHES + 1)?;
        if all.is_empty() {
            return Err(self.no_match(command));
        }
        if all.len() > MAX_MATCHES {
            return Err(PatternError::TooMany { command: command.text.clone() });
        }
        Ok(all.into_iter().map(|found| self.complete(found, &command.pairs)).collect())
    }

    fn no_match(&self, command: &ChatCommand) -> PatternError {
        PatternError::NoMatch { command: command.text.clone(), format: self.format.clone() }
    }

    fn broken(&self, reason: &RegexError) -> PatternError {
        PatternError::Broken { format: self.format.clone(), reason: reason.to_string() }
    }

    /// Returns the named groups of each match; a group that didn't take part is null.
    fn matches(&self, command: &ChatCommand, most: usize) -> Result<Vec<Object>, PatternError> {
        let mut all = Vec::new();
        let Some(regex) = self.regex.candidate(&command.padded).map_err(|error| self.broken(&error))? else {
            return Ok(all);
        };
        for captures in regex.captures_iter(&command.padded).take(most) {
            let captures = captures.map_err(|error| self.broken(&error))?;
            let group = |name: &str| {
                let value = captures.name(name).map_or(Value::Null, |group| group.as_str().into());
                (name.to_owned(), value)
            };
            all.push(regex.capture_names().flatten().map(group).collect());
        }
        Ok(all)
    }

    fn complete(&self, mut found: Object, pairs: &[(String, String)]) -> Object {
        for (name, default) in &self.defaults {
            let is_empty = found.get(name).and_then(Value::as_str).is_none_or(str::is_empty);
            if is_empty {
                found.insert(name.clone(), default.as_str().into());
            }
        }
        for (name, value) in pairs {
            found.insert(name.clone(), value.as_str().into());
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn extract(format: &str, command: &str) -> Result<Value, String> {
        Pattern::new(format).extract(&ChatCommand::new(command)).map(Value::Object).map_err(|error| error.to_string())
    }

    #[test]
    fn commands_give_parameters() {
        let run = "run {{cmd}} on {{hosts}}";
        let deploy = "deploy {{ app }} {{ver=1.0}}";
        let greet = "greet {{name=World}}";
        let show = r"(show|list) {{ what }}( in {{ where }})?";
        for (format, command, wanted) in [
            (run, "run date on localhost", json!({"cmd": "date", "hosts": "localhost"})),
            (run, "run 'date -u' on a,b", json!({"cmd": "date -u", "hosts": "a,b"})),
            (run, "run \"ls -l\" on h key=\"va lue\"", json!({"cmd": "ls -l", "hosts": "h", "key": "va lue"})),
            (
                run,
                "run date on localhost env={\"a\": \"b\"}",
                json!({"cmd": "date", "hosts": "localhost", "env": "{\"a\": \"b\"}"}),
            ),
            (deploy, "deploy web", json!({"app": "web", "ver": "1.0"})),
            (deploy, "deploy web 2.0", json!({"app": "web", "ver": "2.0"})),
            (deploy, "deploy web ver=3", json!({"app": "web", "ver": "3"})),
            (greet, "greet", json!({"name": "World"})),
            (greet, "greet Bob", json!({"name": "Bob"})),
            (show, "show x", json!({"what": "x", "where": null})),
            (show, "show x in 'a b'", json!({"what": "x", "where": "a b"})),
            ("hello", "hello x=1", json!({"x": "1"})),
            ("say {{ msg=\"hi there\" }}", "say", json!({"msg": "hi there"})),
            ("say {{ msg='' }}", "say", json!({"msg": ""})),
            (
                "hello",
                "hello a={1} b='' c={\"d\": {\"e\": \"f=g h=i\"}}",
                json!({"a": "{1}", "b": "", "c": "{\"d\": {\"e\": \"f=g h=i\"}}"}),
            ),
            ("x {{p}}", "x {\"a\":1}", json!({"p": "{\"a\":1}"})),
            ("multi (JIRA-[0-9]+)|{{t}}", "multi JIRA-1", json!({"t": null})),
            (r"^\s*exact {{x}}$", "exact 5", json!({"x": "5 "})),
        ] {
            assert_eq!(extract(format, command), Ok(wanted), "{format} / {command}");
        }
        for (format, command) in [
            (run, "RUN date on x"),
            (greet, "hi"),
            ("hello", "hello there"),
            ("x {{p}}", "x a=b"),
            (r"{{ key }}=(?P<v>\d+)", "foo=12"),
        ] {
            let refused = extract(format, command).unwrap_err();
            assert_eq!(refused, format!("Command \"{command}\" doesn't match format string \"{format}\""));
        }
        assert_eq!(extract("make {{thing}}", "").unwrap_err(), "No value supplied and no default value found.");
        assert!(extract("a (b", "x").unwrap_err().starts_with("Format string \"a (b\" can't be used"));
    }

    #[test]
    fn all_places_are_found() {
        let issues = |format: &str| {
            let all = Pattern::new(format).extract_all(&ChatCommand::new("see AB-1, and CD-2")).unwrap();
            all.iter().map(|found| found["issue"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(issues(r"(?:\b|^)(?P<issue>[A-Z]+-\d+)(?:\b|$)"), ["AB-1", "CD-2"]);
        assert_eq!(issues(r"(\W|^)(?P<issue>[A-Z]+-\d+)(?=\W|$)"), ["CD-2"]);
        let many = ChatCommand::new(&"AB-1 ".repeat(MAX_MATCHES + 1));
        let refused = Pattern::new(r"(?:\b|^)(?P<issue>[A-Z]+-\d+)(?:\b|$)").extract_all(&many).unwrap_err();
        assert!(matches!(refused, PatternError::TooMany { .. }), "{refused}");
    }
}
