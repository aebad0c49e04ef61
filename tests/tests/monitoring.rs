//! The alerting rules and the dashboard in `deploy/monitoring/`, with a real Prometheus.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::{Node, eventually};
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(90);

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn monitoring(file: &str) -> PathBuf {
    repository().join("deploy/monitoring").join(file)
}

fn is_installed(program: &str) -> bool {
    servers::binaries::is_installed(&format!("SQUALL_TEST_BIN_{}", program.to_uppercase()), program, &[])
}

#[test]
fn alerts_fire_in_their_test_cases() -> Result<()> {
    if is_installed("promtool") {
        let tested = Command::new("promtool").args(["test", "rules"]).arg(monitoring("alerts.test.yml")).output()?;
        ensure!(tested.status.success(), "{}", String::from_utf8_lossy(&[tested.stdout, tested.stderr].concat()));
    }
    Ok(())
}

#[test]
fn each_alert_has_a_test_case_known_metrics_and_a_section_of_the_manual() -> Result<()> {
    let rules = std::fs::read_to_string(monitoring("alerts.yml"))?;
    let cases = std::fs::read_to_string(monitoring("alerts.test.yml"))?;
    let alerts: Vec<&str> = rules.split("- alert: ").skip(1).collect();
    assert!(!alerts.is_empty());
    for alert in alerts {
        let name = alert.lines().next().context("no name")?;
        assert!(cases.contains(&format!("alertname: {name}\n")), "{name} has no test case");
        for metric in alert.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| word.starts_with("squall_"))
        {
            let is_series_of = |known: &str| matches!(metric.strip_prefix(known), Some("" | "_bucket" | "_count"));
            assert!(telemetry::names::all().any(|known| is_series_of(known.name)), "{name}: {metric}");
        }
        let runbook = alert.lines().find_map(|line| line.trim().strip_prefix("runbook: "));
        let (page, section) = runbook.and_then(|link| link.split_once('#')).context(name.to_owned())?;
        let page = std::fs::read_to_string(repository().join(page))?;
        let anchor = |line: &str| {
            line.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-").replace(['\'', '`', '[', ']'], "")
        };
        assert!(page.lines().any(|line| line.starts_with('#') && anchor(line) == section), "{name}: {section}");
    }
    Ok(())
}

struct Prometheus {
    process: Child,
    base: String,
    client: reqwest::Client,
    _dir: tempfile::TempDir,
}

impl Prometheus {
    fn scraping(node: &Node) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let job =
            json!({"job_name": "squall", "static_configs": [{"targets": [node.base.trim_start_matches("http://")]}]});
        let config = json!({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [monitoring("alerts.yml")],
            "scrape_configs": [job],
        });
        std::fs::write(dir.path().join("prometheus.yml"), config.to_string())?;
        let address = format!("127.0.0.1:{}", servers::free_port());
        let process = Command::new("prometheus")
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address", &address])
            .current_dir(dir.path())
            .stderr(Stdio::null())
            .spawn()?;
        let client = reqwest::Client::builder().no_proxy().build()?;
        Ok(Self { process, base: format!("http://{address}"), client, _dir: dir })
    }

    /// Waits until a query has a result.
    async fn until(&self, query: &str) {
        eventually(query, TEST_TIMEOUT, || async {
            let url = url::Url::parse_with_params(&format!("{}/api/v1/query", self.base), [("query", query)]).ok()?;
            let answer: Value = self.client.get(url).send().await.ok()?.json().await.ok()?;
            answer["data"]["result"].get(0).map(drop)
        })
        .await;
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dashboard_has_data_and_alerts_follow_the_node() -> Result<()> {
    if !is_installed("prometheus") {
        return Ok(());
    }
    let mut node = Node::start().await?;
    let (api, prometheus) = (node.admin().await?, Prometheus::scraping(&node)?);
    let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 1}});
    let rule = json!({"name": "tick", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}});
    api.post("/v1/rules", &rule).await?;
    let dashboard: Value = serde_json::from_slice(&std::fs::read(monitoring("dashboard.json"))?)?;
    for panel in dashboard["panels"].as_array().context("no panels")? {
        for target in panel["targets"].as_array().context("no queries")? {
            let query = target["expr"].as_str().context("no query")?;
            prometheus.until(&query.replace("$job", "squall").replace("$__rate_interval", "1m")).await;
        }
    }
    prometheus.until("absent(ALERTS) and on () squall_raft_has_leader == 1").await;

    let name = api.get("/v1/cluster/status").await?["node"].as_str().context("no name")?.to_owned();
    let cordoned = api.call(reqwest::Method::PUT, &format!("/v1/cluster/members/{name}/cordon"), None).await?;
    assert_eq!(cordoned.status, 204, "{}", cordoned.text);
    prometheus.until("squall_executions_waiting > 1 and squall_executions_oldest_wait_seconds > 1").await;
    prometheus.until(r#"ALERTS{alertname="SquallNoFreeSlots"}"#).await;
    node.kill();
    prometheus.until(r#"ALERTS{alertname="SquallNodeDown"}"#).await;
    Ok(())
}
