//! Credentials: from options, environment, configuration, the token cache or a new token, in this order.

use std::io::ErrorKind::{NotFound, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use api::tokens::{CreateToken, RevokeToken, Token, TokenInput};
use api_client::{Credential, IntoRequest, Login, Response};
use chrono::Utc;
use serde_json::{Value, json};

use crate::args::Matches;
use crate::client::Client;
use crate::config;
use crate::error::{Error, Result};
use crate::terminal::print_line_to_stderr;

/// Time before its expiry from which a cached token is no longer used.
const MARGIN_SECONDS: i64 = 15;
/// Key of a cached token's entry that names the server which issued it.
const AUTH_URL: &str = "auth_url";

/// Finds the credential for a command, requesting a token with the configured password if necessary. Returns the advice
/// to print if the server rejects the credential.
pub async fn prepare(client: &Client, matches: &Matches) -> Result<String> {
    let token = |text: Option<String>, origin| text.map(|text| (Credential::Token(text), origin));
    let key = |text: Option<String>, origin| text.map(|text| (Credential::ApiKey(text), origin));
    let given = token(matches.text("token"), "--token")
        .or_else(|| key(matches.text("api-key"), "--api-key"))
        .or_else(|| token(config::variable("ST2_AUTH_TOKEN"), "ST2_AUTH_TOKEN"))
        .or_else(|| key(config::variable("ST2_API_KEY"), "ST2_API_KEY"))
        .or_else(|| key(client.settings.api_key.clone(), "api_key in the configuration file"));
    if let Some((credential, origin)) = given {
        client.set_credential(Some(credential));
        let advice = format!("The token or API key that you gave ({origin}) has expired or is invalid.");
        // a variable takes precedence over every later login
        let hides_login = origin.starts_with("ST2_");
        return Ok(if hides_login { format!("{advice}\nTo use a login instead: unset {origin}") } else { advice });
    }
    client.set_credential(from_account(client).await?);
    Ok(match &client.settings.username {
        Some(user) => {
            format!("Your login has expired, or belongs to another server. Log in again with: st2 login {user}")
        }
        None => "You aren't logged in. Log in with: st2 login USER".to_owned(),
    })
}

async fn from_account(client: &Client) -> Result<Option<Credential>> {
    let settings = &client.settings;
    let Some(user) = &settings.username else { return Ok(None) };
    if settings.cache_token
        && let Some(token) = cached(user, &settings.auth_url)
    {
        return Ok(Some(Credential::Token(token)));
    }
    let Some(password) = &settings.password else { return Ok(None) };
    match request_token(client, user, password, None).await {
        Ok(response) => {
            let token: Token = response.decode()?;
            if settings.cache_token
                && let Err(error) = cache(user, &settings.auth_url, &token)
            {
                // the token is valid anyway; the next command requests another one
                print_line_to_stderr(&format!("warning: {error}"));
            }
            Ok(Some(Credential::Token(token.token)))
        }
        Err(Error::Unreachable(text)) => {
            print_line_to_stderr(&format!("warning: {text}"));
            Ok(None)
        }
        Err(error) => {
            let text = "Failed to authenticate with credentials provided in the config.";
            Err(Error::failed(format!("{text}\n{error}")))
        }
    }
}

/// Requests a token. The password is sent in the `Authorization` header.
pub async fn request_token(client: &Client, user: &str, password: &str, ttl: Option<u64>) -> Result<Response> {
    let login = Login { user: user.to_owned(), password: password.to_owned() };
    let request = CreateToken.body(&TokenInput { ttl, ..TokenInput::default() });
    client.send_as(request.into_any(), Some(Credential::Password(login))).await
}

/// Revokes the token of the client's requests. Returns `false` if they have none.
pub async fn revoke_token(client: &Client) -> Result<bool> {
    let Some(Credential::Token(token)) = client.credential() else { return Ok(false) };
    match client.send(RevokeToken { token }).await {
        // with 401, it has ended before
        Ok(_) | Err(Error::Http { status: 401, .. }) => Ok(true),
        Err(Error::Http { status: 404, .. }) => {
            print_line_to_stderr("warning: this server can't revoke tokens, so the token stays valid until it expires");
            Ok(true)
        }
        // the text of the error contains the token
        Err(Error::Http { status, .. }) => Err(Error::failed(format!("Failed to log out: status {status}"))),
        Err(error) => Err(error),
    }
}

fn cache_path(user: &str) -> PathBuf {
    // a user's name must not lead out of the directory
    config::directory().join(format!("token-{}", user.replace('/', "_")))
}

/// Returns the cached token of a user, unless it has expired or another server issued it.
fn cached(user: &str, auth_url: &str) -> Option<String> {
    let path = cache_path(user);
    let text = match std::fs::read_to_string(&path) {
        Ok(text) => text,
        Err(error) if error.kind() == NotFound => return None,
        Err(error) => {
            print_line_to_stderr(&format!("warning: cannot read the cached token \"{}\": {error}", path.display()));
            return None;
        }
    };
    let entry: Value = serde_json::from_str(&text).unwrap_or_default();
    let parts = (entry.get("expire_timestamp").and_then(Value::as_f64), entry.get("token").and_then(Value::as_str));
    let (Some(expiry), Some(token)) = parts else {
        print_line_to_stderr(&format!("warning: the cached token \"{}\" is corrupt and was ignored", path.display()));
        return None;
    };
    let now = Utc::now().timestamp() + MARGIN_SECONDS;
    // StackStorm's client doesn't record the server
    let ours = entry.get(AUTH_URL).is_none_or(|url| url == auth_url);
    (ours && expiry > now as f64).then(|| token.to_owned())
}

/// Caches a token for later commands, readable only by its owner.
pub fn cache(user: &str, auth_url: &str, token: &Token) -> Result<()> {
    let expiry = token.expiry.as_micros() / 1_000_000;
    let entry = json!({ "token": token.token, "expire_timestamp": expiry, AUTH_URL: auth_url });
    write_private(&cache_path(user), &entry.to_string())
}

/// Deletes a user's cached token.
pub fn forget(user: &str) {
    // there may be none
    let _ = std::fs::remove_file(cache_path(user));
}

/// Writes a file with mode 0600, atomically where the file can be replaced: a reader sees the old text or the new one.
/// Symbolic links are followed.
pub fn write_private(path: &Path, text: &str) -> Result<()> {
    let path = &std::fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let write = || {
        if let Some(parent) = path.parent() {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
        }
        match files::replace(path, text.as_bytes(), 0o600) {
            // a container's file that is mounted from outside can be written, not replaced
            Err(error) if [ResourceBusy, ReadOnlyFilesystem, PermissionDenied].contains(&error.kind()) => {
                // it may have another owner
                let _ = std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600));
                std::fs::write(path, text)
            }
            replaced => replaced,
        }
    };
    write().map_err(|error| Error::failed(format!("cannot write \"{}\": {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_stay_links() {
        let directory = tempfile::tempdir().unwrap();
        let (file, link) = (directory.path().join("dotfiles"), directory.path().join("config"));
        std::fs::write(&file, "old").unwrap();
        std::os::unix::fs::symlink("dotfiles", &link).unwrap();
        write_private(&link, "new").unwrap();
        assert!(std::fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "new");
    }

    #[test]
    fn private_files_are_private() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("deep/token-x");
        write_private(&path, "secret").unwrap();
        write_private(&path, "other").unwrap();
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "other");
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(std::fs::metadata(path.parent().unwrap()).unwrap().permissions().mode() & 0o777, 0o700);
    }
}
