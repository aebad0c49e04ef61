//! Handling of one delivery or offer: claim, render, run, store the outcome.

use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bus::{Delivery, Job, Queue};
use domain::cluster::jobs::memory_for;
use domain::executions::admit::direct_start::Offer;
use domain::executions::admit::hosts::PermittedHosts;
use domain::executions::record::secret_results;
use domain::executions::record::secrets::ExecutionSecrets;
use domain::executions::run::attempt_secrets::AttemptSecrets;
use domain::executions::run::finish::finish_with_output;
use domain::executions::wait::inquiry;
use domain::executions::{self, Outcome};
use domain::secrets::http_credentials;
use domain::secrets::masking::SecretTexts;
use domain::services::catalog::Plan;
use domain::{DomainError, Missing};
use futures::FutureExt;
use model::{Backoff, Execution, Json, Object, Resource, Status, Versioned};
use parking_lot::Mutex;
use serde_json::Value;
use store::StoreExt;
use tokio::sync::OwnedSemaphorePermit;

use super::claims::{claim, claim_and_finish, claim_offer};
use super::external_secrets::{PrefetchOutcome, prefetch, redact};
use super::{Shared, adoption, later_check, lost_attempt};
use crate::attempt_files::{self, AttemptFiles};
use crate::live_output::{FLUSH_DELAY, LastOutput, LiveOutput};
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::outcome::failure;
use crate::stop::{StopReason, StopReceiver};

/// Delay before the second attempt to store an outcome. It doubles up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// Longest time that an outside system may take for an answer.
const POLL_TIMEOUT: Duration = Duration::from_secs(30);

/// Delay before a job that can't run now returns to the queue.
const REQUEUE_DELAY: Duration = Duration::from_millis(500);
const PASS_ON_DELAY: Duration = Duration::from_millis(250);

/// Claims and runs the execution of a delivery. The delivery is acknowledged as soon as the claim is durable, or if
/// there is nothing to claim; if it is dropped earlier, it is delivered again. `slot` is kept until an attempt has ended,
/// but not while an outside system is asked. A job in a spare slot has none.
pub async fn serve(shared: Arc<Shared>, delivery: Delivery, slot: Option<OwnedSemaphorePermit>) {
    let shared = &*shared;
    let Job::Execution { id, hint, route } = &delivery.job else {
        tracing::error!("the run queue contains a job that is not an execution");
        return delivery.ack();
    };
    let Some(session) = shared.sessions.current() else {
        // A node without a session may not claim.
        return delivery.requeue();
    };
    let (registration, stop) = match shared.running.register(*id, session.epoch) {
        Ok(registered) => registered,
        // A repeated delivery of an execution that runs here.
        Err(running) if shared.sessions.epochs().contains(&running) => return delivery.ack(),
        // An attempt of a lost session is still being stopped here, while recovery has already enqueued a new one.
        Err(_) => {
            tokio::time::sleep(REQUEUE_DELAY).await;
            return delivery.requeue();
        }
    };
    // The session may have ended, or a cordon begun, between the check above and the registration.
    if shared.sessions.current().as_ref() != Some(&session) {
        return delivery.requeue();
    }
    if delivery.is_redelivered {
        shared.services.crash_guard.note_loss(shared.services.now());
    }
    let stored = if hint.is_some() { Ok(None) } else { shared.services.store.get(Execution::COLLECTION, *id).await };
    let bytes = if let Ok(Some(stored)) = &stored { memory_for(stored) } else { 0 };
    let Some(_memory) = shared.memory.try_acquire(*id, route, bytes) else {
        // Its next job must not be taken for a repeated delivery.
        drop(registration);
        return delivery.ack();
    };
    budget::wait::charge(bytes).await;
    let known = stored.and_then(|stored| stored.as_ref().map(domain::cluster::jobs::parse).transpose());
    let known = known.map(|known| known.map(Arc::new).or_else(|| hint.clone()));
    if matches!(&known, Ok(Some(known)) if !shared.services.settings.pools.contains(&known.pool)) {
        // Recovery enqueues it again when its pool has a runner.
        return delivery.ack();
    }
    if matches!(&known, Ok(Some(known)) if is_for_another_node(shared, known)) {
        drop(registration);
        return pass_on(shared, delivery).await;
    }
    if let Ok(Some(known)) = &known
        && known.status.is_completed()
        && known.remote_work.is_some()
    {
        delivery.ack();
        drop((registration, slot));
        return Box::pin(later_check::run(shared, known)).await;
    }
    let is_poll = matches!(&known, Ok(Some(known)) if executions::is_external(known));
    let poll = is_poll.then(|| shared.polls.try_acquire());
    if matches!(poll, Some(Err(_))) {
        // It is still due, so recovery enqueues it again.
        return delivery.ack();
    }
    let (known, prefetched) = match known {
        Ok(Some(known)) => match prefetch(shared, &known).await {
            Ok(prefetched) => (Ok(Some(known)), prefetched),
            Err(error) => (Err(error), PrefetchOutcome::Skipped),
        },
        other => (other.map_err(DomainError::from), PrefetchOutcome::Skipped),
    };
    let fixed = match &known {
        _ if matches!(prefetched, PrefetchOutcome::Failed(_)) => None,
        Ok(Some(known)) if !is_poll => fixed_outcome(shared, known).await,
        _ => None,
    };
    let is_finished = fixed.is_some();
    let claimed = match known {
        Ok(Some(known)) if is_poll => executions::next_check(&shared.services, &known).await,
        Ok(Some(known)) => match fixed {
            Some(outcome) => claim_and_finish(shared, &known, &session, outcome).await,
            None => claim(shared, &known, &session, &stop).await,
        },
        Ok(None) => Err(Missing::Resource(*id).into()),
        Err(error) => Err(error),
    };
    match claimed {
        Ok(_) if is_finished => delivery.ack(),
        Ok(claimed) if is_poll => {
            // Actions don't wait for a system that is slow to answer.
            delivery.ack();
            drop(slot);
            run_and_finish(shared, &claimed, prefetched, stop).await;
        }
        Ok(claimed) => {
            let held = delivery.ack_and_hold_slot();
            run_and_finish(shared, &claimed, prefetched, stop).await;
            drop(registration);
            drop(held);
        }
        Err(error @ DomainError::Store(_)) => {
            tracing::warn!(%error, "the execution could not be claimed now");
            tokio::time::sleep(REQUEUE_DELAY).await;
            // A transient error doesn't count against the job. Dropping the delivery does, for a document that can't be
            // read or written at all.
            let lasting = matches!(&error, DomainError::Store(error) if !error.is_retryable() && !error.is_stale());
            if lasting { drop(delivery) } else { delivery.requeue() }
        }
        Err(reason) => {
            tracing::debug!(%reason, "nothing to run");
            drop(registration);
            delivery.ack();
        }
    }
}

