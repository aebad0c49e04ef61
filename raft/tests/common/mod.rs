//! A cluster of nodes in this process, with real sockets, TLS and files.
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use raft::{ClusterOptions, Options, RaftError, RaftGroup, Status, TlsFiles, pki};
use test_support::eventually;

/// Long enough for repeated elections on busy cores.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A free port below the ephemeral range. There, clients of a dead node can't connect to themselves and occupy the
/// port.
pub fn port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let base = 18_000 + u16::try_from(std::process::id() % 1_200).unwrap() * 10;
    for _ in 0..2_000 {
        let port = base.wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed));
        if port < 32_000 && std::net::TcpListener::bind(("127.0.0.1", port)).is_ok() {
            return port;
        }
    }
    panic!("no free port")
}

/// Directory of a cluster: `ca/`, and a directory for each node.
pub struct Cluster {
    pub root: PathBuf,
    pub ports: Vec<u16>,
    /// Long enough for repeated elections.
    pub request_timeout: Duration,
    _dir: Option<tempfile::TempDir>,
}

impl Cluster {
    pub fn new(nodes: usize) -> Self {
        let dir = tempfile::tempdir().unwrap();
        pki::init_ca(&dir.path().join("ca"), "test").unwrap();
        let ports = (0..nodes).map(|_| port()).collect();
        let mut cluster = Self::existing(dir.path().to_owned(), ports);
        cluster._dir = Some(dir);
        for node in 0..nodes {
            cluster.issue(node);
        }
        cluster
    }

    /// A cluster that another process has created.
    pub fn existing(root: PathBuf, ports: Vec<u16>) -> Self {
        Self { root, ports, request_timeout: Duration::from_secs(25), _dir: None }
    }

    pub fn name(node: usize) -> String {
        format!("n{node}")
    }

    pub fn path(&self, node: usize) -> PathBuf {
        self.root.join(Self::name(node))
    }

    pub fn ca(&self) -> PathBuf {
        self.root.join("ca")
    }

    pub fn issue(&self, node: usize) {
        pki::issue(&self.ca(), &self.path(node), &Self::name(node), &["127.0.0.1".to_owned()]).unwrap();
    }

    pub fn tls(&self, node: usize) -> TlsFiles {
        let (dir, name) = (self.path(node), Self::name(node));
        TlsFiles {
            ca: self.ca().join("ca.pem"),
            cert: dir.join(format!("{name}.pem")),
            key: dir.join(format!("{name}.key")),
        }
    }

    pub fn address(&self, node: usize) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.ports[node]))
    }

    pub fn options(&self, node: usize) -> Options {
        let seeds = self.ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let listen = self.address(node);
        let cluster = ClusterOptions::new(listen, listen.to_string(), self.tls(node), seeds);
        Options {
            // Slower than the defaults, for debug builds on shared cores.
            heartbeat: Duration::from_millis(150),
            election_min: Duration::from_millis(500),
            election_max: Duration::from_millis(1_000),
            lease: Duration::from_secs(3),
            session_ttl: Duration::from_secs(4),
            request_timeout: self.request_timeout,
            cluster: Some(cluster),
            ..Options::new(self.path(node).join("raft"), Self::name(node))
        }
    }

    pub async fn start(&self, node: usize) -> RaftGroup {
        RaftGroup::open(self.options(node)).await.unwrap()
    }

    /// Starts all nodes and waits until each has a session.
    pub async fn start_all(&self) -> Vec<RaftGroup> {
        let groups = futures::future::join_all((0..self.ports.len()).map(|node| self.start(node))).await;
        for group in &groups {
            group.wait_ready(TEST_TIMEOUT).await.unwrap();
        }
        groups
    }

    /// Changes the ports of all nodes.
    pub fn move_all(&mut self) {
        self.ports = self.ports.iter().map(|_| port()).collect();
    }

    pub fn knows(&self, address: &str) -> bool {
        self.ports.iter().any(|port| address == format!("127.0.0.1:{port}"))
    }

    /// Returns a certificate of the cluster's authority that has expired.
    pub fn expired(&self, name: &str) -> TlsFiles {
        let pem = |file: &str| std::fs::read_to_string(self.ca().join(file)).unwrap();
        let authority = rcgen::KeyPair::from_pem(&pem("ca.key")).unwrap();
        let issuer = rcgen::Issuer::from_ca_cert_pem(&pem("ca.pem"), authority).unwrap();
        let key = rcgen::KeyPair::generate().unwrap();
        let mut params = rcgen::CertificateParams::default();
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        params.not_before = rcgen::date_time_ymd(2020, 1, 1);
        params.not_after = rcgen::date_time_ymd(2021, 1, 1);
        let certificate = params.signed_by(&key, &issuer).unwrap();
        let dir = self.root.join("expired");
        std::fs::create_dir_all(&dir).unwrap();
        let (cert, key_file) = (dir.join("old.pem"), dir.join("old.key"));
        std::fs::write(&cert, certificate.pem()).unwrap();
        std::fs::write(&key_file, key.serialize_pem()).unwrap();
        TlsFiles { ca: self.ca().join("ca.pem"), cert, key: key_file }
    }

    pub fn wipe_disk(&self, node: usize) {
        std::fs::remove_dir_all(self.path(node).join("raft")).unwrap();
    }
}

