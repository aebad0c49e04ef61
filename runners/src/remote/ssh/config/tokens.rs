//! Expansion of tokens such as `%h`, which `ssh -G` leaves in proxies and in the paths of keys.

use std::path::PathBuf;

use super::ConfigError;
use crate::remote::options::{expand_home, home};

pub struct Tokens<'a> {
    pub name: &'a str,
    pub host: &'a str,
    pub port: u16,
    pub user: &'a str,
    pub key_alias: Option<&'a str>,
}

/// Fails unless the name is one literal word for a shell, inside any quotes or none, and is neither an option nor a path.
pub fn require_inert(name: &str) -> Result<(), ConfigError> {
    let is_inert = !name.starts_with('-') && name.chars().all(|c| c.is_alphanumeric() || "._-:@%+".contains(c));
    if is_inert { Ok(()) } else { Err(ConfigError::UnsafeName(name.to_owned())) }
}

impl Tokens<'_> {
    /// Expands `ProxyCommand` or `ProxyJump`.
    pub fn proxy(&self, text: &str) -> Result<String, ConfigError> {
        expand(text, |token| self.remote(token).map(|value| require_inert(&value).map(|()| value)))
    }

    /// Expands a path, which may also have `~` and `${VARIABLE}`.
    pub fn path(&self, text: &str) -> Result<PathBuf, ConfigError> {
        let (mut path, mut rest) = (String::new(), text);
        let expand = |text| expand(text, |token| self.remote(token).map(file_name).or_else(|| local(token).map(Ok)));
        while let Some((before, after)) = rest.split_once("${")
            && let Some((variable, after)) = after.split_once('}')
        {
            let unset = |_| ConfigError::Unsupported(format!("the unset variable {variable} in \"{text}\""));
            path.extend([expand(before)?, std::env::var(variable).map_err(unset)?]);
            rest = after;
        }
        path.push_str(&expand(rest)?);
        Ok(expand_home(&path))
    }

    fn remote(&self, token: char) -> Option<String> {
        Some(match token {
            '%' => "%".to_owned(),
            'h' => self.host.to_owned(),
            'k' => self.key_alias.unwrap_or(self.name).to_owned(),
            'n' => self.name.to_owned(),
            'p' => self.port.to_string(),
            'r' => self.user.to_owned(),
            _ => return None,
        })
    }
}

/// Fails for a name that would lead to a key in another directory.
fn file_name(name: String) -> Result<String, ConfigError> {
    if name.contains('/') || name == ".." { Err(ConfigError::UnsafeName(name)) } else { Ok(name) }
}

fn local(token: char) -> Option<String> {
    match token {
        'd' => Some(home()?.to_string_lossy().into_owned()),
        'i' => Some(nix::unistd::getuid().to_string()),
        'l' => nix::unistd::gethostname().ok()?.into_string().ok(),
        'L' => local('l')?.split('.').next().map(str::to_owned),
        'u' => std::env::var("USER").ok().or_else(|| nix::unistd::getuid().is_root().then(|| "root".to_owned())),
        _ => None,
    }
}

fn expand(text: &str, value: impl Fn(char) -> Option<Result<String, ConfigError>>) -> Result<String, ConfigError> {
    let (mut expanded, mut rest) = (String::new(), text.chars());
    while let Some(c) = rest.next() {
        if c == '%' {
            let token = rest.next().unwrap_or(' ');
            expanded.push_str(&value(token).ok_or_else(|| ConfigError::Unsupported(format!("the token %{token}")))??);
        } else {
            expanded.push(c);
        }
    }
    Ok(expanded)
}
