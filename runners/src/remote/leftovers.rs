//! The processes that an attempt has left on its hosts.

use std::collections::BTreeSet;

use futures::{StreamExt, stream};

use super::command::Command;
use super::greeting::Proof;
use super::record::Entry;
use super::ssh::Destination;
use super::sweep::Sweep;
use super::workspace;
use crate::runner::Attempt;

/// Ends a lost attempt's command, and removes its files. Takes the hosts that confirm its end out of `unconfirmed`.
pub async fn stop_on_hosts(
    run: &Attempt<'_>,
    mut hosts: Vec<Destination>,
    command: &Command,
    removal: &str,
    unconfirmed: &mut BTreeSet<String>,
) {
    let options = &run.host.options;
    let recorded = &Entry::of(run.execution);
    hosts.retain(|host| {
        unconfirmed.contains(&host.key) && !recorded.contains(&Entry::Unproven { unproven: host.key.clone() })
    });
    let stop = |host: Destination| async move {
        // A changed route may lead to another machine, where the lack of processes proves nothing.
        let is_same_route = recorded.contains(&Entry::Route(host.fingerprint(run.execution.id)?));
        let (key, route, proof) = (host.key, host.route.ok()?, &Proof::default());
        let sweep = Sweep { client: &run.host.ssh, route: &route, command, proof, grace: options.kill_grace };
        let connection = sweep.connect().await?;
        let is_confirmed = sweep.run(&connection).await;
        if proof.is_given() {
            workspace::remove(&connection, &key, removal).await;
        }
        (is_confirmed && is_same_route).then_some(key)
    };
    let mut stopped = stream::iter(hosts.into_iter().map(stop)).buffer_unordered(options.ssh.max_parallel.max(1));
    while let Some(confirmed) = stopped.next().await {
        if let Some(host) = confirmed {
            unconfirmed.remove(&host);
        }
    }
}
