//! The `key=value` pairs at the end of a command.
//!
//! A value is `""`, `''`, a text in quotes or braces, or a word. It is the shortest one after which only pairs follow.
//! Values end at the end of a word, so one pass over the words, from the last to the first, is enough: for each word it
//! only has to know which of the later words can end a value.

/// Delimiters of values.
const BRACKETS: [(char, char); 3] = [('"', '"'), ('\'', '\''), ('{', '}')];

/// Splits a command into its text and its pairs. The text of the pairs is removed wherever it occurs.
pub(super) fn split(command: &str) -> (String, Vec<(String, String)>) {
    let words = words(command);
    let ends = ends(command, &words);
    let Some(first) = ends.iter().position(Option::is_some) else { return (command.to_owned(), Vec::new()) };
    let mut pairs = Vec::new();
    let mut next = first;
    while let Some(Some(end)) = ends.get(next).copied() {
        if let Some((key, value)) = command[words[next].0..words[end].1].split_once('=') {
            pairs.push((key.to_owned(), unquoted(value).to_owned()));
        }
        next = end + 1;
    }
    let before = &command[..words[first].0];
    let start = before.char_indices().next_back().map_or(0, |(at, _)| at);
    (command.replace(&command[start..], ""), pairs)
}

/// Returns where each word begins and ends.
fn words(command: &str) -> Vec<(usize, usize)> {
    let start = |word: &str| word.as_ptr() as usize - command.as_ptr() as usize;
    command.split_whitespace().map(|word| (start(word), start(word) + word.len())).collect()
}

/// For each word that can begin a pair after which only pairs follow, returns the last word of that pair.
fn ends(command: &str, words: &[(usize, usize)]) -> Vec<Option<usize>> {
    let mut ends = vec![None; words.len()];
    // The next word that ends with the respective delimiter and can end a value.
    let mut closing = [None; BRACKETS.len()];
    for (at, &(start, end)) in words.iter().enumerate().rev() {
        let word = &command[start..end];
        let may_end = ends.get(at + 1).is_none_or(Option::is_some);
        let value = word.split_once('=').filter(|(key, _)| !key.is_empty()).map_or("", |(_, value)| value);
        let bracket = BRACKETS.iter().position(|(open, _)| value.starts_with(*open));
        let is_closed = |bracket: usize| value.len() > 2 && value.ends_with(BRACKETS[bracket].1);
        let later = bracket.filter(|&bracket| !(may_end && (is_closed(bracket) || value == "\"\"" || value == "''")));
        ends[at] = later.and_then(|bracket| closing[bracket]).or((may_end && !value.is_empty()).then_some(at));
        for (closing, (_, close)) in closing.iter_mut().zip(BRACKETS) {
            if may_end && word.ends_with(close) {
                *closing = Some(at);
            }
        }
    }
    ends
}

pub(super) fn unquoted(text: &str) -> &str {
    let inner = |quote: char| text.strip_prefix(quote).and_then(|text| text.strip_suffix(quote));
    inner('"').or_else(|| inner('\'')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(command: &str) -> Vec<String> {
        split(command).1.into_iter().map(|(key, value)| format!("{key}:{value}")).collect()
    }

    #[test]
    fn values_are_as_short_as_what_follows_lets_them_be() {
        for (command, wanted) in [
            ("run a=1 b=\"x y\" c='' d={e f}", vec!["a:1", "b:x y", "c:", "d:{e f}"]),
            ("a=\"x\" y b=1\"", vec!["a:x\" y b=1"]),
            ("a=\"x b=1", vec!["a:\"x", "b:1"]),
            ("a=\"\" b=\"", vec!["a:", "b:\""]),
            ("a=\" b=\"", vec!["a: b="]),
            ("a=b=c", vec!["a:b=c"]),
            ("a=1 b= c=2", vec!["c:2"]),
            ("=1 a=", vec![]),
            ("a=1 b", vec![]),
            ("", vec![]),
        ] {
            assert_eq!(pairs(command), wanted, "{command}");
        }
        assert_eq!(split("x\u{a0}  ä=ö  ").0, "x\u{a0} ");
    }

    #[test]
    fn many_pairs_take_no_longer_than_their_text() {
        let start = std::time::Instant::now();
        assert_eq!(pairs(&"a=1 ".repeat(250_000)).len(), 250_000);
        // Scanning the rest of the command for each pair would take hours.
        assert!(start.elapsed() < std::time::Duration::from_secs(20));
    }
}
