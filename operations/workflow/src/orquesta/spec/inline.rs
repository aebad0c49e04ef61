//! Inline form of parameters and published variables, such as `core.local cmd="date" n=3`.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

pub type Pair = (String, Value);

/// Pattern of `name=value`. The forms of a value are tried in this order. A list extends to the last bracket of the
/// text.
static PAIR: LazyLock<Regex> = LazyLock::new(|| {
    #[allow(clippy::expect_used, reason = "a constant pattern, compiled by the tests")]
    Regex::new(
        r#"(?x) (?P<name>\w+) =
        (?: (?P<list>\[.*\])
          | "(?P<double>[^"]*)"
          | '(?P<single>[^']*)'
          | (?P<float>-?\d*\.\d+)
          | (?P<int>-?\d+)
          | (?P<bool>(?i:true|false))
          | (?P<null>null)
          | (?P<expression>\{\{.*?\}\}|<%.*?%>) )"#,
    )
    .expect("the pattern of inline parameters")
});

/// Returns all pairs of a text in order. Text between them, such as bare words, is ignored.
pub fn split_pairs(text: &str) -> Vec<Pair> {
    PAIR.captures_iter(text)
        .map(|found| {
            let value = if let Some(list) = found.name("list") {
                json_or_text(list.as_str())
            } else if let Some(text) = found.name("double").or_else(|| found.name("single")) {
                quoted(text.as_str())
            } else if let Some(number) = found.name("float") {
                number.as_str().parse().map_or_else(|_| number.as_str().into(), |parsed: f64| parsed.into())
            } else if let Some(number) = found.name("int") {
                integer(number.as_str())
            } else if let Some(truth) = found.name("bool") {
                truth.as_str().eq_ignore_ascii_case("true").into()
            } else {
                found.name("expression").map_or(Value::Null, |expression| expression.as_str().into())
            };
            (found["name"].to_owned(), value)
        })
        .collect()
}

/// Inline parameter whose value has none of the forms that [`split_pairs`] reads, with its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Misread<'a> {
    /// It is left out, like `cwd=/tmp`.
    Dropped(&'a str),
    /// Only the beginning of its value is read, like `10.0` of `host=10.0.0.1`.
    Truncated(&'a str),
}

/// Returns the parameters of a text that [`split_pairs`] doesn't read as they are written, in order.
pub fn misread_pairs(text: &str) -> Vec<Misread<'_>> {
    let (mut misread, mut rest) = (Vec::new(), 0);
    for found in PAIR.captures_iter(text) {
        let (Some(pair), Some(name)) = (found.get(0), found.name("name")) else { continue };
        misread.extend(assigned_names(&text[rest..pair.start()]).map(Misread::Dropped));
        rest = pair.end();
        let starts_next_pair = || PAIR.find_at(text, rest).is_some_and(|next| next.start() == rest);
        if text[rest..].starts_with(|c: char| !c.is_whitespace() && !",;)".contains(c)) && !starts_next_pair() {
            misread.push(Misread::Truncated(name.as_str()));
        }
    }
    misread.extend(assigned_names(&text[rest..]).map(Misread::Dropped));
    misread
}

/// Returns the names of the words that begin with `name=`.
fn assigned_names(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || ",;(".contains(c));
    let is_name = |name: &&str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
    words.filter_map(|word| Some(word.split_once('=')?.0)).filter(is_name)
}

/// Splits an action into its name and its inline parameters. Without parameters, the whole text is the name.
pub fn split_action(text: &str) -> (String, Vec<Pair>) {
    let pairs = split_pairs(text);
    let name = if pairs.is_empty() { text } else { text.split(' ').next().unwrap_or(text) };
    (name.to_owned(), pairs)
}

fn json_or_text(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

fn quoted(text: &str) -> Value {
    if text.starts_with('{') && text.ends_with('}') { json_or_text(text) } else { text.into() }
}

fn integer(text: &str) -> Value {
    let parsed = text.parse::<i64>().map(Value::from).or_else(|_| text.parse::<u64>().map(Value::from));
    parsed.or_else(|_| text.parse::<f64>().map(Value::from)).unwrap_or_else(|_| text.into())
}