/// Claims and runs an offered execution, or drops the offer if that would mean a wait.
pub async fn serve_offer(shared: Arc<Shared>, mut offer: Offer, _slot: OwnedSemaphorePermit) {
    let (shared, services, execution) = (&*shared, &shared.services, offer.execution());
    // The requester must not wait for a source of secrets.
    if !services.settings.pools.contains(&execution.pool) || services.secret_resolver.has_sources() {
        return;
    }
    let Some(session) = shared.sessions.current() else { return };
    let Ok((registration, stop)) = shared.running.register(execution.id, session.epoch) else { return };
    let mut claimed = None;
    // The session may have ended, or a cordon begun, before the registration.
    if shared.sessions.current().as_ref() == Some(&session) {
        let fixed = fixed_outcome(shared, execution).await;
        claimed = claim_offer(shared, &mut offer, &session, fixed, &stop).await;
    }
    match claimed {
        Some(claimed) if claimed.status.is_completed() => {}
        Some(claimed) => {
            drop(offer);
            Box::pin(run_and_finish(shared, &claimed, PrefetchOutcome::Skipped, stop)).await;
        }
        None => {
            drop(registration);
            // If it was requested before, its job may have come meanwhile and been taken for a repeated delivery.
            if let Ok(Some(earlier)) = services.store.read::<Execution>(offer.execution().id).await {
                services.enqueue_execution(Queue::Schedule, Arc::new(earlier)).await;
            }
        }
    }
}

fn is_for_another_node(shared: &Shared, execution: &Execution) -> bool {
    lacks_python(shared, execution) || executions::run::reach::is_for_another_node(&shared.services, execution)
}

/// Returns `true` if an execution needs Python, which this node lacks and another one of its pool has. If none has, it
/// fails here with that reason.
fn lacks_python(shared: &Shared, execution: &Execution) -> bool {
    !shared.host.options.has_python
        && shared.registry.get(&execution.action, &execution.runner_type).is_some_and(|runner| runner.needs_python())
        && shared.services.nodes.as_ref().is_some_and(|nodes| nodes.has_python_runner(&execution.pool))
}

