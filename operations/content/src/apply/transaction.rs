//! The steps of a run. Nothing changes while it is `planning`. One batch makes it `committed`, with its packs, settings,
//! journal and the record of its manifest. What follows is only ever repeated.
//!
//! An error that is returned from here leaves the run active, so that the worker takes it up again.

use api::Endpoint;
use api::apply::{ApplyInput, ApplyManifest};
use api::packs::UninstallPacks;
use domain::storage::lease::Lease;
use domain::{DomainError, Result, Services};
use futures::future::BoxFuture;
use model::pack::apply::{ApplyStatus, Journal, PackStep};
use model::{AppliedManifest, ApplyRun, AuditEntry, AuditEvent, AuditOutcome, AuditedRequest, Id, shorten};
use serde_json::Value;
use store::{Batch, StoreExt};
use tokio_util::sync::CancellationToken;

use super::plan::{self, Prepared};
use super::{MAX_QUEUE_TIME, legacy_runs, settings};
use crate::install::audit::{self, AuditedPack};
use crate::install::change::{self, Committer, NewRevision};
use crate::install::nodes::sync;
use crate::install::{InstallContext, InstallError, installer, proxies};
use crate::registration::config_sync;
use crate::registration::switches;
use crate::revisions::activation;

const INTERRUPTED: &str = "The run was interrupted, because its node stopped or lost its connection to the store.";
/// A longer line of an error repeats a huge name or value of the manifest.
const MAX_ERROR_LINE_BYTES: usize = 4 << 10;

