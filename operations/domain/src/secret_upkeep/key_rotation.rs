//! Change of the datastore's key while nodes run.
//!
//! 1. All nodes get to know the next key, with which they can then decrypt.
//! 2. It becomes the current key of all nodes, which keep the former one for decrypting.
//! 3. All secrets are encrypted again, until a whole walk over them finds none that the former key has encrypted.
//! 4. The nodes drop the former key.
//!
//! The stage is part of the key file, so a change that was interrupted goes on from there.

pub use api::keys::Rotation;
use api::keys::RotationWalk;
use async_trait::async_trait;

use crate::secret_upkeep::protection::{Position, protect_page};
use crate::secrets::crypto::{KeyFile, KeyStage};
use crate::{DomainError, Feature, Result, Services};

/// Keeps the datastore's key file on all nodes. Implemented by the node.
#[async_trait]
pub trait KeyDistribution: std::fmt::Debug + Send + Sync {
    /// Replaces the key file of all nodes, unless it isn't `known` any more. This node uses it when the call returns.
    async fn replace(&self, services: &Services, known: &KeyFile, next: String) -> Result<()>;

    /// Returns the names of the nodes that don't use this key file yet.
    async fn late_nodes(&self, services: &Services, file: &KeyFile) -> Result<Vec<String>>;
}

/// Takes the next step of a change: a new one, or one that was interrupted.
pub async fn advance(services: &Services, mut rotation: Rotation) -> Result<Rotation> {
    let invalid = |text: &str| DomainError::Invalid(text.to_owned());
    let (Some(crypto), Some(nodes)) = (&services.crypto, &services.key_distribution) else {
        return Err(invalid(
            "The key's file is configured (keyvalue.encryption_key_path), so the nodes can't replace it. Copy it to \
             datastore-key.json in each node's data directory, remove the setting and restart the nodes.",
        ));
    };
    if !services.supports(Feature::PROTECTED_SECRETS) {
        return Err(invalid("Some nodes run an earlier release, which supports only one key: upgrade them first."));
    }
    let file = crypto.key_file();
    rotation.waits_for = nodes.late_nodes(services, &file).await?;
    if !rotation.waits_for.is_empty() {
        return Ok(rotation);
    }
    match file.stage() {
        KeyStage::Settled if rotation.has_begun => rotation.done = true,
        KeyStage::Settled | KeyStage::Announced => nodes.replace(services, &file, file.next()).await?,
        KeyStage::Replacing => {
            let keys = file.fingerprint();
            let begin = RotationWalk { keys: keys.clone(), at: Position::default(), changed: 0 };
            let mut walk = rotation.walk.take().filter(|walk| walk.keys == keys).unwrap_or_else(|| begin.clone());
            let page = protect_page(services, walk.at, None).await?;
            walk.changed += page.changed;
            rotation.changed += page.changed;
            match page.next {
                Some(next) => rotation.walk = Some(RotationWalk { at: next, ..walk }),
                None if walk.changed > 0 => rotation.walk = Some(begin),
                None => nodes.replace(services, &file, file.next()).await?,
            }
        }
    }
    rotation.has_begun = true;
    Ok(rotation)
}
