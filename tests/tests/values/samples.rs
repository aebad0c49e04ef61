//! The awkward values.

use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

/// Separates values that share a text. No sample contains it.
pub const SEPARATOR: &str = "¦";

const TEXTS: &[&str] = &[
    // Quotes, backslashes and shell syntax.
    r#"x", "EXTRA": "y"#,
    "it's '\"",
    r"C:\new\u0041\1\",
    "$(echo a) `echo b` $HOME *; #",
    // Line breaks and other white space.
    "one\n\ttwo\n",
    "one\r\ntwo\r",
    " padded  \u{2028} ",
    "",
    // Text that looks like another type.
    "007",
    "1.10",
    "1e3",
    "123456789012345678901234567890",
    "true",
    "None",
    r#"{"a": [1]}"#,
    // Combining marks, other scripts, and a character beyond 16 bits.
    "U\u{308}bersicht हिन्दी น้ำ 🚀",
    // Delimiters of URLs, options and markup.
    "a&b=c+d%20e?f#g/../h",
    "--x=<b>,&amp;",
];

const TEMPLATES: &[&str] = &["{{ 6 * 7 }}", "<% 6 * 7 %>", "{% endraw %}{# {{", "${secret:file:none}"];

/// Number of random texts without template syntax, and of those that may have it.
const MIXTURES: usize = 3;

/// Returns the fixed samples, and random ones.
pub fn generate(random: &mut StdRng) -> Vec<Value> {
    let all = [TEXTS, TEMPLATES].concat();
    let mut samples: Vec<Value> = all.iter().map(|&text| text.into()).collect();
    for texts in [TEXTS, &all] {
        samples.extend((0..MIXTURES).map(|_| Value::from(mix(random, texts))));
    }
    // A float can't hold an odd integer of this size.
    let id = random.random_range(1_i64 << 60..i64::MAX) | 1;
    samples.extend([Value::from(id), Value::from(-id), Value::from(u64::MAX)]);
    samples
}

/// Joins random parts of some texts.
fn mix(random: &mut StdRng, texts: &[&str]) -> String {
    let mut mixture = String::new();
    for _ in 0..4 {
        let characters: Vec<char> = texts[random.random_range(0..texts.len())].chars().collect();
        let start = random.random_range(0..=characters.len() / 2);
        mixture.extend(&characters[start..random.random_range(characters.len() / 2..=characters.len())]);
    }
    mixture
}

/// Returns a value as it is written where only text is possible.
pub fn to_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
