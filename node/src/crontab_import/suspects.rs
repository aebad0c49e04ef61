//! Commands that would fail on every run. Cron hides that, because it ignores exit codes.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::programs::programs;
use super::syntax::is_user_name;

/// Words that may precede a path without being a program.
const BUILTINS: [&str; 11] =
    ["cd", "command", "eval", "exec", "if", "pushd", "source", "time", "type", "until", "while"];
const USUAL_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The part of a script that is searched for calls of the API.
const MAX_SCRIPT_BYTES: u64 = 256 * 1024;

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

/// Returns a warning if the command uses Squall's API. Scripts on this machine that the command names by their full
/// paths are searched too.
pub fn api_call(command: &str) -> Option<String> {
    let caller = match mentions_api(command) {
        true => "the command",
        false => words(command).find(|word| read_script(word).is_some_and(|script| mentions_api(&script)))?,
    };
    Some(format!(
        "{caller} seems to call Squall's API, which the pack's token doesn't permit; add what it needs to `permissions` in \
         pack.yaml, such as action_execute"
    ))
}

fn mentions_api(text: &str) -> bool {
    let is_client = |word: &str| {
        word.ends_with("bin/st2")
            || ["st2client", "ST2_ACTION_API_URL", "ST2_ACTION_AUTH_TOKEN"].iter().any(|name| word.contains(name))
    };
    let mut lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.any(|line| programs(line).any(|program| program == "st2") || words(line).any(is_client))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || ";&|()<>`'\"".contains(c))
}

/// Returns the start of the script at an absolute path. Blocks.
fn read_script(path: &str) -> Option<String> {
    let path = Some(Path::new(path)).filter(|path| path.is_absolute() && path.is_file())?;
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(MAX_SCRIPT_BYTES).read_to_end(&mut bytes).ok()?;
    let is_script = bytes.starts_with(b"#!") || path.extension().is_some_and(|end| end == "sh" || end == "py");
    is_script.then(|| String::from_utf8_lossy(&bytes).into_owned())
}
