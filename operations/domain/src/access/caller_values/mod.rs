//! Decides whether the parts of a parameter that restricted callers have chosen would be more than values.
//!
//! A parameter can mix an author's text with a caller's, as in `$HOME/{{ app }}`. Its [marks](Marks) say which is which.

mod chosen_text;
mod command;
mod shell;
#[cfg(test)]
mod tests;

use model::origin::{Chooser, Form, Marks};
use model::runner::{Control, Shell};
use serde_json::Value;

use self::chosen_text::ChosenText;
pub use self::shell::is_in_quotes;

/// The meaning that a caller's text would take on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Misuse {
    #[error(
        "a shell would read it as code. Remove characters such as ; | & $ ( # and quotes, or ask the author to pass it in \
         a variable or through shell_quote"
    )]
    Code,
    #[error(
        "a program would read it as an option. Remove the leading dash, or ask the author to put -- before it or to pass \
         it as --NAME=VALUE"
    )]
    Option,
    #[error("it would name a file on the node. Use another value")]
    File,
    #[error("Ansible would read it as a template or as one of its own settings. Use another value")]
    Ansible,
}

/// Returns `true` if a parameter with this control can be misused.
pub const fn is_checked(control: Control) -> bool {
    match control {
        Control::Command(_)
        | Control::Argument
        | Control::Arguments
        | Control::Directory
        | Control::ShellDirectory
        | Control::AnsiblePath
        | Control::AnsiblePattern
        | Control::AnsibleVariables
        | Control::PrivateKey
        | Control::NodeFiles => true,
        Control::Setting
        | Control::Value
        | Control::OptionPrefix
        | Control::Environment
        | Control::Code
        | Control::CopySource
        | Control::CopyDestination
        | Control::Hosts
        | Control::Address
        | Control::Account
        | Control::Safeguard => false,
    }
}

/// Returns what the callers' parts would become in the final value of a parameter.
pub fn misuse(control: Control, value: &Value, marks: &Marks) -> Option<Misuse> {
    let marks = marks.clone().filter(|by, _| matches!(by, Chooser::Restricted(_)));
    match value {
        _ if marks.is_empty() => None,
        Value::String(text) => misuse_of_text(control, ChosenText::new(text, &marks)),
        Value::Array(items) => {
            items.iter().enumerate().find_map(|(at, item)| misuse(control, item, &marks.member(&at.to_string())))
        }
        Value::Object(fields) if control == Control::AnsibleVariables => {
            let marks = marks.filter(|_, form| form.signs().contains('_') && !matches!(form, Form::Permitted(_)));
            fields.keys().any(|name| is_ansible_setting(name) && marks.covers_key(name)).then_some(Misuse::Ansible)
        }
        _ => None,
    }
}

fn misuse_of_text(control: Control, mut chosen: ChosenText<'_>) -> Option<Misuse> {
    let text = chosen.text;
    // If the caller supplies the whole value, the action exists to run what its caller names. Sharing it permits that.
    match control {
        Control::Command(_) => chosen.leave_out_whole(|form| matches!(form, Form::Set | Form::Passed)),
        Control::AnsiblePath => chosen.leave_out_whole(|form| matches!(form, Form::Set | Form::Permitted(_))),
        _ => {}
    }
    let option = || (is_option(text) && chosen.holds(0)).then_some(Misuse::Option);
    match control {
        Control::Command(shell) => command::misuse(shell, &chosen),
        Control::Argument | Control::Directory => option(),
        Control::Arguments => has_option(&chosen).then_some(Misuse::Option),
        Control::ShellDirectory => {
            // Login shells disagree about backslashes and line breaks in quotes.
            let is_path = shell::is_inert(Shell::Posix, text) && !text.replace("\\ ", "").contains(['\\', '\n']);
            let is_code = !is_path && chosen.holds_any(0..text.len(), ";&|<>()$`'\"\\#\n");
            is_code.then_some(Misuse::Code).or_else(option)
        }
        Control::AnsiblePath | Control::AnsiblePattern if chosen.holds_part("{{") || chosen.holds_part("{%") => {
            Some(Misuse::Ansible)
        }
        Control::AnsiblePath => selects_file(&chosen, 0, text).then_some(Misuse::File),
        Control::AnsiblePattern => {
            let mut signs = text.match_indices('@').map(|(at, _)| at);
            signs.any(|at| !text[..at].ends_with(char::is_alphanumeric) && chosen.holds(at)).then_some(Misuse::File)
        }
        Control::PrivateKey if model::secrets::is_private_key(text) => None,
        Control::PrivateKey | Control::NodeFiles => {
            let is_chosen = |(start, path): (usize, &str)| {
                let is_relative = !path.starts_with(['/', '~']);
                (is_relative && chosen.overlaps(start..start + path.len())) || selects_file(&chosen, start, path)
            };
            let has_own_separator = chosen.holds_any(0..text.len(), ",\n\r");
            (has_own_separator || parts(text, |sign| ",\n\r".contains(sign)).any(is_chosen)).then_some(Misuse::File)
        }
        _ => None,
    }
}

/// Splits a text, and returns each part that isn't blank with its position.
fn parts(text: &str, is_separator: impl Fn(char) -> bool) -> impl Iterator<Item = (usize, &str)> {
    let parts = text.split(is_separator).map(str::trim).filter(|part| !part.is_empty());
    parts.map(move |part| (part.as_ptr().addr() - text.as_ptr().addr(), part))
}

/// Returns `true` if a caller has made an option of a word in a list of arguments.
fn has_option(chosen: &ChosenText<'_>) -> bool {
    parts(chosen.text, char::is_whitespace).any(|(start, word)| {
        let bare = word.replace(['\'', '"', '\\'], "");
        // A shell expands `{-a,b}` to two words.
        let may_start_option = is_option(&bare) || bare.starts_with('{');
        may_start_option && word.find('-').is_some_and(|dash| chosen.holds(start + dash))
    })
}

/// Returns `true` if a caller has chosen where a path starts, or has left the directory that the author named.
fn selects_file(chosen: &ChosenText<'_>, start: usize, path: &str) -> bool {
    let leaves = |(at, part): (usize, &str)| part == ".." && chosen.holds_any(start + at..start + at + 2, ".");
    (path.starts_with(['/', '~', '$']) && chosen.holds(start))
        || parts(path, |sign| sign == '/').any(leaves)
        || chosen.holds_any(start..start + path.len(), "*?[")
}

/// Returns `true` for `-x`, `--name=value` and `--`, but not for `-1day`, `-.5`, a list's dash or a line of dashes.
fn is_option(word: &str) -> bool {
    let Some(name) = word.strip_prefix("--").or_else(|| word.strip_prefix('-')) else { return false };
    let after = &word[1..];
    let is_number = after.is_empty() || after.trim_start_matches('.').starts_with(|sign: char| sign.is_ascii_digit());
    !is_number && !name.starts_with(|sign: char| sign == '-' || sign.is_whitespace())
}

/// Callers may bring their own login.
fn is_ansible_setting(name: &str) -> bool {
    name.starts_with("ansible_") && name != "ansible_user" && !name.ends_with("_password") && !name.ends_with("_pass")
}
