//! Names of variables and options that suggest a secret. The web UI reads the same pattern.

use std::sync::LazyLock;

use regex::Regex;

use crate::lint::code::pattern;

pub fn suggests_secret(name: &str) -> bool {
    static NAMES: LazyLock<Regex> = LazyLock::new(|| pattern(include_str!("secret_names.regex").trim()));
    NAMES.is_match(&name.to_ascii_lowercase())
}

/// Like [`suggests_secret`], but also accepts any word that ends like a secret, such as `GPGKEY`. That is enough for a
/// warning, but not for treating the value as a secret.
pub fn may_be_secret(name: &str) -> bool {
    static WORDS: LazyLock<Regex> = LazyLock::new(|| pattern("(keys?|keyid|pass|passcode)([^a-z]|$)"));
    static ORDINARY_WORDS: LazyLock<Regex> =
        LazyLock::new(|| pattern("(^|[^a-z])((don|hoc|hot|joc|mon|tur|turn|whis)key|compass)|bypass"));
    suggests_secret(name) || WORDS.is_match(&ORDINARY_WORDS.replace_all(&name.to_ascii_lowercase(), "_"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_spellings_count_only_as_words() {
        for name in "DB_PASS MYSQL_PWD BORG_PASSPHRASE PGPASSWORD SSHPASS --api-token --api-key $PW".split(' ') {
            assert!(suggests_secret(name), "{name}");
        }
        for name in "BYPASS_CACHE PASSIVE OLDPWD --passes KEYBOARD MONKEY CHAOS_MONKEYS TURKEY COMPASS".split(' ') {
            assert!(!may_be_secret(name), "{name}");
        }
        for name in "GPGKEY KEY KEY_ID LICENSEKEY2 BACKUPPASS DAEMONKEY".split(' ') {
            assert!(may_be_secret(name) && !suggests_secret(name), "{name}");
        }
    }
}
