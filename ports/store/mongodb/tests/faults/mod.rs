//! Faults of MongoDB: primaries that step down, die or freeze. No acknowledged write is lost or applied twice, and
//! every call returns within its deadline.

mod conflicts;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::common::open_when_available;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use model::Id;
use mongodb::bson::doc;
use mongodb::bson::oid::ObjectId;
use servers::{Mongo, ReplicaSet, shared};
use store::batch::Write;
use store::contract::{COLLECTIONS, DOCS, batch, fenced, id, insert};
use store::{Condition, Histogram, Query, Store, StoreError};
use store_mongodb::{MongoOptions, MongoStore};
use tokio::task::JoinSet;

const COUNTERS: u64 = 4;
const TEST_TIMEOUT: Duration = Duration::from_secs(5);

async fn open(set: &ReplicaSet) -> Arc<MongoStore> {
    let mut options = MongoOptions::new(set.uri());
    options.collections = COLLECTIONS.to_vec();
    options.deadline = TEST_TIMEOUT;
    Arc::new(open_when_available(options).await)
}

/// Number of increments that were acknowledged, and of those with an unknown outcome.
#[derive(Default)]
struct Tally {
    acknowledged: AtomicU64,
    open: AtomicU64,
    slowest: AtomicU64,
}

/// Increments a document by compare-and-set until `stop`.
async fn count_up(store: Arc<MongoStore>, counter: u64, tally: Arc<Tally>, stop: Arc<AtomicBool>) {
    while !stop.load(Ordering::Relaxed) {
        let begin = Instant::now();
        let Ok(Some(found)) = store.get(DOCS, id(counter)).await else {
            tokio::time::sleep(Duration::from_millis(20)).await;
            continue;
        };
        let next = (found.body.parse::<u64>().unwrap() + 1).to_string();
        let update =
            Write::Update { collection: DOCS, id: id(counter), rev: found.rev, body: next.clone(), keys: vec![] };
        // Some increments have a second write, which makes them a transaction.
        let log = insert(Id::fresh(model::Clock::now(&model::SystemClock)), &next, vec![("rank", model::Key::Int(1))]);
        let both = next.ends_with('3');
        let writes = if both { vec![update, log] } else { vec![update] };
        match store.commit(batch(writes)).await {
            Ok(_) => tally.acknowledged.fetch_add(1, Ordering::Relaxed),
            Err(StoreError::Stale { .. }) => 0,
            Err(StoreError::Unavailable(_)) => tally.open.fetch_add(1, Ordering::Relaxed),
            Err(error) => panic!("{error}"),
        };
        let elapsed = u64::try_from(begin.elapsed().as_millis()).unwrap();
        tally.slowest.fetch_max(elapsed, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn increments_are_applied_once_across_failovers() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let mut set = tokio::task::spawn_blocking(|| ReplicaSet::private(3)).await.unwrap().unwrap();
    let store = open(&set).await;
    for counter in 0..COUNTERS {
        store.commit(batch([insert(id(counter), "0", vec![])])).await.unwrap();
    }
    let (tally, stop) = (Arc::new(Tally::default()), Arc::new(AtomicBool::new(false)));
    let mut writers = JoinSet::new();
    for writer in 0..8 {
        writers.spawn(count_up(store.clone(), writer % COUNTERS, tally.clone(), stop.clone()));
    }
    let progress = |tally: &Tally| tally.acknowledged.load(Ordering::Relaxed);
    for round in 0..4 {
        let before = progress(&tally);
        if round % 2 == 0 {
            set.step_down().unwrap();
        } else {
            let primary = set.wait_for_primary().unwrap();
            set.members[primary].process.kill().unwrap();
            set.wait_for_primary().unwrap();
            set.members[primary].start().unwrap();
        }
        let end = Instant::now() + Duration::from_secs(30);
        while progress(&tally) < before + 50 {
            assert!(Instant::now() < end, "work doesn't go on after round {round}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
    stop.store(true, Ordering::Relaxed);
    writers.join_all().await;
    let mut total = 0;
    for counter in 0..COUNTERS {
        let found = store.get(DOCS, id(counter)).await.unwrap().unwrap();
        let value: u64 = found.body.parse().unwrap();
        assert_eq!(found.rev, value + 1, "a revision for each increment");
        total += value;
    }
    let (acknowledged, open) = (progress(&tally), tally.open.load(Ordering::Relaxed));
    println!("{acknowledged} acknowledged, {open} unknown, {total} counted; slowest {:?} ms", tally.slowest);
    assert!(
        total >= acknowledged && total <= acknowledged + open,
        "{total} is not within {acknowledged} .. {}",
        acknowledged + open
    );
    let logged = store.count(DOCS, &Query::filter(Condition::Present("rank"))).await.unwrap();
    assert!(logged > 0);
    assert!(tally.slowest.load(Ordering::Relaxed) < 3 * TEST_TIMEOUT.as_millis() as u64);
}

/// Nodes end sessions that seem to stand still, and hit those of slow nodes at any point, also in a commit.
#[tokio::test(flavor = "multi_thread")]
async fn writes_of_ended_sessions_are_applied_once() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let set = tokio::task::spawn_blocking(|| ReplicaSet::private(3)).await.unwrap().unwrap();
    let mut options = MongoOptions::new(set.uri());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options).await;
    let admin = mongodb::Client::with_uri_str(set.uri()).await.unwrap().database("admin");
    let ending = async {
        let find = [doc! {"$currentOp": {"idleSessions": true}}, doc! {"$match": {"transaction": {"$exists": true}}}];
        loop {
            let found: Vec<_> = admin.aggregate(find.clone()).await.unwrap().try_collect().await.unwrap();
            for session in found.iter().map(|found| found.get_document("lsid").unwrap()) {
                admin.run_command(doc! {"killSessions": [{"id": session.get("id")}]}).await.unwrap();
            }
            // Leaves some attempts alone.
            tokio::time::sleep(Duration::from_millis(rand::random_range(0..50))).await;
        }
    };
    let write = async |number: u64| {
        // Single writes share transactions, and pairs have their own.
        let writes = (0..=number % 2).map(|second| insert(id(2 * number + second), "1", vec![]));
        let outcome = store.commit(batch(writes)).await;
        assert!(outcome.is_ok(), "{number}: {outcome:?}");
    };
    tokio::select! {
        () = ending => {}
        () = futures::stream::iter(0..400).for_each_concurrent(8, write) => {}
    }
    assert_eq!(store.count(DOCS, &Query::all()).await, Ok(600));
}

/// Calls with default options outlast one round of an election with the server's default settings.
#[tokio::test(flavor = "multi_thread")]
async fn calls_outlast_an_election_with_default_settings() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let started = tokio::task::spawn_blocking(|| {
        let set = ReplicaSet::private(3).unwrap();
        set.use_default_elections().unwrap();
        set
    });
    let mut set = started.await.unwrap();
    let mut options = MongoOptions::new(set.uri());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options).await;
    store.commit(batch([insert(id(1), "1", vec![])])).await.unwrap();
    set.leave_one_candidate().unwrap();
    let primary = set.wait_for_primary().unwrap();
    set.members[primary].process.kill().unwrap();
    let begin = Instant::now();
    let everything = Query::all();
    let (read, write, both, query) = tokio::join!(
        store.get(DOCS, id(1)),
        store.commit(batch([insert(id(2), "2", vec![])])),
        store.commit(fenced("duty", 1, [insert(id(3), "3", vec![]), insert(id(4), "4", vec![])])),
        store.find(DOCS, &everything),
    );
    println!("all answered after {:?}; the primary is {:?}", begin.elapsed(), set.primary());
    assert!(read.unwrap().is_some() && !query.unwrap().is_empty());
    assert_eq!((write.unwrap().len(), both.unwrap().len()), (1, 2));
}

/// A node starts with a new index for existing documents although a member of the replica set is down.
#[tokio::test(flavor = "multi_thread")]
async fn index_is_built_without_a_stopped_member() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let mut set = tokio::task::spawn_blocking(|| ReplicaSet::private(3)).await.unwrap().unwrap();
    let store = open(&set).await;
    store.commit(batch([insert(id(1), "1", vec![("rank", model::Key::Int(1))])])).await.unwrap();
    store.close().await;
    let client = mongodb::Client::with_uri_str(set.uri()).await.unwrap();
    let stored = client.database("squall").collection::<mongodb::bson::Document>(&format!("squall.{}", DOCS.name));
    stored.drop_index("i_rank").await.unwrap();
    let primary = set.wait_for_primary().unwrap();
    set.members[(primary + 1) % 3].process.kill().unwrap();
    // By default the build would wait for the member.
    let store = tokio::time::timeout(Duration::from_secs(60), open(&set)).await.unwrap();
    assert!(stored.list_index_names().await.unwrap().iter().any(|name| name == "i_rank"));
    store.close().await;
}

