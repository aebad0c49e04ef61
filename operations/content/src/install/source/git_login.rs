//! Credentials in the address of a repository.
//!
//! Every user of the machine can read the arguments of git and of the programs that it starts. So git gets the address
//! without credentials, and asks a credential helper for them, which reads them from its environment.

use percent_encoding::percent_decode_str;

const USER: &str = "SQUALL_GIT_USER";
const PASSWORD: &str = "SQUALL_GIT_PASSWORD";

/// Shell command that prints the credentials as git expects them.
const HELPER: &str = r#"!f() { printf 'username=%s\npassword=%s\n' "$SQUALL_GIT_USER" "$SQUALL_GIT_PASSWORD"; }; f"#;

pub struct GitLogin {
    /// Address of the server, without a path. Git asks elsewhere for credentials of others, also after a redirect.
    server: String,
    user: String,
    password: String,
}

impl GitLogin {
    /// Splits the address of a repository into the address without credentials, and the credentials. Only those of HTTP
    /// are split off: SSH uses keys, and its user name is no secret.
    pub fn split(address: &str) -> (String, Option<Self>) {
        let whole = || (address.to_owned(), None);
        let Some((scheme @ ("http" | "https"), rest)) = address.split_once("://") else { return whole() };
        let authority = &rest[..rest.find('/').unwrap_or(rest.len())];
        let Some((login, host)) = authority.rsplit_once('@') else { return whole() };
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let (user, password) = (decoded(user), decoded(password));
        let bare = format!("{scheme}://{}", &rest[login.len() + 1..]);
        // A line break would end the value for git.
        if user.chars().chain(password.chars()).any(char::is_control) {
            return (bare, None);
        }
        let host = host.split('?').next().unwrap_or(host);
        (bare, Some(Self { server: format!("{scheme}://{host}"), user, password }))
    }

    /// Returns git's options, to be given before its command. They contain no secret. Helpers of the machine are
    /// switched off, because git would have them store the credentials.
    pub fn options(&self) -> [String; 4] {
        let option = || "-c".to_owned();
        [option(), "credential.helper=".to_owned(), option(), format!("credential.{}.helper={HELPER}", self.server)]
    }

    pub fn variables(&self) -> [(&'static str, &str); 2] {
        [(USER, &self.user), (PASSWORD, &self.password)]
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::process::{Command, Stdio};

    use super::*;

    /// Returns what git knows of a server's credentials.
    fn credentials(login: &GitLogin, host: &str) -> String {
        let mut git = Command::new("git");
        git.args(login.options()).args(["credential", "fill"]).envs(login.variables());
        git.env("GIT_TERMINAL_PROMPT", "0").env("GIT_ASKPASS", "/bin/echo");
        let mut git = git.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        write!(git.stdin.take().unwrap(), "protocol=https\nhost={host}\n\n").unwrap();
        String::from_utf8(git.wait_with_output().unwrap().stdout).unwrap()
    }

    #[test]
    fn git_gets_credentials_for_their_server_only() {
        let (address, login) = GitLogin::split("https://ana:p%40ss'%20%22$x@git.example:8443/o/r.git?a=b");
        assert_eq!(address, "https://git.example:8443/o/r.git?a=b");
        let login = login.unwrap();
        assert!(!login.options().concat().contains("p@ss"));
        let found = credentials(&login, "git.example:8443");
        assert!(found.contains("username=ana\npassword=p@ss' \"$x\n"), "{found}");
        assert!(!credentials(&login, "other.example").contains("p@ss"));
    }

    #[test]
    fn addresses_without_secrets_stay() {
        for address in ["https://h/o/r", "git@h:o/r.git", "ssh://git@h/o/r", "/srv/pack", "https://h/p@q"] {
            let (bare, login) = GitLogin::split(address);
            assert!(bare == address && login.is_none(), "{address}");
        }
        let (bare, login) = GitLogin::split("https://TOKEN@h/o/r");
        let login = login.unwrap();
        assert_eq!((bare.as_str(), login.user.as_str(), login.password.as_str()), ("https://h/o/r", "TOKEN", ""));
        assert!(GitLogin::split("https://a%0Ab@h/o/r").1.is_none());
    }
}
