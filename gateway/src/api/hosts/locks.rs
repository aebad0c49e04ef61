//! Explains and releases the locks that outlast their runs.

use std::collections::BTreeSet;

use api::Empty;
use api::executions::ReleaseExecutionLocks;
use api::hosts::{Host, HostLock, ReleaseHostLock};
use auth::Permission;
use domain::executions::control::steering::require_steer;
use domain::executions::wait::permits::host_locks;
use domain::executions::wait::permits::kept_locks::{self, KeptLock};
use http::StatusCode;
use model::{Execution, Id};
use store::{Condition, Query};

use super::can;
use crate::api::executions::find;
use crate::http::pages::summaries;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

/// Returns an execution's id and its name for people. A caller who may not view it gets neither.
async fn identify(ctx: &RequestContext, id: Id) -> Result<(Option<Id>, String)> {
    let if_visible = |execution: Execution| ctx.can_view(&execution).then_some(execution.action);
    let action = summaries(ctx.services(), Query::filter(Condition::IdIn(vec![id])), if_visible).await?.pop();
    Ok(action.map_or((None, "another execution".to_owned()), |action| (Some(id), format!("execution {id} ({action})"))))
}

/// Returns the execution that keeps a lock, and the sentences that say why and what ends it.
pub(crate) async fn describe_kept(ctx: &RequestContext, key: &str, kept: KeptLock) -> Result<(Option<Id>, String)> {
    let (KeptLock::RunningTask(id) | KeptLock::Unconfirmed(id)) = kept;
    let (visible, name) = identify(ctx, id).await?;
    let (reason, end) = match kept {
        KeptLock::RunningTask(_) => {
            (format!("The run that locked it has ended, but {name} is still running"), "that ends")
        }
        KeptLock::Unconfirmed(_) => (format!("A command of {name} may still be running there"), "Squall sees it end"),
    };
    let command = match (host_locks::registered_name(key), visible, kept) {
        (Some(host), ..) => format!(": st2 host release {host}"),
        (None, Some(id), KeptLock::Unconfirmed(_)) => format!(": st2 host release --execution {id}"),
        (None, ..) => ".".to_owned(),
    };
    Ok((visible, format!("{reason}. The host stays locked until {end}, or someone releases it{command}")))
}

pub(super) async fn lock(ctx: &RequestContext, host: &Host) -> Result<Option<HostLock>> {
    let key = host_locks::key_of(&host.name);
    let Some((permit, kept)) = kept_locks::explain(ctx.services(), &key).await? else { return Ok(None) };
    let (execution, message) = match kept {
        Some(kept) => describe_kept(ctx, &key, kept).await?,
        None => identify(ctx, permit.execution).await.map(|(id, name)| (id, format!("In use by {name}.")))?,
    };
    let can_release = kept.is_some() && can(ctx, Permission::HostMaintain, host);
    Ok(Some(HostLock { execution, since: permit.since, message, is_kept: kept.is_some(), can_release }))
}

async fn release(ctx: &RequestContext, locks: &BTreeSet<String>) -> Result<Response<Empty>> {
    if kept_locks::release(ctx.services(), locks).await? {
        return Ok(Response::no_content());
    }
    let fault = "There is no lock to release. An unfinished run keeps its locks until it ends or is canceled.";
    Err(ApiError::new(StatusCode::CONFLICT, fault))
}

impl Handler for ReleaseHostLock {
    const SPEC: Spec =
        Spec::requires("Release a host on which ended work may still run.", Permission::HostMaintain).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let host = domain::hosts::read(ctx.services(), &self.name).await?;
        release(&ctx, &[host_locks::key_of(&host.name)].into()).await
    }
}

impl Handler for ReleaseExecutionLocks {
    const SPEC: Spec =
        Spec::requires("Release the hosts on which an execution's work may still run.", Permission::ExecutionStop)
            .only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let execution = find(&ctx, &self.id, Permission::ExecutionStop).await?;
        require_steer(ctx.services(), &ctx.identity.user, &execution).await?;
        let locks = kept_locks::locks_of(ctx.services(), &execution).await?;
        let names = locks.iter().filter_map(|lock| host_locks::registered_name(lock)).collect();
        let hosts = domain::hosts::named(ctx.services(), names).await?;
        if let Some(host) = hosts.values().find(|host| !can(&ctx, Permission::HostMaintain, host)) {
            let fault = format!("Releasing host \"{}\" requires the permission \"host_maintain\" on it.", host.name);
            return Err(ApiError::forbidden(fault));
        }
        release(&ctx, &locks).await
    }
}
