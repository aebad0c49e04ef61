//! Compiled patterns and their cache.

use std::sync::{Arc, LazyLock, OnceLock};
use std::time::{Duration, Instant};

use fancy_regex::{Captures, Regex, RegexBuilder, RegexInput};

use super::replacement::Replacement;
use super::size::{SIZE_LIMIT, estimated_bytes};
use super::translate::{Anchors, translate};
use super::{Flags, RegexError};
use crate::TextCache;

/// Maximum number of backtracking steps; a match that needs more fails.
const BACKTRACK_LIMIT: usize = 200_000;
/// Maximum length of a pattern in bytes, and maximum number of its groups.
const MAX_PATTERN_BYTES: usize = 1 << 14;
const MAX_GROUPS: usize = 250;
/// Maximum bytes of a text after replacements, and maximum number of groups in all matches together.
pub(super) const MAX_OUTPUT_BYTES: usize = 16 << 20;
const MAX_MATCHES: usize = 500_000;
/// Maximum time for all matches in one text.
const MATCH_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of compiled patterns in the cache.
const MAX_CACHED_PATTERNS: usize = 1024;
/// Maximum size in bytes of all compiled patterns in the cache, as estimated.
const MAX_CACHED_BYTES: usize = 128 << 20;

/// A compiled pattern.
#[derive(Debug, Clone)]
pub struct PyRegex(Arc<Compiled>);

#[derive(Debug)]
struct Compiled {
    regex: Regex,
    /// The same pattern, except that it has no empty match at the start position. Compiled when first needed.
    advancing: OnceLock<Result<Regex, RegexError>>,
    estimated_bytes: usize,
}

type CacheKey = (String, Flags);

static CACHE: LazyLock<TextCache<Result<PyRegex, RegexError>, CacheKey>> = LazyLock::new(|| {
    TextCache::by_size(MAX_CACHED_PATTERNS, MAX_CACHED_BYTES, |_, compiled| {
        compiled.as_ref().map_or(0, |regex| regex.0.estimated_bytes)
    })
});

impl PyRegex {
    /// Compiles a pattern or takes it from the cache.
    pub fn new(pattern: &str, flags: Flags) -> Result<Self, RegexError> {
        CACHE.get_or_compile(&(pattern.to_owned(), flags), || compile(pattern, flags))
    }

    /// Returns all matches; fails after `MATCH_TIMEOUT`. As in Python, an empty match may directly follow another.
    pub fn captures_iter<'r, 't>(
        &'r self,
        text: &'t str,
    ) -> impl Iterator<Item = Result<Captures<'t, str>, RegexError>> + use<'r, 't> {
        let deadline = Instant::now() + MATCH_TIMEOUT;
        let (mut next, mut count) = (Some((0, false)), 0_usize);
        std::iter::from_fn(move || {
            let (start, must_advance) = next.take()?;
            count += 1;
            if count % 16 == 0 && (budget::check_time().is_err() || Instant::now() > deadline) {
                return Some(Err(RegexError("the pattern takes too long".to_owned())));
            }
            let regex = if must_advance { self.advancing() } else { Ok(&self.0.regex) };
            let found = regex
                .and_then(|regex| regex.captures_from_pos(text, start).map_err(|error| RegexError(error.to_string())));
            let found = found.transpose()?;
            let whole = found.as_ref().ok().and_then(|captures| captures.get(0));
            next = whole.map(|whole| (whole.end(), whole.start() == whole.end()));
            Some(found)
        })
    }

    fn advancing(&self) -> Result<&Regex, RegexError> {
        let compiled = self.0.advancing.get_or_init(|| build(&format!("(?:{})(?!\\G)", self.0.regex.as_str())));
        compiled.as_ref().map_err(Clone::clone)
    }

    /// Like Python's `re.search`.
    pub fn search(&self, text: &str) -> Result<bool, RegexError> {
        self.0.regex.is_match(text).map_err(|error| RegexError(error.to_string()))
    }

    /// Like Python's `re.match`: matches only at the start.
    pub fn matches_start(&self, text: &str) -> Result<bool, RegexError> {
        let found = self.0.regex.find_input(RegexInput::new(text).anchored(true));
        Ok(found.map_err(|error| RegexError(error.to_string()))?.is_some_and(|found| found.start() == 0))
    }

    /// Returns the groups of each match, starting with the whole match. A group that didn't take part is empty.
    pub fn find_all(&self, text: &str) -> Result<Vec<Vec<String>>, RegexError> {
        let (mut all, mut bytes) = (Vec::<Vec<String>>::new(), 0);
        for captures in self.captures_iter(text) {
            let captures = captures?;
            if all.len().saturating_mul(captures.len()) > MAX_MATCHES {
                return Err(RegexError(format!("the pattern matches more than {MAX_MATCHES} times")));
            }
            // Groups may overlap, and reach beyond their match.
            bytes += captures.iter().skip(1).flatten().map(|group| group.as_str().len()).sum::<usize>();
            if bytes > MAX_OUTPUT_BYTES {
                return Err(too_long());
            }
            let group = |index| captures.get(index).map_or_else(String::new, |group| group.as_str().to_owned());
            all.push((0..captures.len()).map(group).collect());
        }
        Ok(all)
    }

    /// Like Python's `re.sub`.
    pub fn replace_all(&self, text: &str, replacement: &str) -> Result<String, RegexError> {
        let replacement = self.replacement(replacement)?;
        let mut out = String::new();
        let mut copied = 0;
        for captures in self.captures_iter(text) {
            let captures = captures?;
            let Some(whole) = captures.get(0) else { continue };
            out.push_str(&text[copied..whole.start()]);
            replacement.expand(&captures, &mut out)?;
            copied = whole.end();
        }
        out.push_str(&text[copied..]);
        Ok(out)
    }

    /// Parses a replacement for matches of this pattern, with `\1`, `\g<1>`, `\g<name>` and Python's escapes.
    pub fn replacement(&self, text: &str) -> Result<Replacement, RegexError> {
        Replacement::new(text, &self.0.regex)
    }
}

