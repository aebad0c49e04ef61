//! The steps of a run. Each change of its status is one batch with the writes that belong to it:
//!
//! * `applying`: the journal, and the settings that packs depend on. Then the packs are activated.
//! * `committed`: roles, removals of settings, and the record of the manifest. What follows is only ever repeated.
//! * `rolling_back`: the previous settings. Then the previous packs are restored.
//!
//! An error that is returned from here leaves the run active, so that the worker takes it up again.

use api::Endpoint;
use api::apply::{ApplyInput, ApplyManifest};
use api::packs::UninstallPacks;
use domain::{DomainError, Result, Services};
use futures::future::BoxFuture;
use model::pack::apply::{ApplyStatus, Journal, ManagedKind};
use model::{AppliedManifest, ApplyRun, AuditEntry, AuditEvent, AuditOutcome, AuditedRequest, Id, PackDeployment};
use serde_json::Value;
use store::{Batch, Query, StoreExt};
use tokio_util::sync::CancellationToken;

use super::lease::Lease;
use super::plan::{self, Prepared};
use super::rollback::{self, StepState};
use super::{MAX_QUEUE_TIME, settings};
use crate::install::audit::{self, AuditedPack};
use crate::install::{InstallContext, InstallError, installer, proxies};
use crate::registration::config_sync;
use crate::registration::switches;

const INTERRUPTED: &str = "The run was interrupted, because its node stopped or lost its connection to the store.";

pub struct Transaction<'a> {
    pub context: &'a InstallContext,
    pub lease: &'a Lease<'a>,
    pub stop: &'a CancellationToken,
}

