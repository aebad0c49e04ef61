//! Deletes the reports of nodes that are no longer members. Each pod has a new name, so they would pile up.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::{NodeReport, NodeState, PackNodeStatus, Resource};
use raft::RaftGroup;
use store::{Batch, Query, Store, StoreError, StoreExt};

const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Cleans up after each change of the members, while this node leads. Never returns.
pub async fn run(store: Arc<dyn Store>, group: RaftGroup) {
    let mut cleaned_for = None;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let members = members_if_leader(&group);
        if members.is_some()
            && members != cleaned_for
            && let Err(error) = delete_all(&*store, &group).await
        {
            tracing::debug!(%error, "the reports of former nodes aren't deleted yet");
            continue;
        }
        cleaned_for = members;
    }
}

fn members_if_leader(group: &RaftGroup) -> Option<BTreeSet<String>> {
    let status = group.status();
    status.is_leader.then(|| status.members.into_iter().map(|member| member.name).collect())
}

async fn delete_all(store: &dyn Store, group: &RaftGroup) -> Result<(), StoreError> {
    delete::<NodeReport>(store, group, |report| &report.node).await?;
    delete::<NodeState>(store, group, |state| &state.node).await?;
    delete::<PackNodeStatus>(store, group, |status| &status.node).await
}

async fn delete<T: Resource>(store: &dyn Store, group: &RaftGroup, node: fn(&T) -> &String) -> Result<(), StoreError> {
    // A node joins before it reports, so the members are read last.
    let reports = store.find_all::<T>(&Query::all()).await?;
    let Some(members) = members_if_leader(group) else { return Ok(()) };
    let mut batch = Batch::new();
    for report in reports.iter().filter(|report| !members.contains(node(&report.doc))) {
        batch.delete::<T>(report.doc.id(), Some(report.rev));
    }
    if batch.is_empty() { Ok(()) } else { store.commit(batch).await.map(drop) }
}
