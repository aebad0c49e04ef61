//! A private Prometheus that scrapes nodes.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use model::{Clock, SystemClock};
use serde::Deserialize;
use serde_json::json;
use servers::Process;

use super::rules;
use crate::checker::alerts::Alert;
use crate::history::{Micros, micros};

const VARIABLE: &str = "SQUALL_TEST_BIN_PROMETHEUS";
/// Interval of scrapes and of evaluations, and the timeout of a scrape.
const INTERVAL: Duration = Duration::from_secs(1);
const START_TIMEOUT: Duration = Duration::from_secs(90);
const QUERY_TIMEOUT: Duration = Duration::from_secs(30);
const NO_TARGETS_ALERT: &str = "SquallMetricsAbsent";
const FIRING: &str = r#"ALERTS{alertstate="firing"}"#;

/// A running Prometheus. It ends when this value is dropped.
pub struct Prometheus {
    process: Process,
    base: String,
    client: reqwest::Client,
    targets: usize,
    started: Instant,
    /// The time from which it has scraped each node.
    scraping_since: OnceLock<Micros>,
}

#[derive(Deserialize)]
struct Answer {
    data: Data,
}

#[derive(Deserialize)]
struct Data {
    result: Vec<Series>,
}

#[derive(Deserialize)]
struct Series {
    metric: Labels,
    /// Unix times and values, if the query has a range.
    #[serde(default)]
    values: Vec<(f64, String)>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Labels {
    alertname: String,
}

impl Prometheus {
    /// Returns `false` if a test has to do without it.
    pub fn is_installed() -> bool {
        servers::binaries::is_installed(VARIABLE, "prometheus", &[])
    }

    /// Starts it for the nodes with these addresses (`http://HOST:PORT`), without waiting for it.
    pub fn start(bases: &[String]) -> Result<Self> {
        let program = servers::binaries::find(VARIABLE, "prometheus", &[])?;
        let dir = servers::private_dir("prometheus")?;
        let targets: Vec<&str> = bases.iter().map(|base| base.trim_start_matches("http://")).collect();
        let interval = format!("{}ms", INTERVAL.as_millis());
        let config = json!({
            "global": {"scrape_interval": interval, "scrape_timeout": interval, "evaluation_interval": interval},
            "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "squall", "static_configs": [{"targets": targets}]}],
        });
        fs::write(dir.join("prometheus.yml"), config.to_string())?;
        fs::write(dir.join("alerts.yml"), rules::scaled()?)?;
        let address = format!("127.0.0.1:{}", servers::free_port());
        let mut command = Command::new(program);
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address", &address]);
        let mut process = Process::new("prometheus", &dir);
        process.start(command.current_dir(&dir), START_TIMEOUT, || Ok(true))?;
        Ok(Self {
            process,
            base: format!("http://{address}"),
            client: reqwest::Client::builder().no_proxy().timeout(QUERY_TIMEOUT).build()?,
            targets: targets.len(),
            started: Instant::now(),
            scraping_since: OnceLock::new(),
        })
    }

    /// Waits until it has scraped each node.
    pub async fn until_scraping(&self) -> Result<()> {
        let end = Instant::now() + START_TIMEOUT;
        loop {
            let scraped = self.query("max_over_time(up[1h]) == 1").await.map(|nodes| nodes.len());
            if scraped.as_ref().is_ok_and(|nodes| *nodes == self.targets) {
                self.scraping_since.get_or_init(|| SystemClock.now().as_micros());
                return Ok(());
            }
            ensure!(Instant::now() < end, "Prometheus hasn't scraped all nodes within {START_TIMEOUT:?}: {scraped:?}");
            tokio::time::sleep(INTERVAL / 4).await;
        }
    }

    /// Returns the names of the alerts that fire now.
    pub async fn firing(&self) -> Result<BTreeSet<String>> {
        Ok(self.query(FIRING).await?.into_iter().map(|series| series.metric.alertname).collect())
    }

    /// Returns the alerts that have fired since the start, oldest first.
    pub async fn history(&self) -> Result<Vec<Alert>> {
        let range = (self.started.elapsed() + QUERY_TIMEOUT).as_secs();
        let mut alerts: Vec<Alert> = self.query(&format!("{FIRING}[{range}s]")).await?.iter().flat_map(spans).collect();
        // Prometheus takes five seconds to find its targets, which is about as long as this rule waits here.
        alerts.retain(|alert| {
            alert.name != NO_TARGETS_ALERT || self.scraping_since.get().is_none_or(|since| alert.from > *since)
        });
        alerts.sort_by_key(|alert| alert.from);
        Ok(alerts)
    }

    /// Stops it, and returns its directory `data` as a tar file. Blocks.
    pub fn into_archive(mut self) -> Result<Vec<u8>> {
        // Its log of samples is complete without an orderly stop.
        self.process.kill()?;
        let tar = Command::new("tar").args(["-cf", "-", "data"]).current_dir(self.process.dir()).output()?;
        ensure!(tar.status.success(), "tar: {}", String::from_utf8_lossy(&tar.stderr));
        Ok(tar.stdout)
    }

    async fn query(&self, query: &str) -> Result<Vec<Series>> {
        let url = reqwest::Url::parse_with_params(&format!("{}/api/v1/query", self.base), [("query", query)])?;
        let answer = async { self.client.get(url).send().await?.error_for_status()?.json::<Answer>().await };
        Ok(answer.await.context("Prometheus doesn't answer")?.data.result)
    }
}

/// Joins the consecutive evaluations at which an alert fired.
fn spans(series: &Series) -> Vec<Alert> {
    let times: Vec<Micros> = series.values.iter().map(|(seconds, _)| (seconds * 1e6) as Micros).collect();
    let runs = times.chunk_by(|earlier, later| later - earlier < 2 * micros(INTERVAL));
    runs.map(|run| Alert { name: series.metric.alertname.clone(), from: run[0], until: run[run.len() - 1] }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alert_that_ends_and_fires_again_has_two_spans() {
        let series = json!({"metric": {"alertname": "A"}, "values": [[1.0, "1"], [2.0, "1"], [5.0, "1"]]});
        let found = spans(&serde_json::from_value(series).unwrap());
        let times: Vec<_> = found.iter().map(|alert| (alert.from, alert.until)).collect();
        assert_eq!(times, [(1_000_000, 2_000_000), (5_000_000, 5_000_000)]);
    }
}
