//! A group of several nodes.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use crate::common::{Cluster, TEST_TIMEOUT, count, leader, read, status, wait_until_replicas_match, write};
use model::Duty;
use raft::{Options, RaftError, RaftGroup, admin};
use test_support::{eventually, quick_or_full, until};

async fn stop_all(groups: &[RaftGroup]) {
    futures::future::join_all(groups.iter().map(RaftGroup::shutdown)).await;
}

/// Waits until all nodes can read commands that refuse certificates.
async fn wait_for_version_4(groups: &[RaftGroup]) {
    until("version 4", TEST_TIMEOUT, async || groups.iter().all(|group| group.agreed_version() >= 4)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_nodes_elect_replicate_and_forward() {
    let cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    let first = leader(&groups).await;
    // Writes through any node, leader or not, are visible on that node at once.
    for (number, group) in groups.iter().enumerate() {
        let text = format!("text-{number}");
        write(group, &text).await.unwrap();
        assert_eq!(read(group), Some(text), "its own write is not seen");
    }
    // The newest duties have no holder until the members have agreed on a version that knows them.
    eventually("all duties are held", || async {
        let duties = groups[first].status().duties;
        let is_held = |duty: &Duty| duties.iter().any(|held| held.duty == *duty && held.holder.is_some());
        Duty::ALL.iter().all(is_held).then_some(())
    })
    .await;
    wait_until_replicas_match(&groups).await;
    for group in &groups {
        let status = group.status();
        let mut voters = status.voters.clone();
        voters.sort();
        assert_eq!(voters, ["n0", "n1", "n2"]);
        assert!(status.members.iter().all(|member| member.voter && member.address.is_some()));
        assert!(status.members.iter().all(|member| member.reads == raft::SupportedVersions::current().into()));
    }
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removal_of_a_dead_leader_waits_for_the_election() {
    let cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    let dead = leader(&groups).await;
    let (asked, name) = ((dead + 1) % 3, Cluster::name(dead));
    // The leader can't hand over, and the others can't elect one.
    for group in &groups {
        (0..3).for_each(|node| group.block_peer(&Cluster::name(node), true));
    }
    groups[dead].shutdown().await;
    for group in &groups {
        (0..3).for_each(|node| group.block_peer(&Cluster::name(node), false));
    }
    admin::remove(&cluster.address(asked).to_string(), &cluster.tls(asked), &name).await.unwrap();
    status(&groups[asked], "it is removed", |status| status.members.iter().all(|member| member.name != name)).await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_node_returns_and_leadership_is_transferred() {
    let cluster = Cluster::new(3);
    let mut groups = cluster.start_all().await;
    let mut quickest = Duration::MAX;
    for round in 0..3 {
        // Stops the leader twice, and a follower once.
        let leads = round != 1;
        let gone = (leader(&groups).await + usize::from(!leads)) % 3;
        let stopped = groups.remove(gone);
        let id = stopped.status().node_id;
        let began = Instant::now();
        stopped.shutdown().await;
        let down = began.elapsed();
        write(&groups[0], &format!("without-{round}")).await.unwrap();
        let served = began.elapsed();
        println!("stopped in {down:?}, served after {served:?}");
        if leads {
            quickest = quickest.min(served);
        }
        let back = cluster.start(gone).await;
        back.wait_ready(TEST_TIMEOUT).await.unwrap();
        assert_eq!(back.status().node_id, id);
        groups.insert(gone, back);
        wait_until_replicas_match(&groups).await;
    }
    // A slow disk may delay one of the transfers.
    assert!(quickest < Duration::from_secs(2), "elections instead of hand-overs");
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_is_transferred_to_the_given_node() {
    let cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    for round in 0..3 {
        let to = (leader(&groups).await + 1) % 3;
        // Requests the transfer from a node that doesn't lead, by the protocol for operators.
        let (asked, tls, name) = (cluster.address((to + 1) % 3).to_string(), cluster.tls(0), Cluster::name(to));
        let began = Instant::now();
        let sent = async {
            // Repeated if there was an election in between.
            while let Err(error) = admin::transfer(&asked, &tls, Some(&name)).await {
                assert!(began.elapsed() < TEST_TIMEOUT, "{error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        };
        // The next leader always lacks some entries at first.
        let written = async {
            for number in 0..u32::MAX {
                write(&groups[to], &format!("{round}-{number}")).await.unwrap();
            }
        };
        tokio::select! {
            () = sent => {}
            () = written => {}
        }
        let arrived = eventually("the new leader", || async { groups[to].status().is_leader.then_some(to) }).await;
        assert_eq!(arrived, to, "round {round}");
    }
    let seen = admin::status(&cluster.address(1).to_string(), &cluster.tls(2)).await.unwrap();
    assert_eq!((seen.node_name.as_str(), seen.members.len()), ("n1", 3));
    // A transfer can time out on a busy machine.
    let mut successors = Vec::new();
    for group in groups.iter().cycle().take(12) {
        successors.extend(group.transfer_leader(None).await);
    }
    assert!(!successors.is_empty());
    assert!(successors.iter().all(|name| ["n0", "n1", "n2"].contains(&name.as_str())), "{successors:?}");
    assert_eq!(groups[0].transfer_leader(Some("nobody")).await.unwrap_err().to_string(), "'nobody' is not a member");
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_nodes_become_voters_up_to_the_limit() {
    let cluster = Cluster::new(5);
    let limited = |node| {
        let mut options = cluster.options(node);
        options.cluster.as_mut().unwrap().max_voters = 4;
        options
    };
    let mut groups = Vec::new();
    for node in 0..3 {
        groups.push(RaftGroup::open(limited(node)).await.unwrap());
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    write(&groups[1], "early").await.unwrap();
    // The fourth node should vote, the fifth shouldn't.
    groups.push(RaftGroup::open(limited(3)).await.unwrap());
    let mut follower = limited(4);
    follower.cluster.as_mut().unwrap().voter = false;
    groups.push(RaftGroup::open(follower).await.unwrap());
    for group in &groups[3..] {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    status(&groups[4], "four voters", |status| status.voters.len() == 4 && status.members.len() == 5).await;
    assert!(!groups[4].status().voters.contains(&"n4".to_owned()));
    // A learner does everything else: it forwards proposals, has a session, and sees its own writes.
    assert_eq!(read(&groups[4]).as_deref(), Some("early"));
    write(&groups[4], "late").await.unwrap();
    assert_eq!(read(&groups[4]).as_deref(), Some("late"));
    wait_until_replicas_match(&groups).await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_without_its_disk_returns_with_new_id() {
    let cluster = Cluster::new(3);
    let mut groups = cluster.start_all().await;
    write(&groups[0], "kept").await.unwrap();
    let lost = (leader(&groups).await + 1) % 3;
    let former = groups[lost].status().node_id;
    groups.remove(lost).shutdown().await;
    cluster.wipe_disk(lost);
    let back = cluster.start(lost).await;
    back.wait_ready(TEST_TIMEOUT).await.unwrap();
    // At first the node still sees old memberships.
    let replaced = |status: &raft::Status| {
        status.voters.len() == 3 && status.members.len() == 3 && status.members.iter().all(|member| member.id != former)
    };
    let now = status(&back, "a voter again", replaced).await;
    assert_ne!(now.node_id, former);
    assert_eq!(read(&back).as_deref(), Some("kept"));
    groups.insert(lost, back);
    wait_until_replicas_match(&groups).await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_node_loses_its_leases_and_cannot_return() {
    let cluster = Cluster::new(3);
    let mut groups = cluster.start_all().await;
    wait_for_version_4(&groups).await;
    // Certificates of the second in which their node is removed stay valid.
    let issued = SystemTime::now();
    eventually("a second has passed", || async { (issued.elapsed().ok()? >= Duration::from_secs(1)).then_some(()) })
        .await;
    let gone = leader(&groups).await;
    let name = Cluster::name(gone);
    // The leader itself is removed, by a call to another node.
    groups[(gone + 1) % 3].remove_node(&name).await.unwrap();
    let removed = groups.remove(gone);
    until("the node knows", TEST_TIMEOUT, async || matches!(removed.health_check(), Err(RaftError::Removed))).await;
    assert!(removed.session().borrow().is_none());
    assert!(Duty::ALL.iter().all(|duty| removed.duty(*duty).borrow().is_none()));
    let refused = write(&removed, "x").await;
    assert!(matches!(refused, Err(RaftError::Removed | RaftError::NotLeader { .. })), "{refused:?}");
    let left =
        status(&groups[0], "two members", |status| status.members.len() == 2 && status.sessions.len() == 2).await;
    assert!(!left.voters.contains(&name));
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    write(&groups[0], "goes on").await.unwrap();
    removed.shutdown().await;

    // After a restart the node finds out by itself, and causes no elections. The others may have an election of their
    // own meanwhile, but not every time.
    let mut is_calm = false;
    for _ in 0..5 {
        let term = groups[0].status().term;
        let again = cluster.start(gone).await;
        until("the node knows again", TEST_TIMEOUT, async || matches!(again.health_check(), Err(RaftError::Removed)))
            .await;
        is_calm = groups[0].status().term == term;
        again.shutdown().await;
        if is_calm {
            break;
        }
    }
    assert!(is_calm, "a removed node brings elections about");

    // With an empty directory it joins as a new node, but not with its former certificate.
    cluster.wipe_disk(gone);
    let fresh = cluster.start(gone).await;
    assert!(fresh.wait_ready(Duration::from_secs(2)).await.is_err());
    assert_eq!(groups[0].status().members.len(), 2);
    cluster.issue(gone);
    fresh.wait_ready(TEST_TIMEOUT).await.unwrap();
    groups.push(fresh);
    wait_until_replicas_match(&groups).await;
    let error = groups[0].remove_node("nobody").await.unwrap_err();
    assert!(error.to_string().contains("not a member"), "{error}");
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replacement_stays_when_former_node_is_removed() {
    let cluster = Cluster::new(3);
    // The former session must still be live when the replacement starts.
    let lasting = |node| Options { session_ttl: Duration::from_secs(20), ..cluster.options(node) };
    let mut groups = futures::future::join_all((0..3).map(|node| RaftGroup::open(lasting(node)))).await;
    let mut groups: Vec<RaftGroup> = groups.drain(..).map(Result::unwrap).collect();
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    wait_for_version_4(&groups).await;
    let lost = (leader(&groups).await + 1) % 3;
    let name = Cluster::name(lost);
    let former = groups.remove(lost);
    let id = former.status().node_id;
    for group in &groups {
        group.block_peer(&name, true);
    }
    former.shutdown().await;
    for group in &groups {
        group.block_peer(&name, false);
    }
    cluster.wipe_disk(lost);
    let successor = RaftGroup::open(lasting(lost)).await.unwrap();
    assert!(groups[0].status().members.iter().any(|member| member.id == id), "too late: it was replaced");
    groups[0].remove_node(&name).await.unwrap();
    // The certificate was that of the removed node, too.
    cluster.issue(lost);
    successor.wait_ready(TEST_TIMEOUT).await.unwrap();
    successor.health_check().unwrap();
    groups.push(successor);
    wait_until_replicas_match(&groups).await;
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_find_each_other_after_all_have_moved() {
    let mut cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    write(&groups[0], "before").await.unwrap();
    stop_all(&groups).await;
    cluster.move_all();
    let groups = cluster.start_all().await;
    let known = |status: &raft::Status| {
        status.members.iter().all(|member| member.address.as_deref().is_some_and(|address| cluster.knows(address)))
    };
    for group in &groups {
        status(group, "new addresses", known).await;
    }
    assert_eq!(read(&groups[2]).as_deref(), Some("before"));
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn minority_commits_nothing_and_catches_up_later() {
    let cluster = Cluster::new(3);
    let groups = cluster.start_all().await;
    let alone = leader(&groups).await;
    let others: Vec<usize> = (0..3).filter(|node| *node != alone).collect();
    for other in &others {
        groups[alone].block_peer(&Cluster::name(*other), true);
        groups[*other].block_peer(&Cluster::name(alone), true);
    }
    let cut = Instant::now();
    let hopeless = tokio::time::timeout(Duration::from_secs(5), write(&groups[alone], "minority"));
    let (hopeless, ()) = tokio::join!(hopeless, async {
        write(&groups[others[0]], "majority").await.unwrap();
        println!("the majority serves after {:?}", cut.elapsed());
    });
    assert!(!matches!(hopeless, Ok(Ok(_))), "a minority committed");
    until("the minority's rights end", TEST_TIMEOUT, async || groups[alone].session().borrow().is_none()).await;
    assert_eq!(read(&groups[alone]), None);
    for other in &others {
        groups[alone].block_peer(&Cluster::name(*other), false);
        groups[*other].block_peer(&Cluster::name(alone), false);
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    wait_until_replicas_match(&groups).await;
    assert_eq!(read(&groups[alone]).as_deref(), Some("majority"));
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_that_rejects_connections_is_replaced_without_a_random_wait() {
    let cluster = Cluster::new(3);
    let (election_min, election_max) = (Duration::from_secs(4), Duration::from_secs(5));
    let slow = |node| Options { election_min, election_max, ..cluster.options(node) };
    let mut groups = Vec::new();
    for node in 0..3 {
        groups.push(RaftGroup::open(slow(node)).await.unwrap());
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    let lost = leader(&groups).await;
    let others: Vec<usize> = (0..3).filter(|node| *node != lost).collect();
    let cut = Instant::now();
    for other in &others {
        groups[lost].block_peer(&Cluster::name(*other), true);
        groups[*other].block_peer(&Cluster::name(lost), true);
    }
    let is_replaced = || others.iter().any(|other| groups[*other].status().is_leader);
    until("another leader", TEST_TIMEOUT, async || is_replaced()).await;
    // The last heartbeat may have been a moment before.
    let shortest_random_wait = election_max + election_min - Duration::from_millis(500);
    assert!(cut.elapsed() < shortest_random_wait, "after {:?}", cut.elapsed());
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_whose_heartbeats_are_answered_late_is_replaced() {
    let cluster = Cluster::new(3);
    let relays = (0..3).map(|node| servers::Relay::start(cluster.address(node).to_string()));
    let relays = futures::future::try_join_all(relays).await.unwrap();
    let peers: Vec<String> = relays.iter().map(|relay| relay.address.to_string()).collect();
    let mut groups = Vec::new();
    for (node, advertise) in peers.iter().enumerate() {
        let relayed = raft::ClusterOptions::new(cluster.address(node), advertise, cluster.tls(node), peers.clone());
        groups.push(RaftGroup::open(Options { cluster: Some(relayed), ..cluster.options(node) }).await.unwrap());
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    let slow = leader(&groups).await;
    // Too late for heartbeats, but in time for votes.
    for relay in &relays {
        relay.set_delay(cluster.options(0).heartbeat * 4 / 3);
    }
    let successor = || (0..3).find(|node| *node != slow && groups[*node].status().is_leader);
    let successor = eventually("another leader", || async { successor() }).await;
    for relay in &relays {
        relay.set_delay(Duration::ZERO);
    }
    write(&groups[successor], "replaced").await.unwrap();
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_far_behind_gets_a_snapshot() {
    let cluster = Cluster::new(3);
    let small = |node| Options { snapshot_after: 100, keep_entries: 10, ..cluster.options(node) };
    let mut groups = Vec::new();
    for node in 0..3 {
        groups.push(RaftGroup::open(small(node)).await.unwrap());
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    let behind = (leader(&groups).await + 1) % 3;
    groups.remove(behind).shutdown().await;
    let began = Instant::now();
    let writer = &groups[0];
    let counts = (0..16).map(|number| async move { count(writer, &format!("c{number}"), 40).await });
    futures::future::join_all(counts).await;
    println!("656 writes in {:?}", began.elapsed());
    let purged = eventually("a purge", || async { groups[0].status().purged.filter(|purged| *purged > 300) }).await;
    let back = RaftGroup::open(small(behind)).await.unwrap();
    back.wait_ready(TEST_TIMEOUT).await.unwrap();
    let caught_up = status(&back, "the snapshot", |status| status.applied.is_some_and(|at| at > purged)).await;
    // The node has far more than before, and the leader may have kept fewer entries than it lacked.
    assert!(caught_up.snapshot.is_some_and(|at| at > 300), "{caught_up:?}");
    groups.insert(behind, back);
    wait_until_replicas_match(&groups).await;
    let hashes: Vec<_> = groups.iter().map(|group| group.status().past_hashes).collect();
    // The node that got a snapshot has only later hashes.
    assert!(hashes.iter().any(|hashes| hashes.len() > 3));
    for other in &hashes[1..] {
        let differs = other.iter().find(|(index, hash)| hashes[0].iter().any(|(at, one)| at == index && one != hash));
        assert_eq!(differs, None, "replicas differ");
    }
    stop_all(&groups).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn single_node_is_extended_to_a_cluster() {
    let cluster = Cluster::new(3);
    let alone = Options { cluster: None, ..cluster.options(0) };
    let group = RaftGroup::open(alone).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    write(&group, "from before").await.unwrap();
    let id = group.cluster_id().to_owned();
    group.shutdown().await;
    let mut groups = vec![cluster.start(0).await];
    groups[0].wait_ready(TEST_TIMEOUT).await.unwrap();
    for node in 1..3 {
        groups.push(cluster.start(node).await);
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
        assert_eq!(group.cluster_id(), id);
        status(group, "three voters", |status| status.voters.len() == 3).await;
    }
    assert_eq!(read(&groups[2]).as_deref(), Some("from before"));
    wait_until_replicas_match(&groups).await;
    stop_all(&groups).await;
}

/// Frequent status calls neither fail nor delay writes.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn status_is_available_under_load() {
    let cluster = Cluster::new(3);
    let mut groups = Vec::new();
    for node in 0..3 {
        groups.push(Arc::new(cluster.start(node).await));
    }
    for group in &groups {
        group.wait_ready(TEST_TIMEOUT).await.unwrap();
    }
    let (calls, writes) = quick_or_full((600, 5), (3_000, 25));
    let asked: Vec<_> = (0..6)
        .map(|number| {
            let group = groups[number % 3].clone();
            tokio::task::spawn_blocking(move || (0..calls).map(|_| group.status().members.len()).sum::<usize>())
        })
        .collect();
    let counts = (0..16).map(|number| {
        let group = groups[number % 3].clone();
        async move { count(&group, &format!("c{number}"), writes).await }
    });
    futures::future::join_all(counts).await;
    for asked in asked {
        assert_eq!(tokio::time::timeout(TEST_TIMEOUT, asked).await.unwrap().unwrap(), 3 * calls);
    }
    for group in groups {
        group.shutdown().await;
    }
}
