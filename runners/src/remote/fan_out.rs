//! Execution of the same task on many hosts, with limited concurrency.

use std::sync::atomic::AtomicU64;

use futures::{StreamExt, stream};
use model::Execution;
use model::execution::CancelMode;
use store::StoreExt;
use tokio_util::sync::CancellationToken;

use super::durable::cleanup::Cleanup;
use super::durable::dispatch::{DurableHosts, Left};
use super::exec::ExecLimits;
use super::host_task::{HostRunner, HostTask};
use super::outcome::{CommandEnd, HostOutcome, ending};
use super::progress::Progress;
use super::ssh::Destination;
use crate::process::CaptureBudget;
use crate::runner::{Attempt, AttemptOutcome};
use crate::shell::outcome::OutputForm;
use crate::stop::StopReason;

/// Runs the task on every host and combines their outcomes.
pub async fn on_hosts(run: &Attempt<'_>, hosts: Vec<Destination>, task: HostTask) -> AttemptOutcome {
    let options = &run.host.options;
    let limits = &ExecLimits {
        timeout: task.timeout,
        stdout: CaptureBudget::shared(options.output_limit, hosts.len()),
        stderr: CaptureBudget::shared(options.output_limit, hosts.len()),
        stop: CancellationToken::new(),
    };
    let durable_limits = &ExecLimits { stop: CancellationToken::new(), ..limits.clone() };
    let plain = HostRunner { run, task: &task, limits, has_labels: hosts.len() > 1, downloaded: &AtomicU64::new(0) };
    let leave = &CancellationToken::new();
    let cleanup = Cleanup::new(task.removal());
    let durable =
        &DurableHosts { durable: HostRunner { limits: durable_limits, ..plain }, plain, leave, cleanup: &cleanup };
    if task.is_durable {
        run.live.share(plain.has_labels);
    }
    let progress = &Progress::new(run, &task.record, hosts.len());
    let serve = |(at, host): (usize, Destination)| async move {
        let key = host.key.clone();
        progress.on_start(&key);
        let served =
            if plain.task.is_durable { Box::pin(durable.run(host)).await } else { Ok(Box::pin(plain.run(host)).await) };
        if let Ok(outcome) = &served {
            progress.on_end(&key, outcome);
        }
        (at, served.map(|outcome| (key, outcome)))
    };
    let concurrency = if task.parallel { options.ssh.max_parallel.max(1) } else { 1 };
    let served = stream::iter(hosts.into_iter().enumerate().map(serve)).buffer_unordered(concurrency);
    let mut running = Box::pin(progress.store_during(served.collect::<Vec<_>>()));
    let handover = run.stop.handover();
    let mut stop = run.stop.clone();
    let mut stopped = None;
    let mut done = loop {
        tokio::select! {
            biased;
            reason = stop.next() => {
                stopped = Some(reason);
                limits.stop.cancel();
                if reason == StopReason::Cancel { durable_limits.stop.cancel() } else { leave.cancel() }
            }
            () = handover.requested(), if !leave.is_cancelled() => leave.cancel(),
            done = &mut running => break done,
        }
    };
    drop(running);
    done.sort_by_key(|(at, _)| *at);
    let outcomes: Vec<_> = match done.into_iter().map(|(_, served)| served).collect() {
        Ok(outcomes) => outcomes,
        Err(Left(obstacle)) => return handover.leave(obstacle),
    };
    if let Some(left) = super::first_login::leave_if_unanswered(run, &task.record, task.is_step()) {
        return left;
    }
    if task.is_durable {
        handover.after_result(Box::new(cleanup));
    }
    let has_stopped_any = outcomes.iter().any(|(_, outcome)| outcome.end == CommandEnd::Stopped);
    let mut ending = combine(run, outcomes, options.ssh.allow_partial_failure).await;
    let keeps_status = match stopped {
        // Durable scripts that have ended by themselves keep their status, unless a person has canceled them.
        _ if !handover.is_possible() || has_stopped_any => false,
        Some(StopReason::Cancel) => is_canceled_by_timeout(run).await,
        _ => true,
    };
    if let Some(reason) = stopped.filter(|_| !keeps_status) {
        ending.status = reason.status();
    }
    ending
}

pub(super) async fn is_canceled_by_timeout(run: &Attempt<'_>) -> bool {
    let current = Box::pin(run.services.store.read::<Execution>(run.execution.id)).await;
    current.ok().flatten().is_some_and(|execution| execution.cancel_mode == CancelMode::Timeout)
}

pub(super) async fn combine(
    run: &Attempt<'_>,
    mut outcomes: Vec<(String, HostOutcome)>,
    allow_partial_failure: bool,
) -> AttemptOutcome {
    let unreached = outcomes.iter().filter(|(_, outcome)| matches!(outcome.end, CommandEnd::Unreachable(_)));
    let unreached = Vec::from_iter(unreached.map(|(key, _)| key.as_str()));
    let hints = super::selector_hints::find(run, unreached).await;
    for (key, outcome) in &mut outcomes {
        if let CommandEnd::Unreachable(error) = &mut outcome.end
            && let Some(hint) = hints.get(key).cloned().or_else(|| super::selector_hints::login_test(run, key))
        {
            *error = format!("{}.{hint}", error.trim_end_matches('.'));
        }
    }
    ending(outcomes, allow_partial_failure, OutputForm::of(run))
}
