//! Addresses that may contain a password, and secrets that are read from files.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use model::Secret;
use model::schema::MASK;
use serde::{Deserialize, Serialize, Serializer};

use super::ConfigError;

/// Address of a server. Only the adapter may see the password in it: its `Debug` and serialized forms are masked.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct ServerUrl(String);

impl ServerUrl {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// Returns the URL with the password.
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// Returns the part before `://`, or the whole text (`sqlite`).
    pub fn scheme(&self) -> &str {
        self.0.split_once("://").map_or(self.0.as_str(), |(scheme, _)| scheme)
    }

    /// Returns the URL without the password and without secrets in the query.
    fn masked(&self) -> String {
        let Some((scheme, rest)) = self.0.split_once("://") else { return self.0.clone() };
        let (rest, query) = rest.split_once('?').map_or((rest, ""), |(rest, query)| (rest, query));
        let query = if query.is_empty() { String::new() } else { format!("?{}", masked_query(query)) };
        // The last @ before the path ends the credentials, because an unescaped password may contain one.
        let rest = match rest.rsplit_once('@') {
            None => rest.to_owned(),
            Some((credentials, hosts)) => match credentials.split_once(':') {
                Some((user, _)) => format!("{user}:{MASK}@{hosts}"),
                None => format!("{credentials}@{hosts}"),
            },
        };
        format!("{scheme}://{rest}{query}")
    }
}

/// Masks the values of keys whose names suggest a secret.
fn masked_query(query: &str) -> String {
    let secret = |key: &str| {
        let key = key.to_ascii_lowercase();
        ["pass", "secret", "token", "authmechanismproperties"].iter().any(|word| key.contains(word))
    };
    let pairs = query.split('&').map(|pair| match pair.split_once('=') {
        Some((key, _)) if secret(key) => format!("{key}={MASK}"),
        _ => pair.to_owned(),
    });
    pairs.collect::<Vec<_>>().join("&")
}

impl fmt::Debug for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.masked())
    }
}

impl Serialize for ServerUrl {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Reads a secret from a file, without surrounding white space. Errors name `key`.
pub fn read_file(key: &str, path: &Path) -> Result<String, ConfigError> {
    let text = std::fs::read_to_string(path)
        .map_err(|error| ConfigError::key(key, format!("can't read {}: {error}", path.display())))?;
    match text.trim() {
        "" => Err(ConfigError::key(key, format!("{} is empty", path.display()))),
        text => Ok(text.to_owned()),
    }
}

/// Returns the secret of this key, or reads it from its file. Giving both is an error.
pub fn read_secret(key: &str, secret: &Option<Secret>, file: &Option<PathBuf>) -> Result<Option<String>, ConfigError> {
    match (secret, file) {
        (Some(_), Some(_)) => Err(ConfigError::key(key, format!("can't be combined with `{key}_file`"))),
        (Some(secret), None) => Ok(Some(secret.reveal().to_owned())),
        (None, Some(path)) => read_file(&format!("{key}_file"), path).map(Some),
        (None, None) => Ok(None),
    }
}

/// Returns the named secrets of `key`, such as `chatops.channels`, with those of its files, `chatops.channel_files`.
pub fn read_secrets(
    key: &str,
    secrets: &BTreeMap<String, Secret>,
    files: &BTreeMap<String, PathBuf>,
) -> Result<BTreeMap<String, Secret>, ConfigError> {
    let mut all = secrets.clone();
    for (name, file) in files {
        let file_key = format!("{}_files.{name}", key.trim_end_matches('s'));
        if all.contains_key(name) {
            return Err(ConfigError::key(&file_key, format!("can't be combined with the same name in `{key}`")));
        }
        all.insert(name.clone(), Secret::new(read_file(&file_key, file)?));
    }
    Ok(all)
}

/// Returns user and password if they are not part of the URL. Either one alone is an error.
#[cfg(any(feature = "rabbitmq", feature = "zookeeper"))]
pub fn credentials(
    section: &str,
    username: &Option<String>,
    password: Option<String>,
) -> Result<Option<(String, String)>, ConfigError> {
    let missing = |key: &str, text: &str| Err(ConfigError::key(&format!("{section}.{key}"), text));
    match (username, password) {
        (Some(_), None) => missing("password", "is required with the user name"),
        (None, Some(_)) => missing("username", "is required with the password"),
        (username, password) => Ok(username.clone().zip(password)),
    }
}

/// Returns the URL of a section, from its file if one is given.
pub fn read_url(section: &str, url: &ServerUrl, file: &Option<PathBuf>) -> Result<ServerUrl, ConfigError> {
    match file {
        Some(path) => read_file(&format!("{section}.url_file"), path).map(ServerUrl),
        None => Ok(url.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_masked_wherever_they_stand() {
        for (url, shown) in [
            ("sqlite", "sqlite"),
            ("mongodb://h1,h2/?replicaSet=rs", "mongodb://h1,h2/?replicaSet=rs"),
            ("mongodb://u:p@h1,h2/db", "mongodb://u:********@h1,h2/db"),
            ("amqp://u:p@ss@h/%2f", "amqp://u:********@h/%2f"),
            ("redis://:p@h", "redis://:********@h"),
            ("postgres://h/db?user=u&password=p", "postgres://h/db?user=u&password=********"),
        ] {
            let url = ServerUrl::new(url);
            assert_eq!(url.to_string(), shown);
            assert_eq!(format!("{url:?}"), shown);
            assert_eq!(serde_json::to_value(&url).unwrap(), shown);
        }
    }

    #[test]
    fn a_secret_comes_from_one_place() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("secret");
        std::fs::write(&file, " hunter2\n").unwrap();
        let (secret, path) = (Some(Secret::new("x")), Some(file.clone()));
        assert_eq!(read_secret("k", &None, &path).unwrap().as_deref(), Some("hunter2"));
        assert_eq!(read_secret("k", &secret, &None).unwrap().as_deref(), Some("x"));
        assert!(read_secret("k", &secret, &path).unwrap_err().to_string().contains("`k_file`"));
        std::fs::write(&file, "\n").unwrap();
        assert!(read_secret("k", &None, &path).unwrap_err().to_string().contains("is empty"));
        assert!(read_secret("k", &None, &Some(dir.path().join("none"))).unwrap_err().to_string().contains("k_file"));
    }
}
