//! Decides whether a restricted caller's text would be more than a value in a parameter.
//!
//! A parameter can mix an author's text with a caller's, as in `$HOME/{{ app }}`. Its syntax is held against the caller
//! only if the caller's own text has it too.

mod command;
#[cfg(test)]
mod tests;

use model::runner::{Control, Shell};
use serde_json::Value;

/// The meaning that a caller's text would take on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Misuse {
    #[error(
        "a shell would read it as code. Remove characters such as ; | & $ ( # and quotes, or ask the author to pass it in \
         a variable or through shell_quote"
    )]
    Code,
    #[error(
        "a program would read it as an option. Remove the leading dash, or ask the author to put -- before it or to list \
 it under enum"
    )]
    Option,
    #[error("it would name a file on the node. Use another value, or ask the author to list it under enum")]
    File,
    #[error("Ansible would read it as a template or as one of its own settings. Use another value")]
    Ansible,
}

/// The strings and keys in a caller's values that contain syntax.
#[derive(Default)]
pub struct CallerTexts(Vec<String>);

impl CallerTexts {
    pub fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => self.add_text(text),
            Value::Array(items) => items.iter().for_each(|item| self.add(item)),
            Value::Object(fields) => fields.iter().for_each(|(name, field)| {
                self.add_text(name);
                self.add(field);
            }),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn add_text(&mut self, text: &str) {
        if has_syntax(text) {
            self.0.push(text.to_owned());
        }
    }

    fn contains(&self, part: &str) -> bool {
        let part = part.to_lowercase();
        self.0.iter().any(|text| text.to_lowercase().contains(&part))
    }

    /// Returns what these texts would become in the final `value` of a parameter. `is_given` is set if the caller has set
    /// that parameter itself.
    pub fn misuse(&self, control: Control, value: &Value, is_given: bool) -> Option<Misuse> {
        match value {
            Value::String(text) => self.misuse_of_text(control, text, is_given),
            Value::Array(items) => items.iter().find_map(|item| self.misuse(control, item, is_given)),
            Value::Object(fields) if control == Control::AnsibleVariables => {
                fields.keys().any(|name| is_ansible_setting(name) && self.contains(name)).then_some(Misuse::Ansible)
            }
            _ => None,
        }
    }

    fn misuse_of_text(&self, control: Control, value: &str, is_given: bool) -> Option<Misuse> {
        let both_have = |part: &str| value.contains(part) && self.contains(part);
        match control {
            // The action's purpose is to run what its caller names, and sharing it says so.
            Control::Command(_) | Control::AnsiblePath if is_given => None,
            Control::Command(_) if self.0.iter().any(|text| text.trim() == value.trim()) => None,
            Control::Command(shell) => command::misuse(shell, value, &self.0),
            Control::Argument | Control::Directory => self.option(value),
            Control::Arguments => {
                let unquote = |text: &str| text.replace(['\'', '"', '\\'], "");
                let unquoted = Self(self.0.iter().map(|text| unquote(text)).collect());
                unquote(value).split_whitespace().find_map(|word| match word.starts_with('{') && word.contains('-') {
                    // A shell expands `{-a,b}` to two words.
                    true => unquoted.contains(word).then_some(Misuse::Option),
                    false => unquoted.option(word),
                })
            }
            Control::ShellDirectory => {
                // Login shells disagree about backslashes and line breaks in quotes.
                let is_path =
                    command::is_inert(Shell::Posix, value) && !value.replace("\\ ", "").contains(['\\', '\n']);
                let is_code = !is_path && value.matches(|c| ";&|<>()$`'\"\\#\n".contains(c)).any(both_have);
                is_code.then_some(Misuse::Code).or_else(|| self.option(value))
            }
            Control::AnsiblePath | Control::AnsiblePattern if both_have("{{") || both_have("{%") => {
                Some(Misuse::Ansible)
            }
            Control::AnsiblePath => self.selects_file(value).then_some(Misuse::File),
            Control::AnsiblePattern => (starts_word(value, '@') && self.contains("@")).then_some(Misuse::File),
            Control::PrivateKey if model::secrets::is_private_key(value) => None,
            Control::PrivateKey | Control::NodeFiles => {
                let mut paths = value.split([',', '\n', '\r']).map(str::trim).filter(|path| !path.is_empty());
                paths
                    .any(|path| is_given || !path.starts_with(['/', '~']) || self.selects_file(path))
                    .then_some(Misuse::File)
            }
            Control::Setting
            | Control::Value
            | Control::OptionPrefix
            | Control::Environment
            | Control::Code
            | Control::AnsibleVariables
            | Control::Hosts
            | Control::Address
            | Control::Account
            | Control::Safeguard => None,
        }
    }

    fn option(&self, word: &str) -> Option<Misuse> {
        let name = word.split(['=', ' ']).next().unwrap_or(word);
        let is_callers =
            || self.contains(name) || self.0.iter().any(|text| text.starts_with('-') && word.starts_with(text));
        (is_option(word) && is_callers()).then_some(Misuse::Option)
    }

    /// Returns `true` if the caller has chosen where a path starts, or has left the directory that the author named.
    fn selects_file(&self, path: &str) -> bool {
        let starts = |text: &String| text.contains(path) || (text.trim().len() > 1 && path.starts_with(text.trim()));
        (path.starts_with(['/', '~', '$']) && self.0.iter().any(starts))
            || (path.split('/').any(|part| part == "..") && self.contains(".."))
            || (path.contains(['*', '?', '[']) && ["*", "?", "["].iter().any(|sign| self.contains(sign)))
    }
}

/// Returns `false` for names, numbers and plain sentences, which are only values in every parameter.
pub fn has_syntax(text: &str) -> bool {
    !text.chars().all(|c| c.is_alphanumeric() || " _.,:=+-".contains(c))
        || starts_word(text, '-')
        || text.contains("..")
        || text.contains("ansible_")
}

fn starts_word(text: &str, sign: char) -> bool {
    text.match_indices(sign).any(|(at, _)| !text[..at].ends_with(char::is_alphanumeric))
}

/// Returns `true` for `-x`, `--name=value` and `--`, but not for a negative number, a list's dash or a line of dashes.
fn is_option(word: &str) -> bool {
    let Some(name) = word.strip_prefix("--").or_else(|| word.strip_prefix('-')) else { return false };
    let is_number = word[1..].chars().all(|c| c.is_ascii_digit() || c == '.');
    !is_number && !name.starts_with(|c: char| c == '-' || c.is_whitespace())
}

/// Callers may bring their own login.
fn is_ansible_setting(name: &str) -> bool {
    name.starts_with("ansible_") && name != "ansible_user" && !name.ends_with("_password") && !name.ends_with("_pass")
}
