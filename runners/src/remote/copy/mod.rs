//! `remote-copy`, the runner of `core.copy`: streams a file from one host through the node to others.
//!
//! Each destination has a stream of its own, from `send.sh` on the `source` to `receive.sh`, so a slow host holds up no
//! other. The node only relays the bytes, and compares the checksums of both ends (`transfer`). A host's
//! [note](super::operation) is the checksum, so all hosts get the same content, whichever node serves them.

mod paths;
mod source;
mod transfer;

use std::collections::BTreeSet;

use async_trait::async_trait;
use parking_lot::Mutex;

use super::operation::Operation;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use paths::CopyPaths;
use source::Source;
use transfer::Transfer;

/// Maximum number of concurrent streams. Each has about 10 MB of buffers, and OpenSSH drops logins beyond ten at a
/// time.
const MAX_STREAMS: usize = 5;

pub struct FileCopy;

#[async_trait]
impl Runner for FileCopy {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let paths = &CopyPaths::from_parameters(&run.parameters.runner)?;
        let operation = &Operation::new(run).await?;
        // Another node would have to start from the first byte, so a drain waits for the copy instead of handing it
        // over.
        operation.run.stop.handover().set_possible(false);
        let source = &Source::new(operation, paths).await?;
        let checksum = &Mutex::new(operation.record.any_note());
        let serve = |host: String, route| async move {
            Transfer { operation, paths, source, checksum, host: &host }.run(route).await
        };
        Ok(operation.on_hosts(MAX_STREAMS, serve).await)
    }

    /// Confirms all hosts at once. A host changes its destination only when a node tells it to commit.
    async fn confirm_end(&self, _run: &mut Attempt<'_>, hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        hosts.clear();
        Ok(())
    }
}