impl Transaction<'_> {
    fn services(&self) -> &Services {
        &self.context.services
    }

    /// Completes the run. Without its request, the run was started before, and continues from its journal.
    pub fn carry_out(&self, request: Option<Value>) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut error = INTERRUPTED.to_owned();
            if let Some(request) = request
                && let Err(failure) = self.start(request).await
            {
                error = failure.to_string();
            }
            loop {
                let ApplyRun { status, journal, .. } = self.lease.run().await;
                match (status, journal) {
                    _ if status.is_completed() => return Ok(()),
                    (_, None) => self.complete(Some(format!("{error}\nNothing was changed.")), Vec::new()).await?,
                    (ApplyStatus::Committed, Some(journal)) => self.finish(&journal).await?,
                    (ApplyStatus::RollingBack, Some(journal)) => self.restore_packs(&journal).await?,
                    (_, Some(journal)) => self.decide(&journal, &error).await?,
                }
            }
        })
    }

    /// Plans the run, and takes it as far as its commit or the beginning of its rollback.
    async fn start(&self, request: Value) -> Result<()> {
        let (services, run) = (self.services(), self.lease.run().await);
        if run.created_at.saturating_add(MAX_QUEUE_TIME) < services.now() {
            return Err(DomainError::Superseded("The run has expired in the queue.".to_owned()));
        }
        let input = serde_json::from_value(request).map_err(|error| DomainError::Internal(error.to_string()))?;
        let environment = proxies::variables(services, &run.user).await?;
        let context = InstallContext { environment, ..self.context.clone() };
        let prepared = self.stop.run_until_cancelled(Box::pin(self.prepare(&context, &input, &run))).await;
        let Prepared { journal, staged, request, .. } =
            prepared.ok_or_else(|| DomainError::Superseded(INTERRUPTED.to_owned()))??;
        if run.dry_run {
            return self.complete(None, Vec::new()).await;
        }
        let (batch, stored) = (settings::forward(services, &journal.early).await?, Box::new(journal.clone()));
        self.lease.commit(batch, |run| (run.status, run.journal) = (ApplyStatus::Applying, Some(stored))).await?;
        settings::publish(services, &journal.early);
        if staged.is_empty() {
            return self.commit(&journal, Vec::new()).await;
        }
        match installer::activate(&context, staged, &request, self.stop).await {
            Ok(installed) => self.commit(&journal, installed.warnings).await,
            Err(InstallError::Stopped) => self.abort(&journal, INTERRUPTED, &[]).await,
            // The installation has undone its changes. If it couldn't, its error is of this kind.
            Err(error @ InstallError::Refused(_)) => self.abort(&journal, &error.to_string(), ANY_STATE).await,
            Err(error) => self.abort(&journal, &error.to_string(), &[]).await,
        }
    }

    /// Publishes the plan, and builds the virtualenvs. Changes nothing that others use.
    async fn prepare(&self, context: &InstallContext, input: &ApplyInput, run: &ApplyRun) -> Result<Prepared> {
        let prepared = Box::pin(plan::prepare(context, input, &run.user)).await?;
        if input.expected_plan.is_some_and(|expected| expected != prepared.plan.digest) {
            let text =
                "The installation or a pack's source has changed since the plan was shown. Apply the manifest again.";
            return Err(DomainError::Superseded(text.to_owned()));
        }
        self.lease.commit(Batch::new(), |run| run.plan = Some(prepared.plan.clone())).await?;
        if !run.dry_run {
            Box::pin(installer::build(context, &prepared.staged, prepared.request.timeout, true)).await?;
        }
        Ok(prepared)
    }

    /// Commits an interrupted run if its packs are registered, and aborts it otherwise.
    async fn decide(&self, journal: &Journal, error: &str) -> Result<()> {
        let mut states = Vec::new();
        for step in &journal.packs {
            states.push(rollback::state_of(self.services(), step).await?);
        }
        // No pack is marked as active before all are registered.
        if !states.is_empty() && !states.contains(&StepState::Active) {
            return self.abort(journal, error, ANY_STATE).await;
        }
        for step in &journal.packs {
            rollback::keep_previous_revision(self.services(), step).await?;
        }
        match self.commit(journal, Vec::new()).await {
            Err(error) if !is_transient(&error) => self.abort(journal, &error.to_string(), ANY_STATE).await,
            outcome => outcome,
        }
    }

    async fn commit(&self, journal: &Journal, warnings: Vec<String>) -> Result<()> {
        let services = self.services();
        let mut batch = settings::forward(services, &journal.late).await?;
        let mut record = journal.record.clone();
        for step in &journal.packs {
            let query = Query::eq("pack", step.pack.as_str());
            let Some(mut deployment) = services.store.find_first::<PackDeployment>(&query).await? else { continue };
            for pack in record.resources.iter_mut().filter(|one| one.kind == ManagedKind::Pack && one.name == step.pack)
            {
                pack.document = Some(deployment.id);
            }
            // Otherwise the pack would be registered again, which enables what operators have disabled.
            if deployment.content == step.content && deployment.doc.registering.take().is_some() {
                batch.update(&deployment);
            }
        }
        let stored = services.store.read::<AppliedManifest>(record.id).await?;
        if stored.as_ref().is_none_or(|stored| stored.doc != record) {
            batch.put(stored.as_ref(), &record);
        }
        let commit = |run: &mut ApplyRun| {
            run.status = ApplyStatus::Committed;
            add_warnings(run, warnings);
        };
        self.lease.commit(batch, commit).await?;
        settings::dispatch_key_triggers(services, &journal.early).await;
        settings::dispatch_key_triggers(services, &journal.late).await;
        Ok(())
    }

    async fn finish(&self, journal: &Journal) -> Result<()> {
        let (services, user) = (self.services(), self.lease.run().await.user);
        // Nodes have waited for the commit before they write the early settings to their files.
        settings::publish(services, &journal.early);
        settings::publish(services, &journal.late);
        let mut problems = Vec::new();
        for switch in &journal.switches {
            problems.extend(permanent(&switches::describe(switch), switches::set(services, switch).await)?);
        }
        for pack in &journal.removed_packs {
            let removed = installer::uninstall(self.context, std::slice::from_ref(pack)).await;
            let problem = permanent(&format!("pack {pack}"), removed.map_err(DomainError::from))?;
            let audited = AuditedPack { name: pack.clone(), version: None };
            audit::record::<UninstallPacks>(services, &user, &audited, problem.is_none()).await;
            problems.extend(problem);
        }
        config_sync::write_changed_files(services).await?;
        let error = format!("The manifest was applied, except for:\n{}", problems.join("\n"));
        self.complete((!problems.is_empty()).then_some(error), Vec::new()).await
    }

    /// Restores the settings, and leaves the packs that are in one of these states in the journal.
    async fn abort(&self, journal: &Journal, error: &str, states: &[StepState]) -> Result<()> {
        let mut rest = Box::new(Journal { packs: Vec::new(), ..journal.clone() });
        for step in &journal.packs {
            if states.contains(&rollback::state_of(self.services(), step).await?) {
                rest.packs.push(step.clone());
            }
        }
        let abort = |run: &mut ApplyRun| {
            (run.status, run.journal, run.error) = (ApplyStatus::RollingBack, Some(rest), Some(error.to_owned()));
        };
        self.lease.commit(settings::backward(self.services(), &journal.early).await?, abort).await
    }

    async fn restore_packs(&self, journal: &Journal) -> Result<()> {
        settings::publish(self.services(), &journal.early);
        let (mut problems, mut skipped) = (Vec::new(), Vec::new());
        for step in &journal.packs {
            let restored = rollback::restore_files(self.context, step).await;
            problems.extend(permanent(&format!("pack {}", step.pack), restored)?);
        }
        let registered = rollback::restore_resources(self.services(), &journal.packs).await;
        problems.extend(permanent("registration", registered.map(|reasons| skipped = reasons))?);
        let outcome = match problems.is_empty() {
            true => "All changes were rolled back.".to_owned(),
            false => format!("The rollback is incomplete:\n{}", problems.join("\n")),
        };
        let error = self.lease.run().await.error.unwrap_or_default();
        self.complete(Some(format!("{error}\n{outcome}")), skipped).await
    }

    /// Records the outcome, and lets the next run start.
    async fn complete(&self, error: Option<String>, warnings: Vec<String>) -> Result<()> {
        let (services, run) = (self.services(), self.lease.run().await);
        let entry = (!run.dry_run).then(|| audit_entry(services, &run, error.is_none()));
        let mut batch = Batch::new();
        if let Some(entry) = &entry {
            batch.insert(entry);
        }
        let complete = |run: &mut ApplyRun| {
            run.status = if error.is_some() { ApplyStatus::Failed } else { ApplyStatus::Succeeded };
            (run.node, run.journal, run.error) = (None, None, error.clone());
            add_warnings(run, warnings);
        };
        self.lease.commit(batch, complete).await?;
        if let Some(entry) = &entry {
            domain::access::audit::write_line(entry);
            tracing::info!(run = %run.id, manifest = run.name, error, "a run of `st2 apply` has completed");
        }
        services.publish_change::<ApplyRun>(run.id);
        Ok(())
    }
}

