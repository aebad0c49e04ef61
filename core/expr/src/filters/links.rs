//! The filter `urlize`, which turns links in a text into HTML.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use minijinja::{Error, State, Value};
use pycompat::regex::{Flags, PyRegex};

use super::builtin::escaped;
use super::methods::check_length;
use crate::error::{failed, raised};
use crate::jinja::arguments::{Args, bind, flag, not_none};
use crate::jinja::values::{input, repr, text};

/// Jinja2's patterns for web addresses, e-mail addresses and URI schemes. Unlike Jinja2's, they don't limit the length
/// of host names: counted repetitions of `\w` make compiled patterns large.
const PATTERNS: [&str; 3] = [
    concat!(
        r"^((https?://|www\.)(([\w%-]+\.)+)?([a-z]{2,63}|xn--[\w%]{2,})",
        r"|([\w%-]{2,}\.)+(com|net|int|edu|gov|org|info|mil)",
        r"|(https?://)((([\d]{1,3})(\.[\d]{1,3}){3})|(\[([\da-f]{0,4}:){2}([\da-f]{0,4}:?){1,6}])))",
        r"(?::[\d]{1,5})?(?:[/?#]\S*)?$",
    ),
    r"^\S+@\w[\w.-]*\.\w+$",
    r"^[\w.+-]{2,}:/{0,2}$",
];
#[expect(clippy::expect_used, reason = "constant patterns, compiled by every test")]
static COMPILED: LazyLock<[PyRegex; 3]> = LazyLock::new(|| {
    PATTERNS.map(|pattern| PyRegex::new(pattern, Flags { ignore_case: true, ..Flags::default() }).expect("valid"))
});

/// Options for writing links.
struct Links {
    limit: Option<i64>,
    attributes: String,
    schemes: Vec<String>,
}

pub(super) fn urlize(state: &State<'_, '_>, value: &Value, args: Args) -> Result<String, Error> {
    let names = ["trim_url_limit", "nofollow", "target", "rel", "extra_schemes"];
    let [limit, no_follow, target, rel, schemes] = bind(names, args.0)?;
    let rel = not_none(rel).map(|rel| text(&rel)).unwrap_or_default();
    let mut rel: BTreeSet<&str> = rel.split_whitespace().collect();
    rel.insert("noopener");
    if flag(no_follow.as_ref()) {
        rel.insert("nofollow");
    }
    let mut attributes = format!(" rel=\"{}\"", escaped(&rel.into_iter().collect::<Vec<_>>().join(" ")));
    if let Some(target) = not_none(target).map(|target| text(&target)).filter(|target| !target.is_empty()) {
        attributes.push_str(&format!(" target=\"{}\"", escaped(&target)));
    }
    let mut links = Links { limit: not_none(limit).map(i64::try_from).transpose()?, attributes, schemes: Vec::new() };
    if let Some(schemes) = not_none(schemes) {
        for scheme in schemes.try_iter()? {
            let name = text(&scheme);
            if !matches(2, &name)? {
                let message = format!("{} is not a valid URI scheme prefix.", repr(&scheme));
                return Err(raised("FilterArgumentError", message));
            }
            links.schemes.push(name);
        }
    }
    let text = escaped(&input(value)?);
    let mut out = String::with_capacity(text.len());
    for part in text.split_inclusive(char::is_whitespace) {
        // Accounts for the time that the patterns take.
        state.consume_fuel(1 + part.len() as u64 / 8)?;
        let word = part.trim_end_matches(char::is_whitespace);
        links.write(word, &mut out)?;
        out.push_str(&part[word.len()..]);
        check_length(out.len())?;
    }
    Ok(out)
}

fn matches(pattern: usize, text: &str) -> Result<bool, Error> {
    COMPILED[pattern].matches_start(text).map_err(failed)
}

impl Links {
    /// Writes one word of escaped text, as a link if it is an address.
    fn write(&self, word: &str, out: &mut String) -> Result<(), Error> {
        let (head, middle, tail) = parts(word);
        out.push_str(head);
        if matches(0, middle)? {
            let scheme = if middle.starts_with("https://") || middle.starts_with("http://") { "" } else { "https://" };
            self.link(scheme, middle, &self.trimmed(middle), out);
        } else if let Some(address) = middle.strip_prefix("mailto:").filter(|address| is_address(address)) {
            out.push_str(&format!("<a href=\"{middle}\">{address}</a>"));
        } else if !middle.starts_with("www.") && !middle.starts_with('@') && !middle.contains(':') && is_address(middle)
        {
            out.push_str(&format!("<a href=\"mailto:{middle}\">{middle}</a>"));
        } else if self.schemes.iter().any(|scheme| middle != scheme && middle.starts_with(scheme)) {
            self.link("", middle, middle, out);
        } else {
            out.push_str(middle);
        }
        out.push_str(tail);
        Ok(())
    }

    fn link(&self, scheme: &str, address: &str, shown: &str, out: &mut String) {
        out.push_str(&format!("<a href=\"{scheme}{address}\"{}>{shown}</a>", self.attributes));
    }

    /// Shortens an address to the limit; a negative limit counts from the end.
    fn trimmed(&self, address: &str) -> String {
        let length = i64::try_from(address.chars().count()).unwrap_or(i64::MAX);
        match self.limit {
            Some(limit) if length > limit => {
                let kept = if limit < 0 { length.saturating_add(limit).max(0) } else { limit };
                let kept = usize::try_from(kept).unwrap_or(usize::MAX);
                address.chars().take(kept).chain("...".chars()).collect()
            }
            _ => address.to_owned(),
        }
    }
}

/// Returns `true` if a word is an e-mail address. Returns `false` if matching takes too long.
fn is_address(word: &str) -> bool {
    word.contains('@') && matches(1, word).unwrap_or(false)
}

/// Splits a word into the brackets before a possible link, the link, and the brackets and punctuation after it.
fn parts(word: &str) -> (&str, &str, &str) {
    let mut start = 0;
    while let Some(sign) = ["(", "<", "&lt;"].iter().find(|sign| word[start..].starts_with(**sign)) {
        start += sign.len();
    }
    let mut end = word.len();
    while let Some(sign) = [")", ">", ".", ",", "&gt;"].iter().find(|sign| word[start..end].ends_with(**sign)) {
        end -= sign.len();
    }
    // Brackets that open inside the link close inside it.
    for (open, close) in [("(", ")"), ("<", ">"), ("&lt;", "&gt;")] {
        let opened = word[start..end].matches(open).count();
        if opened <= word[start..end].matches(close).count() {
            continue;
        }
        for _ in 0..opened.min(word[end..].matches(close).count()) {
            end += word[end..].find(close).map_or(0, |at| at + close.len());
        }
    }
    (&word[..start], &word[start..end], &word[end..])
}
