//! openraft's own test suite for storage, and tests of the order of snapshots and of the lock on the file.

use openraft::storage::RaftStateMachine;
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::{RaftSnapshotBuilder, StorageError};

use super::{ApplyNotifier, LogStore, ReplicatedStateMachine, open_database};
use crate::identity::Identity;
use crate::state::State;
use crate::types::{SnapshotMeta, TypeConfig};

struct OnDisk;

impl StoreBuilder<TypeConfig, LogStore, ReplicatedStateMachine, tempfile::TempDir> for OnDisk {
    async fn build(&self) -> Result<(tempfile::TempDir, LogStore, ReplicatedStateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().unwrap();
        let identity = Identity::generate(None);
        let log = LogStore::open(open_database(&dir.path().join("raft.redb"), 1 << 20, &identity).unwrap()).unwrap();
        let machine = ReplicatedStateMachine::open(log.clone(), ApplyNotifier::default()).unwrap();
        Ok((dir, log, machine))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openraft_storage_suite() {
    Suite::test_all(OnDisk).await.unwrap();
}

/// Installs a snapshot that ends at an index, and whose state tells it from the others. Returns its data.
async fn install(machine: &mut ReplicatedStateMachine, index: u64) -> Vec<u8> {
    let last_log_id = Some(openraft::testing::log_id::<TypeConfig>(1, 1, index));
    let mut state = State::default();
    state.last_session_epoch = index;
    let data = state.to_snapshot().unwrap();
    machine.install_snapshot(&SnapshotMeta { last_log_id, ..SnapshotMeta::default() }, data.clone()).await.unwrap();
    data
}

/// openraft builds a snapshot in a task of its own, while the leader may send a later one.
#[tokio::test]
async fn slow_builder_keeps_the_newer_snapshot() {
    let (_dir, log, mut machine) = OnDisk.build().await.unwrap();
    install(&mut machine, 5).await;
    let mut builder = machine.get_snapshot_builder().await;
    let newer = install(&mut machine, 9).await;
    builder.build_snapshot().await.unwrap();

    let stored = machine.get_current_snapshot().await.unwrap().unwrap();
    assert_eq!(stored.meta.last_log_id.map(|last| last.index), Some(9));
    assert_eq!(stored.snapshot, newer);
    let restarted = ReplicatedStateMachine::open(log, ApplyNotifier::default()).unwrap();
    assert_eq!(restarted.reader().with(|applied| applied.state.last_session_epoch), 9);
}

#[test]
fn a_start_waits_for_the_previous_process() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("raft.redb");
    let identity = Identity::generate(None);
    let previous = open_database(&path, 1 << 20, &identity).unwrap();
    let identity = Identity { has_log: true, ..identity };
    std::thread::scope(|scope| {
        let next = scope.spawn(|| open_database(&path, 1 << 20, &identity).map(drop));
        std::thread::sleep(super::LOCK_RETRY_INTERVAL * 2);
        drop(previous);
        next.join().unwrap().unwrap();
    });
}
