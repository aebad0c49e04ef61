//! `remote-reboot`, the runner of `linux.reboot`: restarts hosts, and waits until each accepts a login with a new boot id.
//!
//! A host's [note](super::operation) is its old boot id. `reboot.sh` requests a reboot only during that boot, so any node
//! may repeat the request, and the host still reboots once. `visit` runs that script, and `host` decides what follows.

mod host;
mod visit;

use std::collections::BTreeSet;

use async_trait::async_trait;
use futures::{StreamExt, stream};

use super::operation::Operation;
use super::record::Entry;
use super::ssh::Destination;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use host::HostReboot;
use visit::{HostState, Visitor};

pub struct Reboot;

#[async_trait]
impl Runner for Reboot {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let operation = &Operation::new(run).await?;
        operation.run.stop.handover().set_possible(true);
        let serve = |host: String, route| async move { HostReboot::new(operation, &host, &route).run().await };
        Ok(operation.on_hosts(usize::MAX, serve).await)
    }

    /// Confirms the hosts on which no reboot is pending, because they have a new boot id or never got the request.
    async fn confirm_end(&self, run: &mut Attempt<'_>, unconfirmed: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        let run = &*run;
        let recorded = &Entry::of(run.execution);
        let mut hosts = super::destinations(run, &run.parameters.runner, "private_key").await?;
        hosts.retain(|host| unconfirmed.contains(&host.key));
        let ask = |host: Destination| async move {
            // If the route has changed, it may lead to another machine, whose boot id would prove nothing.
            let fingerprint = host.fingerprint(run.execution.id)?;
            let route = host.route.as_ref().ok().filter(|_| recorded.contains(&Entry::Route(fingerprint)))?;
            let old = recorded.iter().find_map(|entry| entry.note_of(&host.key))?;
            let state = Visitor { run, route }.visit(old, false).await.ok()?;
            matches!(state, HostState::Up(_)).then_some(host.key)
        };
        let concurrency = run.host.options.ssh.max_parallel.max(1);
        let mut answers = stream::iter(hosts.into_iter().map(ask)).buffer_unordered(concurrency);
        while let Some(answer) = answers.next().await {
            if let Some(host) = answer {
                unconfirmed.remove(&host);
            }
        }
        Ok(())
    }
}
