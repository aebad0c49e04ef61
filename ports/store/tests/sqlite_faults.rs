//! Faults that the SQLite adapter must survive: kill -9, a full disk, a second process, databases of other versions.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use model::resource::{Collection, KeyKind, index, index_including_missing, index_of_values, unique};
use model::{Id, Key};
use store::contract::blobs::noise;
use store::contract::{COLLECTIONS, DOCS, NOTES, all, batch, delete, fenced, fresh, id, insert, text};
use store::{Condition, LockError, OpenError, Order, Query, SqliteOptions, SqliteStore, Store, StoreError};

/// Environment variable that makes the test binary act as the process that is killed.
const CHILD: &str = "STORE_TEST_CHILD_DATABASE";

fn options(path: &Path) -> SqliteOptions {
    let mut options = SqliteOptions::new(path);
    options.collections = COLLECTIONS.to_vec();
    options
}

async fn open(path: &Path) -> SqliteStore {
    SqliteStore::open(options(path)).await.unwrap()
}

/// Runs a statement on the database without the store.
fn meddle(path: &Path, sql: &str) {
    rusqlite::Connection::open(path).unwrap().execute_batch(sql).unwrap();
}

/// Not a test: writes pairs of documents until it is killed, and prints the id of each acknowledged pair.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn child_that_writes_until_it_is_killed() {
    let Some(path) = std::env::var_os(CHILD) else { return };
    let store = Arc::new(open(Path::new(&path)).await);
    let writers = (0..12_u64).map(|writer| {
        let store = Arc::clone(&store);
        tokio::spawn(async move {
            loop {
                let pair = fresh();
                let half = |name: &str| {
                    let keys = vec![("tag", text(&pair.to_string())), ("rank", Key::Int(writer as i64))];
                    insert(fresh(), name, keys)
                };
                store.commit(batch([half("first"), half("second")])).await.unwrap();
                let _ = writeln!(std::io::stdout().lock(), "pair {pair}");
            }
        })
    });
    join_all(writers.collect::<Vec<_>>()).await;
}

fn spawn_child(path: &Path) -> Child {
    Command::new(std::env::current_exe().unwrap())
        .args(["sqlite_faults::child_that_writes_until_it_is_killed", "--exact", "--nocapture"])
        .env(CHILD, path)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

#[tokio::test]
async fn acknowledged_writes_survive_sigkill() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut acknowledged = BTreeSet::new();
    for round in 0..8_u64 {
        let mut child = spawn_child(&path);
        let output = BufReader::new(child.stdout.take().unwrap());
        let mut lines = output.lines().map_while(Result::ok).filter_map(|line| {
            // The test harness may print text before the first line.
            line.split_once("pair ").map(|(_, pair)| pair.to_owned())
        });
        // Each round kills the process after a different number of acknowledgements, while other writes are in
        // progress.
        let before_kill = 5 + 61 * round as usize;
        acknowledged.extend(lines.by_ref().take(before_kill));
        child.kill().unwrap();
        child.wait().unwrap();
        // Lines that were printed before the kill and not read yet; the last one may be incomplete.
        acknowledged.extend(lines.filter(|pair| pair.len() == 24));
        let store = open(&path).await;
        let mut halves = std::collections::BTreeMap::<_, usize>::new();
        for tag in store.distinct(DOCS, "tag", &Query::all(), u64::MAX).await.unwrap() {
            let count = store.count(DOCS, &Query::eq("tag", tag.clone())).await.unwrap();
            halves.insert(tag, count as usize);
        }
        assert!(halves.values().all(|count| *count == 2), "half a batch after round {round}");
        let missing: Vec<_> = acknowledged.iter().filter(|pair| !halves.contains_key(&text(pair))).collect();
        assert!(missing.is_empty(), "round {round}: acknowledged and lost: {missing:?}");
        store.close().await;
    }
    assert!(acknowledged.len() >= 1_700, "{}", acknowledged.len());
}

#[tokio::test]
async fn a_database_has_one_process() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut child = spawn_child(&path);
    let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(output.any(|line| line.is_ok_and(|line| line.contains("pair "))));
    let refused = SqliteStore::open(options(&path)).await.unwrap_err();
    let OpenError::Lock(LockError::InUse { process, .. }) = &refused else { panic!("{refused}") };
    assert_eq!(*process, child.id().to_string());
    assert!(refused.to_string().contains(&format!("in use by process {}", child.id())), "{refused}");
    child.kill().unwrap();
    child.wait().unwrap();
    open(&path).await.close().await;
}

