//! Names of variables and options that suggest a secret. The web UI reads the same pattern.

use std::sync::LazyLock;

use regex::Regex;

use crate::lint::code::pattern;

pub fn suggests_secret(name: &str) -> bool {
    static NAMES: LazyLock<Regex> = LazyLock::new(|| pattern(include_str!("secret_names.regex").trim()));
    NAMES.is_match(&name.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_spellings_count_only_as_words() {
        for name in "DB_PASS MYSQL_PWD BORG_PASSPHRASE PGPASSWORD SSHPASS --api-token --api-key $PW".split(' ') {
            assert!(suggests_secret(name), "{name}");
        }
        for name in "BYPASS_CACHE PASSIVE OLDPWD --passes KEYBOARD".split(' ') {
            assert!(!suggests_secret(name), "{name}");
        }
    }
}
