//! Replaces the data of an installation by that of an archive.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use domain::secrets::crypto::Crypto;
use model::{Clock, StoreOwner, SystemClock};
use store::sqlite::snapshot;
use store::{SqliteStore, Store};
use workflow_state::WorkflowState as _;

use crate::layout::{KEY, PREVIOUS, SAVING, SEALED, STAGING, STORE, WORKFLOWS};
use crate::resumption::{self, Resumption};
use crate::scratch::Scratch;
use crate::sealed::Secrets;
use crate::swap::{self, Journal};
use crate::{Installation, Progress, archive, blocking, cordons, interrupted, keys, permits, servers, virtualenvs};

#[derive(Debug, Clone, Default)]
pub struct RestoreOptions {
    /// File of the key with which the archive's secrets are encrypted.
    pub key: Option<PathBuf>,
    /// Restore the rest if no key can read the secrets.
    pub without_secrets: bool,
    /// Replace only the state of workflows, which must be on a server.
    pub workflows_only: bool,
    /// Let timers catch up on their ticks since the backup.
    pub catch_up: bool,
    /// The name of this node, if all nodes are to be cordoned.
    pub hold: Option<String>,
}

/// Archive that has been unpacked and checked. Nothing of the installation has changed yet.
#[derive(Debug)]
pub struct Staged {
    scratch: Scratch,
    options: RestoreOptions,
    pub losses: Losses,
}

/// Secrets of an archive that can't be read.
#[derive(Debug, Clone)]
pub struct Losses {
    /// No key for the archive was found, so the packs' configurations are lost.
    pub lacks_key: bool,
    /// Names of the datastore's secrets.
    pub secrets: Vec<String>,
}

#[derive(Debug)]
pub struct Restored {
    /// Directory with the data that was replaced, unless there was none.
    pub previous: Option<PathBuf>,
    /// Number of documents that were left out because they can't be read.
    pub unreadable: u64,
    pub resumption: Resumption,
}

/// Unpacks an archive into the data directory, checks it, and makes its secrets readable for the installation. The node
/// may run meanwhile.
pub async fn stage(
    installation: &Installation,
    file: &Path,
    options: &RestoreOptions,
    progress: &Progress,
) -> Result<Staged> {
    let (data_dir, archive, shown) = (installation.data_dir.clone(), file.to_owned(), progress.clone());
    let scratch = blocking(move || unpack(&archive, &data_dir, &shown)).await?;
    let dir = scratch.path();
    let has_workflows = tokio::fs::try_exists(dir.join(WORKFLOWS)).await?;
    ensure!(has_workflows || !options.workflows_only, "{} has no state of workflows", file.display());
    // A newer format shows only when the databases are opened.
    servers::open_workflows(dir).await?.close().await;
    let store = Arc::new(servers::open_store(dir).await?);
    let losses = prepare_secrets(installation, dir, &store, options, progress).await;
    store.close().await;
    let losses = losses?;
    let (dir, own) = (dir.to_owned(), installation.clone());
    blocking(move || virtualenvs::relocate(&dir, &own.data_dir).and_then(|()| swap::prepare(&dir, &own))).await?;
    Ok(Staged { scratch, options: options.clone(), losses })
}

fn unpack(file: &Path, data_dir: &Path, progress: &Progress) -> Result<Scratch> {
    fs::metadata(file).with_context(|| format!("can't read {}", file.display()))?;
    fs::create_dir_all(data_dir).with_context(|| format!("can't create {}", data_dir.display()))?;
    let scratch = Scratch::new(data_dir.join(STAGING))?;
    archive::unpack(file, scratch.path(), progress)?;
    for name in [STORE, WORKFLOWS] {
        progress.step("Checking the databases", None)?;
        let path = scratch.path().join(name);
        ensure!(!path.is_symlink(), "{} is not a Squall backup", file.display());
        if path.exists() {
            snapshot::check(&path).with_context(|| format!("{name} in {} is damaged", file.display()))?;
        }
    }
    Ok(scratch)
}

