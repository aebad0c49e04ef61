//! Parser for ssh configuration files. Supports only the keywords of [`HostConfig`].

use std::path::{Path, PathBuf};

use super::options::{expand_home, home};

/// Configuration of one host. The first value of each keyword applies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostConfig {
    pub host_name: Option<String>,
    pub user: Option<String>,
    pub port: Option<u16>,
    /// File with tokens such as `%d`; see [`HostConfig::identity`].
    pub identity_file: Option<String>,
    /// Hops on the way to the host, separated by commas.
    pub proxy_jump: Option<String>,
    /// Not supported. Connections to such a host are rejected, because a direct one would ignore the configuration.
    pub proxy_command: Option<String>,
}

/// Reads the file. A missing one counts as empty.
pub async fn read(file: &Path) -> std::io::Result<String> {
    match tokio::fs::read_to_string(file).await {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(String::new()),
        read => read,
    }
}

/// Returns the settings for `host`. Ignores `Match` blocks with other criteria than `all`, `host` and `originalhost`.
pub fn lookup(text: &str, host: &str) -> HostConfig {
    let mut config = HostConfig::default();
    let mut applies = true;
    for line in text.lines() {
        let Some((keyword, value)) = split(line) else { continue };
        match keyword.as_str() {
            "host" => applies = matches_patterns(host, value.split_whitespace()),
            "match" => applies = config.matches(value, host),
            _ if applies => config.take(&keyword, value, host),
            _ => {}
        }
    }
    config
}

impl HostConfig {
    /// Returns the private key's file, for a login as `user` to the host with this name or address.
    pub fn identity(&self, host: &str, user: &str) -> Option<PathBuf> {
        self.identity_file.as_deref().map(|file| expand_home(&expand(file, host, user)))
    }

    /// Checks the criteria of a `Match` line. `host` applies to the host's name as the lines before have replaced it.
    fn matches(&self, criteria: &str, host: &str) -> bool {
        let mut words = criteria.split_whitespace();
        let mut matches = true;
        while let Some(keyword) = words.next() {
            let (is_negated, keyword) = keyword.strip_prefix('!').map_or((false, keyword), |keyword| (true, keyword));
            let name = match keyword.to_ascii_lowercase().as_str() {
                "all" => continue,
                "host" => self.host_name.as_deref().unwrap_or(host),
                "originalhost" => host,
                _ => return false,
            };
            matches &= matches_patterns(name, words.next().unwrap_or_default().split(',')) != is_negated;
        }
        matches
    }

    fn take(&mut self, keyword: &str, value: &str, host: &str) {
        let is_none = value.eq_ignore_ascii_case("none");
        match keyword {
            "hostname" => put(&mut self.host_name, || Some(value.replace("%h", host))),
            "user" => put(&mut self.user, || Some(value.to_owned())),
            "port" => put(&mut self.port, || value.parse().ok()),
            "identityfile" if !is_none => put(&mut self.identity_file, || Some(value.to_owned())),
            "proxyjump" if !is_none => put(&mut self.proxy_jump, || Some(value.to_owned())),
            "proxycommand" if !is_none => put(&mut self.proxy_command, || Some(value.to_owned())),
            _ => {}
        }
    }
}

/// Replaces `%h` by the host, `%r` by the user there, `%u` by the node's user, and `%d` by that user's home directory.
fn expand(text: &str, host: &str, user: &str) -> String {
    let mut expanded = String::new();
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        match (c, if c == '%' { rest.next() } else { None }) {
            ('%', Some('h')) => expanded.push_str(host),
            ('%', Some('r')) => expanded.push_str(user),
            ('%', Some('u')) => expanded.push_str(&std::env::var("USER").unwrap_or_default()),
            ('%', Some('d')) => expanded.push_str(&home().unwrap_or_default().to_string_lossy()),
            ('%', Some('%')) => expanded.push('%'),
            (c, next) => expanded.extend([Some(c), next].into_iter().flatten()),
        }
    }
    expanded
}

fn put<T>(slot: &mut Option<T>, value: impl FnOnce() -> Option<T>) {
    if slot.is_none() {
        *slot = value();
    }
}

/// Splits a line into the keyword, in lower case, and the value without quotes. Whitespace or `=` may separate them.
fn split(line: &str) -> Option<(String, &str)> {
    let line = line.trim();
    if line.is_empty() || line.starts_with('#') {
        return None;
    }
    let end = line.find(|c: char| c.is_whitespace() || c == '=')?;
    let value = line[end..].trim_start().trim_start_matches('=').trim();
    Some((line[..end].to_ascii_lowercase(), value.trim_matches('"')))
}

/// Returns `true` if a pattern matches and none that begins with `!` does.
pub fn matches_patterns<'a>(host: &str, patterns: impl Iterator<Item = &'a str>) -> bool {
    let mut found = false;
    for pattern in patterns {
        match pattern.strip_prefix('!') {
            Some(pattern) if fits(host.as_bytes(), pattern.as_bytes()) => return false,
            Some(_) => {}
            None => found |= fits(host.as_bytes(), pattern.as_bytes()),
        }
    }
    found
}

/// Matches a pattern in which `*` stands for any text and `?` for one character.
fn fits(host: &[u8], pattern: &[u8]) -> bool {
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
                *matches &= *c == b'?' || c.eq_ignore_ascii_case(there);
            }
        }
    }
    matches[host.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"
# everybody
Host web-* !web-9
    HostName %h.internal
    User deploy
    Port=2222
    IdentityFile "/keys/%h %r%%"
Host web-1
    User never
Match user x
    Port 1
Match originalhost web-* host *.internal,other !host web-9
    ProxyCommand matched
Host *
    User fallback
    ProxyJump gate:22,second
"#;

    #[test]
    fn the_first_value_counts() {
        let web = lookup(TEXT, "web-1");
        assert_eq!(web.host_name.as_deref(), Some("web-1.internal"));
        assert_eq!(web.user.as_deref(), Some("deploy"));
        assert_eq!(web.port, Some(2222));
        assert_eq!(web.identity("10.0.0.1", "deploy"), Some(PathBuf::from("/keys/10.0.0.1 deploy%")));
        assert_eq!(web.proxy_jump.as_deref(), Some("gate:22,second"));
        let other = lookup(TEXT, "web-9");
        assert_eq!((web.proxy_command.as_deref(), &other.proxy_command), (Some("matched"), &None));
        assert_eq!((other.user.as_deref(), other.port), (Some("fallback"), None));
        assert_eq!(lookup("", "h"), HostConfig::default());
    }

    #[test]
    fn patterns() {
        for (pattern, yes, no) in
            [("*", "a", "\u{0}"), ("a?c", "abc", "ac"), ("*.x", "b.x", "b.xy"), ("a*b*c", "aXbYc", "aXc")]
        {
            assert!(fits(yes.as_bytes(), pattern.as_bytes()), "{pattern} {yes}");
            assert!(pattern == "*" || !fits(no.as_bytes(), pattern.as_bytes()), "{pattern} {no}");
        }
    }
}
