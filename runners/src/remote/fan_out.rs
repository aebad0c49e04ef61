//! Execution of the same task on many hosts, with limited concurrency.

use std::sync::atomic::AtomicU64;

use futures::{StreamExt, stream};
use tokio_util::sync::CancellationToken;

use super::exec::ExecLimits;
use super::host_task::{HostRunner, HostTask};
use super::outcome::{CommandEnd, ending};
use super::ssh::Destination;
use crate::process::CaptureBudget;
use crate::runner::{Attempt, AttemptOutcome};
use crate::shell::outcome::OutputForm;

/// Runs the task on every host and combines their outcomes.
pub async fn on_hosts(run: &Attempt<'_>, hosts: Vec<Destination>, task: HostTask) -> AttemptOutcome {
    let options = &run.host.options;
    let ssh = &options.ssh;
    let limits = ExecLimits {
        timeout: task.timeout,
        stdout: CaptureBudget::shared(options.output_limit, hosts.len()),
        stderr: CaptureBudget::shared(options.output_limit, hosts.len()),
        stop: CancellationToken::new(),
    };
    let downloaded = AtomicU64::new(0);
    let runner = &HostRunner { run, task: &task, limits: &limits, has_labels: hosts.len() > 1, downloaded };
    let serve =
        |(at, host): (usize, Destination)| async move { (at, host.key.clone(), Box::pin(runner.run(host)).await) };
    let concurrency = if task.parallel { ssh.max_parallel.max(1) } else { 1 };
    let running =
        stream::iter(hosts.into_iter().enumerate().map(serve)).buffer_unordered(concurrency).collect::<Vec<_>>();
    tokio::pin!(running);
    let (mut stop, mut stopped) = (run.stop.clone(), None);
    let mut done = loop {
        tokio::select! {
            biased;
            reason = stop.next() => {
                stopped = Some(reason);
                limits.stop.cancel();
            }
            done = &mut running => break done,
        }
    };
    done.sort_by_key(|(at, ..)| *at);
    let unreached = done.iter().filter(|(.., outcome)| matches!(outcome.end, CommandEnd::Unreachable(_)));
    let unreached = Vec::from_iter(unreached.map(|(_, key, _)| key.as_str()));
    let hints = super::selector_hints::find(run, unreached).await;
    for (_, key, outcome) in &mut done {
        if let (CommandEnd::Unreachable(error), Some(hint)) = (&mut outcome.end, hints.get(key)) {
            *error = format!("{}.{hint}", error.trim_end_matches('.'));
        }
    }
    let outcomes = done.into_iter().map(|(_, key, outcome)| (key, outcome)).collect();
    let mut ending = ending(outcomes, ssh.allow_partial_failure, OutputForm::of(run));
    if let Some(reason) = stopped {
        ending.status = reason.status();
    }
    ending
}
