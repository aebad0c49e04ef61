//! Measures `squall pack validate` on a large pack.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use tokio::process::Command;

use super::Bench;
use crate::stats::Samples;

const ACTIONS: usize = 1_000;
const RUNS: usize = 5;
const MAX_DURATION: Duration = Duration::from_secs(1);

const PARAMETERS: &str = "parameters:
  host: {type: string, required: true, description: Name of the host.}
  port: {type: integer, default: 443}
  token: {type: string, secret: true, default: '{{ config_context.token }}'}
";

pub async fn run(bench: &Bench) -> Result<()> {
    crate::packs::write(&bench.packs(), "large", &files()?)?;
    let mut samples = Samples::default();
    for _ in 0..RUNS {
        let mut command = Command::new(bench.bin_dir.join("squall"));
        let begin = Instant::now();
        let output = command.args(["pack", "validate", "--strict"]).arg(bench.packs().join("large")).output().await?;
        samples.add(begin.elapsed());
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    }
    println!("squall pack validate, {ACTIONS} actions (at most {MAX_DURATION:?}): {}", samples.summary());
    ensure!(samples.above(MAX_DURATION) <= RUNS / 2, "validating {ACTIONS} actions takes more than {MAX_DURATION:?}");
    Ok(())
}

/// Every tenth action is a workflow of five tasks with a rule. Each of the others has its own Python file.
fn files() -> Result<Vec<(String, String)>> {
    let mut files = vec![("config.schema.yaml".to_owned(), "token: {type: string, secret: true}\n".to_owned())];
    for number in 0..ACTIONS {
        let (runner, entry_point, text) = if number % 10 == 0 {
            files.push((format!("rules/r{number}.yaml"), rule(number)));
            ("orquesta", format!("workflows/a{number}.yaml"), workflow(number)?)
        } else {
            ("python-script", format!("a{number}.py"), script(number))
        };
        let metadata = format!("name: a{number}\nrunner_type: {runner}\nentry_point: {entry_point}\n{PARAMETERS}");
        files.extend([(format!("actions/a{number}.yaml"), metadata), (format!("actions/{entry_point}"), text)]);
    }
    Ok(files)
}

fn rule(number: usize) -> String {
    format!(
        "name: r{number}
enabled: true
trigger: {{type: core.st2.webhook, parameters: {{url: r{number}}}}}
criteria: {{trigger.body.state: {{type: equals, pattern: down}}}}
action: {{ref: large.a{number}, parameters: {{host: '{{{{ trigger.body.host{number} }}}}'}}}}
"
    )
}

fn workflow(number: usize) -> Result<String> {
    let mut text = "version: 1.0\ninput: [host]\ntasks:\n".to_owned();
    for task in number + 1..=number + 5 {
        writeln!(text, "  t{task}:\n    action: large.a{task} host=<% ctx().host %> port={task}")?;
        if task < number + 5 {
            writeln!(
                text,
                "    next:\n      - when: <% succeeded() and result() != {task} %>\n        do: t{}",
                task + 1
            )?;
        }
    }
    Ok(text)
}

fn script(number: usize) -> String {
    format!(
        "import requests
from st2common.runners.base_action import Action

class Fetch{number}(Action):
    def run(self, host, port, token):
        headers = dict(Authorization=token or self.config['token'])
        response = requests.get('https://%s:%d/items' % (host, port), headers=headers)
        if not response.ok:
            return False, response.text
        return True, [item['name'] for item in response.json() if item.get('enabled')]
"
    )
}
