//! Masking by value: the secrets of an execution are hidden wherever they occur in its parameters, result and output.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use model::Json;
use model::schema::MASK;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::token_family;

/// Minimum length in bytes of texts that are masked wherever they occur.
const MIN_SECRET_BYTES: usize = 6;

/// Minimum length in bytes of short secrets, such as PINs, which are masked unless they are part of a longer word or
/// number. Shorter texts and [`CONSTANTS`] occur by chance: masking them would make results unreadable, and reveal them.
const MIN_SHORT_SECRET_BYTES: usize = 4;
const CONSTANTS: [&str; 4] = ["true", "false", "null", "none"];

/// Maximum length in bytes of texts that are masked by value.
pub const MAX_SECRET_BYTES: usize = 64 << 10;

/// Maximum number of texts that are masked in an execution. Further ones are hidden only where a schema marks them.
const MAX_SECRETS: usize = 1000;

/// Maximum total size of an execution's secret texts. The output of a secret script is added only below this limit,
/// because each task gets a copy of the texts.
const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// Percentages of [`MAX_SECRETS`] and [`MAX_OUTPUT_BYTES`] that secret output may fill.
///
/// Whole outputs are added up to the first percentage, and their lines and values up to the second. The rest is left
/// for tokens and parameters.
const OUTPUT_SHARE: usize = 90;
const PARTS_SHARE: usize = 50;

/// Marker that results must be encrypted. It is stored as one of the secret texts, so that it reaches tasks, parents
/// and re-runs along with them. No program prints this text.
const ENCRYPTS_RESULTS: &str = "squall-encrypts-results-5d1c7e0b9a42";

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretTexts(BTreeSet<String>);

impl std::fmt::Debug for SecretTexts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SecretTexts({})", self.0.len())
    }
}

impl SecretTexts {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    pub(crate) fn contains(&self, text: &str) -> bool {
        self.0.contains(text)
    }

    /// Returns `true` if a text is short enough to occur by chance.
    pub fn has_short(&self) -> bool {
        self.0.iter().any(|text| text.len() < MIN_SECRET_BYTES)
    }

    /// Returns `true` if the texts may come from a secret script. A result that contains one is then stored encrypted.
    pub fn encrypts_results(&self) -> bool {
        self.contains(ENCRYPTS_RESULTS)
    }

    pub fn set_encrypts_results(&mut self) {
        self.0.insert(ENCRYPTS_RESULTS.to_owned());
    }

    /// Adds what a secret script has printed or written. As far as there is room, it also adds the lines of that output,
    /// and its values if it is JSON. Returns `false` if the output as a whole can't be masked.
    pub fn add_output(&mut self, output: &str) -> bool {
        self.set_encrypts_results();
        let mut whole = Self::default();
        whole.add_whole(output);
        if output.len() > MAX_SECRET_BYTES || !self.add_found_output(&whole) {
            return false;
        }
        let mut parts = Self::default();
        if let Ok(value) = serde_json::from_str(output) {
            parts.add_value(&value);
        }
        parts.add_part(output);
        self.add_within(&parts, PARTS_SHARE);
        true
    }

    /// Adds texts that [`Self::add_output`] has collected in another set. Returns `false` if there isn't room for all
    /// of them.
    pub(crate) fn add_found_output(&mut self, found: &Self) -> bool {
        self.set_encrypts_results();
        self.add_within(found, OUTPUT_SHARE)
    }

    fn add_within(&mut self, others: &Self, percent: usize) -> bool {
        let mut bytes: usize = self.iter().map(str::len).sum();
        for text in Vec::from_iter(others.iter().filter(|text| !self.contains(text))) {
            bytes += text.len();
            if self.0.len() * 100 >= MAX_SECRETS * percent || bytes * 100 > MAX_OUTPUT_BYTES * percent {
                return false;
            }
            self.0.insert(text.to_owned());
        }
        true
    }

