//! The state of each configured server, from the command `srvr`, which ZooKeeper allows by default.

use std::io;

use model::cluster::members::{Caveat, Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

const DEFAULT_PORT: u16 = 2181;
const MAX_ANSWER_BYTES: u64 = 4096;

/// Asks each of `servers`, which has the form of [`ZooKeeperOptions::servers`](crate::ZooKeeperOptions::servers).
pub async fn observe_members(servers: &str) -> MemberSet {
    let mut probes = JoinSet::new();
    for server in servers.split(',') {
        let has_port = server.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let address = if has_port { server.to_owned() } else { format!("{server}:{DEFAULT_PORT}") };
        probes.spawn(async move {
            let answer = timeout(PROBE_TIMEOUT, ask(&address)).await;
            (address, answer)
        });
    }
    let (is_alone, mut members) = (probes.len() == 1, Vec::new());
    for (address, answer) in probes.join_all().await {
        let fault = match answer {
            Err(_) => Some(MemberFault::timed_out()),
            Ok(Err(error)) => Some(MemberFault::unavailable(error)),
            Ok(Ok(text)) => match text.lines().find_map(|line| line.strip_prefix("Mode: ")) {
                Some("standalone") if is_alone => return MemberSet::with_majority(vec![Member::new(address, None)]),
                Some("leader" | "follower") => None,
                // An observer has no vote.
                Some("observer") => continue,
                None if !text.contains("not currently serving") => return MemberSet::hidden(Caveat::Undisclosed),
                _ => Some(MemberFault::Separate),
            },
        };
        members.push(Member::new(address, fault));
    }
    if members.is_empty() { MemberSet::hidden(Caveat::Undisclosed) } else { MemberSet::from_addresses(members) }
}

async fn ask(address: &str) -> io::Result<String> {
    let (mut stream, mut answer) = (TcpStream::connect(address).await?, String::new());
    stream.write_all(b"srvr").await?;
    stream.take(MAX_ANSWER_BYTES).read_to_string(&mut answer).await?;
    Ok(answer)
}
