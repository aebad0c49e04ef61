//! A request to control an execution, and the checks that it has to pass.

use model::execution::CancelMode;
use model::{Execution, Id, Principal, Status};
use store::StoreExt;

use super::cancel::{Cancellation, root_of};
use super::{pause, steering};
use crate::executions::basis::purpose::is_in_cleanup;
use crate::executions::record::ancestors::ancestors;
use crate::executions::record::results::StoredResult;
use crate::executions::{Requester, StoredExecution};
use crate::{Denial, DomainError, Feature, Result, Services};

#[derive(Debug, Clone, Copy)]
pub enum Change<'a> {
    /// Stops an action. A workflow lets its running actions finish, and cleans up.
    Cancel,
    /// Also stops the running actions and the cleanup of a workflow.
    ForceCancel,
    Pause,
    Resume,
    /// Sets a status, as clients of StackStorm do.
    Status {
        to: Status,
        result: Option<&'a StoredResult>,
    },
}

#[derive(Debug, Clone)]
pub struct Control<'a> {
    pub requester: Requester,
    /// The user or rule that the execution names for the change.
    pub user: &'a str,
    pub execution: Id,
    /// With another revision, the change fails with [`DomainError::Superseded`].
    pub expected: Option<u64>,
    pub change: Change<'a>,
}

#[derive(Debug, Clone)]
pub enum ControlOutcome {
    /// The change is made, or under way.
    Accepted(StoredExecution),
    AlreadyCanceled(StoredExecution),
    /// The execution's status doesn't allow a cancellation.
    Refused(StoredExecution),
}

impl ControlOutcome {
    pub fn into_execution(self) -> StoredExecution {
        let (Self::Accepted(execution) | Self::AlreadyCanceled(execution) | Self::Refused(execution)) = self;
        execution
    }
}

/// Checks a request, and carries it out. May be repeated.
pub async fn control(services: &Services, request: Control<'_>) -> Result<ControlOutcome> {
    let execution = read(services, request.execution).await?;
    Box::pin(request.require_rights(services, &execution)).await?;
    let (to, result) = match request.change {
        Change::Cancel => {
            if !execution.status.is_completed() && is_in_cleanup(services, &execution).await? {
                return Err(DomainError::Invalid(
                    "The execution is part of a workflow's cleanup, which only a forced cancellation stops.".to_owned(),
                ));
            }
            return Box::pin(request.cancel(services, CancelMode::Graceful)).await;
        }
        Change::ForceCancel => {
            services.require(Feature::FORCED_CANCELLATION)?;
            return Box::pin(request.cancel(services, CancelMode::Forced)).await;
        }
        Change::Pause => (Status::Pausing, None),
        Change::Resume => (Status::Resuming, None),
        Change::Status { to, result } => (to, result),
    };
    Box::pin(pause::set_status(services, &request, &execution, to, result)).await.map(ControlOutcome::Accepted)
}

async fn read(services: &Services, id: Id) -> Result<Box<Execution>> {
    let found = services.store.read::<Execution>(id).await?;
    found.map(|found| Box::new(found.doc)).ok_or_else(|| DomainError::unknown_id(id))
}

impl<'a> Control<'a> {
    /// Creates a request that no roles limit, such as that of a rule for its own execution.
    pub const fn by_system(user: &'a str, execution: Id, change: Change<'a>) -> Self {
        Self { requester: Requester::Administrator, user, execution, expected: None, change }
    }

    /// Returns the user to whom the limits of teams apply.
    fn limited_user(&self) -> Option<&str> {
        match &self.requester {
            Requester::User(user) => Some(user),
            Requester::Route => Some(self.user),
            Requester::Administrator => None,
        }
    }

    /// Fails with [`DomainError::Forbidden`] unless the requester may make the change to this execution.
    pub async fn require_rights(&self, services: &Services, execution: &Execution) -> Result<()> {
        let (Some(rights), Some(user)) = (services.rbac.rights(), self.limited_user()) else { return Ok(()) };
        if matches!(self.requester, Requester::User(_))
            && !rights.can_stop_execution(services, Principal::parse(user), execution).await?
        {
            return Err(Denial::Stop { user: user.to_owned(), execution: execution.id }.into());
        }
        match self.change {
            Change::Cancel => steering::require_cancel(services, user, execution).await,
            Change::Status { to: Status::Canceled, result: None } if execution.status == Status::Canceling => {
                steering::require_cancel(services, user, execution).await
            }
            Change::ForceCancel
            | Change::Pause
            | Change::Resume
            | Change::Status { to: Status::Pausing | Status::Paused | Status::Resuming, result: None } => {
                steering::require_steer(services, user, execution).await
            }
            Change::Status { .. } => steering::require_decide(services, user, execution).await,
        }
    }

    /// Like [`Self::require_rights`], but returns `false` instead of the denial.
    pub async fn is_permitted(&self, services: &Services, execution: &Execution) -> Result<bool> {
        steering::is_granted(self.require_rights(services, execution).await)
    }

    /// Cancels the execution. For a nested Orquesta workflow, the root is canceled too, and with it all of its tasks.
    async fn cancel(&self, services: &Services, mode: CancelMode) -> Result<ControlOutcome> {
        let cancellation = Cancellation { user: self.user, mode, limited_user: self.limited_user(), note: None };
        let outcome = cancellation.store_and_forward(services, self.execution, self.expected).await?;
        if let ControlOutcome::Accepted(execution) = &outcome
            && execution.is_orquesta()
            && let Some(root) = root_of(services, execution).await?
        {
            if mode == CancelMode::Forced
                && let Some(outer) = self.outermost_permitted(services, execution).await?
            {
                cancellation.store_and_forward(services, outer, None).await?;
            }
            Cancellation::graceful(self.user).store_and_forward(services, root, None).await?;
        }
        Ok(outcome)
    }

    /// Returns the root, or else the outermost workflow of the execution's team, if the requester may change it too.
    async fn outermost_permitted(&self, services: &Services, execution: &Execution) -> Result<Option<Id>> {
        let (above, team) = (ancestors(services, execution.parent).await?, &execution.context.server.acting_team);
        let of_team = above.iter().take_while(|workflow| workflow.team() == team.as_deref()).last();
        for workflow in above.last().into_iter().chain(of_team) {
            if self.is_permitted(services, &*read(services, workflow.id).await?).await? {
                return Ok(Some(workflow.id));
            }
        }
        Ok(None)
    }
}
