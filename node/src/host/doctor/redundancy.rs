//! Shows whether the cluster can lose another machine. It still works, so no finding is a failure.

use api::cluster::GetClusterRedundancy;
use model::cluster::redundancy::{ComponentRedundancy, RedundancyState};

use super::{Finding, Severity};
use crate::api_client::ApiClient;

const TOPIC: &str = "redundancy";

/// Returns the answer, and a finding for each component that needs attention; nothing on a single node.
pub(super) async fn check(api: &ApiClient) -> Vec<Finding> {
    match api.call(GetClusterRedundancy).await {
        Ok(redundancy) if redundancy.components.is_empty() => Vec::new(),
        Ok(redundancy) => {
            let answer = Finding { severity: severity(redundancy.state), ..Finding::ok(TOPIC, redundancy.summary) };
            [answer].into_iter().chain(redundancy.components.iter().filter_map(finding)).collect()
        }
        Err(error) => vec![Finding::note(TOPIC, format!("unknown: {error:#}"), "Try again when the node is ready.")],
    }
}

fn finding(component: &ComponentRedundancy) -> Option<Finding> {
    let text = format!("{} ({}): {}", component.title, component.state.as_str(), component.summary);
    let severity = if component.unhealthy().next().is_some() { Severity::Warning } else { severity(component.state) };
    Some(Finding { severity, topic: TOPIC, text, advice: component.advice.clone()? })
}

const fn severity(state: RedundancyState) -> Severity {
    match state {
        RedundancyState::Ok => Severity::Ok,
        RedundancyState::Unknown | RedundancyState::Absent => Severity::Note,
        RedundancyState::Lost => Severity::Warning,
    }
}
