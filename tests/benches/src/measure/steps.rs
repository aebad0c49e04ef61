//! Five scripts as steps and as Orquesta tasks.

use anyhow::Result;
use e2e::repo;
use serde_json::{Value, json};

use super::Bench;
use crate::cost::{Cost, Workload, spread};
use crate::load::number;

const SCRIPT: &str = "#!/bin/bash\necho done\n";
const STEPS: usize = 5;
const RUNS: usize = 400;

pub async fn run(bench: &Bench) -> Result<()> {
    let steps = Value::from_iter((0..STEPS).map(|at| json!({"name": format!("s{at}"), "run": SCRIPT})));
    let mut tasks = Value::from_iter((0..STEPS).map(|at| (format!("s{at}"), json!({"action": "five.script"}))));
    for at in 1..STEPS {
        tasks[format!("s{}", at - 1)]["next"] = json!([{"do": format!("s{at}")}]);
    }
    let files = [
        ("pack.yaml", repo::manifest("five", "1.0.0", "edition: 2\n")),
        ("actions/script.sh", SCRIPT.to_owned()),
        ("actions/script.yaml", "{name: script, runner_type: local-shell-script, entry_point: script.sh}".to_owned()),
        ("actions/tasks.yaml", "{name: tasks, runner_type: orquesta, entry_point: workflows/tasks.yaml}".to_owned()),
        ("actions/workflows/tasks.yaml", json!({"version": 1.0, "tasks": tasks}).to_string()),
        ("actions/steps.yaml", json!({"name": "steps", "steps": steps}).to_string()),
    ];
    crate::packs::write(&bench.packs(), "five", &files)?;
    let (server, mut client) = bench.start().await?;
    super::register(&mut client, "five").await?;
    let cost = |action| {
        Cost::measure(std::slice::from_ref(&client.access), Workload::new(action, RUNS), || {
            Ok(server.cpu_time().as_secs_f64() * 1e3)
        })
    };
    let mut ratios = Vec::new();
    for _ in 0..number("SQUALL_BENCH_ROUNDS", 3).max(1) {
        ratios.push(cost("five.steps").await?.cpu_millis / cost("five.tasks").await?.cpu_millis);
    }
    let [least, ratio, most] = spread(ratios.into_iter());
    println!("five steps cost {ratio:.2} times the CPU time of five Orquesta tasks ({least:.2} to {most:.2})");
    Ok(())
}
