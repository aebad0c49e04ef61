//! Measures `squall pack test` on 100 tests. Each has a workflow of its own, which has to be read and inspected.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Bench;
use crate::stats::Samples;

const TESTS: usize = 100;
const TASKS: usize = 10;
const RUNS: usize = 10;
const TARGET: Duration = Duration::from_secs(1);

pub fn run(bench: &Bench) -> Result<()> {
    crate::packs::write(&bench.packs(), "tested", &(0..TESTS).flat_map(files).collect::<Vec<_>>())?;
    let mut command = Command::new(bench.bin_dir.join("squall"));
    command.args(["pack", "test", "--coverage"]).arg(bench.packs().join("tested"));
    let mut samples = Samples::default();
    for _ in 0..RUNS {
        let begin = Instant::now();
        let output = command.output()?;
        samples.add(begin.elapsed());
        let has_passed = String::from_utf8_lossy(&output.stdout).contains(&format!("{TESTS} passed, 0 failed"));
        ensure!(output.status.success() && has_passed, "squall pack test: {output:?}");
    }
    println!("{TESTS} workflow tests of {TASKS} tasks each, the whole command: {}", samples.summary());
    ensure!(samples.percentile(50.0) <= TARGET, "{TESTS} workflow tests must take at most {TARGET:?}");
    Ok(())
}

/// Returns an action, its workflow and its test. Each task waits for a minute, and passes its result on to the next.
fn files(number: usize) -> [(String, String); 3] {
    let (name, entry_point) = (format!("flow{number}"), format!("workflows/flow{number}.yaml"));
    let mut workflow = "version: 1.0\ninput: [text]\noutput:\n  - text: <% ctx(text) %>\ntasks:\n".to_owned();
    let (mut mocks, mut inputs, mut sequence) = (String::new(), String::new(), String::new());
    for step in 0..TASKS {
        let (task, after) = (format!("t{step}"), step + 1);
        let next = if after < TASKS { format!("t{after}") } else { "noop".to_owned() };
        workflow += &format!(
            "  {task}: {{action: core.echo, delay: 60, input: {{message: {name} <% ctx(text) %>}}, \
             next: [{{when: <% succeeded() %>, publish: text=<% result().stdout %>, do: {next}}}]}}\n"
        );
        mocks += &format!("  - {{task_id: {task}, result: {{stdout: r{after}}}}}\n");
        inputs += &format!("  {task}: {{message: {name} r{step}}}\n");
        sequence += &format!("  - {task}\n");
    }
    let action = format!(
        "name: {name}\nrunner_type: orquesta\nentry_point: {entry_point}\nparameters: {{text: {{type: string}}}}\n"
    );
    let test = format!(
        "workflow: actions/{entry_point}\ninputs: {{text: r0}}\nmock_action_executions:\n{mocks}\
         expected_task_inputs:\n{inputs}expected_task_sequence:\n{sequence}expected_output: {{text: r{TASKS}}}\n"
    );
    [
        (format!("actions/{name}.yaml"), action),
        (format!("actions/{entry_point}"), workflow),
        (format!("tests/{entry_point}"), test),
    ]
}
