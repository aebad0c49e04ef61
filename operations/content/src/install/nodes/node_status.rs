//! Reports of nodes on the packs that they should have, and waiting for the reports of all nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use bus::ContentChanges;
use domain::Services;
use model::{Id, PackDeployment, PackNodeStatus, Resource};
use store::{Condition, Order, Query, StoreExt};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::error::Result;
use crate::install::InstallContext;
use crate::install::python::virtualenv;
use crate::registration::upsert::upsert;
use crate::revisions::activation::{self, Obstacle};

/// Interval between checks for reports whose event was missed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Error that a node reports when a local override stays in the pack's place.
pub(crate) const LOCAL_OVERRIDE_TEXT: &str =
    "overridden by local files, which remain until they are removed or the pack is reinstalled";

/// Returns this node's name, or an empty text if it has none.
fn name(services: &Services) -> &str {
    services.nodes.as_ref().map_or("", |nodes| nodes.name())
}

fn own(services: &Services, pack: &str) -> Query {
    Query::eq("pack", pack).and(Condition::Eq("node", name(services).into()))
}

/// Returns `true` if this node has nothing left to do for the pack: its desired revision is active, or must not replace
/// local files, and this has been reported.
pub(crate) async fn is_done(services: &Services, deployment: &PackDeployment) -> Result<bool> {
    let said = services.store.find_first::<PackNodeStatus>(&own(services, &deployment.pack)).await?;
    let said = said.filter(|said| said.doc.content == deployment.content).map(|said| said.doc.error);
    match activation::obstacle(services, deployment).await? {
        Some(Obstacle::LocalOverride) => Ok(said == Some(Some(LOCAL_OVERRIDE_TEXT.to_owned()))),
        // Until the installation has succeeded, there is nothing to report.
        Some(Obstacle::UnfinishedInstallation) => Ok(true),
        None => Ok(said == Some(None)
            && activation::is_active(services, deployment).await?
            && virtualenv::is_there(&services.settings, deployment).await?),
    }
}

/// Makes every node check again whether it has this revision, and report it. Even if the revision is active already,
/// its virtualenv may be gone, or the Python that it was made with.
pub async fn request_reports(services: &Services, deployment: &PackDeployment) -> Result<()> {
    for report in
        of_pack(services, &deployment.pack).await?.iter().filter(|report| report.content == deployment.content)
    {
        services.store.remove::<PackNodeStatus>(report.id).await?;
    }
    services.publish_change::<PackDeployment>(deployment.id);
    Ok(())
}

pub(crate) async fn report_status(
    services: &Services,
    deployment: &PackDeployment,
    problem: Option<String>,
) -> Result<()> {
    let query = own(services, &deployment.pack);
    let error = problem.map(|problem| problem.chars().take(4000).collect::<String>());
    let said = services.store.find_first::<PackNodeStatus>(&query).await?;
    if said.is_some_and(|said| said.doc.content == deployment.content && said.doc.error == error) {
        return Ok(());
    }
    let now = services.now();
    let report = PackNodeStatus {
        id: Id::fresh(now),
        pack: deployment.pack.clone(),
        node: name(services).to_owned(),
        content: deployment.content,
        error,
        at: now,
    };
    Ok(upsert(services, &query, report).await?)
}

/// Returns the reports of all nodes on a pack, sorted by node.
pub async fn of_pack(services: &Services, pack: &str) -> Result<Vec<PackNodeStatus>> {
    let query = Query::eq("pack", pack).order(Order::Asc("node"));
    Ok(services.store.find_all::<PackNodeStatus>(&query).await?.into_iter().map(|report| report.doc).collect())
}

/// Waits until these packs are active on every running node, but at most for `patience` or until `stop`. Returns
/// warnings about the nodes that don't have them.
pub(crate) async fn wait_until_deployed(
    context: &InstallContext,
    packs: &[String],
    patience: Duration,
    stop: &CancellationToken,
) -> Result<Vec<String>> {
    let services = &context.services;
    let deadline = Instant::now() + patience;
    let mut events = ContentChanges::new(&*services.bus, &[PackNodeStatus::COLLECTION.name]);
    let mut told = BTreeSet::new();
    loop {
        let Some(up) = services.nodes.as_ref().and_then(|nodes| nodes.nodes_with_packs()) else {
            return Ok(Vec::new());
        };
        let (mut warnings, mut open) = (Vec::new(), Vec::new());
        for pack in packs {
            let Some(deployment) = activation::desired_deployment(services, pack).await? else { continue };
            let reports = of_pack(services, pack).await?;
            for node in &up {
                let report = reports.iter().find(|one| one.node == *node && one.content == deployment.content);
                match report.map(|one| &one.error) {
                    None => open.push(format!("{node} ({pack})")),
                    Some(None) if told.insert((node.clone(), pack)) => {
                        context.progress.report(format!("{pack} is active on {node}"));
                    }
                    Some(None) => {}
                    Some(Some(error)) => {
                        warnings.push(format!("Node \"{node}\" doesn't have pack \"{pack}\" yet: {error}"));
                    }
                }
            }
        }
        if open.is_empty() {
            return Ok(warnings);
        }
        let now = Instant::now();
        if now >= deadline || stop.is_cancelled() {
            warnings.push(format!("Not yet on all nodes: {}", open.join(", ")));
            return Ok(warnings);
        }
        // Waits for the next event, or until the next check for missed ones.
        let next = tokio::time::timeout(POLL_INTERVAL.min(deadline - now), events.next());
        stop.run_until_cancelled(next).await;
    }
}
