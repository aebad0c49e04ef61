//! The work of the installation's users. Each measurement returns milliseconds of the node's CPU time for one repetition.

use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use http::Method;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::content::{self, REQUESTED_ACTIONS};
use super::history::member_token;
use super::targets::Targets;
use super::{PACKS, Size, TEAMS};
use crate::client::Client;
use crate::load::one;
use crate::measure::Bench;
use crate::server::Server;

pub const PAGES: [(&str, &str); 5] = [
    ("a page of executions", "/api/v1/executions?limit=50&parent=null&view=row"),
    ("a page of events", "/api/v1/triggerinstances?limit=50"),
    ("a page of rules", "/api/v1/rules?limit=50"),
    ("the activity of a team's rules", "/api/v1/rules/views/activity"),
    ("a team's schedules", "/api/v1/schedules"),
];
const STREAM: &str = "/stream/v1/stream?events=st2.execution__create,st2.execution__update,st2.collection__change\
                      &ids=true&view=row&every=40ms";
const ALERTS_PER_ROUND: usize = 5;
/// Distance between the rules of consecutive alerts. It is prime, so that they reach all packs and rules.
const RULE_STRIDE: usize = 7_919;
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(300);

pub struct Workload<'a> {
    pub server: Server,
    admin: Client,
    alerts: AlertSource<'a>,
    /// A member of each team.
    members: Vec<Client>,
    /// The event stream of each member's browser.
    streams: JoinSet<Result<usize>>,
}

struct AlertSource<'a> {
    client: Client,
    targets: &'a Targets,
    rules: usize,
    last_rule: usize,
}

impl AlertSource<'_> {
    async fn send(&mut self, count: usize) -> Result<()> {
        for _ in 0..count {
            self.last_rule = (self.last_rule + RULE_STRIDE) % self.rules;
            send_alert(&mut self.client, self.targets, self.last_rule).await?;
        }
        Ok(())
    }
}

impl<'a> Workload<'a> {
    /// Starts the node with RBAC, adds the schedules, opens the browsers' streams, and warms up.
    pub async fn start(bench: &Bench, targets: &'a Targets, size: Size) -> Result<Self> {
        let [config, known] = ["ssh_config", "known_hosts"].map(|name| targets.sshd.at(name).display().to_string());
        let teams = format!("[{}]", Vec::from_iter((0..TEAMS).map(|number| format!("team{number}"))).join(","));
        let settings = [
            ("SQUALL_RBAC__ENABLE", "true"),
            ("SQUALL_SYSTEM__USER_REQUIRED", "false"),
            ("SQUALL_SSH__CONFIG_FILE", config.as_str()),
            ("SQUALL_SSH__KNOWN_HOSTS", known.as_str()),
            ("SQUALL_SSH__TEAMS", teams.as_str()),
        ];
        let (server, admin) = bench.start_with(&settings).await?;
        content::create_rules(&admin.access, size.schedules, content::schedule).await?;
        let (mut members, mut streams) = (Vec::new(), JoinSet::new());
        for team in 0..TEAMS {
            let mut access = admin.access.clone();
            access.token = member_token(team);
            members.push(Client::connect(&access).await?);
            let mut browser = Client::connect(&access).await?;
            streams.spawn(async move { browser.drain(STREAM).await });
        }
        let client = Client::connect(&admin.access).await?;
        let alerts = AlertSource { client, targets, rules: size.rules, last_rule: 0 };
        let mut workload = Self { server, admin, alerts, members, streams };
        workload.mix(PACKS.min(size.repeats / 3)).await?;
        Ok(workload)
    }

    pub async fn alerts(&mut self, count: usize) -> Result<f64> {
        let before = self.server.cpu_time();
        self.alerts.send(count).await?;
        wait_until_done(&mut self.admin).await?;
        Ok(self.server.cpu_millis_each(before, count as u64))
    }

    pub async fn executions(&mut self, action: &str, count: usize) -> Result<f64> {
        let before = self.server.cpu_time();
        for pack in (0..PACKS).cycle().take(count) {
            run_action(&mut self.members[pack % TEAMS], pack, action).await?;
        }
        Ok(self.server.cpu_millis_each(before, count as u64))
    }

    /// Has every member read a page in each round.
    pub async fn page(&mut self, path: &str, rounds: usize) -> Result<f64> {
        let mut millis = 0.0;
        for _ in 0..rounds {
            // The history changes, so that its lists don't come from a cache.
            self.alerts(1).await?;
            let before = self.server.cpu_time();
            for member in &mut self.members {
                member.drain(path).await?;
            }
            millis += self.server.cpu_millis_each(before, (rounds * TEAMS) as u64);
        }
        Ok(millis)
    }

    /// In each round, alerts arrive while a member runs each action and reads a page.
    pub async fn mix(&mut self, rounds: usize) -> Result<f64> {
        let before = self.server.cpu_time();
        for (pack, (_, path)) in (0..PACKS).cycle().zip(PAGES.into_iter().cycle()).take(rounds) {
            let member = &mut self.members[pack % TEAMS];
            let requests = async {
                for (_, action) in REQUESTED_ACTIONS {
                    run_action(member, pack, action).await?;
                }
                member.drain(path).await
            };
            tokio::try_join!(self.alerts.send(ALERTS_PER_ROUND), requests)?;
        }
        wait_until_done(&mut self.admin).await?;
        Ok(self.server.cpu_millis_each(before, rounds as u64))
    }

    /// Measures a second in which only schedules and the node's periodic tasks run.
    pub async fn idle(&self, time: Duration) -> f64 {
        let before = self.server.cpu_time();
        sleep(time).await;
        self.server.cpu_millis_each(before, time.as_secs())
    }

    /// Returns the time from sending an alert until its command has started.
    pub async fn lone_alert(&mut self) -> Result<Duration> {
        let begin = Instant::now();
        self.alerts.send(1).await?;
        let took = begin.elapsed();
        wait_until_done(&mut self.admin).await?;
        Ok(took)
    }

    /// Fails if an execution has failed, or a browser has lost its stream.
    pub async fn check(&mut self) -> Result<()> {
        if let Some(ended) = self.streams.try_join_next() {
            bail!("an event stream has ended: {ended:?}");
        }
        let failed = self.admin.total("/api/v1/executions?status=failed,timeout,abandoned&limit=1").await?;
        ensure!(failed == 0, "{failed} executions have failed");
        Ok(())
    }
}

/// Sends the alert of a rule, and waits until its command has started.
pub async fn send_alert(client: &mut Client, targets: &Targets, rule: usize) -> Result<()> {
    let path = format!("/api/v1/webhooks/{}", content::webhook(rule));
    client.call(Method::POST, &path, content::alert(rule).to_string()).await?;
    targets.wait_for_command().await
}

pub async fn wait_until_done(admin: &mut Client) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    while admin.total("/api/v1/executions?status=requested,scheduled,running&limit=1&include_attributes=id").await? > 0
    {
        ensure!(Instant::now() < deadline, "executions don't end");
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn run_action(member: &mut Client, pack: usize, action: &str) -> Result<()> {
    one(member, &json!({"action": format!("{}.{action}", content::pack(pack))}), POLL_INTERVAL).await.map(drop)
}
