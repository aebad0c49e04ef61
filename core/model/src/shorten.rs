//! Bounds on the input that messages repeat.

use std::borrow::Cow;

const MAX_NAME_CHARS: usize = 100;
const MAX_MESSAGE_CHARS: usize = 500;

pub fn name(name: &str) -> Cow<'_, str> {
    without_middle(name, MAX_NAME_CHARS)
}

/// Keeps the start of a message, which says what is wrong, and its end, which says what to do.
pub fn message(message: &str) -> Cow<'_, str> {
    without_middle(message, MAX_MESSAGE_CHARS)
}

fn without_middle(text: &str, max_chars: usize) -> Cow<'_, str> {
    if text.chars().nth(max_chars).is_none() {
        return text.into();
    }
    let positions = || text.char_indices().map(|(at, _)| at);
    let start = positions().nth(max_chars / 2).unwrap_or_default();
    let end = positions().nth_back(max_chars / 2 - 2).unwrap_or_default();
    format!("{}…{}", &text[..start], &text[end..]).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_lose_their_middle() {
        assert_eq!(without_middle("äbcdeö", 6), "äbcdeö");
        assert_eq!(without_middle("äbcdefö", 6), "äbc…fö");
    }
}