pub struct Transaction<'a> {
    pub context: &'a InstallContext,
    pub lease: &'a Lease<'a, ApplyRun>,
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
                error = without_huge_lines(&failure.to_string());
            }
            loop {
                let ApplyRun { status, journal, .. } = self.lease.document().await;
                match (status, journal) {
                    _ if status.is_completed() => return Ok(()),
                    (_, None) => self.complete(Some(format!("{error}\nNothing was changed.")), Vec::new()).await?,
                    (ApplyStatus::Committed, Some(journal)) => self.finish(&journal).await?,
                    (ApplyStatus::RollingBack, Some(journal)) => self.roll_back_legacy(&journal).await?,
                    (_, Some(journal)) => self.decide_legacy(journal).await?,
                }
            }
        })
    }

    /// Plans the run, and commits it.
    async fn start(&self, request: Value) -> Result<()> {
        let (services, run) = (self.services(), self.lease.document().await);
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
        let changes = [journal.early.as_slice(), &journal.late].concat();
        let (writes, committer) = (settings::forward(services, &changes).await?, RunCommitter(self, &journal));
        let warnings = if staged.is_empty() {
            committer.commit(writes, &[]).await.map(|()| Vec::new())?
        } else {
            match installer::activate(&context, staged, &request, writes, &committer, self.stop).await {
                Err(InstallError::Stopped) => return Err(DomainError::Superseded(INTERRUPTED.to_owned())),
                installed => installed?.warnings,
            }
        };
        settings::dispatch_key_triggers(services, &journal).await;
        Ok(self.lease.commit(Batch::new(), |run| add_warnings(run, warnings)).await?)
    }

    /// Publishes the plan, and builds the virtualenvs. Changes nothing that others use.
    async fn prepare(&self, context: &InstallContext, input: &ApplyInput, run: &ApplyRun) -> Result<Prepared> {
        let prepared = Box::pin(plan::prepare(context, input, run)).await?;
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

    /// Completes the change of a pack, if the run was interrupted before that.
    async fn resume(&self, journal: &Journal, step: &PackStep) -> Result<()> {
        let deployment = activation::desired_deployment(self.services(), &step.pack).await?;
        if let Some(entry) = deployment.filter(|now| now.content == step.content).and_then(|now| now.registering) {
            // Files come before resources. The regular check reports a failure, and tries again.
            for step in &journal.packs {
                drop(sync::ensure_deployed(self.context, &step.pack).await);
            }
            Box::pin(change::resume(self.services(), entry.since)).await?;
            settings::dispatch_key_triggers(self.services(), journal).await;
        }
        Ok(())
    }

    async fn finish(&self, journal: &Journal) -> Result<()> {
        let (services, user) = (self.services(), self.lease.document().await.user);
        settings::publish(services, journal);
        let mut problems = Vec::new();
        for step in &journal.packs {
            problems.extend(permanent(&format!("pack {}", step.pack), self.resume(journal, step).await)?);
        }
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

    /// Commits one of the [`legacy_runs`] if its packs are registered, and restores its settings otherwise.
    async fn decide_legacy(&self, mut journal: Box<Journal>) -> Result<()> {
        let committing = async {
            let writes = legacy_runs::remaining_writes(self.services(), &mut journal).await?;
            let writes = writes.ok_or_else(|| DomainError::Superseded(INTERRUPTED.to_owned()))?;
            RunCommitter(self, &journal).commit(writes, &[]).await?;
            settings::dispatch_key_triggers(self.services(), &journal).await;
            Ok::<_, DomainError>(())
        };
        let error = match committing.await {
            Err(error) if !is_transient(&error) => Some(error.to_string()),
            outcome => return outcome,
        };
        let batch = settings::backward(self.services(), &journal.early).await?;
        Ok(self.lease.commit(batch, |run| (run.status, run.error) = (ApplyStatus::RollingBack, error)).await?)
    }

    async fn roll_back_legacy(&self, journal: &Journal) -> Result<()> {
        settings::publish(self.services(), journal);
        let (restored, mut skipped) = (legacy_runs::restore_packs(self.context, &journal.packs).await, Vec::new());
        let problem = permanent("The rollback is incomplete", restored.map(|reasons| skipped = reasons))?;
        let outcome = problem.as_deref().unwrap_or("All changes were rolled back.");
        let error = self.lease.document().await.error.unwrap_or_default();
        self.complete(Some(format!("{error}\n{outcome}")), skipped).await
    }

    /// Records the outcome, and lets the next run start.
    async fn complete(&self, error: Option<String>, warnings: Vec<String>) -> Result<()> {
        let (services, run) = (self.services(), self.lease.document().await);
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

/// Commits a change under the lease of a run, with the run's journal and the record of its manifest.
struct RunCommitter<'a>(&'a Transaction<'a>, &'a Journal);

impl Committer for RunCommitter<'_> {
    fn commit<'a>(&'a self, mut batch: Batch, revisions: &'a [NewRevision]) -> BoxFuture<'a, store::Result<()>> {
        Box::pin(async move {
            let Self(transaction, journal) = *self;
            let mut record = journal.record.clone();
            revisions.iter().for_each(|revision| settings::record_deployment(&mut record, &revision.deployment));
            let stored = transaction.services().store.read::<AppliedManifest>(record.id).await?;
            if stored.as_ref().is_none_or(|stored| stored.doc != record) {
                batch.put(stored.as_ref(), &record);
            }
            let committed = (ApplyStatus::Committed, Some(Box::new(journal.clone())));
            transaction.lease.commit(batch, |run| (run.status, run.journal) = committed).await?;
            settings::publish(transaction.services(), journal);
            Ok(())
        })
    }
}

fn add_warnings(run: &mut ApplyRun, warnings: Vec<String>) {
    if let Some(plan) = &mut run.plan {
        plan.warnings.extend(warnings);
    }
}

fn without_huge_lines(error: &str) -> String {
    let bounded = |line| if str::len(line) > MAX_ERROR_LINE_BYTES { shorten::message(line) } else { line.into() };
    Vec::from_iter(error.lines().map(bounded)).join("\n")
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
        override_reason: None,
        via: None,
        status,
    };
    let timestamp = services.now();
    AuditEntry { id: Id::fresh(timestamp), timestamp, count: 1, request_id: None, request }
}
