//! A store in which the system packs are already registered, which is most of the work of a node's first start.
//!
//! The first test of a run prepares it in `SQUALL_TEST_PREPARED_DIR`, and each new node gets a copy. Keys and the
//! node's identity aren't part of it.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use model::Id;
use rusqlite::Connection;

use crate::{Node, NodeOptions};

const STORE: &str = "squall.db";
/// The administrator with the password of test nodes. The hash has bcrypt's lowest cost, which each login pays.
const USERS: &str = "st2admin:$2b$04$D8quAOyVUwT2va58xNfZweoK/cZDAUpKJ.d2VUU89UIqs63l2lOie\n";
/// The tables that the registration fills. All others are emptied.
const CONTENT: &str = "'action_aliases', 'actions', 'config_schemas', 'packs', 'resource_origins', 'rules', \
    'runner_types', 'sensor_types', 'squall_meta', 'trigger_types', 'triggers'";
/// The tables whose documents have paths in the data directory.
const WITH_PATHS: [&str; 2] = ["packs", "sensor_types"];
/// Settings with which a node registers other content, or registers it elsewhere.
const SETTINGS: [&str; 3] = ["SQUALL_CONTENT__BASE_PATH", "SQUALL_CONTENT__PACKS_DIRS", "SQUALL_STORE__URL"];

/// Gives an empty data directory the prepared store, if this run has one and the settings allow it.
pub(crate) async fn fill(data_dir: &Path, options: &NodeOptions) -> Result<()> {
    let Some(shared) = std::env::var_os("SQUALL_TEST_PREPARED_DIR").map(PathBuf::from) else { return Ok(()) };
    let is_empty = fs::read_dir(data_dir).is_ok_and(|mut entries| entries.next().is_none());
    if is_empty && !options.env.iter().any(|(name, _)| SETTINGS.contains(&name.as_str())) {
        prepare(&shared).await?;
        copy(&shared.canonicalize()?, &data_dir.canonicalize()?)?;
    }
    Ok(())
}

async fn prepare(shared: &Path) -> Result<()> {
    fs::create_dir_all(shared)?;
    // Each test is a process, so the others wait for a lock on a file.
    let lock = File::create(shared.join("lock"))?;
    let _lock = tokio::task::spawn_blocking(move || lock.lock().map(|()| lock)).await??;
    if shared.join(STORE).exists() {
        return Ok(());
    }
    let original = shared.join("original");
    fs::create_dir_all(&original)?;
    drop(Node::start_unprepared(&original, NodeOptions::default()).await?);
    let store = Connection::open(original.join(STORE))?;
    let others = format!("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT IN ({CONTENT})");
    for table in store.prepare(&others)?.query_map([], |row| row.get(0))?.collect::<Result<Vec<String>, _>>()? {
        store.execute(&format!("DELETE FROM {table}"), [])?;
    }
    store.close().map_err(|(_, error)| error)?;
    Ok(fs::rename(original.join(STORE), shared.join(STORE))?)
}

fn copy(shared: &Path, data_dir: &Path) -> Result<()> {
    let original = shared.join("original");
    fs::copy(shared.join(STORE), data_dir.join(STORE))?;
    let store = Connection::open(data_dir.join(STORE))?;
    for table in WITH_PATHS {
        let paths = [original.to_string_lossy(), data_dir.to_string_lossy()];
        store.execute(&format!("UPDATE {table} SET body = replace(body, ?, ?)"), paths)?;
    }
    File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(data_dir.join("htpasswd"))?
        .write_all(USERS.as_bytes())?;
    // With this mark, the node knows that its system packs are registered.
    let packs = fs::read_dir(original.join("system-packs"))?.next().context("no system packs")??.file_name();
    let registered = format!("{} {}\n", env!("CARGO_PKG_VERSION"), data_dir.join("system-packs").join(packs).display());
    Ok(fs::write(data_dir.join("registered-content"), Id::of_content(registered.as_bytes()).to_string())?)
}
