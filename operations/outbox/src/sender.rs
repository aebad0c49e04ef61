//! The interface between the outbox and the code that talks to receivers.

use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use domain::Services;
use domain::routes::ResolvedRoute;
use model::outbox::{Lane, RouteMessage};
use model::{OutboxMessage, Versioned};
use store::{Batch, Fence, StoreError};

#[async_trait]
pub trait Sender: Debug + Send + Sync {
    fn lane(&self) -> Lane;

    async fn send(&self, services: &Services, attempt: &mut Attempt) -> Result<SendOutcome, StoreError>;

    /// Returns a message that tells the receiver that another one was given up.
    async fn notice(
        &self,
        _services: &Services,
        _message: &OutboxMessage,
        _reason: &str,
    ) -> Result<Option<OutboxMessage>, StoreError> {
        Ok(None)
    }
}

/// One attempt to send a message.
#[derive(Debug)]
pub struct Attempt {
    pub message: Versioned<OutboxMessage>,
    /// The receiver may have the message although it isn't marked.
    pub is_uncertain: bool,
    /// The only recipients who have all earlier messages about its incident, if some lack one.
    pub(crate) only_to: Option<std::collections::BTreeSet<String>>,
    pub(crate) fence: Fence,
}

impl Attempt {
    /// Stores the changes of the message, if this node still has the duty.
    pub async fn save(&mut self, services: &Services) -> Result<(), StoreError> {
        let mut batch = Batch::with_fence(self.fence.clone());
        batch.update(&self.message);
        services.store.commit(batch).await?;
        self.message.rev += 1;
        Ok(())
    }
}

#[derive(Debug)]
pub enum SendOutcome {
    Accepted,
    /// There is nothing to send.
    Empty,
    /// The route's destination belongs to another lane.
    Moved(Lane),
    Failed(SendError),
}

/// Reason why a receiver didn't do something.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    /// The receiver wants no requests before this time has passed.
    #[error("The receiver asked for a pause of {} s.", .0.as_secs())]
    RateLimited(Duration),
    /// Any other message would fail too, so none may overtake this one.
    #[error("{0}")]
    Unavailable(String),
    /// The receiver, the settings or the message may be at fault. The outcome may be unknown.
    #[error("{0}")]
    Transient(String),
    /// Some recipients have the message, and the others may take it later.
    #[error("{0}")]
    Deferred(String),
    /// The receiver will never accept this request.
    #[error("{0}")]
    Permanent(String),
}

impl SendError {
    pub fn transient(error: impl ToString) -> Self {
        Self::Transient(error.to_string())
    }

    pub fn unavailable(error: impl ToString) -> Self {
        Self::Unavailable(error.to_string())
    }

    /// Hides the route's secrets, which a receiver may have quoted.
    #[must_use]
    pub fn masked(mut self, route: &ResolvedRoute) -> Self {
        if let Self::Unavailable(text) | Self::Transient(text) | Self::Deferred(text) | Self::Permanent(text) =
            &mut self
        {
            *text = route.mask(text);
        }
        self
    }
}

/// Returns the current settings of a message's route.
pub async fn resolve_route(services: &Services, message: &RouteMessage) -> Result<ResolvedRoute, SendError> {
    let route = Box::pin(domain::routes::resolve(services, message)).await.map_err(SendError::unavailable)?;
    route.ok_or_else(|| SendError::Permanent("The route has been removed or disabled.".to_owned()))
}
