//! A client that requests one rollout after the other, decides its approval, and waits for its end.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use model::Status;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use reqwest::Method;
use serde_json::json;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{Fleet, setup, table};
use crate::checker::fleet::{BATCHES, Rollout, Row};
use crate::history::{Outcome, outcome_of};
use crate::ledger;
use crate::workload::RunContext;
use crate::workload::requests::{post_execution, until_completed};

/// Interval at which a client repeats a call, or looks for its approval.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time for reading a table with its scripts during the run.
const TABLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of lines that a script prints.
const LINES: RangeInclusive<u32> = 2..=8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Intent {
    Succeed,
    RollBack,
    Reject,
}

/// Each client goes through these in turn, and begins at another place.
const INTENTS: [Intent; 5] = [Intent::Succeed, Intent::RollBack, Intent::Reject, Intent::Succeed, Intent::RollBack];

pub struct Client<'a> {
    pub fleet: &'a Fleet,
    pub context: &'a RunContext,
    pub number: usize,
    /// Once it is cancelled, the client requests no more rollouts.
    pub stop: &'a CancellationToken,
    /// Once it is cancelled, the client leaves its rollout as it is.
    pub give_up: &'a CancellationToken,
}

/// Returns the time of the ledgers.
fn now() -> i64 {
    ledger::now().expect("Linux has /proc/uptime")
}

impl Client<'_> {
    pub async fn run(self) {
        let mut rng = self.context.rng(self.number);
        for (turn, intent) in INTENTS.into_iter().cycle().skip(self.number).enumerate() {
            if self.stop.is_cancelled() {
                return;
            }
            let mut rollout = self.plan(turn, intent, &mut rng);
            self.fleet.save(&rollout);
            let Some(id) = self.request(&rollout).await else { return };
            rollout.id = Some(id.clone());
            if let Some(approval) = self.until_asked(&id).await {
                // A rejection ends the run sooner. The first rollouts go ahead, so that a short run has results.
                if intent == Intent::Reject || (turn > 0 && self.stop.is_cancelled()) {
                    rollout.rejected = Some(now());
                    self.decide(&approval, "reject").await;
                } else {
                    rollout.approved = Some(now());
                    self.decide(&approval, "approve").await;
                }
            }
            while rollout.completed.is_none() && !self.give_up.is_cancelled() {
                rollout.completed = until_completed(self.context, &id, self.give_up).await.map(|_| now());
            }
            // The table must be right as soon as the rollout has completed. Without an answer, it is read after the run.
            rollout.table = self.read_table(&rollout).await;
            self.fleet.save(&rollout);
        }
    }

    fn plan(&self, turn: usize, intent: Intent, rng: &mut StdRng) -> Rollout {
        let count = rng.random_range(2..=BATCHES.iter().sum::<usize>());
        let hosts = Vec::from_iter(self.context.ssh_hosts.sample(rng, count).map(|host| host.name.clone()));
        Rollout {
            key: format!("{}-fleet-{}-{turn}", self.context.tag, self.number),
            fails_on: hosts.choose(rng).filter(|_| intent == Intent::RollBack).cloned(),
            hosts,
            lines: rng.random_range(LINES),
            requested: now(),
            ..Rollout::default()
        }
    }

    /// Repeats the request with the same idempotency key until a node accepts it.
    async fn request(&self, rollout: &Rollout) -> Option<String> {
        let parameters = json!({
            "hosts": Vec::from_iter(rollout.hosts.iter().map(|host| format!("host:{host}"))),
            "key": rollout.key,
            "lines": rollout.lines,
            "fails_on": rollout.fails_on.as_deref().unwrap_or_default(),
        });
        let body = json!({"action": setup::ACTION, "parameters": parameters});
        let headers = [("Idempotency-Key", rollout.key.as_str())];
        let requests = &self.fleet.clients.requests;
        while !self.give_up.is_cancelled() {
            let answer = post_execution(self.context, &headers, &body);
            if let Outcome::Ok(id) = requests.record(self.context.clock, self.number, rollout.key.clone(), answer).await
            {
                return Some(id);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Waits until a rollout has its locks, and returns the id of its approval; `None` if it ends without asking.
    async fn until_asked(&self, id: &str) -> Option<String> {
        let tasks = format!("/v1/executions?parent={id}&status=pending&include_attributes=id");
        while !self.give_up.is_cancelled() {
            sleep(POLL_INTERVAL).await;
            match self.status(id).await {
                Some(status) if status.is_completed() => return None,
                Some(Status::Delayed) | None => {}
                Some(_) => {
                    let pending = outcome_of(self.context.api.get_raw(&tasks)).await.accepted();
                    if let Some(approval) = pending.ok().and_then(|tasks| tasks[0]["id"].as_str()) {
                        return Some(approval.to_owned());
                    }
                }
            }
        }
        None
    }

    /// Repeats a decision until a node accepts it, or the approval has ended.
    async fn decide(&self, approval: &str, decision: &str) {
        let path = format!("/v1/inquiries/{approval}/{decision}");
        while !self.give_up.is_cancelled() {
            let answer = outcome_of(self.context.api.call(Method::POST, &path, Some(&json!({})))).await.accepted();
            if answer.ok().is_some() || self.status(approval).await.is_some_and(Status::is_completed) {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn read_table(&self, rollout: &Rollout) -> Option<BTreeMap<String, Row>> {
        let id = rollout.id.as_ref().filter(|_| rollout.completed.is_some())?;
        timeout(TABLE_TIMEOUT, table::read(&self.context.api, id)).await.ok()?.ok()
    }

    async fn status(&self, id: &str) -> Option<Status> {
        let path = format!("/v1/executions/{id}?include_attributes=status");
        Status::parse(outcome_of(self.context.api.get_raw(&path)).await.accepted().ok()?["status"].as_str()?)
    }
}