/// Runs with `SQUALL_TEST_MONGODB_VERSION=4.2` only.
#[tokio::test]
#[ignore = "requires the old server of `make test-versions`"]
async fn server_that_is_too_old_is_rejected() {
    let server = tokio::task::spawn_blocking(Mongo::private).await.unwrap().unwrap();
    let options = MongoOptions::new(format!("mongodb://{}/?directConnection=true", server.address()));
    let error = MongoStore::open(options).await.unwrap_err();
    assert!(!error.is_retryable() && error.to_string().contains("MongoDB 5.0 or later"), "{error}");
}

/// While servers are frozen, calls fail within the deadline and `check` within a second; afterwards they succeed again.
#[tokio::test(flavor = "multi_thread")]
async fn frozen_servers_fail_calls_in_time() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let set = tokio::task::spawn_blocking(|| ReplicaSet::private(1)).await.unwrap().unwrap();
    let store = open(&set).await;
    store.commit(batch([insert(id(1), "1", vec![])])).await.unwrap();
    set.members[0].process.pause().unwrap();
    let begin = Instant::now();
    assert!(store.health_check().await.unwrap_err().is_retryable());
    assert!(begin.elapsed() < TEST_TIMEOUT, "{:?}", begin.elapsed());
    let begin = Instant::now();
    let everything = Query::all();
    let (read, write, both, query) = tokio::join!(
        store.get(DOCS, id(1)),
        store.commit(batch([insert(id(2), "2", vec![])])),
        store.commit(fenced("duty", 1, [insert(id(3), "3", vec![]), insert(id(4), "4", vec![])])),
        store.find(DOCS, &everything),
    );
    for error in [read.err(), write.err(), both.err(), query.err()] {
        assert!(matches!(error, Some(StoreError::Unavailable(_))), "{error:?}");
    }
    assert!(begin.elapsed() < 3 * TEST_TIMEOUT, "{:?}", begin.elapsed());
    // Batches with different epochs can't share a transaction and wait for each other, but not beyond the deadline.
    let begin = Instant::now();
    let epochs = (2..6).map(|epoch| store.commit(fenced("duty", epoch, [insert(id(10 + epoch), "", vec![])])));
    for outcome in futures::future::join_all(epochs).await {
        assert!(matches!(outcome, Err(StoreError::Unavailable(_))), "{outcome:?}");
    }
    assert!(begin.elapsed() < 3 * TEST_TIMEOUT, "{:?}", begin.elapsed());
    set.members[0].process.resume().unwrap();
    let end = Instant::now() + Duration::from_secs(20);
    while store.health_check().await.is_err() {
        assert!(Instant::now() < end, "it doesn't come back");
    }
    store.commit(batch([insert(id(5), "5", vec![])])).await.unwrap();
}