/// Decrypts the encrypted part of the archive, and leaves the key in `dir` that the installation is to use.
async fn prepare_secrets(
    installation: &Installation,
    dir: &Path,
    store: &Arc<SqliteStore>,
    options: &RestoreOptions,
    progress: &Progress,
) -> Result<Losses> {
    let sealed = keys::read_text(&dir.join(SEALED)).await?;
    let samples = match &sealed {
        Some(sealed) => vec![sealed.clone()],
        None => keys::samples(&**store).await?,
    };
    let fits = |key: &&Crypto| samples.is_empty() || samples.iter().any(|sample| key.decrypt(sample).is_ok());
    let given = match &options.key {
        Some(path) => {
            let key = keys::read(path).await?.with_context(|| format!("there is no file {}", path.display()))?;
            ensure!(fits(&&key), "the key {} can't read the secrets of this backup", path.display());
            Some(key)
        }
        None => keys::read(&dir.join(KEY)).await?,
    };
    let present = match keys::read(&installation.key_path()).await {
        // A damaged key file is replaced like the rest.
        Err(_) if given.is_some() && !installation.has_fixed_key() => None,
        present => present?,
    };
    if installation.has_fixed_key() && present.is_none() {
        bail!(
            "the key {} is missing. Start a new cluster once before you restore to it",
            installation.key_path().display()
        );
    }
    let key = [&given, &present].into_iter().flatten().find(fits);
    let has_key = key.is_some() || samples.is_empty();
    if !has_key && !options.without_secrets {
        bail!(
            "the secrets of this backup need the {KEY} of the installation that it comes from, as it was at that time. \
             Name that file with --key. If it is lost, --without-secrets restores the rest"
        );
    }

    let secrets = sealed.as_ref().zip(key).map(|(sealed, key)| Secrets::unseal(sealed, key)).transpose()?;
    let secrets = secrets.unwrap_or_default();
    secrets.put_configs(&**store).await?;
    let kept = if installation.has_fixed_key() { present.as_ref() } else { key.or(present.as_ref()) };
    if let Some((from, to)) = key.zip(kept).filter(|(from, to)| from.key_file() != to.key_file()) {
        keys::reencrypt(store.clone() as Arc<dyn Store>, from, to, progress).await?;
    }
    let losses = Losses { lacks_key: !has_key, secrets: keys::lost_secrets(&**store, kept).await? };
    let kept = kept.filter(|_| installation.key_file.is_none()).map(Crypto::key_file);
    let dir = dir.to_owned();
    blocking(move || {
        [SEALED, KEY].map(|name| dir.join(name)).iter().filter(|path| path.exists()).try_for_each(fs::remove_file)?;
        if let Some(kept) = kept {
            files::replace(&dir.join(KEY), kept.text().as_bytes(), 0o600)?;
        }
        secrets.put_files(&dir)
    })
    .await?;
    Ok(losses)
}

impl Staged {
    /// Replaces the files in the data directory, and the databases of `installation`. No node may be running.
    pub async fn apply(self, installation: &Installation, progress: &Progress) -> Result<Restored> {
        let store = installation.store.as_deref();
        let owner = match store {
            Some(store) => servers::ensure_unused(store, progress).await?,
            None => None,
        };
        let resumption = self.plan_resumption(installation).await?;
        let data_dir = installation.data_dir.clone();
        let earlier = blocking(move || Journal::read(&data_dir)).await?;
        // After an incomplete restore on another node, the servers have nothing that is worth keeping.
        let has_data = owner.as_ref().is_none_or(|owner| owner.group != StoreOwner::RESTORE);
        let is_store_intact = earlier.as_ref().map_or(has_data, |journal| journal.workflows_only);
        ensure!(
            is_store_intact || !self.options.workflows_only,
            "another restore is incomplete: repeat that one first"
        );
        let journal = match earlier.clone() {
            Some(journal) => journal,
            None => {
                let begun = begin(installation, has_data, progress).await;
                begun.context("can't save the present data; nothing was changed")?
            }
        };
        let previous = installation.data_dir.join(&journal.previous);
        let mark = match store {
            Some(store) => servers::Mark::take(store, owner).await.map(Some),
            None => Ok(None),
        };
        if mark.is_err() && earlier.is_none() {
            tokio::fs::remove_dir_all(&previous).await?;
        }
        let journal = Journal { workflows_only: self.options.workflows_only, ..journal };
        let replace = self.replace(installation, journal, &resumption.held_nodes, progress);
        let replaced = match mark? {
            Some(mark) => mark.hold(replace).await,
            None => replace.await,
        };
        let unreadable = replaced.context("the restore is incomplete, and nodes won't start until you repeat it")?;
        let has_previous = tokio::fs::remove_dir(&previous).await.is_err();
        Ok(Restored { previous: has_previous.then_some(previous), unreadable, resumption })
    }