/// Returns a job to the broker. It may come back while the other nodes are busy, so its slot stays in use for a moment.
async fn pass_on(shared: &Shared, delivery: Delivery) {
    if let Err(error) = shared.services.bus.pass_on(Queue::Run, delivery.job.clone()).await {
        tracing::debug!(%error, "left to recovery");
    }
    let _held = delivery.ack_and_hold_slot();
    tokio::time::sleep(PASS_ON_DELAY).await;
}

/// Returns the status and result of an execution whose runner starts nothing. Returns `None` for other runners, and if the
/// attempt would fail before its runner is called.
async fn fixed_outcome(shared: &Shared, execution: &Execution) -> Option<(Status, Value)> {
    let result = shared.registry.get(&execution.action, &execution.runner_type)?.fixed_result()?;
    // Without a claim, nothing would keep parameters that crash a node from being rendered again and again.
    if shared.services.crash_guard.is_suspect(execution.start_timestamp, shared.services.now()) {
        return None;
    }
    let started = tokio::time::Instant::now();
    let plan = Plan::of_execution(&shared.services, execution).await.ok()?;
    plan.final_parameters(&shared.services, execution).await.ok()?.ok()?;
    let outcome =
        plan.runner.enabled.then(|| plan.validate_output(&shared.services, Status::Succeeded, result.into()))?;
    record_start(started);
    Some((outcome.0, outcome.1.into_value()))
}

/// Records how long the preparations of an attempt took.
fn record_start(started: tokio::time::Instant) {
    metrics::histogram!("squall_execution_stage_seconds", "stage" => "start").record(started.elapsed().as_secs_f64());
}

/// Runs an attempt and stores its outcome, or releases the claim of an execution that continues without its runner.
async fn run_and_finish(
    shared: &Shared,
    claimed: &Arc<Versioned<Execution>>,
    prefetched: PrefetchOutcome,
    stop: StopReceiver,
) {
    shared.running.record_claim(claimed);
    adoption::begin(shared, claimed, &stop);
    let secrets = Arc::<Mutex<SecretTexts>>::default();
    let mut last_output = LastOutput::default();
    let attempt = async {
        Box::pin(adoption::require_startable(shared, claimed, &stop)).await?;
        let external = prefetched.into_secrets(shared, claimed, &stop).await?;
        let outcome = attempt(shared, claimed, &external, stop.clone(), &secrets, &mut last_output).await;
        redact(&external, outcome).await
    };
    let attempt = AssertUnwindSafe(attempt).catch_unwind().await;
    if !matches!(&attempt, Ok(Ok(ending)) if ending.status.is_completed()) {
        std::mem::take(&mut last_output).store(&shared.services).await;
    }
    let mut ending = match attempt {
        Ok(Ok(ending)) => ending,
        Ok(Err(AttemptError(error))) if claimed.lost_node().is_some() => {
            lost_attempt::outcome(claimed, &claimed.unconfirmed_hosts(), Some(&error))
        }
        Ok(Err(AttemptError(error))) if claimed.adoptable && claimed.is_under_way_elsewhere() => {
            adoption::after_error(shared, claimed, &stop, &error)
        }
        // The next poll is planned already.
        Ok(Err(AttemptError(error))) if claimed.external.is_some() => {
            return tracing::warn!(error, "no answer about the execution");
        }
        Ok(Err(AttemptError(text))) => AttemptOutcome::failed(text),
        Err(_) => {
            tracing::error!("the runner panicked");
            AttemptOutcome::failed("internal error in the runner; see the node's log")
        }
    };
    if let Some(departure) = stop.handover().take_departure() {
        last_output.store(&shared.services).await;
        return Box::pin(adoption::leave(shared, claimed, &stop, departure)).await;
    }
    if ending.status == Status::Running && claimed.external.is_some() {
        return;
    }
    if ending.status == Status::Abandoned && stop.reason() == Some(StopReason::Shutdown) {
        explain_shutdown(&mut ending.result, &shared.host.options.hostname);
    }
    let secrets = secrets.lock().clone();
    store_outcome(shared, claimed, &stop, ending, &secrets, last_output).await;
}

