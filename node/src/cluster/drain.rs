//! `squall cluster cordon`, `uncordon` and `drain`.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use api::cluster::{ClusterNode, ClusterStatus, CordonMember, GetClusterStatus, ListClusterNodes, UncordonMember};

use super::TOKEN_TTL;
use crate::api_client::ApiClient;
use crate::args::Target;
use crate::command::print;
use crate::host::LocalAccess;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time for which the API may fail before the command gives up.
const API_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for which the node may be down before the command gives up.
const DOWN_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug)]
enum Progress {
    Waiting(String),
    /// The node is down or cut off, and its last report doesn't show it idle.
    Down,
    Done(String),
}

fn connect(target: &Target) -> Result<ApiClient> {
    match target.api_client()? {
        Some(api) => Ok(api),
        None => LocalAccess::open(&target.local_node(), TOKEN_TTL)?.client(),
    }
}

pub async fn cordon(target: &Target, name: &str) -> Result<()> {
    connect(target)?.send(CordonMember { name: name.to_owned() }).await?;
    print(&format!("{name} is cordoned: it takes no new work until `squall cluster uncordon {name}`"))
}

pub async fn uncordon(target: &Target, name: &str) -> Result<()> {
    connect(target)?.send(UncordonMember { name: name.to_owned() }).await?;
    print(&format!("{name} takes work again"))
}

/// Cordons a node, and waits until it has finished its actions and handed over what other nodes can take.
pub async fn drain(target: &Target, name: &str, timeout: Option<Duration>) -> Result<()> {
    cordon(target, name).await?;
    let (began, mut answered, mut shown) = (Instant::now(), Instant::now(), String::new());
    let mut seen_up = began;
    loop {
        let text = match status_and_node(target, name).await {
            Ok((status, node)) => {
                answered = Instant::now();
                if node.is_up {
                    seen_up = answered;
                }
                match progress(&status, &node)? {
                    Progress::Down if seen_up.elapsed() < DOWN_TIMEOUT => format!("{name} seems to be down"),
                    Progress::Down => bail!(
                        "{name} is down or cut off, so it can't report its actions; it stays cordoned. \
                         `st2 execution list --status abandoned` shows the ones that it has lost"
                    ),
                    Progress::Done(text) => return print(&text),
                    Progress::Waiting(text) => text,
                }
            }
            Err(error) if answered.elapsed() < API_TIMEOUT => format!("trying again: {error:#}"),
            Err(error) => return Err(error.context(format!("{name} stays cordoned, and may still run actions"))),
        };
        if timeout.is_some_and(|timeout| began.elapsed() >= timeout) {
            bail!("{name} isn't drained yet ({text}); it stays cordoned");
        }
        if text != shown {
            print(&format!("{:>5}s  {text}", began.elapsed().as_secs()))?;
            shown = text;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn status_and_node(target: &Target, name: &str) -> Result<(ClusterStatus, ClusterNode)> {
    let api = connect(target)?;
    let node = api.call(ListClusterNodes).await?.into_iter().find(|node| node.name == name);
    Ok((api.call(GetClusterStatus).await?, node.with_context(|| format!("{name} is no longer a member"))?))
}

fn progress(status: &ClusterStatus, node: &ClusterNode) -> Result<Progress> {
    let name = &node.name;
    let Some(cordon) = &node.cordon else { bail!("{name} was uncordoned meanwhile") };
    // A node that is cut off from the group may still run actions, so only its own report counts.
    let load = node.state.as_ref().filter(|load| load.cordoned_at == Some(cordon.at));
    if !node.is_up && load.is_none_or(|load| load.running > 0) {
        return Ok(Progress::Down);
    }
    let Some(load) = load else { return Ok(Progress::Waiting(format!("waiting for {name} to confirm"))) };
    if load.running > 0 {
        return Ok(Progress::Waiting(format!("actions still running: {}", load.running)));
    }
    let duties = status.duties.iter().filter(|duty| duty.holder.as_ref() == Some(name));
    let duties = duties.map(|duty| (duty.duty.as_str(), duty.handing_to.is_some()));
    let sensors = status.partitions.iter().filter(|sensor| sensor.node.as_ref() == Some(name));
    let held: Vec<(&str, bool)> = duties.chain(sensors.map(|sensor| (sensor.sensor.as_str(), sensor.moves))).collect();
    if node.is_up && !node.is_draining || held.iter().any(|(_, moves)| *moves) {
        return Ok(Progress::Waiting("handing over duties and sensors".to_owned()));
    }
    let kept: Vec<&str> = held.iter().map(|(what, _)| *what).collect();
    Ok(Progress::Done(match kept.is_empty() {
        true => format!("{name} is drained"),
        false => format!("{name} is drained, but keeps what no other node can take: {}", kept.join(", ")),
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn last_report_of_a_dead_node_is_not_waited_for() {
        let at = model::Timestamp::default();
        let status = serde_json::from_value(json!({"version": 6, "duties": [], "partitions": []})).unwrap();
        let of = |is_up: bool, running: u64| {
            let state = json!({
                "version": "1", "running": running, "slots": 1, "cordoned_at": at, "dependencies": [], "reported_at": at
            });
            let node = json!({
                "name": "a", "is_up": is_up, "is_leader": false, "is_voter": true, "is_draining": is_up,
                "cordon": {"user": "u", "at": at}, "state": state
            });
            progress(&status, &serde_json::from_value(node).unwrap()).unwrap()
        };
        assert!(matches!(of(true, 1), Progress::Waiting(_)));
        assert!(matches!(of(false, 1), Progress::Down));
        assert!(matches!(of(false, 0), Progress::Done(_)));
    }
}
