//! Chooses the shell for a command with backslashes that fish and `sh` read differently.
//!
//! In fish, `\\` and `\'` are escapes even within single quotes. A value that was quoted for `sh` would lose a backslash
//! there, or become code. Such a command therefore runs in `sh`, unless it is written for fish. In that case it runs in
//! fish if the backslashes are its author's, and is refused otherwise.

use std::collections::BTreeSet;

use super::line::ARGUMENT;

/// Commands that fish has built in, and `sh` lacks.
const BUILTINS: [&str; 11] =
    ["and", "argparse", "contains", "count", "math", "not", "or", "path", "random", "status", "string"];
const REFUSAL: &str = "This command is written for fish, which could misread the backslashes of a quoted value in it. \
                       Write it for sh, or pass the text with the backslashes in env.";

pub fn has_escapes(command: &str) -> bool {
    command.contains(r"\\") || command.contains(r"\'")
}

/// Returns `true` if the command has a `\\` between single quotes that isn't in the text that the author wrote.
pub fn may_have_inserted_escapes(command: &str, written: &str) -> bool {
    let mut pieces = command.split('\'');
    pieces.next();
    pieces.next_back();
    pieces.any(|piece| piece.contains(r"\\") && !written.contains(&format!("'{piece}'")))
}

/// Returns the start of a script for `sh`. If the command is written for fish, this code passes it to fish or refuses
/// it.
pub fn divert(command: &str, may_have_inserted_escapes: bool) -> String {
    let uses_fish = uses_fish(command);
    let sh_rejects = format!("! /bin/sh -n -c {ARGUMENT} 2>/dev/null");
    // The exit code of `fish -n` doesn't show an error.
    let fish_accepts = format!(r#"[ -z "$("$SHELL" -n -c {ARGUMENT} 2>&1)" ]"#);
    let step = if may_have_inserted_escapes || command.contains(r"\'") {
        format!("if {uses_fish} || {{ {sh_rejects} && {fish_accepts}; }}; then echo '{REFUSAL}' >&2; exit 2; fi")
    } else {
        format!(r#"if {{ {uses_fish} || {sh_rejects}; }} && {fish_accepts}; then exec "$SHELL" -c {ARGUMENT}; fi"#)
    };
    format!("case $SHELL in */fish) {step};; esac; ")
}

/// Returns a condition for `sh`: it holds if the command uses something of fish that `sh` would parse, but not understand.
fn uses_fish(command: &str) -> String {
    let code = mask_quoted(command);
    // fish has neither here-documents nor such functions.
    if code.contains("<<") || code.contains("()") {
        return "false".to_owned();
    }
    let reads_arguments = ["$1", "$2", "$@", "$*", "$#"].iter().any(|name| command.contains(name));
    let mut builtins = BTreeSet::new();
    for simple in code.split([';', '&', '|', '\n', '(']) {
        let mut words = simple.split_whitespace();
        match words.next() {
            Some("set") if !reads_arguments && sets_variable(words) => return "true".to_owned(),
            name => builtins.extend(name.filter(|name| BUILTINS.contains(name))),
        }
    }
    // The host may have a program of the same name.
    let lacks = Vec::from_iter(builtins.iter().map(|name| format!(" || ! command -v {name} >/dev/null")));
    format!("false{}", lacks.concat())
}

/// Returns `true` for arguments of `set` such as `-x NAME value`, but not for `-eo pipefail` or `-- a b`.
fn sets_variable<'a>(mut arguments: impl Iterator<Item = &'a str>) -> bool {
    let is_scope = |word: &str| word.starts_with('-') && word != "--" && !word.ends_with('o');
    arguments.find(|word| !is_scope(word)).is_some_and(|name| name.chars().all(|c| c.is_alphanumeric() || c == '_'))
}

/// Replaces each quoted text and escaped character by `?`, and removes comments.
fn mask_quoted(command: &str) -> String {
    let (mut code, mut chars) = (String::new(), command.chars());
    while let Some(c) = chars.next() {
        match c {
            '#' if code.ends_with([' ', '\t', '\n', ';']) => {
                code.extend(chars.find(|c| *c == '\n'));
                continue;
            }
            '\\' => _ = chars.next(),
            '\'' => _ = chars.find(|c| *c == '\''),
            '"' => {
                while let Some(quoted) = chars.next().filter(|c| *c != '"') {
                    if quoted == '\\' {
                        chars.next();
                    }
                }
            }
            _ => {
                code.push(c);
                continue;
            }
        }
        code.push('?');
    }
    code
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_of_sh_are_not_taken_for_fish() {
        for command in [
            "set -euo pipefail; set -x; set +o noglob; set -- a b",
            "set a b; echo $1",
            r#"echo 'a; string' "b\"; set x 1" c\; not # d; or e"#,
            "cat <<END\nnot now\nEND",
            "count() { :; }; count",
        ] {
            assert_eq!(uses_fish(command), "false", "{command}");
        }
        assert_eq!(uses_fish("true && set -gx A 'b'"), "true");
        assert_eq!(uses_fish("echo 'a' | string upper"), "false || ! command -v string >/dev/null");
    }
}