/// A small file system, which is unmounted at the end.
struct SmallDisk {
    folder: tempfile::TempDir,
}

impl SmallDisk {
    fn mount(size: &str) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let option = format!("size={size}");
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", &option, "tmpfs"]).arg(folder.path()).output();
        match mount {
            Ok(done) if done.status.success() => Some(Self { folder }),
            _ => {
                reference::skip(reference::Missing::Root);
                None
            }
        }
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(self.folder.path()).output();
    }
}

/// Writes documents until all are rejected; returns the acknowledged ones. After the first rejection the store reuses
/// the log's space, so one isn't enough.
async fn fill(store: &SqliteStore, at_once: usize) -> Vec<Id> {
    let mut acknowledged = Vec::new();
    let body = "x".repeat(4_000);
    let mut refused_in_a_row = 0;
    for _ in 0..100_000 {
        let ids: Vec<Id> = (0..at_once).map(|_| fresh()).collect();
        let outcomes = join_all(ids.iter().map(|id| store.commit(batch([insert(*id, &body, vec![])])))).await;
        let done = ids.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_ok()).map(|(id, _)| *id);
        let before = acknowledged.len();
        acknowledged.extend(done);
        for error in outcomes.into_iter().filter_map(Result::err) {
            assert!(matches!(error, StoreError::Full(_)), "{error:?}");
            assert!(error.is_retryable());
        }
        refused_in_a_row = if acknowledged.len() == before { refused_in_a_row + 1 } else { 0 };
        if refused_in_a_row == 20 {
            return acknowledged;
        }
    }
    panic!("the disk never filled up");
}

/// The number of writes in a transaction depends on timing. The log grows fastest with one in each.
#[tokio::test]
async fn the_log_leaves_most_of_a_small_disk_to_documents() {
    let Some(disk) = SmallDisk::mount("10m") else { return };
    let store = open(&disk.folder.path().join("squall.db")).await;
    let documents = fill(&store, 1).await.len();
    assert!(documents * 4_000 > 5 << 20, "{documents} documents");
    store.close().await;
}

#[tokio::test]
async fn a_full_disk_refuses_writes_until_there_is_space() {
    let Some(disk) = SmallDisk::mount("16m") else { return };
    let ballast = disk.folder.path().join("ballast");
    std::fs::write(&ballast, vec![0; 6 << 20]).unwrap();
    let path = disk.folder.path().join("squall.db");
    let store = open(&path).await;
    let mut acknowledged = fill(&store, 8).await;
    // The log was moved into the database before writes failed, so documents take up most of the 10 MiB.
    assert!(acknowledged.len() * 4_000 > 5 << 20, "{} documents", acknowledged.len());
    // A smaller write may still succeed, so both results of the readiness check are correct.
    assert!(matches!(store.health_check().await, Ok(()) | Err(StoreError::Full(_))));
    // Reads still work.
    assert_eq!(all(&store).await.len(), acknowledged.len());
    let refused = store
        .put_blob(id(1), (0..3_000_000_u32).flat_map(|n| n.wrapping_mul(2_654_435_761).to_le_bytes()).collect())
        .await;
    assert!(matches!(refused, Err(StoreError::Full(_))), "{refused:?}");
    std::fs::remove_file(&ballast).unwrap();
    store.health_check().await.unwrap();
    let more = fresh();
    store.commit(batch([insert(more, "{}", vec![])])).await.unwrap();
    acknowledged.push(more);
    acknowledged.extend(fill(&store, 8).await);
    store.close().await;
    let store = open(&path).await;
    let there: BTreeSet<Id> = all(&store).await.into_iter().map(|document| document.id).collect();
    assert_eq!(there, acknowledged.into_iter().collect());
    assert_eq!(store.get_blob(id(1)).await, Ok(None));
    store.close().await;
}

