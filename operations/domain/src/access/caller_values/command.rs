//! Decides whether a shell takes the callers' parts of a command literally.
//!
//! This can't know what a program such as `sh -c` does with its arguments.

use model::runner::Shell;

use super::Misuse;
use super::chosen_text::{ChosenPart, ChosenText};
use super::shell::{Context, Reading, scan};

/// The signs that can open or close a quote in some shell. The last stands for all that aren't ASCII.
const QUOTING: &str = "'\"\\`^\n\u{2018}";

pub(super) fn misuse(shell: Shell, command: &ChosenText<'_>) -> Option<Misuse> {
    let readings = if command.parts.is_empty() { return None } else { scan(shell, command.text) };
    if command.parts.iter().any(|part| !part.is_permitted() && is_code(command.text, part, &readings)) {
        return Some(Misuse::Code);
    }
    let mut options = readings.iter().enumerate().filter(|(_, reading)| reading.starts_option);
    options.any(|(at, _)| command.holds(at)).then_some(Misuse::Option)
}

fn is_code(command: &str, part: &ChosenPart, readings: &[Reading]) -> bool {
    let (first, next) = (readings[part.range.start], readings[part.range.end]);
    let mut inside =
        command[part.range.clone()].char_indices().map(|(at, sign)| (sign, readings[part.range.start + at]));
    let may_quote = part.signs.contains_any(QUOTING);
    if may_quote && (first.context != next.context || next.is_escaped) {
        return true;
    }
    inside.any(|(sign, reading)| {
        // A caller's pair of quotes would close the author's quotes, and split the value into several arguments.
        let splits = may_quote && first.context != Context::Bare && reading.ends_word && part.signs.contains(sign);
        // A line of letters can end a here-document.
        let is_callers = part.signs.contains(sign) || sign.is_alphanumeric();
        splits || (reading.is_active && is_callers)
    })
}
