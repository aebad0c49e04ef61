//! The servers start, stop, return at the same address, and leave nothing behind.

use std::net::TcpStream;
use std::process::Command;

use servers::{Mongo, Postgres, Rabbit, Redis, ReplicaSet, ZooKeeper, free_ports, shared};

fn can_start(variable: &str) -> bool {
    shared::address(variable).is_some()
}

/// The test starts itself as the other process. Without reservations, about 16 of that one's ports would be this one's.
#[test]
fn another_process_does_not_choose_a_reserved_port() {
    const RESERVED: &str = "RESERVED_PORTS";
    if let Ok(reserved) = std::env::var(RESERVED) {
        let reserved: Vec<u16> = serde_json::from_str(&reserved).unwrap();
        assert_eq!(free_ports::<5000>().iter().find(|port| reserved.contains(port)), None);
        return;
    }
    let other = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "another_process_does_not_choose_a_reserved_port"])
        .env(RESERVED, format!("{:?}", free_ports::<64>()))
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&other.stdout);
    assert!(report.contains("ok. 1 passed"), "{report}");
}

#[test]
fn a_replica_set_elects_another_primary() {
    if !can_start(shared::MONGODB) {
        return;
    }
    let mut set = ReplicaSet::private(3).unwrap();
    let first = set.wait_for_primary().unwrap();
    set.members[first].process.kill().unwrap();
    let second = set.wait_for_primary().unwrap();
    assert_ne!(first, second);
    set.members[first].start().unwrap();
    assert!(set.members.iter().all(|member: &Mongo| member.process.pid().is_some()));
}

#[test]
fn a_killed_server_comes_back_under_its_address() {
    if !can_start(shared::POSTGRES) {
        return;
    }
    let mut redis = Redis::private().unwrap();
    let address = redis.address();
    assert_eq!(redis.command("SET a 1").unwrap(), "+OK");
    redis.process.kill().unwrap();
    redis.start().unwrap();
    assert_eq!(redis.address(), address);
    assert_eq!(redis.command("GET a").unwrap(), "$-1", "it keeps nothing");

    let mut postgres = Postgres::private().unwrap();
    let (url, dir) = (postgres.url(), postgres.process.dir().to_owned());
    postgres.stop_fast().unwrap();
    postgres.start().unwrap();
    assert_eq!(postgres.url(), url);
    drop(postgres);
    assert!(!dir.exists());

    let mut zookeeper = ZooKeeper::private().unwrap();
    zookeeper.process.pause().unwrap();
    zookeeper.start().unwrap();
    zookeeper.process.kill().unwrap();
    zookeeper.start().unwrap();
}

/// Returns the state of each of these processes that hasn't ended, as `ps` abbreviates it.
fn states(processes: &str) -> String {
    let listed = Command::new("ps").args(["-o", "state=", "-p", processes]).output().unwrap();
    String::from_utf8(listed.stdout).unwrap().replace(['\n', 'Z'], "")
}

/// Each child of PostgreSQL has a session of its own, and serves its connection without the parent.
#[test]
fn faults_reach_all_processes_of_postgresql() {
    if !can_start(shared::POSTGRES) {
        return;
    }
    let mut postgres = Postgres::private().unwrap();
    let children = "SELECT string_agg(pid::text, ',') FROM pg_stat_activity WHERE backend_type LIKE '%writer'";
    let children = postgres.query(children).unwrap().trim().to_owned();
    postgres.process.pause().unwrap();
    assert!(states(&children).starts_with('T') && states(&children).chars().all(|state| state == 'T'));
    postgres.start().unwrap();
    assert!(!states(&children).contains('T'));
    postgres.process.pause().unwrap();
    postgres.process.kill().unwrap();
    assert_eq!(states(&children), "");
    postgres.start().unwrap();
}

#[test]
fn a_killed_broker_starts_again() {
    if !can_start(shared::RABBITMQ) {
        return;
    }
    let mut broker = Rabbit::private().unwrap();
    assert!(broker.ctl(&["list_connections"]).is_ok());
    broker.process.kill().unwrap();
    broker.start().unwrap();
    assert!(broker.ctl(&["list_connections"]).is_ok());
    for port in broker.ports() {
        assert!(TcpStream::connect(("127.0.0.1", port)).is_ok());
        assert!(TcpStream::connect(("127.0.0.2", port)).is_err(), "{port} is open on all addresses");
    }
}

#[test]
fn sweep_ends_a_server_that_has_changed_its_title() {
    if !can_start(shared::REDIS) {
        return;
    }
    let redis = Redis::private().unwrap();
    assert_eq!(redis.command("PING").unwrap(), "+PONG");
    servers::sweep(redis.process.dir()).unwrap();
    assert!(redis.command("PING").is_err());
}
