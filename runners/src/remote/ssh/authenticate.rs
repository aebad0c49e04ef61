//! Logins with a password, or with keys and certificates from files and agents.

use std::time::SystemTime;

use russh::client::{self, AuthResult, Handle};
use russh::keys::agent::AgentIdentity;
use russh::keys::agent::client::AgentClient;
use russh::keys::signature::Signer as _;
use russh::keys::ssh_encoding::Encode as _;
use russh::keys::ssh_key::public::KeyData;
use russh::keys::{Certificate, HashAlg, PrivateKey, PublicKey};
use russh::{MethodKind, Signer};

use super::credentials::{Agent, Credential, Keys};
use super::error::ConnectError;
use super::handshake::Client;

pub async fn authenticate(
    handle: &mut Handle<Client>,
    user: &str,
    credential: &Credential,
) -> Result<(), ConnectError> {
    match credential {
        Credential::Password(password) => {
            let refused = || ConnectError::Refused { user: user.to_owned(), offered: "the password".to_owned() };
            with_password(handle, user, password).await?.then_some(()).ok_or_else(refused)
        }
        Credential::Keys(keys) => KeyLogin { handle, user, keys }.run().await,
    }
}

/// Logs in with a password, also as the answer to every prompt of `keyboard-interactive` if that is all the host has.
async fn with_password(handle: &mut Handle<Client>, user: &str, password: &str) -> Result<bool, ConnectError> {
    let methods = match handle.authenticate_password(user, password).await? {
        AuthResult::Success => return Ok(true),
        AuthResult::Failure { remaining_methods, .. } => remaining_methods,
    };
    if methods.contains(&MethodKind::Password) || !methods.contains(&MethodKind::KeyboardInteractive) {
        return Ok(false);
    }
    use client::KeyboardInteractiveAuthResponse as Asked;
    let mut asked = handle.authenticate_keyboard_interactive_start(user, None).await?;
    // One round for the prompt, and one for the empty request that some hosts send last.
    for _ in 0..3 {
        match asked {
            Asked::Success => return Ok(true),
            Asked::Failure { .. } => return Ok(false),
            Asked::InfoRequest { prompts, .. } => {
                let answers = prompts.iter().map(|_| password.to_owned()).collect();
                asked = handle.authenticate_keyboard_interactive_respond(answers).await?;
            }
        }
    }
    Ok(matches!(asked, Asked::Success))
}

struct KeyLogin<'a> {
    handle: &'a mut Handle<Client>,
    user: &'a str,
    keys: &'a Keys,
}

