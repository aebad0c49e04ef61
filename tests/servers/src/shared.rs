//! The servers that all tests of a run share.

use std::fs;
use std::path::Path;

use anyhow::Result;

use crate::{MongoShards, Postgres, Rabbit, Redis, ZooKeeper, sweep};

/// Environment variables with the servers' addresses.
pub const MONGODB: &str = "SQUALL_TEST_MONGODB";
pub const RABBITMQ: &str = "SQUALL_TEST_RABBITMQ";
pub const POSTGRES: &str = "SQUALL_TEST_POSTGRES";
pub const REDIS: &str = "SQUALL_TEST_REDIS";
pub const ZOOKEEPER: &str = "SQUALL_TEST_ZOOKEEPER";

/// Variable with a directory in which a server is started when a test first asks for it.
const ON_DEMAND: &str = "SQUALL_TEST_SERVERS_ON_DEMAND";

/// Returns the address of a shared server. Without one, prints a note, and the test is skipped.
pub fn address(variable: &str) -> Option<String> {
    let found = std::env::var(variable).ok().filter(|value| !value.is_empty());
    if let (None, Some(dir)) = (&found, std::env::var_os(ON_DEMAND)) {
        return Some(start_once(dir.as_ref(), variable).unwrap_or_else(|error| panic!("{variable}: {error:#}")));
    }
    if found.is_none() {
        reference::skip(reference::Missing::SharedServers);
    }
    found
}

/// Each test is a process, so the first one holds a lock on a file until that has the address.
fn start_once(dir: &Path, variable: &str) -> Result<String> {
    let name = variable.rsplit('_').next().unwrap_or_default().to_lowercase();
    fs::create_dir_all(dir)?;
    let path = dir.join(format!("{name}.address"));
    let lock = fs::File::options().create(true).append(true).open(&path)?;
    lock.lock()?;
    if lock.metadata()?.len() == 0 {
        let started = up(&dir.join(format!("shared-{name}")), &[name], 1, 0)?;
        fs::write(&path, String::from_iter(started.into_iter().map(|(_, address)| address)))?;
    }
    Ok(fs::read_to_string(&path)?)
}

/// Starts the named servers and leaves them running. Returns the variables with their addresses.
pub fn up(
    dir: &Path,
    which: &[String],
    mongo_members: usize,
    mongo_shards: usize,
) -> Result<Vec<(&'static str, String)>> {
    sweep(dir)?;
    let _ = fs::remove_dir_all(dir);
    fs::create_dir_all(dir)?;
    let dir = fs::canonicalize(dir)?;
    let wanted = |name: &str| which.is_empty() || which.iter().any(|one| one == name);
    // The servers start side by side, because each start mostly waits.
    std::thread::scope(|scope| {
        let mut starts = Vec::new();
        if wanted("mongodb") {
            starts.push(scope.spawn(|| -> Result<_> {
                let (mut set, mut shards) =
                    MongoShards::start(&dir.join("mongodb"), mongo_shards, mongo_members, "127.0.0.1")?;
                set.keep();
                shards.iter_mut().flat_map(MongoShards::servers).for_each(|server| server.process.keep());
                Ok((MONGODB, shards.as_ref().map_or_else(|| set.uri(), MongoShards::uri)))
            }));
        }
        if wanted("rabbitmq") {
            starts.push(scope.spawn(|| {
                let mut broker = Rabbit::start_new(&dir.join("rabbitmq"), "127.0.0.1")?;
                broker.process.keep();
                Ok((RABBITMQ, broker.url()))
            }));
        }
        if wanted("postgres") {
            starts.push(scope.spawn(|| {
                let mut server = Postgres::start_new(&dir.join("postgres"), "127.0.0.1")?;
                server.process.keep();
                Ok((POSTGRES, server.url()))
            }));
        }
        if wanted("redis") {
            starts.push(scope.spawn(|| {
                let mut server = Redis::start_new(&dir.join("redis"), "127.0.0.1")?;
                server.process.keep();
                Ok((REDIS, server.address()))
            }));
        }
        if wanted("zookeeper") {
            starts.push(scope.spawn(|| {
                let mut server = ZooKeeper::start_new(&dir.join("zookeeper"), "127.0.0.1")?;
                server.process.keep();
                Ok((ZOOKEEPER, server.address()))
            }));
        }
        starts
            .into_iter()
            .map(|start| start.join().unwrap_or_else(|_| Err(anyhow::anyhow!("a server's start panicked"))))
            .collect()
    })
}
