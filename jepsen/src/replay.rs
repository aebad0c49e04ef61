//! Causes the faults of a recorded round again, and looks for fewer that violate the same guarantee.

use anyhow::{Context, Result, bail, ensure};
use clap::Parser;
use jepsen::plan::{self, Plan, Strike};
use jepsen::run::Schedule;
use jepsen::summary::Summary;

use crate::arguments::{Arguments, Command, ReplayArguments};
use crate::rounds;

/// Returns the number of violations in all replays.
pub async fn run(replay: ReplayArguments) -> Result<usize> {
    let read = || anyhow::Ok(serde_json::from_slice::<Plan>(&std::fs::read(&replay.plan)?)?);
    let Plan { command, violated, strikes } =
        read().with_context(|| format!("can't read {}", replay.plan.display()))?;
    let Command::Run(mut round) = Arguments::try_parse_from(command.split_whitespace())?.command else {
        bail!("`{command}` isn't the command of a round");
    };
    let is_alike = round.former_bin_dir.is_some() == replay.former_bin_dir.is_some();
    ensure!(is_alike, "--former-bin-dir is required for the round of an upgrade, and only then");
    (round.bin_dir, round.former_bin_dir) = (replay.bin_dir, replay.former_bin_dir);

    let (mut attempts, mut violations, mut shortest) = (0, 0, replay.plan.clone());
    let mut fails = async |strikes: &[Strike]| {
        attempts += 1;
        println!("Replay {attempts}: {} strikes", strikes.len());
        let (dir, mut summary) = (replay.plan.with_file_name(format!("replay-{attempts}")), Summary::default());
        let options = rounds::options(&round, round.seed.unwrap_or_default(), Schedule::Replay(strikes.to_vec()));
        let found =
            Box::pin(rounds::run_one(&round, &options, round.coordinators[0], &command, &dir, &mut summary)).await?;
        violations += found.len();
        let is_same = found.iter().any(|violation| violated.contains(&violation.guarantee));
        if is_same {
            shortest = dir.join(plan::FILE);
        }
        anyhow::Ok(is_same)
    };
    let is_reproduced = fails(&strikes).await?;
    if replay.shorten {
        ensure!(is_reproduced, "no violation of the round appeared again, so it can't be shortened");
        let left = plan::shorten(strikes, fails).await?.len();
        println!("Shortened to {left} strikes: {}", shortest.display());
    }
    Ok(violations)
}