/// Two clusters in one database don't see each other's documents.
#[tokio::test]
async fn clusters_with_other_prefixes_are_separate() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    options.prefix = "one".to_owned();
    let one = open_when_available(options.clone()).await;
    options.prefix = "two".to_owned();
    let two = open_when_available(options.clone()).await;
    one.commit(fenced("duty", 5, [insert(id(1), "1", vec![])])).await.unwrap();
    assert_eq!(two.get(DOCS, id(1)).await.unwrap(), None);
    two.commit(fenced("duty", 1, [insert(id(1), "2", vec![])])).await.unwrap();
    assert_eq!(one.get(DOCS, id(1)).await.unwrap().unwrap().body, "1");
    one.close().await;
    two.close().await;
    let client = mongodb::Client::with_uri_str(options.uri.reveal()).await.unwrap();
    client.database(&options.database).drop().await.unwrap();
}

/// Without a snapshot, a query that the server interrupts can see half of a batch.
#[tokio::test]
async fn queries_read_snapshots() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options.clone()).await;
    let database = mongodb::Client::with_uri_str(&uri).await.unwrap().database(&options.database);
    database.run_command(doc! {"profile": 2}).await.unwrap();
    store.find(DOCS, &Query::all()).await.unwrap();
    store.count(DOCS, &Query::all()).await.unwrap();
    store.distinct(DOCS, "tag", &Query::all(), 10).await.unwrap();
    store
        .histogram(DOCS, &Query::all(), &Histogram { field: "plain", from: 5, step: 10, steps: 4, by: "tag" })
        .await
        .unwrap();
    database.run_command(doc! {"profile": 0}).await.unwrap();
    let profile = database.collection::<mongodb::bson::Document>("system.profile");
    let queries = profile.find(doc! {"ns": format!("{}.squall.{}", options.database, DOCS.name)}).await.unwrap();
    let queries: Vec<_> = queries.try_collect().await.unwrap();
    assert_eq!(queries.len(), 4, "{queries:?}");
    for query in queries {
        let command = query.get_document("command").unwrap();
        assert_eq!(command.get_document("readConcern").unwrap().get_str("level").unwrap(), "snapshot", "{query}");
    }
    store.close().await;
    database.drop().await.unwrap();
}

