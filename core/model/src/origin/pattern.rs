//! The signs of a text that a schema's `pattern` permits.
//!
//! Most patterns were written to catch mistakes. A sign is the author's only if the pattern has it outside a character class,
//! like the dashes in `^--[a-z]+$`.

use std::collections::BTreeSet;

use super::Signs;

/// The signs of names, versions, addresses and paths.
const PLAIN: &str = "-_.,:=+/@";

/// Returns the signs in a text that the user was free to place. Returns `None` if the pattern doesn't count as a
/// permission. That is the case if it matches only part of the text, has a wildcard, or lets the user write shell
/// syntax.
pub(super) fn free_signs(pattern: &str, text: &str) -> Option<Signs> {
    let classes = classes(pattern)?;
    if !is_match(pattern, text)? {
        return None;
    }
    let mut free = String::new();
    for sign in BTreeSet::from_iter(text.chars().filter(|sign| !sign.is_alphanumeric())) {
        if classes.iter().any(|class| is_match(class, &sign.to_string()).unwrap_or(true)) {
            free.push(sign);
        }
    }
    if !free.chars().all(|sign| PLAIN.contains(sign)) {
        return None;
    }
    let starts_freely = text.starts_with('-') && is_match(pattern, text.trim_start_matches('-')).unwrap_or(true);
    let signs = Signs::of_text(&free);
    Some(if starts_freely || text.contains(" -") { signs } else { signs.without('-') })
}

fn is_match(pattern: &str, text: &str) -> Option<bool> {
    pycompat::regex::search(&format!(r"\A(?:{pattern})\Z"), text).ok()
}

/// Returns each `[…]`, `\s` and `\w` of a pattern; `None` if it has a wildcard.
fn classes(pattern: &str) -> Option<Vec<&str>> {
    let mut found = Vec::new();
    let mut open = None;
    let mut signs = pattern.char_indices();
    while let Some((at, sign)) = signs.next() {
        match (sign, open) {
            ('\\', _) => match signs.next()?.1 {
                'S' | 'W' | 'D' => return None,
                's' | 'w' if open.is_none() => found.push(&pattern[at..at + 2]),
                _ => {}
            },
            ('.', None) => return None,
            ('[', None) if pattern[at..].starts_with("[^") => return None,
            ('[', None) => open = Some(at),
            // The first sign of a class doesn't close it.
            (']', Some(start)) if at > start + 1 => {
                found.push(&pattern[start..=at]);
                open = None;
            }
            _ => {}
        }
    }
    Some(found)
}