/// A later version declares more. Existing documents remain, and are found according to the new declaration.
#[tokio::test]
async fn newer_declarations_extend_the_tables() {
    const OLD: &Collection =
        &Collection { name: "things", fields: &[("name", KeyKind::Text)], indexes: &[index(&["name"])] };
    const NEW: &Collection = &Collection {
        name: "things",
        fields: &[("name", KeyKind::Text), ("size", KeyKind::Int), ("kind", KeyKind::Text), ("label", KeyKind::Text)],
        indexes: &[
            unique(&["name"]),
            index(&["size"]),
            index_including_missing(&["kind"]),
            index_of_values(&["label"]),
        ],
    };
    let write =
        |collection, keys| store::Write::Insert { collection, id: fresh(), body: "{}".into(), keys, or_ignore: false };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let opened = |collection| {
        let mut options = SqliteOptions::new(&path);
        options.collections = vec![collection];
        SqliteStore::open(options)
    };
    let store = opened(OLD).await.unwrap();
    store.commit(batch([write(OLD, vec![("name", text("a"))])])).await.unwrap();
    store.close().await;
    let store = opened(NEW).await.unwrap();
    let keys = vec![("name", text("b")), ("size", Key::Int(3)), ("label", text("x"))];
    store.commit(batch([write(NEW, keys)])).await.unwrap();
    assert_eq!(store.distinct(NEW, "label", &Query::all(), 9).await, Ok(vec![text("x")]));
    let by_size = Query::all().order(Order::Desc("size"));
    assert_eq!(store.find(NEW, &by_size).await.unwrap().len(), 2);
    assert_eq!(store.count(NEW, &Query::filter(Condition::Absent("size"))).await, Ok(1));
    assert_eq!(
        store.find(NEW, &Query::filter(Condition::Absent("kind")).order(Order::Asc("kind"))).await.unwrap().len(),
        2
    );
    let again = store.commit(batch([write(NEW, vec![("name", text("a"))])])).await;
    assert!(matches!(again, Err(StoreError::Duplicate { .. })));
    store.close().await;
    // The older version still works with the database, without the unique index that it doesn't declare.
    let store = opened(OLD).await.unwrap();
    store.commit(batch([write(OLD, vec![("name", text("a"))])])).await.unwrap();
    assert_eq!(store.count(OLD, &Query::eq("name", "a")).await, Ok(2));
    store.close().await;
    // The newer version reports why it can't open the database.
    let error = opened(NEW).await.unwrap_err();
    assert!(error.to_string().contains("things"), "{error}");
}

#[tokio::test]
async fn a_newer_format_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    open(&path).await.close().await;
    meddle(&path, "UPDATE squall_meta SET value = 99 WHERE name = 'format'");
    let error = SqliteStore::open(options(&path)).await.unwrap_err();
    assert!(matches!(error, OpenError::Newer { found: 99, known: 3 }));
    assert!(error.to_string().contains("format 99"), "{error}");
    // A folder that doesn't exist, and a file that isn't a database.
    assert!(matches!(
        SqliteStore::open(options(&folder.path().join("no/such.db"))).await,
        Err(OpenError::Lock(LockError::Io { .. }))
    ));
    let other = folder.path().join("text.db");
    std::fs::write(&other, "not a database, but long enough to look at it twice".repeat(100)).unwrap();
    assert!(matches!(SqliteStore::open(options(&other)).await, Err(OpenError::Store(_))));
}

/// A failed transaction's record of keys that documents lack is rolled back with it, so the next transaction has to
/// store it again: after a restart, the store relies on this record when it chooses an index for sorting.
#[tokio::test]
async fn sorted_lists_are_whole_after_a_failed_write_and_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let store = open(&path).await;
    let without_rank = || batch([insert(fresh(), "{}", vec![])]);
    meddle(&path, "CREATE TRIGGER refuse BEFORE INSERT ON contract_docs BEGIN SELECT RAISE(ABORT, 'no'); END");
    store.commit(without_rank()).await.unwrap_err();
    meddle(&path, "DROP TRIGGER refuse");
    store.commit(without_rank()).await.unwrap();
    store.commit(batch([insert(fresh(), "{}", vec![("rank", Key::Int(1))])])).await.unwrap();
    let by_rank = Query::all().order(Order::Asc("rank"));
    assert_eq!(store.find(DOCS, &by_rank).await.unwrap().len(), 2);
    store.close().await;
    let store = open(&path).await;
    assert_eq!(store.find(DOCS, &by_rank).await.unwrap().len(), 2);
    store.close().await;
}

