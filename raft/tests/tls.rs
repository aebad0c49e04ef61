//! Authentication of nodes, and certificates.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{Cluster, TEST_TIMEOUT, leader, wait_until_replicas_match};
use model::Secret;
use raft::{RaftError, RaftGroup, TlsFiles, admin, pki};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use test_support::until;
use tokio::io::AsyncReadExt;

async fn stop_all(groups: &[RaftGroup]) {
    futures::future::join_all(groups.iter().map(RaftGroup::shutdown)).await;
}

/// Waits until a client with these files can call each of three nodes.
async fn wait_until_nodes_accept(cluster: &Cluster, client: &TlsFiles) {
    let began = std::time::Instant::now();
    for node in 0..3 {
        while let Err(error) = admin::status(&cluster.address(node).to_string(), client).await {
            assert!(began.elapsed() < TEST_TIMEOUT, "{error}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_expired_and_misnamed_certificates_are_rejected() {
    let cluster = Cluster::new(4);
    let mut groups = Vec::new();
    for node in 0..3 {
        groups.push(cluster.start(node).await);
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    let address = cluster.address(0).to_string();

    // An authority with the same name as the cluster's.
    let foreign = tempfile::tempdir().unwrap();
    let ca = foreign.path().join("ca");
    pki::init_ca(&ca, "test").unwrap();
    pki::issue(&ca, foreign.path(), "n0", &[]).unwrap();
    let files = |ca: std::path::PathBuf| TlsFiles {
        ca,
        cert: foreign.path().join("n0.pem"),
        key: foreign.path().join("n0.key"),
    };
    let error = admin::status(&address, &files(ca.join("ca.pem"))).await.unwrap_err();
    println!("foreign, trusts its own: {error}");
    let error = admin::status(&address, &files(cluster.ca().join("ca.pem"))).await.unwrap_err();
    println!("foreign, trusts ours: {error}");

    // A certificate of the cluster's authority that has expired.
    let expired = cluster.expired("n3");
    let error = admin::status(&address, &expired).await.unwrap_err();
    println!("expired: {error}");

    // A node whose certificate has another name doesn't start.
    let mut options = cluster.options(3);
    options.cluster.as_mut().unwrap().tls = cluster.tls(1);
    let error = RaftGroup::open(options).await.err().unwrap();
    assert!(matches!(&error, RaftError::Certificate { .. }) && error.to_string().contains("'n1'"), "{error}");

    // A node with a certificate of the other authority can't join.
    let mut options = cluster.options(3);
    pki::issue(&ca, foreign.path(), "n3", &[]).unwrap();
    options.cluster.as_mut().unwrap().tls =
        TlsFiles { ca: ca.join("ca.pem"), cert: foreign.path().join("n3.pem"), key: foreign.path().join("n3.key") };
    let foreign_node = RaftGroup::open(options).await.unwrap();
    assert!(foreign_node.wait_ready(Duration::from_secs(2)).await.is_err());
    assert_eq!(groups[0].status().members.len(), 3);
    foreign_node.shutdown().await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_certificates_are_used_without_a_restart() {
    let cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    // First both authorities are trusted, then certificates of the new one are installed, without a restart.
    let second = cluster.root.join("ca2");
    pki::init_ca(&second, "test").unwrap();
    let both = std::fs::read_to_string(cluster.ca().join("ca.pem")).unwrap()
        + &std::fs::read_to_string(second.join("ca.pem")).unwrap();
    std::fs::write(cluster.ca().join("ca.pem"), both).unwrap();
    let client = tempfile::tempdir().unwrap();
    pki::issue(&second, client.path(), "n0", &[]).unwrap();
    let of_new = TlsFiles { cert: client.path().join("n0.pem"), key: client.path().join("n0.key"), ..cluster.tls(0) };
    wait_until_nodes_accept(&cluster, &of_new).await;
    for node in 0..3 {
        pki::issue(&second, &cluster.path(node), &Cluster::name(node), &[]).unwrap();
    }
    // A client that trusts only the new authority can connect once the nodes use it.
    let only_new = TlsFiles { ca: second.join("ca.pem"), ..cluster.tls(0) };
    wait_until_nodes_accept(&cluster, &only_new).await;
    wait_until_replicas_match(&groups).await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_joins_with_only_a_token() {
    let cluster = Cluster::new(4);
    let mut groups = Vec::new();
    for node in 0..3 {
        let mut options = cluster.options(node);
        options.cluster.as_mut().unwrap().ca_key = Some(cluster.ca().join("ca.key"));
        groups.push(RaftGroup::open(options).await.unwrap());
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    leader(&groups).await;
    let dir = cluster.path(3).join("fresh");
    let with = |token: String| {
        let mut options = cluster.options(3);
        let cluster = options.cluster.as_mut().unwrap();
        cluster.tls = TlsFiles { ca: dir.join("ca.pem"), cert: dir.join("n3.pem"), key: dir.join("n3.key") };
        cluster.join_token = Some(Secret::new(token));
        options
    };
    let token = pki::mint_token(&cluster.ca(), Duration::from_secs(60)).unwrap();
    let options = with(token.clone());
    assert!(!format!("{options:?}").contains(&token), "the token is shown");

    // Tokens of other clusters and expired ones are rejected, however often the node tries.
    let foreign = tempfile::tempdir().unwrap();
    pki::init_ca(foreign.path(), "test").unwrap();
    let forged = pki::mint_token(foreign.path(), Duration::from_secs(60)).unwrap();
    let expired = pki::mint_token(&cluster.ca(), Duration::from_secs(1)).unwrap();
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    for token in [forged, expired] {
        let opening = tokio::time::timeout(Duration::from_secs(2), RaftGroup::open(with(token))).await;
        assert!(opening.is_err() || opening.unwrap().is_err());
        assert!(!dir.join("n3.pem").exists());
    }

    let group = RaftGroup::open(options).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    assert_eq!(std::fs::read(dir.join("ca.pem")).unwrap(), std::fs::read(cluster.ca().join("ca.pem")).unwrap());
    groups.push(group);
    until("four members", TEST_TIMEOUT, async || groups[0].status().voters.len() == 4).await;
    stop_all(&groups).await;
}

/// Opens a connection without a certificate that sends nothing after the TLS handshake; returns how long it lasted.
async fn open_silent_connection(cluster: &Cluster) -> Duration {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(cluster.ca().join("ca.pem")).unwrap()).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let mut config = config.with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec()];
    let stream = tokio::net::TcpStream::connect(cluster.address(0)).await.unwrap();
    let name = "127.0.0.1".try_into().unwrap();
    let mut stream = tokio_rustls::TlsConnector::from(Arc::new(config)).connect(name, stream).await.unwrap();
    let began = std::time::Instant::now();
    let mut rest = Vec::new();
    let ended = tokio::time::timeout(TEST_TIMEOUT, stream.read_to_end(&mut rest)).await;
    assert!(ended.is_ok(), "a silent connection is kept");
    began.elapsed()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_unauthenticated_connections_are_limited() {
    let cluster = Cluster::new(1);
    let mut options = cluster.options(0);
    let alone = options.cluster.as_mut().unwrap();
    alone.ca_key = Some(cluster.ca().join("ca.key"));
    alone.bootstrap_expect = 1;
    let group = RaftGroup::open(options).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    let lasted = futures::future::join_all((0..40).map(|_| open_silent_connection(&cluster))).await;
    let waited = lasted.iter().filter(|lasted| **lasted > Duration::from_secs(3)).count();
    assert!((1..=16).contains(&waited), "{waited} of them had a place");
    group.shutdown().await;
}
