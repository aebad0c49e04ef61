//! All action aliases, compiled for matching commands.

use std::collections::HashMap;
use std::sync::Arc;

use model::{ActionAlias, Id, Object};

use super::pattern::{ChatCommand, Pattern, PatternError};
use super::{Format, formats};
use crate::services::compiled::Compile;

#[derive(Debug)]
pub struct CompiledAliases {
    source: Arc<Vec<Arc<ActionAlias>>>,
    /// The enabled aliases, in the same order.
    aliases: Vec<Arc<CompiledAlias>>,
}

#[derive(Debug)]
struct CompiledAlias {
    alias: Arc<ActionAlias>,
    formats: Vec<CompiledFormat>,
}

#[derive(Debug)]
struct CompiledFormat {
    format: Format,
    pattern: Pattern,
}

/// The alias that matches a command.
#[derive(Debug, Clone, PartialEq)]
pub struct Match {
    pub alias: Arc<ActionAlias>,
    pub format: Format,
    /// Parameters for each place in the command that matches. Only formats with `match_multiple` have several.
    pub parameters: Vec<Object>,
}

/// Reason why no single alias matches a command.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MatchError {
    #[error("Command '{0}' matched no patterns")]
    None(String),
    #[error("Command '{0}' matched more than 1 pattern")]
    Many(String),
    #[error("Command '{0}' matched more than 1 (multi) pattern")]
    ManyMultiple(String),
    #[error(transparent)]
    TooManyPlaces(PatternError),
}

impl Compile for CompiledAliases {
    type Source = Arc<Vec<Arc<ActionAlias>>>;

    fn is_made_of(&self, source: &Self::Source) -> bool {
        Arc::ptr_eq(&self.source, source)
    }

    fn compile(source: Self::Source, latest: Option<&Self>) -> Self {
        let latest = latest.map(|latest| latest.aliases.iter()).into_iter().flatten();
        let latest: HashMap<Id, &Arc<CompiledAlias>> = latest.map(|known| (known.alias.id, known)).collect();
        let aliases = source.iter().filter(|alias| alias.enabled).map(|alias| match latest.get(&alias.id) {
            Some(known) if known.alias == *alias => Arc::clone(known),
            _ => Arc::new(CompiledAlias::new(alias.clone())),
        });
        Self { aliases: aliases.collect(), source }
    }
}

impl CompiledAlias {
    fn new(alias: Arc<ActionAlias>) -> Self {
        let compile = |format: Format| CompiledFormat { pattern: Pattern::new(&format.representation), format };
        Self { formats: formats(&alias).into_iter().map(compile).collect(), alias }
    }
}

impl CompiledAliases {
    /// Returns the only alias and format that match. Formats with `match_multiple` are tried only if no other format
    /// matches. A format that isn't a valid regular expression matches nothing.
    pub fn find(&self, command: &str) -> Result<Match, MatchError> {
        let split = ChatCommand::new(command);
        let mut found = self.matching(false, &split)?;
        if found.len() > 1 {
            return Err(MatchError::Many(command.to_owned()));
        }
        if found.is_empty() {
            found = self.matching(true, &split)?;
        }
        if found.len() > 1 {
            return Err(MatchError::ManyMultiple(command.to_owned()));
        }
        found.pop().ok_or_else(|| MatchError::None(command.to_owned()))
    }

    fn matching(&self, multiple: bool, command: &ChatCommand) -> Result<Vec<Match>, MatchError> {
        let mut found = Vec::new();
        let is_wanted =
            |alias: &&Arc<CompiledAlias>| alias.formats.iter().any(|one| one.format.matches_multiple) == multiple;
        for alias in self.aliases.iter().filter(is_wanted) {
            for CompiledFormat { format, pattern } in &alias.formats {
                let parameters = match format.matches_multiple {
                    true => pattern.extract_all(command),
                    false => pattern.extract(command).map(|one| vec![one]),
                };
                match parameters {
                    Ok(parameters) => {
                        found.push(Match { alias: alias.alias.clone(), format: format.clone(), parameters });
                    }
                    // The format matches, but in too many places.
                    Err(error @ PatternError::TooMany { .. }) => return Err(MatchError::TooManyPlaces(error)),
                    Err(_) => {}
                }
            }
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn alias(name: &str, formats: Value) -> Arc<ActionAlias> {
        let number = name.bytes().fold(0_u64, |sum, byte| sum * 31 + u64::from(byte));
        let alias = serde_json::from_value(json!({
            "id": format!("{number:024x}"), "uid": "", "ref": format!("p.{name}"), "pack": "p", "name": name,
            "action_ref": "core.noop", "formats": formats,
        }));
        Arc::new(alias.unwrap())
    }

    #[test]
    fn one_pattern_may_match() {
        let all = [
            alias("ping", json!(["ping {{ host }} count {{ count }}", "ping {{ host }}"])),
            alias("say", json!([{"display": "say it", "representation": ["say {{m}}", "utter {{m}}"]}])),
            alias(
                "issues",
                json!([{
                    "display": "issues", "representation": r"(?:\b|^)(?P<issue>[A-Z]+-\d+)(?:\b|$)", "match_multiple": true
                }]),
            ),
            alias("broken", json!(["a (b", {"display": "only shown"}])),
        ];
        let all = CompiledAliases::compile(Arc::new(all.into()), None);
        let found = all.find("say hello").unwrap();
        assert_eq!((found.alias.name.as_str(), found.format.display.as_str()), ("say", "say it"));
        assert_eq!(found.parameters, [model::resource::to_object(&json!({"m": "hello"}))]);
        let found = all.find("see AB-1 and CD-2").unwrap();
        assert_eq!((found.alias.name.as_str(), found.parameters.len()), ("issues", 2));
        let text = |command| all.find(command).unwrap_err().to_string();
        assert_eq!(text("ping h count 3"), "Command 'ping h count 3' matched more than 1 pattern");
        assert_eq!(text("fly"), "Command 'fly' matched no patterns");
        assert!(text(&"AB-1 ".repeat(101)).contains("matches at more than 100 places"));
    }

    #[test]
    fn only_changed_aliases_are_compiled_again() {
        let old = CompiledAliases::compile(Arc::new(vec![alias("a", json!(["a"])), alias("b", json!(["b"]))]), None);
        let source = Arc::new(vec![alias("a", json!(["a"])), alias("b", json!(["c"])), alias("d", json!(["d"]))]);
        let new = CompiledAliases::compile(source.clone(), Some(&old));
        assert!(new.is_made_of(&source) && !old.is_made_of(&source));
        assert!(Arc::ptr_eq(&old.aliases[0], &new.aliases[0]));
        assert!(new.find("b").is_err() && new.find("c").is_ok() && new.find("d").is_ok());
    }
}