impl std::ops::Deref for PyRegex {
    type Target = Regex;

    fn deref(&self) -> &Regex {
        &self.0.regex
    }
}

pub(super) fn too_long() -> RegexError {
    RegexError(format!("the result is longer than {MAX_OUTPUT_BYTES} bytes"))
}

fn compile(pattern: &str, flags: Flags) -> Result<PyRegex, RegexError> {
    let (translated, _) = translated(pattern, flags)?;
    let (regex, estimated_bytes) = (build(&translated)?, estimated_bytes(&translated));
    Ok(PyRegex(Arc::new(Compiled { regex, advancing: OnceLock::new(), estimated_bytes })))
}

/// Translates a pattern to the engine's dialect, after checking its size. Also returns its anchors.
pub(super) fn translated(pattern: &str, flags: Flags) -> Result<(String, Anchors), RegexError> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(RegexError(format!("the pattern is longer than {MAX_PATTERN_BYTES} bytes")));
    }
    if pattern.matches('(').count() > MAX_GROUPS {
        return Err(RegexError(format!("the pattern has more than {MAX_GROUPS} groups")));
    }
    translate(pattern, flags)
}

/// Compiles a pattern in the engine's dialect.
fn build(pattern: &str) -> Result<Regex, RegexError> {
    if super::size::overflows(pattern) {
        return Err(RegexError("the pattern's repetitions are too large".to_owned()));
    }
    let mut builder = RegexBuilder::new(pattern);
    builder.backtrack_limit(BACKTRACK_LIMIT).delegate_size_limit(SIZE_LIMIT);
    builder.build().map_err(|error| RegexError(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn search(pattern: &str, text: &str) -> bool {
        PyRegex::new(pattern, Flags::default()).unwrap().search(text).unwrap()
    }

    #[test]
    fn dialect() {
        for (pattern, text, expected) in [
            ("a$", "a\n", true),
            ("a$", "a\nb", false),
            ("(?m)a$", "a\nb", true),
            (r"a\Z", "a\n", false),
            ("a{,2}b", "aab", true),
            ("^a{x}$", "a{x}", true),
            ("^[[a]$", "[", true),
            ("^[]a]$", "]", true),
            ("^[^]a]$", "b", true),
            ("^[a&&b]$", "&", true),
            (r"(?P<x>a)(?P=x)", "aa", true),
            (r"(?<=a)b", "ab", true),
            (r"\$\{x\}", "${x}", true),
            (r"\<@U1\>", "x<@U1>", true),
            ("(?x) a b # c", "ab", true),
            ("a(?i)B", "Ab", true),
            ("(?i)i", "İ", true),
            (r"^\w+$", "é_1", true),
            ("(?i)straße", "STRAßE", true),
        ] {
            assert_eq!(search(pattern, text), expected, "{pattern} on {text}");
        }
        for bad in ["(", "a**", "^*", "(?<n>a)", r"\1(a)", "(?<=a+)b", "[b-a]", r"\k"] {
            assert!(PyRegex::new(bad, Flags::default()).is_err(), "{bad}");
        }
    }

    #[test]
    fn cache_is_limited_in_number_and_size() {
        for number in 0..2 * MAX_CACHED_PATTERNS {
            search(&format!("cached {number}"), "");
        }
        assert!(CACHE.0.len() <= MAX_CACHED_PATTERNS);
        // Each takes more than 1 MiB.
        for number in 0..150 {
            search(&format!(r"\w{number}"), "");
        }
        assert!(CACHE.0.weight() <= MAX_CACHED_BYTES as u64);
    }

    #[test]
    fn hostile_patterns_end() {
        let regex = PyRegex::new(r"(?=(a+)+$)(a|aa)+\1b", Flags::default()).unwrap();
        let _ = regex.search(&"a".repeat(5000));
    }

    #[test]
    fn substitution() {
        let regex = PyRegex::new(r"(?P<x>\w)(\d)", Flags::default()).unwrap();
        assert_eq!(regex.replace_all("a1 b2", r"\2\g<x>\n$1").unwrap(), "1a\n$1 2b\n$1");
        assert!(regex.replace_all("", r"\9").is_err());
        assert_eq!(regex.find_all("a1 b2").unwrap(), vec![vec!["a1", "a", "1"], vec!["b2", "b", "2"]]);
        // An empty match may directly follow another match.
        let regex = PyRegex::new("x*", Flags::default()).unwrap();
        assert_eq!(regex.replace_all("axb", "-").unwrap(), "-a--b-");
    }
}