/// The test's runtime has one thread, so all batches wait before the first one is sent.
#[tokio::test]
async fn waiting_batches_share_one_commit() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options.clone()).await;
    let database = mongodb::Client::with_uri_str(&uri).await.unwrap().database(&options.database);
    let stored = database.collection::<mongodb::bson::Document>(&format!("squall.{}", DOCS.name));
    let mut commits = Vec::new();
    // Other tests abort transactions on the shared server, after which each batch is committed alone.
    while !commits.contains(&1) {
        assert!(commits.len() < 10, "{commits:?}");
        let pairs = (0..10).map(|n| store.commit(batch([n, n + 10].map(|n| insert(id(n), "1", vec![])))));
        futures::future::try_join_all(pairs).await.unwrap();
        commits.push(stored.distinct("w", doc! {}).await.unwrap().len());
        stored.delete_many(doc! {}).await.unwrap();
    }
    store.close().await;
    database.drop().await.unwrap();
}

/// The test's runtime has one thread, so all reads wait before the first one is sent.
#[tokio::test]
async fn waiting_reads_share_requests() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options.clone()).await;
    let database = mongodb::Client::with_uri_str(&uri).await.unwrap().database(&options.database);
    store.commit(batch([0, 1, 2, 3, 4].map(|n| insert(id(n), &n.to_string(), vec![])))).await.unwrap();
    let name = format!("squall.{}", DOCS.name);
    let stored = database.collection::<mongodb::bson::Document>(&name);
    stored.update_one(doc! {"body": "4"}, doc! {"$unset": {"rev": 1}}).await.unwrap();
    // A majority has this commit, and so the change before it.
    store.commit(batch([insert(id(5), "5", vec![])])).await.unwrap();

    database.run_command(doc! {"profile": 2}).await.unwrap();
    assert!(store.get(DOCS, id(0)).now_or_never().is_none(), "this caller leaves");
    let found = futures::future::join_all((0..150).map(|n| store.get(DOCS, id(n % 7)))).await;
    database.run_command(doc! {"profile": 0}).await.unwrap();
    for (n, found) in (0..7).cycle().zip(found) {
        match n {
            4 => assert!(found.is_err(), "{found:?}"),
            6 => assert_eq!(found.unwrap(), None),
            _ => assert_eq!(found.unwrap().unwrap().body, n.to_string()),
        }
    }
    let profile = database.collection::<mongodb::bson::Document>("system.profile");
    let requests = doc! {"ns": format!("{}.{name}", options.database), "command.readConcern.level": "majority"};
    assert_eq!(profile.count_documents(requests).await.unwrap(), 2);
    store.close().await;
    database.drop().await.unwrap();
}

