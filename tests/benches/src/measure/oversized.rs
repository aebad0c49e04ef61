//! Input beyond and near the limits, 16 at once: how soon a node deals with it, how much memory that takes, and how well
//! the node serves others meanwhile.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::{Api, oversized};
use http::Method;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::Bench;
use crate::client::Client;
use crate::load::{concurrently, one};
use crate::server::Server;
use crate::stats::Samples;

const AT_ONCE: usize = 16;
const CASE_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Number of `{"a":0}` in a body that is just within the default limit on parsed documents.
const MAX_OBJECTS: usize = 125_000;

#[derive(Clone, Copy)]
enum Expected {
    /// The response names a limit.
    Rejection,
    /// The execution fails, and its result names this limit.
    Failure(&'static str),
    /// This action succeeds. Requests are repeated while the node has no memory for them.
    Success(&'static str),
}

#[derive(Clone)]
struct Case {
    name: &'static str,
    path: &'static str,
    /// The body as a string.
    body: Value,
    expected: Expected,
}

fn cases() -> Vec<Case> {
    use Expected::{Failure, Rejection, Success};
    let case = |name, path, body: Value, expected| Case { name, path, body: body.to_string().into(), expected };
    let failing = |name, action: &str, limit| case(name, "/v1/executions", json!({"action": action}), Failure(limit));
    let largest = json!({"m": vec![json!({"a": 0}); MAX_OBJECTS]});
    let requests = oversized::inputs().into_iter();
    let requests =
        requests.map(|input| Case { name: input.name, path: input.path, body: input.body, expected: Rejection });
    let others = [
        case("YAML aliases in a pack", "/v1/packs/register", json!({"packs": ["aliases"]}), Rejection),
        failing("a repeated text in a workflow", "big.template", "limits.work_memory"),
        failing("a workflow that calls itself", "big.flow", "workflow.max_depth"),
        failing("a chain that calls itself", "big.chain", "workflow.max_depth"),
        case("a template in an event", "/v1/webhooks/text", json!({"m": oversized::TEMPLATE}), Success("big.text")),
        case("the largest event, for an action", "/v1/webhooks/take", largest.clone(), Success("big.take")),
        case("the largest event, for a workflow", "/v1/webhooks/rows", largest, Success("big.rows")),
    ];
    requests.chain(others).collect()
}

pub async fn run(bench: &Bench) -> Result<()> {
    for case in cases() {
        // A node of its own, because the peak of memory is that of the process.
        let data = tempfile::tempdir_in(bench.data.path())?;
        let bench = Bench { bin_dir: bench.bin_dir.clone(), data, limits: bench.limits };
        let (server, mut client) = bench.start().await?;
        prepare(&bench, &mut client).await?;
        let (nodes, is_over) = ([client.access.clone()], AtomicBool::new(false));
        let senders = async {
            let times = concurrently(&nodes, AT_ONCE, |_, client| send(client.access.clone(), case.clone()));
            timeout(CASE_TIMEOUT, times).await?.inspect(|_| is_over.store(true, Ordering::Relaxed))
        };
        let (times, mut others) = tokio::try_join!(senders, run_others(&mut client, &is_over)).context(case.name)?;
        let outcome = if matches!(case.expected, Expected::Success(_)) { "processed" } else { "rejected" };
        println!(
            "{}, {AT_ONCE} at once: all {outcome} within {:.2} s, peak {:.0} MB; core.noop meanwhile: {}",
            case.name,
            times.into_iter().max().unwrap_or_default().as_secs_f64(),
            peak_mb(&server)?,
            others.summary()
        );
    }
    Ok(())
}

/// Registers the pack `big` and rules for its actions. The pack `aliases` is only written.
async fn prepare(bench: &Bench, client: &mut Client) -> Result<()> {
    let publishing = |value: &str| {
        let task = json!({"action": "core.noop", "next": [{"publish": [{"x": value}]}]});
        json!({"version": 1.0, "input": ["m"], "tasks": {"a": task}})
    };
    let mut files = Vec::new();
    for (name, runner, input, definition) in [
        ("template", "orquesta", "string", publishing(oversized::TEMPLATE)),
        ("text", "orquesta", "string", publishing("{{ ctx().m }}")),
        ("rows", "orquesta", "array", publishing("done")),
        ("take", "noop", "array", json!({})),
        ("flow", "orquesta", "string", json!({"version": 1.0, "tasks": {"again": {"action": "big.flow"}}})),
        ("chain", "action-chain", "string", json!({"chain": [{"name": "again", "ref": "big.chain"}]})),
    ] {
        let file = format!("workflows/{name}.yaml");
        let action =
            json!({"name": name, "runner_type": runner, "entry_point": file, "parameters": {"m": {"type": input}}});
        files.push((format!("actions/{name}.yaml"), action.to_string()));
        files.push((format!("actions/{file}"), definition.to_string()));
    }
    bench.add_pack(client, "big", &files).await?;
    for name in ["text", "rows", "take"] {
        let rule = json!({
            "name": name, "enabled": true,
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": name}},
            "action": {"ref": format!("big.{name}"), "parameters": {"m": "{{ trigger.body.m }}"}},
        });
        client.post("/api/v1/rules", &rule).await?;
    }
    crate::packs::write(&bench.packs(), "aliases", &[("actions/a.yaml", oversized::aliases())])
}

/// Sends the input, and returns the time until its expected outcome.
async fn send(api: Api, Case { path, body, expected, .. }: Case) -> Result<Duration> {
    let begin = Instant::now();
    let mut reply = api.raw(Method::POST, path, &body).await?;
    match expected {
        Expected::Rejection => ensure!(reply.text.contains("limit"), "{} {:.500}", reply.status, reply.text),
        Expected::Failure(limit) => {
            let id = reply.json["id"].as_str().with_context(|| reply.text.clone())?;
            let result = api.finished(id, CASE_TIMEOUT).await["result"].to_string();
            ensure!(result.contains(limit), "{result:.500}");
        }
        Expected::Success(action) => {
            while reply.status == 503 && reply.text.contains("limits.node_memory") {
                reply = api.raw(Method::POST, path, &body).await?;
            }
            ensure!(reply.status == 202, "{} {:.500}", reply.status, reply.text);
            // A page behind the last one has the total, and reads no execution.
            let (list, all) =
                (format!("/v1/executions?action={action}&status=succeeded&offset=100"), AT_ONCE.to_string());
            while api.get_raw(&list).await?.headers.get("x-total-count").context("no X-Total-Count")? != &all {
                sleep(5 * POLL_INTERVAL).await;
            }
        }
    }
    Ok(begin.elapsed())
}

/// Measures one ordinary execution after another.
async fn run_others(client: &mut Client, is_over: &AtomicBool) -> Result<Samples> {
    let mut times = Samples::default();
    while !is_over.load(Ordering::Relaxed) {
        times.add(one(client, &json!({"action": "core.noop"}), POLL_INTERVAL).await?);
        sleep(POLL_INTERVAL).await;
    }
    Ok(times)
}

/// Returns the most resident memory that the node has had, in MB (10⁶ bytes).
fn peak_mb(server: &Server) -> Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", server.pid()))?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).context("the node has ended")?;
    Ok(peak.trim_end_matches("kB").trim().parse::<f64>()? * 1024.0 / 1e6)
}