#[tokio::test]
async fn a_blob_that_lost_a_chunk_is_corrupt() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let store = open(&path).await;
    store.put_blob(id(1), vec![7; 9 << 20]).await.unwrap();
    meddle(&path, "DELETE FROM squall_blob_chunks WHERE seq = 1");
    let read = store.get_blob(id(1)).await;
    assert!(matches!(read, Err(StoreError::Corrupt { .. })), "{read:?}");
    store.delete_blob(id(1)).await.unwrap();
    assert_eq!(store.get_blob(id(1)).await, Ok(None));
    store.close().await;
}

/// The log restarts while writes continue without a pause, so its size doesn't grow with the amount written.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_stays_bounded_under_load() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut options = options(&path);
    options.durable = false;
    let store = SqliteStore::open(options).await.unwrap();
    let body = "y".repeat(60_000);
    let log = PathBuf::from(format!("{}-wal", path.display()));
    let mut largest = 0;
    let deadline = Instant::now() + Duration::from_secs(120);
    for _ in 0..300 {
        let writes = (0..16).map(|_| store.commit(batch([insert(fresh(), &body, vec![])])));
        assert!(join_all(writes).await.into_iter().all(|outcome| outcome.is_ok()));
        largest = largest.max(std::fs::metadata(&log).unwrap().len());
        assert!(Instant::now() < deadline);
    }
    // 288 MB were written.
    assert!(largest < 120 << 20, "{largest}");
    store.commit(fenced("f", 1, [])).await.unwrap();
    store.close().await;
    assert!(std::fs::metadata(&log).map_or(0, |log| log.len()) == 0);
}

/// A query that takes too long is interrupted, not only abandoned: its connection can be used again, and it no longer
/// prevents the log from restarting.
#[tokio::test]
async fn a_query_that_nobody_waits_for_ends() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut options = options(&path);
    (options.readers, options.timeout) = (1, Duration::from_secs(3));
    let store = SqliteStore::open(options).await.unwrap();
    // Reading this view takes forever and returns no row.
    meddle(&path, "ALTER TABLE contract_notes RENAME TO notes");
    let endless = "CREATE VIEW contract_notes AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
        SELECT x'00' AS id, i AS rev, '' AS body FROM n WHERE i < 0";
    meddle(&path, endless);
    let late = store.find(NOTES, &Query::all()).await;
    assert!(matches!(late, Err(StoreError::Unavailable(_))), "{late:?}");
    store.commit(batch([insert(id(1), "{}", vec![])])).await.unwrap();
    assert_eq!(all(&store).await.len(), 1);
    let other = rusqlite::Connection::open(&path).unwrap();
    let is_busy: i64 = other.query_one("PRAGMA wal_checkpoint(RESTART)", [], |row| row.get(0)).unwrap();
    assert_eq!(is_busy, 0, "somebody still reads");
    store.close().await;
}

#[tokio::test]
async fn space_goes_back_after_much_was_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut options = options(&path);
    options.durable = false;
    let store = SqliteStore::open(options.clone()).await.unwrap();
    let body = "z".repeat(60_000);
    let ids: Vec<Id> = (0..1_000).map(|_| fresh()).collect();
    for some in ids.chunks(100) {
        store.commit(batch(some.iter().map(|id| insert(*id, &body, vec![])))).await.unwrap();
    }
    store.close().await;
    let length = || std::fs::metadata(&path).unwrap().len();
    let before = length();
    assert!(before > 60_000_000, "{before}");
    let store = SqliteStore::open(options).await.unwrap();
    store.commit(batch(ids.iter().map(|id| delete(*id, None)))).await.unwrap();
    // Each write is followed by a step, because no other request waits.
    for _ in 0..100 {
        store.health_check().await.unwrap();
    }
    store.close().await;
    assert!(length() < before / 2, "{} of {before}", length());
}

#[tokio::test]
async fn space_goes_back_after_blobs_were_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("squall.db");
    let mut options = options(&path);
    options.durable = false;
    let store = SqliteStore::open(options.clone()).await.unwrap();
    for n in 1..=12 {
        store.put_blob(id(n), noise(3 << 20, n)).await.unwrap();
    }
    store.close().await;
    let length = || std::fs::metadata(&path).unwrap().len();
    let before = length();
    let store = SqliteStore::open(options).await.unwrap();
    for n in 1..=12 {
        store.delete_blob(id(n)).await.unwrap();
    }
    for _ in 0..100 {
        store.health_check().await.unwrap();
    }
    store.close().await;
    assert!(length() < before * 3 / 4, "{} of {before}", length());
}