    /// Adds a text, and each of its lines: programs often print a key with something before each line.
    pub fn add(&mut self, text: &str) {
        self.add_whole(text);
        self.add_part(text);
    }

    /// Adds a text without its lines.
    pub(crate) fn add_whole(&mut self, text: &str) {
        self.insert(text, MIN_SHORT_SECRET_BYTES);
    }

    /// Like [`add`](Self::add), for a part of a secret. A short part, such as a port beside a password, is no secret.
    fn add_part(&mut self, text: &str) {
        std::iter::once(text).chain(text.lines()).for_each(|part| self.insert(part, MIN_SECRET_BYTES));
    }

    fn insert(&mut self, text: &str, min_bytes: usize) {
        let text = text.trim();
        let is_trivial =
            text.bytes().all(|byte| byte == b'*') || CONSTANTS.iter().any(|word| word.eq_ignore_ascii_case(text));
        if (min_bytes..=MAX_SECRET_BYTES).contains(&text.len()) && !is_trivial && self.0.len() < MAX_SECRETS {
            self.0.insert(text.to_owned());
        }
    }

    /// Adds all texts and numbers in a secret value.
    pub fn add_value(&mut self, value: &Value) {
        self.add_texts(value, Self::add);
    }

    fn add_texts(&mut self, value: &Value, add: fn(&mut Self, &str)) {
        match value {
            Value::String(text) => add(self, text),
            Value::Number(number) => add(self, &number.to_string()),
            Value::Array(items) => items.iter().for_each(|item| self.add_texts(item, Self::add_part)),
            Value::Object(fields) => fields.values().for_each(|field| self.add_texts(field, Self::add_part)),
            Value::Null | Value::Bool(_) => {}
        }
    }

    /// Adds what is hidden in `masked`, a copy of `clear` in which secrets were replaced by [`MASK`].
    pub fn add_hidden(&mut self, masked: &Value, clear: &Value) {
        match (masked, clear) {
            (Value::String(masked), _) if masked == MASK => self.add_value(clear),
            (Value::String(masked), Value::String(clear)) if masked != clear => self.add_hidden_parts(masked, clear),
            (Value::Array(masked), Value::Array(clear)) => {
                masked.iter().zip(clear).for_each(|(masked, clear)| self.add_hidden(masked, clear));
            }
            (Value::Object(masked), Value::Object(clear)) => {
                for (name, masked) in masked {
                    self.add_hidden(masked, clear.get(name).unwrap_or(&Value::Null));
                }
            }
            _ => {}
        }
    }

    /// Adds the parts of a text in whose place there is a mask, such as the token in a URL.
    fn add_hidden_parts(&mut self, masked: &str, clear: &str) {
        let mut shown = masked.split(MASK);
        let mut rest = shown.next().and_then(|begin| clear.strip_prefix(begin)).unwrap_or(clear);
        for part in shown {
            let end = if part.is_empty() { rest.len() } else { rest.find(part).unwrap_or(rest.len()) };
            self.add_part(&rest[..end]);
            rest = rest.get(end + part.len()..).unwrap_or_default();
        }
    }

    /// Adds texts. Returns `true` if some of them are new.
    pub fn extend(&mut self, others: &Self) -> bool {
        let room = MAX_SECRETS.saturating_sub(self.0.len());
        let mut new: Vec<String> = others.0.difference(&self.0).take(room).cloned().collect();
        if others.encrypts_results() && !self.encrypts_results() {
            new.push(ENCRYPTS_RESULTS.to_owned());
        }
        let is_changed = !new.is_empty();
        self.0.extend(new);
        is_changed
    }

    /// Returns the texts that occur in a value.
    #[must_use]
    pub fn found_in(&self, value: &Json) -> Self {
        let maskers: Vec<_> =
            self.0.iter().map(|text| (text, Masker::new(&Self(BTreeSet::from([text.clone()]))))).collect();
        let (mut missing, mut found) = (Vec::from_iter(&maskers), BTreeSet::new());
        value.for_each_part_if(&|json| maskers.iter().any(|(_, masker)| masker.may_change(json)), &mut |part| {
            missing.retain(|(text, masker)| !(masker.finds(part) && found.insert(String::clone(text))))
        });
        Self(found)
    }
}