#[tokio::test]
async fn batches_do_not_wait_for_each_other_on_a_slow_network() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let client = mongodb::Client::with_uri_str(&uri).await.unwrap();
    let hello = client.database("admin").run_command(doc! {"hello": 1}).await.unwrap();
    let relay = servers::Relay::start(hello.get_str("primary").unwrap().to_owned()).await.unwrap();
    let mut options = MongoOptions::new(format!("mongodb://{}/?directConnection=true", relay.address));
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let database = client.database(&options.database);
    let store = open_when_available(options).await;
    relay.set_delay(Duration::from_millis(50));
    for n in 0..32 {
        store.get(DOCS, id(n)).await.unwrap();
    }
    let commits = (0..10).map(|n| store.commit(batch([insert(id(n), "1", vec![])])));
    futures::future::try_join_all(commits).await.unwrap();
    let stored = database.collection::<mongodb::bson::Document>(&format!("squall.{}", DOCS.name));
    assert_eq!(stored.distinct("w", doc! {}).await.unwrap().len(), 10);
    store.close().await;
    database.drop().await.unwrap();
}

#[tokio::test]
async fn blob_without_a_chunk_is_corrupt() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options.clone()).await;
    store.put_blob(id(1), vec![7; 9 << 20]).await.unwrap();
    let database = mongodb::Client::with_uri_str(&uri).await.unwrap().database(&options.database);
    let chunks = database.collection::<mongodb::bson::Document>("squall.squall_blob_chunks");
    assert_eq!(chunks.delete_one(mongodb::bson::doc! {"seq": 1_i64}).await.unwrap().deleted_count, 1);
    let read = tokio::time::timeout(Duration::from_secs(10), store.get_blob(id(1))).await.unwrap();
    assert!(matches!(read, Err(StoreError::Corrupt { .. })), "{read:?}");
    store.delete_blob(id(1)).await.unwrap();
    assert_eq!(store.get_blob(id(1)).await, Ok(None));
    store.close().await;
    database.drop().await.unwrap();
}

/// Returns a client like that of a node, which then stands for one that has stopped.
async fn stopped_node(uri: &str) -> mongodb::Client {
    let mut options = mongodb::options::ClientOptions::parse(uri).await.unwrap();
    options.app_name = Some("squall".to_owned());
    mongodb::Client::with_options(options).unwrap()
}

/// A node that stops in the middle of a transaction doesn't block the others.
#[tokio::test]
async fn transaction_of_stopped_node_is_aborted() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    // Less than the minute after which the server itself would abort the transaction.
    options.deadline = Duration::from_secs(30);
    let store = open_when_available(options.clone()).await;
    store.commit(batch([insert(id(1), "1", vec![]), insert(id(2), "1", vec![])])).await.unwrap();

    let stopped_client = stopped_node(&uri).await;
    let database = stopped_client.database(&options.database);
    let stored = database.collection::<mongodb::bson::Document>(&format!("squall.{}", DOCS.name));
    for single in [true, false] {
        let mut session = stopped_client.start_session().await.unwrap();
        session.start_transaction().await.unwrap();
        let touch = mongodb::bson::doc! {"$set": {"touched": true}};
        stored.update_many(mongodb::bson::doc! {}, touch).session(&mut session).await.unwrap();
        let begin = Instant::now();
        let read = async |number| store.get(DOCS, id(number)).await.unwrap().unwrap();
        let change = async |number| {
            let rev = read(number).await.rev;
            Write::Update { collection: DOCS, id: id(number), rev, body: "2".into(), keys: vec![] }
        };
        let mut writes = vec![change(1).await];
        if !single {
            writes.push(change(2).await);
        }
        store.commit(batch(writes)).await.unwrap();
        println!("held up for {:?}", begin.elapsed());
        assert!(begin.elapsed() < Duration::from_secs(30), "{:?}", begin.elapsed());
        // The stopped node's transaction was aborted.
        assert!(session.commit_transaction().await.is_err());
        assert_eq!(read(1).await.body, "2");
    }
    store.close().await;
    database.drop().await.unwrap();
}

