//! Suggestions for misspelled names.

/// Longer names aren't compared, because that takes quadratic time.
const MAX_NAME_BYTES: usize = 100;

/// Returns the known name of which `given` is very likely a typo.
pub fn typo_of(given: &str, known: impl IntoIterator<Item: AsRef<str>>) -> Option<String> {
    let most = match given.chars().count() {
        0..3 => 0,
        3..8 => 1,
        _ => 2,
    };
    best(given, known, |_, _, distance| distance <= most)
}

/// Like [`typo_of`], but also accepts names that are only similar, for a name that is certainly wrong.
pub fn closest(given: &str, known: impl IntoIterator<Item: AsRef<str>>) -> Option<String> {
    best(given, known, |given, name, distance| {
        let (short, long) = if given.len() < name.len() { (given, name) } else { (name, given) };
        distance <= long.chars().count() / 3 || short.len() >= 3 && (long.starts_with(short) || long.ends_with(short))
    })
}

fn best(
    given: &str,
    known: impl IntoIterator<Item: AsRef<str>>,
    is_close: impl Fn(&str, &str, usize) -> bool,
) -> Option<String> {
    let lower = given.to_lowercase();
    let is_comparable = |name: &str| name != given && name.len().max(given.len()) <= MAX_NAME_BYTES;
    let in_time = known.into_iter().take_while(|_| budget::check_time().is_ok());
    let close = in_time.filter(|name| is_comparable(name.as_ref())).filter_map(|name| {
        let candidate = name.as_ref().to_lowercase();
        let distance = strsim::osa_distance(&lower, &candidate);
        is_close(&lower, &candidate, distance).then(|| (distance, name.as_ref().to_owned()))
    });
    close.min().map(|(_, name)| name)
}

/// Returns the sentence that proposes a name, after a space.
pub fn propose(name: Option<String>) -> String {
    name.map(|name| format!(" Did you mean \"{name}\"?")).unwrap_or_default()
}

/// Returns the sentence that proposes the closest known name, or names an invisible character in the given one.
pub fn hint(given: &str, known: impl IntoIterator<Item: AsRef<str>>) -> String {
    match pycompat::invisible::first(given) {
        Some(character) => format!(" The name contains {character}."),
        None => propose(closest(given, known)),
    }
}

/// Ends the message of a schema violation with a period. For `'a' is not one of ['b', 'c']`, also proposes a value.
pub fn with_hint(message: &str) -> String {
    let hint = message.split_once("' is not one of [").and_then(|(before, choices)| {
        Some(hint(before.rsplit_once('\'')?.1, choices.split_once(']')?.0.split('\'').skip(1).step_by(2)))
    });
    format!("{}.{}", message.trim_end_matches('.'), hint.unwrap_or_default())
}