impl KeyLogin<'_> {
    async fn run(mut self) -> Result<(), ConnectError> {
        let keys = self.keys;
        for key in &keys.private {
            for identity in self.identities(key.public_key()) {
                let hash = self.hash(&identity).await?;
                if self.offer(identity, hash, &mut KeySigner(key)).await? {
                    return Ok(());
                }
            }
        }
        if let Some(agent) = &keys.agent {
            match self.with_agent(agent).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                // The refusal of the other keys is the better explanation.
                Err(ConnectError::Agent(_)) if !keys.private.is_empty() => {}
                Err(error) => return Err(error),
            }
        }
        if let Some(outdated) = keys.certificates.iter().find(|certificate| !is_current(certificate)) {
            return Err(ConnectError::OutdatedCertificate(outdated.key_id().to_owned()));
        }
        let own = keys.private.iter().map(|key| format!("the key {}", key.public_key().fingerprint(HashAlg::Sha256)));
        let offered = Vec::from_iter(own.chain(keys.agent.as_ref().map(|_| "the agent's keys".to_owned())));
        Err(ConnectError::Refused { user: self.user.to_owned(), offered: offered.join(" or ") })
    }

    async fn with_agent(&mut self, agent: &Agent) -> Result<bool, ConnectError> {
        let failed = |error: &dyn std::fmt::Display| ConnectError::Agent(error.to_string());
        let mut client = AgentClient::connect_uds(&agent.socket).await.map_err(|error| failed(&error))?;
        let mut held = client.request_identities().await.map_err(|error| failed(&error))?;
        let is_named = |identity: &AgentIdentity| agent.named.contains(key_data(identity));
        held.retain(|identity| !agent.is_limited || is_named(identity));
        // Hosts allow only a few attempts.
        held.sort_by_key(|identity| !is_named(identity));
        for held in held {
            let identities = match &held {
                AgentIdentity::PublicKey { key, .. } => self.identities(key),
                AgentIdentity::Certificate { .. } => vec![held.clone()],
            };
            for identity in identities {
                let hash = self.hash(&identity).await?;
                let mut signer = AgentSigner { client: &mut client, held: &held };
                if self.offer(identity, hash, &mut signer).await.map_err(|error| failed(&error))? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns the key, followed by its certificates.
    fn identities(&self, key: &PublicKey) -> Vec<AgentIdentity> {
        let own = self.keys.certificates.iter().filter(|certificate| certificate.public_key() == key.key_data());
        let own = own.cloned().map(|certificate| AgentIdentity::Certificate { certificate, comment: String::new() });
        std::iter::once(key.clone().into()).chain(own).collect()
    }

    /// Returns the hash for a signature, which only RSA keys can choose. Fails if the host has hung up.
    async fn hash(&mut self, identity: &AgentIdentity) -> Result<Option<HashAlg>, ConnectError> {
        if self.handle.is_closed() {
            return Err(ConnectError::Expelled);
        }
        Ok(if key_data(identity).is_rsa() { self.handle.best_supported_rsa_hash().await?.flatten() } else { None })
    }

    async fn offer<S: Signer>(
        &mut self,
        identity: AgentIdentity,
        hash: Option<HashAlg>,
        signer: &mut S,
    ) -> Result<bool, S::Error> {
        let answer = match identity {
            AgentIdentity::PublicKey { key, .. } => {
                self.handle.authenticate_publickey_with(self.user, key, hash, signer).await?
            }
            AgentIdentity::Certificate { certificate, .. } => {
                self.handle.authenticate_certificate_with(self.user, certificate, hash, signer).await?
            }
        };
        Ok(answer.success())
    }
}

fn key_data(identity: &AgentIdentity) -> &KeyData {
    match identity {
        AgentIdentity::PublicKey { key, .. } => key.key_data(),
        AgentIdentity::Certificate { certificate, .. } => certificate.public_key(),
    }
}

/// Returns `true` if the certificate's period of validity includes the present.
pub fn is_current(certificate: &Certificate) -> bool {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    (certificate.valid_after()..certificate.valid_before()).contains(&now)
}

/// Signs with a private key. The library's own login announces an RSA certificate with SHA-1, which hosts refuse.
struct KeySigner<'a>(&'a PrivateKey);

impl Signer for KeySigner<'_> {
    type Error = ConnectError;

    async fn auth_sign(
        &mut self,
        _: &AgentIdentity,
        hash: Option<HashAlg>,
        mut request: Vec<u8>,
    ) -> Result<Vec<u8>, ConnectError> {
        let signature = match self.0.key_data().rsa() {
            Some(pair) => (pair, hash).try_sign(&request),
            None => self.0.try_sign(&request),
        };
        signature.map_err(russh::Error::from)?.encode_prefixed(&mut request).map_err(russh::Error::from)?;
        Ok(request)
    }
}

/// Signs with an identity that the agent holds, also for a certificate from a file, which the agent doesn't know.
struct AgentSigner<'a> {
    client: &'a mut AgentClient<tokio::net::UnixStream>,
    held: &'a AgentIdentity,
}

impl Signer for AgentSigner<'_> {
    type Error = russh::AgentAuthError;

    async fn auth_sign(
        &mut self,
        _: &AgentIdentity,
        hash: Option<HashAlg>,
        request: Vec<u8>,
    ) -> Result<Vec<u8>, Self::Error> {
        self.client.auth_sign(self.held, hash, request).await
    }
}