/// The pauses of a distant or busy node add up to more than the time after which a transaction counts as stale.
#[tokio::test(flavor = "multi_thread")]
async fn transaction_that_goes_on_slowly_is_left_alone() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    // Other tests abort transactions on the shared server.
    let set = tokio::task::spawn_blocking(|| ReplicaSet::private(1)).await.unwrap().unwrap();
    let store = open(&set).await;
    let slow_client = stopped_node(&set.uri()).await;
    let stored = slow_client.database("squall").collection::<mongodb::bson::Document>(&format!("squall.{}", DOCS.name));
    for number in 1.. {
        store.commit(batch([insert(id(number), "1", vec![])])).await.unwrap();
        let mut session = slow_client.start_session().await.unwrap();
        session.start_transaction().await.unwrap();
        let touch = || stored.update_many(doc! {}, doc! {"$inc": {"touched": 1}});
        let mut began = vec![Instant::now()];
        touch().session(&mut session).await.unwrap();
        let slow = async {
            for _ in 0..30 {
                tokio::time::sleep(Duration::from_millis(50)).await;
                began.push(Instant::now());
                touch().session(&mut session).await?;
            }
            session.commit_transaction().await
        };
        let blocked = store.commit(batch([Write::Delete { collection: DOCS, id: id(number), rev: None }]));
        let (committed, _) = tokio::join!(async { (slow.await, Instant::now()) }, blocked);
        began.push(committed.1);
        // If the machine itself stood still, the transaction was rightly taken for stale.
        if committed.0.is_ok() || began.windows(2).all(|pair| pair[1] - pair[0] < Duration::from_millis(240)) {
            return committed.0.unwrap();
        }
    }
}

/// The next holder of a duty doesn't wait for a commit that the former one has left open.
#[tokio::test]
async fn fence_of_stopped_node_is_taken_over_at_once() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(&uri);
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    let store = open_when_available(options.clone()).await;
    store.commit(fenced("duty", 1, [insert(id(1), "1", vec![])])).await.unwrap();

    let stopped_client = stopped_node(&uri).await;
    let database = stopped_client.database(&options.database);
    let fences = database.collection::<mongodb::bson::Document>("squall.squall_fences");
    let mut quickest = Duration::MAX;
    for epoch in 2..7 {
        let mut session = stopped_client.start_session().await.unwrap();
        session.start_transaction().await.unwrap();
        fences.update_one(doc! {"_id": "duty"}, doc! {"$inc": {"n": 1_i64}}).session(&mut session).await.unwrap();
        // The former holder's lease ends.
        tokio::time::sleep(Duration::from_millis(600)).await;
        let begin = Instant::now();
        store.commit(fenced("duty", epoch, [insert(id(epoch), "1", vec![])])).await.unwrap();
        quickest = quickest.min(begin.elapsed());
    }
    // A busy machine may delay some of the commits, but not all.
    assert!(quickest < Duration::from_millis(200), "{quickest:?}");
    store.close().await;
    database.drop().await.unwrap();
}

/// Opening a store doesn't wait for the search for interrupted uploads.
#[tokio::test]
async fn orphaned_chunks_are_deleted_in_the_background() {
    let Some(uri) = shared::address(shared::MONGODB) else { return };
    let mut options = MongoOptions::new(uri.clone());
    options.database = format!("squall_test_{:016x}", rand::random::<u64>());
    options.collections = COLLECTIONS.to_vec();
    open_when_available(options.clone()).await.close().await;
    let client = mongodb::Client::with_uri_str(uri).await.unwrap();
    let database = client.database(&options.database);
    let names = database.list_collection_names().await.unwrap();
    let collection = |end: &str| {
        let name = names.iter().find(|name| name.ends_with(end)).unwrap();
        database.collection::<mongodb::bson::Document>(name)
    };
    let (heads, chunks) = (collection("squall_blobs"), collection("squall_blob_chunks"));
    // Ids begin with the time of their creation.
    let long_ago = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap().as_secs() - 7_200;
    let upload = |number: u32| {
        let mut bytes = [0; 12];
        bytes[..4].copy_from_slice(&(long_ago as u32).to_be_bytes());
        bytes[8..].copy_from_slice(&number.to_be_bytes());
        ObjectId::from_bytes(bytes)
    };
    let all = 0..12_000;
    heads.insert_many(all.clone().map(|number| doc! {"upload": upload(number)})).await.unwrap();
    let parts = all.chain([99_999]).map(|number| doc! {"upload": upload(number), "seq": 0_i64});
    chunks.insert_many(parts).await.unwrap();
    let store = MongoStore::open(options).await.unwrap();
    // The search runs in the background.
    let end = Instant::now() + Duration::from_secs(60);
    while chunks.count_documents(doc! {"upload": upload(99_999)}).await.unwrap() > 0 {
        assert!(Instant::now() < end, "the leftover stays");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(chunks.estimated_document_count().await.unwrap(), 12_000);
    store.close().await;
    database.drop().await.unwrap();
}
