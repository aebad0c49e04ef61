//! Registered hosts against plain addresses, and one host among many against one among few. The two sides take turns.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};
use test_support::sshd::Sshd;

use super::Bench;
use crate::client::Client;
use crate::load::one;
use crate::server::Server;
use crate::stats::Samples;
use crate::target;

const FLEET: usize = 200;
const FEW: usize = 10;
const MANY: usize = 10_000;
const FLEET_ROUNDS: usize = 5;
const SINGLE_ROUNDS: u64 = 100;
const MAX_RATIO_TO_PLAIN: f64 = 1.1;
const MAX_RATIO_TO_FEW: f64 = 1.2;

pub async fn run(bench: &Bench) -> Result<()> {
    let sshd = Sshd::listening("0.0.0.0").context("sshd isn't installed")?;
    let other =
        Bench { bin_dir: bench.bin_dir.clone(), data: tempfile::tempdir_in(bench.data.path())?, limits: bench.limits };
    let (mut few, mut many) = (start_node(bench, &sshd, FEW).await?, start_node(&other, &sshd, MANY).await?);
    let to_plain = against_plain(&sshd, &mut many.1).await?;
    let to_few = against_few([&mut few, &mut many]).await?;
    first_pages([&mut few, &mut many]).await?;
    target::require(
        to_plain <= MAX_RATIO_TO_PLAIN,
        format!("registered hosts took more than {MAX_RATIO_TO_PLAIN} times as long"),
    )?;
    target::require(
        to_few <= MAX_RATIO_TO_FEW,
        format!("a host among {MANY} cost more than {MAX_RATIO_TO_FEW} times as much"),
    )?;
    Ok(())
}

fn address(number: usize) -> String {
    format!("127.1.{}.{}", number / 250, 1 + number % 250)
}

fn command(hosts: &str) -> Value {
    json!({"action": "core.remote", "parameters": {"hosts": hosts, "cmd": "uname"}})
}

async fn start_node(bench: &Bench, sshd: &Sshd, hosts: usize) -> Result<(Server, Client)> {
    let [key, known] = [sshd.key(), sshd.at("known_hosts")].map(|file| file.display().to_string());
    let (server, mut client) =
        bench.start_with(&[("SQUALL_SSH__KEY_FILE", &key), ("SQUALL_SSH__KNOWN_HOSTS", &known)]).await?;
    let stored = client.post("/api/v1/ssh_keys", &json!({"name": "web"})).await?;
    std::fs::write(sshd.at("stored.pub"), format!("{}\n", stored["public_key"].as_str().context("no public key")?))?;
    sshd.authorize(&sshd.at("stored.pub"));
    for number in 0..hosts {
        let group = format!("rack{}", number / FLEET);
        let host =
            json!({"address": address(number), "port": sshd.port, "user": sshd.user, "groups": [group], "key": "web"});
        client.call(Method::PUT, &format!("/api/v1/hosts/web{number}"), host.to_string()).await?;
    }
    Ok((server, client))
}

async fn against_plain(sshd: &Sshd, client: &mut Client) -> Result<f64> {
    let plain =
        Vec::from_iter((0..FLEET).map(|number| format!("{}@{}:{}", sshd.user, address(number), sshd.port))).join(",");
    let mut sides = [(command(&plain), Samples::default()), (command("group:rack0"), Samples::default())];
    for _ in 0..FLEET_ROUNDS {
        for (request, times) in &mut sides {
            let before = sshd.commands();
            times.add(one(client, request, Duration::from_millis(50)).await?);
            ensure!(sshd.commands() - before >= FLEET, "some hosts were missed");
        }
    }
    let [plain, registered] = sides.map(|(_, mut times)| times.percentile(50.0).as_secs_f64());
    println!(
        "{FLEET} registered hosts against plain addresses: {:.2} times ({registered:.2} s against {plain:.2} s)",
        registered / plain
    );
    Ok(registered / plain)
}

/// Returns the larger of the ratios of time and of the node's CPU time.
async fn against_few(nodes: [&mut (Server, Client); 2]) -> Result<f64> {
    let mut sides = nodes.map(|(server, client)| (server.cpu_time(), server, client, Samples::default()));
    for _ in 0..SINGLE_ROUNDS {
        for (_, _, client, times) in &mut sides {
            times.add(one(client, &command("host:web1"), Duration::from_millis(10)).await?);
        }
    }
    let [few, many] = sides.map(|(before, server, _, mut times)| {
        (times.percentile(50.0).as_secs_f64(), server.cpu_millis_each(before, SINGLE_ROUNDS))
    });
    let (time, cpu) = (many.0 / few.0, many.1 / few.1);
    println!("one host among {MANY} against one among {FEW}: {time:.2} times the time, {cpu:.2} times the node's CPU");
    Ok(time.max(cpu))
}

/// Prints the median time of a first page that both nodes can fill.
async fn first_pages(mut nodes: [&mut (Server, Client); 2]) -> Result<()> {
    for list in ["hosts", "host_choices"] {
        let mut times = [Samples::default(), Samples::default()];
        for _ in 0..SINGLE_ROUNDS {
            for (node, times) in nodes.iter_mut().zip(&mut times) {
                let start = Instant::now();
                node.1.call(Method::GET, &format!("/api/v1/{list}?limit={FEW}"), "").await?;
                times.add(start.elapsed());
            }
        }
        let [few, many] = times.map(|mut times| times.percentile(50.0));
        println!("first page of {list}: {many:.1?} among {MANY} hosts, {few:.1?} among {FEW}");
    }
    Ok(())
}
