//! Reversal of the changes that keyboards and chat clients make to a typed command.

/// Replaces typographic quotes and no-break spaces by their ASCII forms, and removes zero-width spaces. Dashes stay,
/// because a dash doesn't show whether one hyphen was typed or two.
pub fn normalize(text: &str) -> String {
    let typed = text.chars().filter_map(|c| match c {
        '“' | '”' | '„' | '‟' => Some('"'),
        '‘' | '’' | '‚' | '‛' => Some('\''),
        '\u{a0}' | '\u{2007}' | '\u{202f}' => Some(' '),
        '\u{200b}' | '\u{2060}' | '\u{feff}' => None,
        other => Some(other),
    });
    typed.collect::<String>().trim().to_owned()
}

/// Returns the text that a link stands for in a command. That is its target, because clients shorten long labels,
/// unless the client has made the link out of a host name, an email address or a telephone number.
pub fn link_text<'a>(target: &'a str, label: &'a str) -> &'a str {
    let adds = |scheme: &str| {
        target.strip_prefix(scheme).is_some_and(|rest| rest == label || rest.strip_suffix('/') == Some(label))
    };
    // Clients add `http://` to a typed address. A label with a path and without `https://` is a shortened one.
    let is_automatic = adds("")
        || adds("http://")
        || adds("mailto:")
        || (adds("https://") && !label.contains('/'))
        || (target.starts_with("tel:") && !label.is_empty());
    if is_automatic { label } else { target }
}
