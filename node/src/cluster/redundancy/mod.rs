//! Checks whether the cluster can lose another machine. Any node does so on request. Voters also check at an interval for
//! their gauge, and the leader reports changes.

mod etcd;
mod survey;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use domain::Services;
use domain::cluster::redundancy::assess;
use domain::triggers::redundancy_changes::{RiskTracker, report_change};
use model::cluster::redundancy::{Redundancy, RedundancyState};
use raft::RaftGroup;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};

use self::survey::Survey;
use crate::config::Config;

const CHECK_INTERVAL: Duration = Duration::from_secs(15);
/// The same while redundancy is lost.
const RECHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which an assessment is reused, however many clients ask.
const ASSESSMENT_TTL: Duration = Duration::from_secs(3);
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);

pub struct RedundancyMonitor {
    services: Arc<Services>,
    group: RaftGroup,
    /// `None` on a single node.
    survey: Option<Survey>,
    last: Mutex<Option<(Instant, Redundancy)>>,
}

impl RedundancyMonitor {
    pub fn new(config: &Config, services: Arc<Services>, group: RaftGroup) -> Result<Self> {
        let survey = config.cluster.is_on().then(|| Survey::new(config)).transpose()?;
        Ok(Self { services, group, survey, last: Mutex::default() })
    }

    pub async fn check(&self) -> Redundancy {
        let Some(survey) = &self.survey else { return assess(Vec::new()) };
        let mut last = self.last.lock().await;
        if let Some((_, redundancy)) = last.as_ref().filter(|(at, _)| at.elapsed() < ASSESSMENT_TTL) {
            return redundancy.clone();
        }
        let redundancy = assess(Box::pin(survey.observe(&self.services, &self.group)).await);
        *last = Some((Instant::now(), redundancy.clone()));
        redundancy
    }

    /// Keeps the gauge current, and reports changes that have lasted for `delay`. Never returns.
    pub async fn watch(self: Arc<Self>, delay: Duration) {
        let (mut tracker, mut observed_at, mut interval) = (RiskTracker::new(delay), Instant::now(), RECHECK_INTERVAL);
        // Learners don't check, so the load on the servers doesn't grow with the cluster.
        while !self.is_voter() {
            sleep(RECHECK_INTERVAL).await;
        }
        loop {
            sleep(interval.min(delay).max(ASSESSMENT_TTL)).await;
            let redundancy = self.check().await;
            tracker.observe(&redundancy, std::mem::replace(&mut observed_at, Instant::now()).elapsed());
            set_gauge(&redundancy);
            if self.group.status().is_leader {
                let outcome = timeout(REPORT_TIMEOUT, report_change(&self.services, &tracker, &redundancy)).await;
                if !matches!(outcome, Ok(Ok(()))) {
                    tracing::debug!(?outcome, "changes of redundancy can't be reported yet");
                }
            }
            interval = if redundancy.state == RedundancyState::Lost { RECHECK_INTERVAL } else { CHECK_INTERVAL };
        }
    }

    fn is_voter(&self) -> bool {
        let status = self.group.status();
        status.members.iter().any(|member| member.voter && member.id == status.node_id)
    }
}

impl fmt::Debug for RedundancyMonitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedundancyMonitor").finish_non_exhaustive()
    }
}

fn set_gauge(redundancy: &Redundancy) {
    for assessed in &redundancy.components {
        for state in RedundancyState::ALL {
            metrics::gauge!("squall_redundancy", "component" => assessed.component.as_str(), "state" => state.as_str())
                .set(u8::from(assessed.state == state));
        }
    }
}
