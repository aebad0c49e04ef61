//! The line of a program's output that states its error.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};

/// Number of lines at the end of an output that are searched.
const MAX_LINES: usize = 500;
/// Length of the start of a line that is searched.
const MAX_LINE_BYTES: usize = 500;
pub(super) const TRACEBACK: &str = "Traceback (most recent call last):";

/// A severity, or the name of an exception.
static LABEL: LazyLock<Option<Regex>> = LazyLock::new(|| {
    compile(
        r"\b(FATAL|CRITICAL|ERROR|FAILED|UNREACHABLE|PANIC)\b|(\b([Ff]atal|[Cc]ritical|error|panic)|Error|Exception)(\[\w+\])?: |^E: ",
    )
});
static WORDING: LazyLock<Option<Regex>> = LazyLock::new(|| {
    compile(
        r"(?i)\b(errors?|fail(s|ed|ure)?|cannot|can't|could not|couldn't|unable to|denied|refused|invalid|unrecognized|not found|no such|no space|does not exist|timed out)\b",
    )
});
/// Warnings, and counts of zero such as `failed=0`.
static HARMLESS: LazyLock<Option<Regex>> = LazyLock::new(|| {
    compile(
        r"(?i)^\W*(warn(ing)?|info|debug|notice|hint)\b.*|\b(0|no|without) (errors?|fail(ed|ures?))\b|\b(errors?|fail(ed|ures?)|unreachable)(=|: *)0([\s,;]|$)",
    )
});

fn compile(pattern: &str) -> Option<Regex> {
    RegexBuilder::new(pattern).unicode(false).build().ok()
}

/// Returns the line that most likely states the error, or else the last one; `None` if there is no output.
pub(super) fn find<'a>(stderr: &'a str, stdout: &'a str) -> Option<&'a str> {
    let labeled = |text: &'a str| exception(text).or_else(|| last_match(text, LABEL.as_ref()?));
    let worded = |text: &'a str| last_match(text, WORDING.as_ref()?);
    labeled(stderr)
        .or_else(|| worded(stderr))
        .or_else(|| labeled(stdout))
        .or_else(|| last_lines(stderr).next())
        .or_else(|| worded(stdout))
        .or_else(|| last_lines(stdout).next())
        .map(str::trim)
}

/// Returns the lines that aren't blank, the last one first.
fn last_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().rev().filter(|line| !line.trim().is_empty()).take(MAX_LINES)
}

fn last_match<'a>(text: &'a str, pattern: &Regex) -> Option<&'a str> {
    let harmless = HARMLESS.as_ref()?;
    last_lines(text).find(|line| {
        let start = &line.as_bytes()[..line.len().min(MAX_LINE_BYTES)];
        pattern.is_match(start) && pattern.is_match(&harmless.replace_all(start, &b""[..]))
    })
}

/// Returns the exception of the last Python traceback, whatever its name is.
fn exception(text: &str) -> Option<&str> {
    let after = last_lines(text).position(|line| line == TRACEBACK)?;
    last_lines(text).take(after).filter(|line| !line.starts_with(' ')).last()
}

#[cfg(test)]
mod tests {
    #[test]
    fn line_that_states_the_error_is_found() {
        let cases: Vec<[String; 3]> = serde_json::from_str(include_str!("error_lines.json")).unwrap();
        for [stderr, stdout, expected] in &cases {
            assert_eq!(super::find(stderr, stdout), Some(expected.as_str()));
        }
    }
}
