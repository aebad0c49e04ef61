//! OpenSSH's patterns for host names.

/// Returns `true` if a pattern matches and none that begins with `!` does.
pub fn matches_patterns<'a>(host: &str, patterns: impl Iterator<Item = &'a str>) -> bool {
    matches_by(host, patterns, u8::eq_ignore_ascii_case)
}

/// Like [`matches_patterns`], but case-sensitive.
pub fn matches_patterns_with_case<'a>(name: &str, patterns: impl Iterator<Item = &'a str>) -> bool {
    matches_by(name, patterns, |a, b| a == b)
}

fn matches_by<'a>(host: &str, patterns: impl Iterator<Item = &'a str>, is_equal: fn(&u8, &u8) -> bool) -> bool {
    let mut found = false;
    for pattern in patterns {
        match pattern.strip_prefix('!') {
            Some(pattern) if fits(host.as_bytes(), pattern.as_bytes(), is_equal) => return false,
            Some(_) => {}
            None => found |= fits(host.as_bytes(), pattern.as_bytes(), is_equal),
        }
    }
    found
}

/// Matches a pattern in which `*` stands for any text and `?` for one character.
fn fits(host: &[u8], pattern: &[u8], is_equal: fn(&u8, &u8) -> bool) -> bool {
    // Item `n` is `true` if the pattern so far matches the first `n` characters.
    let mut matches = vec![false; host.len() + 1];
    matches[0] = true;
    for c in pattern {
        if *c == b'*' {
            let first = matches.iter().position(|matches| *matches).unwrap_or(matches.len());
            matches[first..].fill(true);
        } else {
            matches.rotate_right(1);
            matches[0] = false;
            for (matches, there) in matches[1..].iter_mut().zip(host) {
                *matches &= *c == b'?' || is_equal(c, there);
            }
        }
    }
    matches[host.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns() {
        for (pattern, yes, no) in
            [("*", "a", "\u{0}"), ("a?c", "abc", "ac"), ("*.x", "b.x", "b.xy"), ("a*b*c", "aXbYc", "aXc")]
        {
            assert!(matches_patterns(yes, std::iter::once(pattern)), "{pattern} {yes}");
            assert!(pattern == "*" || !matches_patterns(no, std::iter::once(pattern)), "{pattern} {no}");
        }
    }
}
