//! Tokens that running actions get in `ST2_ACTION_AUTH_TOKEN`: signed, short-lived, and verified without the store.
//!
//! StackStorm stores a token for each execution, which costs a durable write and a delete per action. These tokens
//! contain what their verification needs (execution, user and expiry), with an HMAC-SHA256 by a secret from the data
//! directory. Nodes that serve the API need the same secret as the nodes that run actions.
//!
//! The gateway recognises these tokens by their [`PREFIX`] and authenticates the request as the user that
//! [`ActionTokens::verify`] returns. They are in no collection, so they can't be listed, or revoked before they expire.
//! A caller that wants a token to end with its execution has to check whether [`ActionToken::execution`] is completed.

use std::io;
use std::path::Path;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use hmac::{Hmac, KeyInit, Mac};
use model::{Id, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::Sha256;

use super::token_permissions::TokenLimits;

/// Prefix of these tokens. StackStorm's own tokens are 32 hex digits.
pub const PREFIX: &str = "sqat1.";
/// The user of the tokens that commands on a node's host use.
pub const OPERATOR: &str = "operator";

const SECRET_BYTES: usize = 32;

/// Issues and verifies tokens with one secret.
#[derive(Clone)]
pub struct ActionTokens {
    secret: [u8; SECRET_BYTES],
}

impl std::fmt::Debug for ActionTokens {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ActionTokens")
    }
}

/// Content of a valid token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionToken {
    #[serde(rename = "e")]
    pub execution: Id,
    #[serde(rename = "u")]
    pub user: String,
    #[serde(rename = "x")]
    pub expiry: Timestamp,
    /// Issued to an operator on the node's host ([`ActionTokens::issue_operator`]), whom no role limits.
    #[serde(rename = "o", default, skip_serializing_if = "std::ops::Not::not")]
    pub operator: bool,
    #[serde(flatten)]
    pub limits: TokenLimits,
}

/// Reason why a token is rejected. The messages never contain the token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ActionTokenError {
    #[error("the token is malformed")]
    Malformed,
    #[error("the token was not issued here")]
    Forged,
    #[error("the token has expired")]
    Expired,
}

impl ActionTokens {
    pub fn new(secret: [u8; SECRET_BYTES]) -> Self {
        Self { secret }
    }

    /// Reads the secret in `path`. If the file doesn't exist, creates it with 32 random bytes and mode 0600.
    pub fn open(path: &Path) -> io::Result<Self> {
        let bytes = match std::fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                create(path)?;
                std::fs::read(path)?
            }
            read => read?,
        };
        let secret = bytes.as_slice().try_into().map_err(|_| {
            let text = format!("{} has {} bytes, not {SECRET_BYTES}", path.display(), bytes.len());
            io::Error::new(io::ErrorKind::InvalidData, text)
        })?;
        Ok(Self::new(secret))
    }

    /// Issues a token for `user` that expires at `now` + `ttl`.
    pub fn issue(&self, execution: Id, user: &str, limits: TokenLimits, now: Timestamp, ttl: Duration) -> String {
        let expiry = now.saturating_add(ttl);
        self.sign(&ActionToken { execution, user: user.to_owned(), expiry, operator: false, limits })
    }

    /// Issues a token for an operator: a person who can read the secret on the node's host.
    pub fn issue_operator(&self, now: Timestamp, ttl: Duration) -> String {
        let (execution, user, expiry) = (Id::fresh(now), OPERATOR.to_owned(), now.saturating_add(ttl));
        self.sign(&ActionToken { execution, user, expiry, operator: true, limits: TokenLimits::default() })
    }

    fn sign(&self, token: &ActionToken) -> String {
        format!("{PREFIX}{}", self.seal("", &serde_json::json!(token).to_string()))
    }

    pub fn verify(&self, token: &str, now: Timestamp) -> Result<ActionToken, ActionTokenError> {
        let claims = self.open_sealed("", token.strip_prefix(PREFIX).ok_or(ActionTokenError::Malformed)?)?;
        let token: ActionToken = serde_json::from_slice(&claims).map_err(|_| ActionTokenError::Malformed)?;
        if token.expiry <= now { Err(ActionTokenError::Expired) } else { Ok(token) }
    }

    /// Signs a text for one purpose, so that others can store it and return it unchanged. They can read it.
    pub fn sign_text(&self, purpose: &str, text: &str) -> String {
        self.seal(&format!("sealed {purpose} "), text)
    }

    /// Returns the text if it was signed with this secret for this purpose.
    pub fn verify_text(&self, purpose: &str, sealed: &str) -> Option<String> {
        String::from_utf8(self.open_sealed(&format!("sealed {purpose} "), sealed).ok()?).ok()
    }

    /// Returns a text with its signature, which is valid for one usage only. That of tokens is the empty text.
    fn seal(&self, usage: &str, text: &str) -> String {
        let text = URL_SAFE_NO_PAD.encode(text);
        let signature = self.mac(usage, &text).finalize().into_bytes();
        format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    fn open_sealed(&self, usage: &str, sealed: &str) -> Result<Vec<u8>, ActionTokenError> {
        let (text, signature) = sealed.split_once('.').ok_or(ActionTokenError::Malformed)?;
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| ActionTokenError::Malformed)?;
        // The comparison takes constant time.
        self.mac(usage, text).verify_slice(&signature).map_err(|_| ActionTokenError::Forged)?;
        URL_SAFE_NO_PAD.decode(text).map_err(|_| ActionTokenError::Malformed)
    }

    fn mac(&self, usage: &str, text: &str) -> Hmac<Sha256> {
        #[expect(clippy::expect_used, reason = "HMAC takes keys of any size")]
        let mut mac = Hmac::<Sha256>::new_from_slice(&self.secret).expect("any key size");
        for part in [PREFIX, usage, text] {
            mac.update(part.as_bytes());
        }
        mac
    }
}

