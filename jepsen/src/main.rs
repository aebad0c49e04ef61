//! Runs the fault lab. `jepsen/README.md` describes it.

mod arguments;
mod prove;
mod replay;
mod rounds;

use std::process::ExitCode;

use anyhow::{Context, Result};
use arguments::{Arguments, Command};
use clap::Parser;
use jepsen::checker::Violation;
use jepsen::results;
use jepsen::run::RunRecord;
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<ExitCode> {
    let command = Arguments::parse().command;
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    // Dropping the work ends its nodes and servers, and removes their namespaces and disks.
    let problems = tokio::select! {
        problems = Box::pin(execute(command)) => Some(problems?),
        _ = interrupt.recv() => None,
        _ = terminate.recv() => None,
    };
    if problems.is_none() {
        println!("Interrupted. The cluster has been removed, and completed rounds are kept.");
    }
    Ok(if problems == Some(0) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the number of problems that the command has found.
async fn execute(command: Command) -> Result<usize> {
    Ok(match command {
        Command::Run(options) => rounds::run(&options).await?,
        Command::Replay(options) => replay::run(options).await?,
        Command::Prove { bin_dir, workloads } => prove::run(&bin_dir, &workloads).await?,
        Command::Check { history } => {
            let text = std::fs::read(&history).with_context(|| format!("can't read {}", history.display()))?;
            let run: RunRecord =
                serde_json::from_slice(&text).with_context(|| format!("{} isn't a history", history.display()))?;
            let violations = run.check(run.ignores_times);
            show(&violations);
            println!("  faults      {}\n  violations  {}", run.faults.len(), violations.len());
            violations.len()
        }
        Command::Summary { dir, add } => {
            let runs = results::read_dir(&dir)?;
            println!("{}", results::to_markdown(&runs));
            if add {
                results::add(runs)?;
            }
            0
        }
    })
}

fn show(violations: &[Violation]) {
    for violation in violations {
        println!("VIOLATION {}: {}", violation.guarantee, violation.summary);
        violation.history.iter().for_each(|event| println!("    {event}"));
    }
    if !violations.is_empty() {
        println!("docs/reference/faults.md says what each guarantee means.");
    }
}
