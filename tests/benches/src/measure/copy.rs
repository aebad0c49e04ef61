//! `core.copy` of a large file, against `ssh A cat | ssh B cat`. The two sides take turns.

use std::fs::File;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use test_support::sshd::Sshd;
use tokio::process::Command;

use super::Bench;
use super::remote_steps::{report, rounds};
use crate::load::{number, one};
use crate::target;

const DEFAULT_MIB: usize = 2048;
const MAX_RATIO_TO_SSH: f64 = 1.5;
const MAX_GROWTH_MB: f64 = 64.0;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub async fn run(bench: &Bench) -> Result<()> {
    let from = Sshd::start().context("sshd isn't installed")?;
    let to = Sshd::start().context("sshd isn't installed")?;
    to.authorize(&from.at("key.pub"));
    let [key, known] = [from.key(), from.at("known_hosts")].map(|file| file.display().to_string());
    let [source, copy] = ["source", "copy"].map(|name| bench.data.path().join(name).display().to_string());
    let mib = number("SQUALL_BENCH_COPY_MIB", DEFAULT_MIB);
    write_source(Path::new(&source), mib)?;
    let (server, mut client) =
        bench.start_with(&[("SQUALL_SSH__KEY_FILE", &key), ("SQUALL_SSH__KNOWN_HOSTS", &known)]).await?;

    let address = |sshd: &Sshd| format!("{}@127.0.0.1:{}", sshd.user, sshd.port);
    let parameters =
        json!({"source_host": address(&from), "source": source, "hosts": address(&to), "destination": copy});
    let request = json!({"action": "core.copy", "parameters": parameters});
    let ssh = |sshd: &Sshd| {
        let options =
            format!("-F /dev/null -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile='{known}'");
        format!("ssh -q {options} -i '{key}' ssh://{}", address(sshd))
    };
    let pipeline = format!("{} \"cat '{source}'\" | {} \"cat >'{copy}'\"", ssh(&from), ssh(&to));

    // Resets the node's peak memory use, so that its startup doesn't count.
    std::fs::write(format!("/proc/{}/clear_refs", server.pid()), "5")?;
    let before = server.resident_mb();
    let mut times = Vec::new();
    for _ in 0..rounds() {
        let ours = one(&mut client, &request, POLL_INTERVAL).await?.as_secs_f64();
        check_and_remove(&source, &copy).await?;
        let began = Instant::now();
        ensure!(Command::new("sh").args(["-c", &pipeline]).status().await?.success(), "ssh has failed");
        times.push([ours, began.elapsed().as_secs_f64()]);
        check_and_remove(&source, &copy).await?;
    }
    let growth = server.peak_mb() - before;
    let ratio = report(&format!("a copy of {mib} MiB against a pipe of two ssh commands"), &times);
    println!("growth of the node's memory during these copies: {growth:.0} MB");
    target::require(
        ratio <= MAX_RATIO_TO_SSH,
        format!("the copy took more than {MAX_RATIO_TO_SSH} times as long as ssh"),
    )?;
    target::require(growth < MAX_GROWTH_MB, format!("the node's memory grew by {MAX_GROWTH_MB} MB or more"))?;
    Ok(())
}

/// Writes bytes that don't compress, and waits for the disk, so that no round pays for them.
fn write_source(path: &Path, mib: usize) -> Result<()> {
    let mut random = std::io::Read::take(File::open("/dev/urandom")?, (mib as u64) << 20);
    let mut file = File::create(path)?;
    std::io::copy(&mut random, &mut file)?;
    Ok(file.sync_all()?)
}

async fn check_and_remove(source: &str, copy: &str) -> Result<()> {
    ensure!(Command::new("cmp").args([source, copy]).status().await?.success(), "the copy differs");
    Ok(tokio::fs::remove_file(copy).await?)
}
