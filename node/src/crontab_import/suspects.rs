//! Commands that would fail on every run. Cron hides that, because it ignores exit codes.

use std::path::Path;

use super::syntax::is_user_name;

/// Words that may precede a path without being a program.
const BUILTINS: [&str; 11] =
    ["cd", "command", "eval", "exec", "if", "pushd", "source", "time", "type", "until", "while"];
const USUAL_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Returns a warning about a test that ends the job with a failure.
pub fn guard(command: &str) -> Option<&'static str> {
    let (test, _) = command.split_once("&&").filter(|_| !command.contains("||"))?;
    match test.split_whitespace().next()? {
        "test" | "[" | "[[" if command.contains("/run/systemd/system") && command.contains('!') => {
            Some("under systemd, this job fails on every run, because a systemd timer does its work; delete its rule")
        }
        "test" | "[" | "[[" => {
            Some("the job fails and alerts whenever its test is false; write `if TEST; then COMMAND; fi` instead")
        }
        _ => None,
    }
}

/// Returns a warning if the first word isn't a program on this machine, and another command follows it.
pub fn user_column(command: &str, path: &str) -> Option<String> {
    let is_program = |name: &str| {
        BUILTINS.contains(&name)
            || path.split(':').chain(USUAL_PATH.split(':')).any(|dir| Path::new(dir).join(name).is_file())
    };
    let mut words = command.split_whitespace();
    let (first, second) = (words.next()?, words.next()?);
    (is_user_name(first) && !is_program(first) && (second.starts_with(['/', '(', '~']) || is_program(second))).then(
        || format!("\"{first}\" isn't a program on this machine; if it is a user, import the file again with --system"),
    )
}