    /// Prepares the unpacked store for continuing now.
    async fn plan_resumption(&self, installation: &Installation) -> Result<Resumption> {
        let (store, now) = (servers::open_store(self.scratch.path()).await?, SystemClock.now());
        let workflows = servers::open_workflows(self.scratch.path()).await?;
        let plan = async {
            let mut plan =
                Resumption { unfinished: resumption::count_unfinished(&store).await?, ..Resumption::default() };
            if !self.options.catch_up {
                plan.skipped = resumption::skip_ticks(&store, now).await?;
            }
            permits::rebuild(&store, now).await?;
            plan.paused = interrupted::prepare(&store, &workflows, now).await?;
            plan.continuing = resumption::find_continuing(&store).await?;
            if let Some(node) = &self.options.hold {
                // A single node may get its name from an environment that this command doesn't have.
                plan.held_nodes = cordons::known_nodes(installation.store.as_deref().unwrap_or(&store)).await?;
                ensure!(
                    !plan.held_nodes.is_empty() || !installation.is_cluster,
                    "--hold can't cordon the nodes, because none has used this store yet. Start all nodes once, stop \
                     them, and repeat the command. Nothing was changed"
                );
                plan.held_nodes.insert(node.clone());
                if installation.store.is_none() {
                    cordons::write(&store, &plan.held_nodes, now).await?;
                }
            }
            Ok(plan)
        };
        let plan = plan.await;
        store.close().await;
        workflows.close().await;
        plan
    }

    async fn replace(
        &self,
        installation: &Installation,
        journal: Journal,
        held_nodes: &BTreeSet<String>,
        progress: &Progress,
    ) -> Result<u64> {
        let (data_dir, written) = (installation.data_dir.clone(), journal.clone());
        blocking(move || written.write(&data_dir)).await?;
        if self.options.workflows_only {
            let without_store = Installation { store: None, ..installation.clone() };
            servers::upload(&without_store, self.scratch.path(), progress).await?;
            return blocking(move || Journal::remove(&without_store.data_dir)).await.map(|()| 0);
        }
        let unreadable = servers::upload(installation, self.scratch.path(), progress).await?;
        // The upload leaves out the archive's cordons.
        if let Some(store) = &installation.store {
            cordons::write(&**store, held_nodes, SystemClock.now()).await?;
        }
        let (staged, own) = (self.scratch.path().to_owned(), installation.clone());
        blocking(move || swap::swap(&staged, &own, journal).and_then(|()| Journal::remove(&own.data_dir))).await?;
        Ok(unreadable)
    }
}

/// Creates the directory for the replaced data. With `keeps_servers`, it has copies of the databases on servers.
async fn begin(installation: &Installation, keeps_servers: bool, progress: &Progress) -> Result<Journal> {
    let path = installation.data_dir.join(SAVING);
    let scratch = blocking(move || Scratch::new(path)).await?;
    if keeps_servers {
        servers::download_workflows(installation, scratch.path(), progress).await?;
        servers::download_store(installation, scratch.path(), progress).await?;
    }
    let previous = PathBuf::from(format!("{PREVIOUS}{}", SystemClock.now().to_string().replace(':', "")));
    let path = installation.data_dir.join(&previous);
    blocking(move || scratch.keep_as(&path)).await?;
    Ok(Journal { previous, is_saved: false, workflows_only: false })
}
