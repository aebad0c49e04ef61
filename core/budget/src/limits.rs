//! The limits of this process, and the memory that all budgets draw on.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

static LIMITS: OnceLock<Limits> = OnceLock::new();
/// Bytes that all budgets have drawn.
static DRAWN: AtomicUsize = AtomicUsize::new(0);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Maximum number of bytes that one unit of work holds.
    pub work_memory: usize,
    /// Maximum CPU time of one unit of work.
    pub work_time: Duration,
    /// Maximum number of bytes that all units of work hold together.
    pub node_memory: usize,
}

impl Limits {
    pub const DEFAULT: Self =
        Self { work_memory: 256 << 20, work_time: Duration::from_secs(30), node_memory: 512 << 20 };

    /// Makes these the limits of this process. Only the first call has an effect.
    pub fn install(self) {
        LIMITS.get_or_init(|| self);
    }

    /// Returns the maximum number of bytes of one parsed input. The rest of a budget is left for work on it.
    pub const fn document_memory(&self) -> usize {
        self.work_memory / 4
    }
}

pub fn limits() -> &'static Limits {
    LIMITS.get().unwrap_or(&Limits::DEFAULT)
}

/// Returns the number of bytes that all units of work hold.
pub fn node_usage() -> usize {
    DRAWN.load(Ordering::Relaxed)
}

/// The limit that a unit of work has reached. The text names its configuration key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LimitExceeded {
    #[error("the work needs more than {} MiB of memory (limits.work_memory)", limits().work_memory >> 20)]
    Memory,
    #[error(
        "the document needs more than {} MiB of memory once parsed (a quarter of limits.work_memory)",
        limits().document_memory() >> 20
    )]
    Document,
    #[error("the work takes more than {} s of CPU time (limits.work_time)", limits().work_time.as_secs_f64())]
    Time,
    /// The only transient one: the same work may succeed later.
    #[error("other work is using the node's {} MiB of working memory (limits.node_memory)", limits().node_memory >> 20)]
    Node,
}

/// Draws `more` bytes for a budget that has drawn `own`. Returns `false` if the node doesn't have them. A budget that is
/// alone always gets them.
pub(crate) fn try_draw(own: usize, more: usize) -> bool {
    let fits = |drawn: usize| (drawn == own || drawn + more <= limits().node_memory).then_some(drawn + more);
    DRAWN.try_update(Ordering::Relaxed, Ordering::Relaxed, fits).is_ok()
}

/// Draws bytes even if the node doesn't have them.
pub(crate) fn overdraw(bytes: usize) {
    DRAWN.fetch_add(bytes, Ordering::Relaxed);
}

pub(crate) fn give_back(bytes: usize) {
    if bytes > 0 {
        DRAWN.fetch_sub(bytes, Ordering::Relaxed);
    }
}