/// Replaces secret texts by [`MASK`], also where they are escaped for JSON, URLs or single quotes, or encoded as base64.
#[derive(Default)]
pub struct Masker {
    patterns: BTreeSet<String>,
    /// The patterns that start the tokens of a family, each with the length of such a token.
    stems: BTreeMap<String, usize>,
    /// Hides everything, because the secrets are unknown.
    hides_all: bool,
}

impl Masker {
    pub fn new(secrets: &SecretTexts) -> Self {
        let stems: BTreeMap<String, usize> = secrets.iter().filter_map(token_family::stems).flatten().collect();
        let patterns = secrets.0.iter().flat_map(|text| forms(text)).chain(stems.keys().cloned()).collect();
        Self { patterns, stems, hides_all: false }
    }

    pub fn hiding_all() -> Self {
        Self { hides_all: true, ..Self::default() }
    }

    /// Returns `true` if nothing is masked.
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty() && !self.hides_all
    }

    /// Masks the texts and names in a value, and numbers that are secrets.
    #[must_use]
    pub fn mask(&self, value: Value) -> Value {
        if self.is_empty() {
            return value;
        }
        match value {
            Value::Null => Value::Null,
            _ if self.hides_all => MASK.into(),
            Value::String(text) => self.mask_text(&text).into(),
            Value::Number(number) if self.patterns.contains(&number.to_string()) => MASK.into(),
            Value::Array(items) => items.into_iter().map(|item| self.mask(item)).collect(),
            Value::Object(fields) => {
                fields.into_iter().map(|(name, field)| (self.mask_text(&name), self.mask(field))).collect()
            }
            other => other,
        }
    }

    /// Like [`mask`](Self::mask), but parses only one part of a large value at a time.
    #[must_use]
    pub fn mask_json(&self, json: Json) -> Json {
        match json {
            json if self.is_empty() => json,
            json if !json.is_large() => self.mask(json.into_value()).into(),
            _ if self.hides_all => MASK.into(),
            json => {
                budget::uninterruptible(|| json.map_parts_if(&|text| self.may_change(text), &|part| self.mask(part)))
            }
        }
    }

    /// Masks the values of parameters, but not their names.
    #[must_use]
    pub fn mask_parameters(&self, parameters: Json) -> Json {
        if self.is_empty() {
            return parameters;
        }
        parameters.map_members(|text| self.may_change(text), |value| self.mask_json(value))
    }

    /// Returns `false` if a JSON text has no secret. One with escapes may spell it differently, and has to be parsed.
    fn may_change(&self, json: &str) -> bool {
        // Only an escape by number can stand for these characters, of which the token of every action consists.
        let is_plain =
            |pattern: &String| pattern.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-+".contains(&byte));
        let has_escape = match self.patterns.iter().all(is_plain) {
            true => json.split("\\u00").skip(1).any(|code| code.starts_with(['2', '3', '4', '5', '6', '7'])),
            false => json.contains('\\'),
        };
        self.hides_all || has_escape || self.patterns.iter().any(|pattern| json.contains(pattern.as_str()))
    }

    pub fn mask_text(&self, text: &str) -> String {
        if self.hides_all {
            return MASK.to_owned();
        }
        let mut masked = String::with_capacity(text.len());
        let mut from = 0;
        for found in self.find(text) {
            masked.push_str(&text[from..found.start]);
            masked.push_str(MASK);
            from = found.end;
        }
        masked.push_str(&text[from..]);
        masked
    }

    /// Like [`mask_text`](Self::mask_text), for the beginning of a longer text: a secret that is cut off is left out.
    pub fn mask_beginning(&self, text: &str) -> String {
        MaskedStream::default().push(self, text, false)
    }

    fn finds(&self, value: &Value) -> bool {
        match value {
            Value::String(text) => self.patterns.iter().any(|pattern| occurrences(pattern, text).next().is_some()),
            Value::Number(number) => self.patterns.contains(&number.to_string()),
            Value::Array(items) => items.iter().any(|item| self.finds(item)),
            Value::Object(fields) => fields.iter().any(|(name, field)| {
                self.patterns.iter().any(|pattern| occurrences(pattern, name).next().is_some()) || self.finds(field)
            }),
            Value::Null | Value::Bool(_) => false,
        }
    }

    /// Returns the places of secrets in order. Those that overlap are one place.
    fn find(&self, text: &str) -> Vec<Range<usize>> {
        let all = self.patterns.iter().flat_map(|pattern| occurrences(pattern, text));
        let mut all: Vec<Range<usize>> = all.chain(self.tokens(text).map(|(found, _)| found)).collect();
        all.sort_by_key(|found| found.start);
        let mut places: Vec<Range<usize>> = Vec::with_capacity(all.len());
        for found in all {
            match places.last_mut() {
                Some(last) if found.start < last.end => last.end = last.end.max(found.end),
                _ => places.push(found),
            }
        }
        places
    }

    /// Returns the places of the tokens of families, each with the length that it has when it is complete.
    fn tokens<'a>(&'a self, text: &'a str) -> impl Iterator<Item = (Range<usize>, usize)> + 'a {
        self.stems.iter().flat_map(move |(stem, &length)| {
            occurrences(stem, text).map(move |Range { start, .. }| {
                let present = text[start..].bytes().take(length).take_while(u8::is_ascii_alphanumeric).count();
                (start..start + present, length)
            })
        })
    }

    /// Returns the start of the longest end of the text with which a secret may begin; its length if there is none.
    fn unfinished(&self, text: &str) -> usize {
        let bytes = text.as_bytes();
        let start = |pattern: &String| {
            let first = bytes.len().saturating_sub(pattern.len() - 1);
            (first..bytes.len()).find(|start| pattern.as_bytes().starts_with(&bytes[*start..]))
        };
        let cut = self.tokens(text).filter(|(found, length)| found.end == bytes.len() && found.len() < *length);
        self.patterns.iter().filter_map(start).chain(cut.map(|(found, _)| found.start)).min().unwrap_or(bytes.len())
    }
}

