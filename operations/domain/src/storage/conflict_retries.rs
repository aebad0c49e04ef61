//! Limit on the repetition of writes that fail with a conflict.

use store::{Batch, Store, StoreError};

use crate::{DomainError, Result};

/// Maximum number of attempts. Contention ends long before; a write that still fails has a permanent conflict.
const MAX_CONFLICT_RETRIES: u32 = 32;

/// Counts the attempts of one write.
#[derive(Debug, Default)]
pub struct ConflictRetries(u32);

impl ConflictRetries {
    /// Records a conflict, after which the caller reads and tries again.
    ///
    /// # Errors
    /// Returns `error` after too many attempts. Otherwise a write could repeat forever, for example if its unique key
    /// belongs to a document that the caller's query doesn't find.
    pub fn on_conflict<E>(&mut self, error: E) -> Result<(), E> {
        self.0 += 1;
        if self.0 < MAX_CONFLICT_RETRIES { Ok(()) } else { Err(error) }
    }

    /// Commits a batch. Returns `false` after a conflict, on which the caller reads and tries again.
    pub async fn commit(
        &mut self,
        store: &dyn Store,
        batch: Batch,
        is_conflict: fn(&StoreError) -> bool,
    ) -> Result<bool> {
        match store.commit(batch).await {
            Ok(_) => Ok(true),
            Err(error) if is_conflict(&error) => self.on_conflict(error).map(|()| false).map_err(DomainError::from),
            Err(error) => Err(error.into()),
        }
    }
}

/// Returns `true` if another writer changed a document of the batch, or created one with the same unique key.
pub fn is_overtaken(error: &StoreError) -> bool {
    matches!(error, StoreError::Stale { .. } | StoreError::Duplicate { .. })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflict_retries_exhausted_return_error() {
        let mut races = ConflictRetries::default();
        let tries = (1_u32..1000).find(|_| races.on_conflict("taken").is_err());
        assert_eq!(tries, Some(MAX_CONFLICT_RETRIES));
    }
}
