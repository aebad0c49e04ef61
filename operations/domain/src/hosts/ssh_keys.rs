//! Generates SSH keys, and decrypts them for the runners.

use model::SshKey;
use ssh_key::private::Ed25519Keypair;
use ssh_key::{HashAlg, LineEnding, PrivateKey};
use store::StoreExt;

use crate::secrets::crypto::Crypto;
use crate::{DomainError, Feature, Missing, Result, Services};

/// Returns a new key, which isn't stored yet.
pub fn generate(services: &Services, name: &str) -> Result<SshKey> {
    services.require(Feature::HOSTS)?;
    model::host::check_name("name", name)?;
    let internal = |error: ssh_key::Error| DomainError::Internal(error.to_string());
    let key = PrivateKey::from(Ed25519Keypair::from_seed(&rand::random()));
    let text = key.to_openssh(LineEnding::LF).map_err(internal)?;
    Ok(SshKey {
        id: SshKey::derive_id(name),
        name: name.to_owned(),
        created_at: services.now(),
        public_key: format!("{} squall:{name}", key.public_key().to_openssh().map_err(internal)?),
        fingerprint: key.fingerprint(HashAlg::Sha256).to_string(),
        encrypted: crypto(services)?.encrypt(&text).map_err(DomainError::invalid)?,
    })
}

pub async fn read(services: &Services, name: &str) -> Result<model::Versioned<SshKey>> {
    Ok(services.store.read(SshKey::derive_id(name)).await?.ok_or_else(|| Missing::SshKey(name.to_owned()))?)
}

pub async fn private_key(services: &Services, name: &str) -> Result<PrivateKey> {
    let text = crypto(services)?.decrypt(&read(services, name).await?.encrypted).ok();
    let lost =
        || DomainError::Invalid(format!("SSH key \"{name}\" can't be decrypted with this node's datastore key."));
    text.and_then(|text| PrivateKey::from_openssh(text).ok()).ok_or_else(lost)
}

fn crypto(services: &Services) -> Result<&Crypto> {
    services
        .crypto
        .as_ref()
        .ok_or_else(|| DomainError::Invalid("SSH keys need the datastore's encryption key.".to_owned()))
}