/// Masks a text that comes in parts, also where a secret is in several of them.
#[derive(Default)]
pub struct MaskedStream {
    /// End of the last part, with which a secret may begin.
    held: String,
}

impl MaskedStream {
    /// Returns the text that is ready. What may be the beginning of a secret is held back, unless the part is the last.
    pub fn push(&mut self, masker: &Masker, part: &str, is_last: bool) -> String {
        self.held.push_str(part);
        let mut end = if is_last { self.held.len() } else { masker.unfinished(&self.held) };
        // A secret that is complete may contain the beginning of another one.
        if let Some(cut) = masker.find(&self.held).into_iter().find(|found| found.start < end && end < found.end) {
            end = cut.start;
        }
        // A secret that repeats itself could hold back everything.
        let longest = masker.patterns.iter().map(String::len).max().unwrap_or_default();
        if self.held.len() - end > 2 * longest {
            end = self.held.len();
        }
        let rest = self.held.split_off(end);
        masker.mask_text(&std::mem::replace(&mut self.held, rest))
    }
}

/// Returns the places of a pattern in a text; for a short one, not those inside a longer word or number.
fn occurrences<'a>(pattern: &'a str, text: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let is_inside = move |at: usize| {
        let around = at.checked_sub(1).and_then(|before| text.as_bytes().get(before..=at));
        around.is_some_and(|pair| pair.iter().all(u8::is_ascii_digit) || pair.iter().all(u8::is_ascii_alphabetic))
    };
    // Preparing a search takes time, and most names and values of a result are shorter than its action's token.
    let matches = (pattern.len() <= text.len()).then(|| text.match_indices(pattern));
    let all = matches.into_iter().flatten().map(|(start, found)| start..start + found.len());
    all.filter(move |found| found.len() >= MIN_SECRET_BYTES || !(is_inside(found.start) || is_inside(found.end)))
}