async fn store_outcome(
    shared: &Shared,
    claimed: &Versioned<Execution>,
    stop: &StopReceiver,
    ending: AttemptOutcome,
    secrets: &SecretTexts,
    last_output: LastOutput,
) {
    let services = &shared.services;
    let external = ending.external;
    let outcome = Outcome { status: ending.status, result: ending.result, context: ending.context };
    let stored = until_store_answers(stop, || async {
        match outcome.status {
            Status::Running => match &external {
                Some(reference) => executions::hand_over(services, claimed, reference).await,
                None => executions::detach_from_runner(services, claimed).await,
            },
            Status::Pending => inquiry::mark_pending(services, claimed, outcome.result.to_value()).await,
            _ => finish_with_output(services, claimed, outcome.clone(), secrets, last_output.chunks()).await,
        }
    });
    let stored = stored.await;
    if !matches!(stored, Some(Ok(_))) {
        last_output.store(services).await;
    }
    match stored {
        // Recovery decides about the executions of an ended session; the store would reject this result.
        None => tracing::warn!("the session ended during the run"),
        Some(Ok(stored)) => {
            tracing::debug!(status = %stored.status, "finished");
            if let Some(work) = stop.handover().take_after_result() {
                work.run(&shared.host).await;
            }
        }
        Some(Err(DomainError::Superseded(reason))) => tracing::info!(%reason, "the outcome was refused"),
        Some(Err(error)) => {
            tracing::error!(%error, "the outcome can't be stored");
            if outcome.status != Status::Running {
                let result = failure(format!("the result could not be stored: {error}"));
                let outcome = Outcome { status: Status::Failed, result: result.into(), context: Object::new() };
                if let Err(error) = executions::finish(services, claimed, outcome).await {
                    tracing::error!(%error, "the execution is left to recovery");
                }
            }
        }
    }
}

/// Adds the reason to the result of an action that its node has stopped.
fn explain_shutdown(result: &mut Json, node: &str) {
    let why = format!("node {node} stopped before the action ended");
    if result.is_null() {
        *result = failure(why).into();
    } else if result.get("error").is_none() {
        result.insert("error", why);
    }
}

