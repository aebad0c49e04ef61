//! Errors of the engine.

use budget::LimitExceeded;
use model::execution::failure::AFTER_LOSS_OF_STATE;
use workflow_state::StateError;

use super::HostError;

/// Maximum number of datastore keys that one step can read.
pub(super) const MAX_KEYS: usize = 5_000;

pub type Result<T, E = EngineError> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Host(#[from] HostError),
    #[error(
        "its expressions read more than {MAX_KEYS} keys of the datastore at once: combine related values in one key"
    )]
    TooManyKeys,
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
    /// The reason why a step that crashes nodes is given up.
    #[error("{0}")]
    CrashLoop(String),
    #[error("its state is older than its executions, {AFTER_LOSS_OF_STATE}, and continuing could run a task twice")]
    Diverged,
}

impl EngineError {
    /// Returns `true` if the same step would always fail.
    pub(super) const fn is_permanent(&self) -> bool {
        match self {
            Self::State(error) => matches!(error, StateError::TooLarge { .. } | StateError::Misuse(_)),
            Self::Limit(limit) => !matches!(limit, LimitExceeded::Node),
            Self::TooManyKeys | Self::CrashLoop(_) | Self::Diverged => true,
            Self::Host(_) => false,
        }
    }

    pub(super) const fn is_unreadable(&self) -> bool {
        matches!(self, Self::State(StateError::Corrupt { .. }))
    }
}