/// Sets a text that all nodes share.
pub async fn write(group: &RaftGroup, text: &str) -> Result<(), RaftError> {
    let mut known = group.agree("text", Vec::new()).await?;
    while known != text.as_bytes() {
        known = group.replace_agreed("text", known, text.as_bytes().to_vec()).await?;
    }
    Ok(())
}

/// Returns that text as the node knows it.
pub fn read(group: &RaftGroup) -> Option<String> {
    group.agreed("text").map(|text| String::from_utf8(text).unwrap())
}

fn digits(number: u64) -> Vec<u8> {
    number.to_string().into_bytes()
}

fn parse(digits: Vec<u8>) -> u64 {
    String::from_utf8(digits).unwrap().parse().unwrap()
}

/// Returns the number to which an agreed value was counted, as far as the node knows it; 0 if there is none.
pub fn counted(group: &RaftGroup, name: &str) -> u64 {
    group.agreed(name).map_or(0, parse)
}

/// Counts an agreed value from 0 to `last`. Each step is an entry of the log.
pub async fn count(group: &RaftGroup, name: &str, last: u64) {
    group.agree(name, digits(0)).await.unwrap();
    for number in 1..=last {
        assert_eq!(parse(group.replace_agreed(name, digits(number - 1), digits(number)).await.unwrap()), number);
    }
}

/// Counts an agreed value up forever, and passes every number that the group has acknowledged to `on_ack`. Each number
/// replaces the one before. So if the group has the last one, it has lost none.
pub async fn count_up(group: RaftGroup, name: String, pause: Duration, on_ack: impl Fn(u64)) {
    let mut last = None;
    loop {
        let answer = match last {
            None => group.agree(&name, digits(0)).await,
            Some(last) => group.replace_agreed(&name, digits(last), digits(last + 1)).await,
        };
        if let Ok(value) = answer {
            let number = parse(value);
            if last.is_some() {
                on_ack(number);
            }
            last = Some(number);
        }
        tokio::time::sleep(pause).await;
    }
}

/// Waits for the leader; returns its index.
pub async fn leader(groups: &[RaftGroup]) -> usize {
    eventually("a leader", || async { groups.iter().position(|group| group.status().is_leader) }).await
}

/// Waits until a node's status matches the condition.
pub async fn status(group: &RaftGroup, what: &str, fits: impl Fn(&Status) -> bool) -> Status {
    let began = Instant::now();
    loop {
        let status = group.status();
        if fits(&status) {
            return status;
        }
        assert!(began.elapsed() < TEST_TIMEOUT, "in vain: {what}: {status:#?}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Waits until all nodes have applied the same entries, and compares their states.
pub async fn wait_until_replicas_match(groups: &[RaftGroup]) {
    let began = Instant::now();
    loop {
        let all: Vec<Status> = groups.iter().map(RaftGroup::status).collect();
        if all.iter().all(|status| status.applied == all[0].applied && status.applied.is_some()) {
            assert!(all.iter().all(|status| status.state_hash == all[0].state_hash), "replicas differ");
            return;
        }
        assert!(
            began.elapsed() < TEST_TIMEOUT,
            "the nodes don't settle: {:?}",
            all.iter().map(|s| s.applied).collect::<Vec<_>>()
        );
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