/// Returns the forms in which programs print a secret.
fn forms(text: &str) -> impl Iterator<Item = String> {
    // What follows the text, such as a line end, changes how its last one or two bytes are encoded.
    // Too little of a short secret would be left without them.
    let end = if text.len() < MIN_SECRET_BYTES { text.len() } else { text.len() - text.len() % 3 };
    let groups = &text.as_bytes()[..end];
    let escaped = (!text.bytes().all(is_never_escaped)).then(|| escaped_forms(text));
    [text.to_owned(), STANDARD_NO_PAD.encode(groups), URL_SAFE_NO_PAD.encode(groups)]
        .into_iter()
        .chain(escaped.into_iter().flatten())
}

fn is_never_escaped(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~".contains(&byte)
}

fn escaped_forms(text: &str) -> impl Iterator<Item = String> {
    let quoted = [Value::from(text).to_string(), pycompat::json::dumps(&text.into()), pycompat::str_repr(text)];
    let [json, python, repr] = quoted.map(|quoted| quoted[1..quoted.len() - 1].to_owned());
    let url =
        text.bytes().map(|byte| if is_never_escaped(byte) { char::from(byte).into() } else { format!("%{byte:02X}") });
    // Inside the single quotes of shells, YAML and SQL.
    let apostrophes = [r#"'"'"'"#, r"'\''", "''"].into_iter().filter(move |_| text.contains('\''));
    [json, python, repr, url.collect()].into_iter().chain(apostrophes.map(move |escaped| text.replace('\'', escaped)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn masker(secrets: &[&str]) -> Masker {
        let mut texts = SecretTexts::default();
        secrets.iter().for_each(|secret| texts.add(secret));
        Masker::new(&texts)
    }

    #[test]
    fn secrets_are_masked_in_each_form() {
        let masker = masker(&["p\"ä/ss wörd", "123456"]);
        let value = json!({
            "plain": "is p\"ä/ss wörd!", "number": 123_456, "other": 12, "p\"ä/ss wörd": true,
            "json": json!({"a": "p\"ä/ss wörd"}).to_string(), "python": r#"{"a": "p\"\u00e4/ss w\u00f6rd"}"#,
            "url": "?q=p%22%C3%A4%2Fss%20w%C3%B6rd", "base64": STANDARD_NO_PAD.encode("p\"ä/ss wörd\n"),
        });
        let expected = json!({
            "plain": "is ********!", "number": MASK, "other": 12, MASK: true, "json": r#"{"a":"********"}"#,
            "python": r#"{"a": "********"}"#, "url": "?q=********", "base64": "********ZAo",
        });
        assert_eq!(masker.mask(value), expected);
        assert_eq!(Masker::hiding_all().mask(json!({"a": 1})), MASK);
    }

    #[test]
    fn no_form_changes_the_characters_that_are_never_escaped() {
        let text = String::from_iter((0..=u8::MAX).filter(|byte| is_never_escaped(*byte)).map(char::from));
        assert_eq!(BTreeSet::from_iter(escaped_forms(&text)), BTreeSet::from([text.clone()]));
    }

    #[test]
    fn unparsed_values_are_masked_like_parsed_ones() {
        let records = r#"{"host":"web1.example.org","rack":12},"#.repeat(2_000);
        for last in ["0", "123456", r#""a hunter2""#, r#"{"hunter2":1}"#, r#""hunt\u0065r2""#, r#""a\\\"quote""#] {
            let text = format!(r#"{{"rows":[{records}{last}]}}"#);
            let parameters = Json::deserialize_members(&mut serde_json::Deserializer::from_str(&text)).unwrap();
            let rows = Json::from_stored(text.as_bytes()).unwrap().get("rows").unwrap();
            for masker in [
                masker(&["hunter2", "123456", "a\"quote"]),
                masker(&["hunter2", "123456", "quote"]),
                Masker::hiding_all(),
            ] {
                let expected = masker.mask(rows.to_value());
                assert!(rows.is_large() && (last == "0" || rows != expected), "{last}");
                assert!(masker.mask_json(rows.clone()) == expected, "{last}");
                assert!(masker.mask_parameters(parameters.clone()).value()["rows"] == expected, "{last}");
            }
        }
    }

    #[test]
    fn trivial_values_stay_readable() {
        let mut texts = SecretTexts::default();
        texts.add_value(&json!(["", "1", true, 1, "true", "false", "*********", null]));
        assert!(texts.is_empty(), "{texts:?}");
    }

    #[test]
    fn outputs_are_masked_whole_or_refused_and_leave_room_for_a_token() {
        let mut texts = SecretTexts::default();
        assert!(texts.add_output(r#"{"password": "hunter22"}"#) && texts.contains("hunter22"));
        assert!(!texts.add_output(&"x".repeat(MAX_SECRET_BYTES + 1)));
        let output = |number: usize| format!("first of {number}\nsecond of {number}");
        let accepted = (0..MAX_SECRETS).take_while(|number| texts.add_output(&output(*number))).count();
        assert!((500..MAX_SECRETS).contains(&accepted), "{accepted}");
        assert!((0..accepted).all(|number| texts.contains(&output(number))));
        texts.add("the token");
        assert!(texts.contains("the token"));

        let mut full = SecretTexts::default();
        (0..MAX_SECRETS).for_each(|number| full.add(&format!("secret {number}")));
        assert!(full.extend(&texts) && full.encrypts_results());
    }

    #[test]
    fn overlapping_secrets_leave_no_rest() {
        assert_eq!(masker(&["abcdefgh", "efghijkl"]).mask_text("-abcdefghijkl-"), "-********-");
        assert_eq!(masker(&["secret", "secret1234"]).mask_text("secret1234 secret"), "******** ********");
    }

    #[test]
    fn each_line_of_a_key_is_masked() {
        let masker = masker(&["-----BEGIN KEY-----\nMIIEowIBAAKC\n"]);
        assert_eq!(masker.mask_text("> -----BEGIN KEY-----\r\n> MIIEowIBAAKC"), "> ********\r\n> ********");
    }

    #[test]
    fn secrets_are_masked_wherever_a_text_is_cut() {
        let masker = masker(&["hunter2", "er2-and-more", "ünüsual"]);
        let text = "a hunter2 b hunter2-and-more c ünüsual hunt";
        let whole = masker.mask_text(text);
        assert_eq!(whole, "a ******** b ******** c ******** hunt");
        for cut in (0..=text.len()).filter(|cut| text.is_char_boundary(*cut)) {
            let mut stream = MaskedStream::default();
            let parts = [stream.push(&masker, &text[..cut], false), stream.push(&masker, &text[cut..], false)];
            assert_eq!(parts.concat() + &stream.push(&masker, "", true), whole, "{cut}");
        }
        let mut stream = MaskedStream::default();
        let letters: String = text.chars().map(|letter| stream.push(&masker, &letter.to_string(), false)).collect();
        assert_eq!(letters + &stream.push(&masker, "", true), whole);
        assert_eq!(masker.mask_beginning("it is hunt"), "it is ");
    }

    #[test]
    fn hidden_parts_are_found() {
        let mut texts = SecretTexts::default();
        let clear = json!({"a": ["https://TOKEN1@h/p?key=secret2"], "b": {"c": "secret3"}, "d": "public"});
        let masked = json!({"a": ["https://********@h/p?key=********"], "b": MASK, "d": "public"});
        texts.add_hidden(&masked, &clear);
        assert_eq!(texts.0.iter().map(String::as_str).collect::<Vec<_>>(), ["TOKEN1", "secret2", "secret3"]);
        assert_eq!(texts.found_in(&json!(["with secret2", {"secret3": 1}]).into()).0.len(), 2);
    }
}