pub(super) async fn attempt(
    shared: &Shared,
    claimed: &Arc<Versioned<Execution>>,
    external: &AttemptSecrets,
    stop: StopReceiver,
    secrets: &Arc<Mutex<SecretTexts>>,
    last_output: &mut LastOutput,
) -> Result<AttemptOutcome, AttemptError> {
    let started = tokio::time::Instant::now();
    // The outcome couldn't be stored either, so the attempt waits for the store.
    let lost = || AttemptError::new("the session ended before the start");
    let plan =
        until_store_answers(&stop, || Plan::of_execution(&shared.services, claimed)).await.ok_or_else(lost)??;
    let Plan { action, runner, .. } = &*plan;
    if !(runner.enabled || (claimed.adoptable && claimed.is_under_way_elsewhere())) {
        let text = format!("Runner \"{}\" has been disabled by the administrator.", runner.name);
        return Err(AttemptError(text));
    }
    let (files, paths) = AttemptFiles::fetch(&shared.host, &shared.services, &plan, claimed, &stop).await?;
    let parameters =
        until_store_answers(&stop, || plan.attempt_parameters(&shared.services, claimed, external, &paths)).await;
    let (parameters, decrypted) = parameters.ok_or_else(lost)??;
    let permit = || Box::pin(PermittedHosts::of_attempt(&shared.services, &plan, claimed, &parameters));
    let hosts = until_store_answers(&stop, permit).await.ok_or_else(lost)??;
    if plan.is_workflow() {
        let store = || Box::pin(executions::record::secrets::store_texts(&shared.services, claimed.id, &decrypted));
        until_store_answers(&stop, store).await.ok_or_else(lost)??;
    }
    secrets.lock().extend(&external.texts());
    secrets.lock().extend(&decrypted);
    stop.handover().secrets.lock().extend(&decrypted);
    secrets.lock().extend(&ExecutionSecrets::open(&shared.services, claimed)?.texts);
    secrets.lock().extend(&plan.secrets_in(&parameters));
    for given in [&parameters.runner, &parameters.action] {
        secrets.lock().extend(&http_credentials::in_request(&plan, claimed.behavior, given));
    }
    files.add_secrets_to(&mut secrets.lock());
    let is_secret = action.step_options.secret.is_some();
    if is_secret {
        secret_results::require_encryption(&shared.services)?;
        secrets.lock().set_encrypts_results();
    }
    match stop.reason().filter(|_| !claimed.is_under_way_elsewhere()) {
        Some(StopReason::Shutdown) if claimed.adoptable => return Ok(stop.handover().leave(None)),
        Some(reason) => return Ok(AttemptOutcome::new(reason.status(), Value::Null)),
        None => {}
    }
    let Some(runner) = shared.registry.get(&action.reference, &runner.name) else {
        return Err(AttemptError(format!(
            "Runner \"{}\" of action \"{}\" is not available on node \"{}\".",
            runner.name, action.reference, shared.host.options.hostname
        )));
    };
    // External secrets, and those of secret scripts, are never stored in clear, even if masking is off.
    let masks_all = shared.services.settings.mask_secrets || secrets.lock().encrypts_results();
    let hidden = if masks_all { secrets } else { &Arc::new(Mutex::new(external.texts())) };
    let mut run = Attempt {
        host: &shared.host,
        services: &shared.services,
        execution: claimed,
        action,
        parameters,
        hosts,
        files,
        stop,
        live: if is_secret { LiveOutput::none() } else { LiveOutput::new(&shared.services, claimed, hidden) },
        secrets: secrets.clone(),
        external_secrets: external.values(),
    };
    let hosts = executions::record::hosts::in_parameters(&plan, &secrets.lock(), |name| run.parameters.get(name));
    run.record_hosts(hosts).await;
    if claimed.status.is_completed() {
        return Box::pin(later_check::ask_hosts(&**runner, &mut run)).await;
    }
    if !action.step_options.pack_files.is_empty() && claimed.lost_node().is_none() {
        Box::pin(run.add_pack_files()).await?;
    }
    record_start(started);
    let ended = match &claimed.external {
        None => runner.run(&mut run).await,
        Some(_) if claimed.lost_node().is_some() => Ok(lost_attempt::stop(&**runner, &mut run).await),
        Some(work) => ask_outside_system(&**runner, &run, &work.reference).await,
    };
    // The next node reads the output again, and an unfinished line may be the beginning of a secret.
    if run.stop.handover().is_left() {
        return Ok(AttemptOutcome::new(Status::Running, Value::Null));
    }
    *last_output = run.live.finish(&run.stop).await;
    let ending = ended?;
    secrets.lock().extend(&plan.secrets_in_result(&ending.result));
    secrets.lock().extend(&http_credentials::in_response(&plan, claimed.behavior, &ending.result));
    let (status, result) = plan.validate_output(&shared.services, ending.status, ending.result);
    let mut collect = pin!(attempt_files::collect(&mut run, AttemptOutcome { status, result, ..ending }));
    // The output doesn't wait for the upload of files.
    if let Ok(outcome) = tokio::time::timeout(FLUSH_DELAY, &mut collect).await {
        return Ok(outcome);
    }
    Ok(tokio::join!(collect, std::mem::take(last_output).store(&shared.services)).0)
}

/// Asks an outside system about the work on an execution, or to cancel it.
async fn ask_outside_system(
    runner: &dyn Runner,
    run: &Attempt<'_>,
    reference: &Object,
) -> Result<AttemptOutcome, AttemptError> {
    let Some(system) = runner.outside_system() else {
        return Ok(AttemptOutcome::failed("its runner can't poll the external system that runs it"));
    };
    let poll = async {
        if run.execution.status == Status::Canceling {
            system.cancel(run, reference).await?;
            return Ok(Some(AttemptOutcome::new(Status::Canceled, Value::Null)));
        }
        system.query(run, reference).await
    };
    let mut stop = run.stop.clone();
    let answer = tokio::select! {
        answer = tokio::time::timeout(POLL_TIMEOUT, poll) => {
            answer.unwrap_or_else(|_| Err(AttemptError::new("the external system didn't respond in time")))
        }
        // The next poll comes from another node, or cancels the work.
        _ = stop.next() => Ok(None),
    };
    Ok(answer?.unwrap_or_else(|| AttemptOutcome::new(Status::Running, Value::Null)))
}

/// Repeats a call while the store is unavailable. `None` if the session is lost meanwhile: recovery decides then.
pub(crate) async fn until_store_answers<T, F>(
    stop: &StopReceiver,
    call: impl Fn() -> F,
) -> Option<Result<T, DomainError>>
where
    F: Future<Output = Result<T, DomainError>>,
{
    let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
    while stop.reason() != Some(StopReason::SessionLost) {
        match call().await {
            Err(DomainError::Store(error)) if error.is_retryable() => {
                tracing::warn!(%error, "the execution waits for the store");
            }
            answer => return Some(answer),
        }
        tokio::time::sleep(backoff.next_delay()).await;
    }
    None
}