/// Creates a file with a secret, unless another process does so first. The secret is written to another file before, so
/// that a crash leaves no incomplete one.
fn create(path: &Path) -> io::Result<()> {
    let draft = path.with_extension(format!("new-{}", std::process::id()));
    files::replace(&draft, &rand::random::<[u8; SECRET_BYTES]>(), 0o600)?;
    let linked = std::fs::hard_link(&draft, path);
    std::fs::remove_file(&draft)?;
    match linked {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_micros(1_700_000_000_000_000);

    #[test]
    fn a_token_is_good_until_it_expires_and_only_here() {
        let tokens = ActionTokens::new([7; 32]);
        let execution = Id::fresh(NOW);
        let text = tokens.issue(execution, "stänley", TokenLimits::default(), NOW, Duration::from_secs(60));
        let token = tokens.verify(&text, NOW).unwrap();
        assert!(!token.operator);
        let operator = tokens.issue_operator(NOW, Duration::from_secs(60));
        assert!(tokens.verify(&operator, NOW).unwrap().operator);
        assert_eq!((token.execution, token.user.as_str(), token.limits.permissions), (execution, "stänley", None));
        let only = TokenLimits::of_pack("ops", Some(vec!["own_keys".to_owned()]));
        let limited = tokens.issue(execution, "u", only.clone(), NOW, Duration::from_secs(60));
        assert_eq!(tokens.verify(&limited, NOW).unwrap().limits, only);
        assert_eq!(tokens.verify(&text, NOW.saturating_add(Duration::from_secs(60))), Err(ActionTokenError::Expired));
        assert_eq!(ActionTokens::new([8; 32]).verify(&text, NOW), Err(ActionTokenError::Forged));
        let other = tokens.issue(execution, "admin", TokenLimits::default(), NOW, Duration::from_secs(60));
        let (claims, _) = other.rsplit_once('.').unwrap();
        let (_, signature) = text.rsplit_once('.').unwrap();
        assert_eq!(tokens.verify(&format!("{claims}.{signature}"), NOW), Err(ActionTokenError::Forged));
        for text in ["", "sqat1.", "sqat1.a", "sqat1.a.!", "0123456789abcdef0123456789abcdef"] {
            assert_eq!(tokens.verify(text, NOW), Err(ActionTokenError::Malformed), "{text}");
        }
    }

    #[test]
    fn signed_text_for_other_purpose_is_rejected() {
        let tokens = ActionTokens::new([7; 32]);
        let sealed = tokens.sign_text("a", "some text");
        assert_eq!(tokens.verify_text("a", &sealed).as_deref(), Some("some text"));
        assert_eq!(tokens.verify_text("b", &sealed), None);
        assert_eq!(ActionTokens::new([8; 32]).verify_text("a", &sealed), None);
        let (text, signature) = sealed.split_once('.').unwrap();
        let other = URL_SAFE_NO_PAD.encode("other text");
        for forged in [format!("{other}.{signature}"), format!("{text}."), text.to_owned(), String::new()] {
            assert_eq!(tokens.verify_text("a", &forged), None, "{forged}");
        }
    }

    #[test]
    fn the_secret_is_made_once_for_the_owner_alone() {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("action-token.key");
        let first = ActionTokens::open(&path).unwrap();
        let text = first.issue(Id::fresh(NOW), "u", TokenLimits::default(), NOW, Duration::from_secs(1));
        ActionTokens::open(&path).unwrap().verify(&text, NOW).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        std::fs::write(&path, "short").unwrap();
        assert!(ActionTokens::open(&path).is_err());
    }
}