/// States of the packs to restore if it isn't known what their installation has left. Even a pack with its previous
/// revision may still have resources of the new one.
const ANY_STATE: &[StepState] = &[StepState::Previous, StepState::Registering, StepState::Active];

fn add_warnings(run: &mut ApplyRun, warnings: Vec<String>) {
    if let Some(plan) = &mut run.plan {
        plan.warnings.extend(warnings);
    }
}

fn is_transient(error: &DomainError) -> bool {
    matches!(error, DomainError::Store(error) if error.is_retryable() || error.is_stale())
}

/// Describes a permanent failure of a step, which must not block all later runs. Returns a transient one.
fn permanent(what: &str, outcome: Result<()>) -> Result<Option<String>> {
    match outcome {
        Err(error) if is_transient(&error) => Err(error),
        outcome => Ok(outcome.err().map(|error| format!("{what}: {error}"))),
    }
}

fn audit_entry(services: &Services, run: &ApplyRun, has_succeeded: bool) -> AuditEntry {
    let (outcome, status) = if has_succeeded { (AuditOutcome::Succeeded, 200) } else { (AuditOutcome::Failed, 400) };
    let request = AuditedRequest {
        event: AuditEvent::Change,
        outcome,
        user: Some(run.user.clone()),
        address: None,
        method: ApplyManifest::METHOD.to_string(),
        route: ApplyManifest::PATH.to_owned(),
        resource_type: "apply".to_owned(),
        resource: Some(run.name.clone()),
        version: None,
        status,
    };
    let timestamp = services.now();
    AuditEntry { id: Id::fresh(timestamp), timestamp, count: 1, request_id: None, request }
}
