//! Files that executions receive and produce.
//!
//! A file's [`content`] is stored once, in blobs. [`links`] tie it to executions: admission links input files, and
//! runners link output files. Whoever may view an execution may read its files, except secret ones. A file without
//! links is deleted.

pub mod content;
pub mod links;
mod quota;

use std::time::Duration;

/// Time in which a new file can get its first link.
pub const UNUSED_LIFETIME: Duration = Duration::from_secs(4 * 3_600);
/// Time for which a file stays after nothing can be admitted with it, so that work in admission can store its links.
pub const DELETION_DELAY: Duration = Duration::from_secs(600);
