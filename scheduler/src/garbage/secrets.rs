//! Protection of secrets that an earlier release stored in clear.

use domain::Feature;
use domain::secret_upkeep::protection::{Position, protect_page};

use super::{Collector, MIN_COLLECTION_INTERVAL, Result};
use crate::queue::pause;

impl Collector {
    /// Hashes tokens and encrypts secret parameters, once all nodes can read them so.
    pub(super) async fn protect_secrets(&self) {
        loop {
            // Nodes that lag a little still write in clear after this one has heard of the agreement.
            let is_agreed = self.services.supports(Feature::PROTECTED_SECRETS);
            if !pause(self.settings.key_expiry_interval.max(MIN_COLLECTION_INTERVAL), &self.stop).await {
                return;
            }
            if !is_agreed {
                continue;
            }
            let protected = self.protect_all().await;
            let is_over = matches!(protected, Ok(true));
            if self.report("secrets", protected.map(|_| 0)) || is_over {
                return;
            }
        }
    }

    /// Walks over all secrets. Returns `true` if none is left in clear: a document that others change at the same time
    /// needs another walk.
    async fn protect_all(&self) -> Result<bool> {
        match self.clock().await? {
            None => return Ok(false),
            Some(clock) if clock.has_protected => return Ok(true),
            Some(_) => {}
        }
        let (mut next, mut changed) = (Some(Position::default()), 0);
        while let Some(position) = next {
            let page = protect_page(&self.services, position, Some(&self.fence)).await?;
            changed += page.changed;
            next = page.next;
            self.pace(page.read).await?;
        }
        if changed > 0 {
            tracing::info!(changed, "protected secrets that were stored in plaintext");
            return Ok(false);
        }
        if let Some(mut clock) = self.clock().await? {
            clock.doc.has_protected = true;
            self.update_clock(&clock).await?;
        }
        Ok(true)
    }
}
