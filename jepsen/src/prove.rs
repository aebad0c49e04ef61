//! Proof that the lab can fail: safeguards are switched off, and a checker must notice it.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jepsen::installation::namespaces::Namespaces;
use jepsen::monitoring::Monitoring;
use jepsen::nemesis::Nemesis;
use jepsen::run::{RunOptions, Schedule, run as run_round};
use jepsen::test_cluster::TestClusterOptions;
use jepsen::workload::WorkloadKind;

use crate::arguments::names;

/// Time in which faults happen in one round, and number of rounds in which the violation must appear.
const ROUND_TIME: Duration = Duration::from_secs(120);
const MAX_ROUNDS: u64 = 3;

struct Proof {
    /// Value of `WEAKENED_SAFEGUARDS`.
    safeguards: &'static str,
    workload: WorkloadKind,
    nemesis: Nemesis,
    /// Name of the guarantee that is violated without the safeguards, and kept without only one of several.
    guarantee: &'static str,
}

const PROOFS: [Proof; 6] = [
    Proof {
        safeguards: "derived-ids",
        workload: WorkloadKind::Timers,
        nemesis: Nemesis::PowerOff,
        guarantee: "ticks-fire-once",
    },
    Proof {
        safeguards: "lease-margin",
        workload: WorkloadKind::Sensors,
        nemesis: Nemesis::PartitionNode,
        guarantee: "sensors-run-once",
    },
    Proof {
        safeguards: "lease-margin",
        workload: WorkloadKind::Leases,
        nemesis: Nemesis::PartitionNode,
        guarantee: "leases-are-exclusive",
    },
    // While nodes keep to their leases, the fence stops only a write in whose middle a node was paused, which is rare.
    Proof {
        safeguards: "fence,lease-margin",
        workload: WorkloadKind::Sensors,
        nemesis: Nemesis::PartitionNode,
        guarantee: "sensor-events-have-one-sender",
    },
    Proof {
        safeguards: "start-rename",
        workload: WorkloadKind::Fleet,
        nemesis: Nemesis::Kill,
        guarantee: "scripts-run-once",
    },
    Proof {
        safeguards: "lasting-locks",
        workload: WorkloadKind::Fleet,
        nemesis: Nemesis::DropConnections,
        guarantee: "hosts-change-one-at-a-time",
    },
];

/// Returns the number of proofs in which no checker noticed what was missing. Without `workloads`, all proofs run.
pub async fn run(bin_dir: &Path, workloads: &[WorkloadKind]) -> Result<usize> {
    for workload in workloads {
        ensure!(PROOFS.iter().any(|proof| proof.workload == *workload), "{} has no proof", names(&[*workload]));
    }
    let mut unnoticed = 0;
    for proof in PROOFS.iter().filter(|proof| workloads.is_empty() || workloads.contains(&proof.workload)) {
        if !is_noticed(proof, bin_dir).await? {
            println!("NOT NOTICED: nothing violated {} without {}\n", proof.guarantee, proof.safeguards);
            unnoticed += 1;
        }
    }
    Ok(unnoticed)
}

async fn is_noticed(proof: &Proof, bin_dir: &Path) -> Result<bool> {
    for seed in 1..=MAX_ROUNDS {
        println!("Without {}, {} must be violated (attempt {seed})", proof.safeguards, proof.guarantee);
        let cluster = TestClusterOptions {
            bin_dir: Some(bin_dir.to_owned()),
            env: vec![("WEAKENED_SAFEGUARDS".to_owned(), proof.safeguards.to_owned())],
            ..TestClusterOptions::default()
        };
        let started = Namespaces::start(cluster, None).await?;
        let mut installation = started.context("a cluster can't be started here")?;
        let options = RunOptions {
            seed,
            workloads: vec![proof.workload],
            schedule: Schedule::ByChance { nemeses: vec![proof.nemesis], duration: ROUND_TIME },
            calm_time: Duration::from_secs(5),
            // Long enough for another node to take over and be observed, and shorter than the leases without a margin.
            fault_time: Duration::from_secs(5)..Duration::from_secs(7),
            pause_time: Duration::from_secs(1)..Duration::from_secs(3),
            monitoring: Monitoring::Off,
        };
        let record = run_round(&mut installation, &options).await?;
        let violations = tokio::task::block_in_place(|| record.check(true));
        if let Some(violation) = violations.iter().find(|violation| violation.guarantee == proof.guarantee) {
            println!("Noticed, as it must be: {}\n", violation.summary);
            return Ok(true);
        }
    }
    Ok(false)
}
