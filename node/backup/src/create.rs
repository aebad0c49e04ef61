//! Writes an archive of an installation, which may be running.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use domain::secrets::crypto::Crypto;
use store::sqlite::snapshot;

use crate::layout::{self, DATABASES, DIVERGED, INCOMPLETE, KEY, Kind, SEALED, STORE, WORKFLOWS};
use crate::scratch::Scratch;
use crate::sealed::Secrets;
use crate::{Installation, Progress, archive, blocking, keys, servers};

const DIVERGED_TEXT: &str =
    "These databases were copied from running servers, so the node reconciles workflows with their executions.\n";
/// Larger files aren't read to see whether they are keys.
const MAX_KEY_BYTES: u64 = 4 << 10;

#[derive(Debug)]
pub struct Created {
    /// Size of the archive in bytes.
    pub size: u64,
    /// Number of documents that were left out because they can't be read.
    pub unreadable: u64,
    /// Symbolic links that lead out of the data directory. What they point to isn't in the archive.
    pub links: Vec<PathBuf>,
    /// Copies of keys, which were left out.
    pub keys: Vec<PathBuf>,
    /// Names of the datastore's secrets that the installation's key can't read.
    pub lost_secrets: Vec<String>,
}

/// Paths of one backup.
#[derive(Debug)]
struct Work {
    data_dir: PathBuf,
    file: PathBuf,
    scratch: Scratch,
}

/// Writes the archive. It appears under its name only once it is complete.
pub async fn create(installation: &Installation, file: &Path, with_key: bool, progress: &Progress) -> Result<Created> {
    let (own, file) = (installation.clone(), file.to_owned());
    let work = std::sync::Arc::new(blocking(move || Work::new(&own, &file)).await?);
    let key_path = installation.key_path();
    let key = keys::read(&key_path).await?.with_context(|| format!("the key {} is missing", key_path.display()))?;
    if let Some(store) = &installation.store {
        ensure!(!servers::is_marked(&**store).await?, "the store holds an incomplete restore");
    }

    // Workflows come first: one that is behind its executions catches up with them.
    servers::download_workflows(installation, &work.copies(), progress).await?;
    let (own, shown, on_servers) = (work.clone(), progress.clone(), on_servers(installation));
    blocking(move || own.copy_embedded(&on_servers, &shown)).await?;
    let unreadable = servers::download_store(installation, &work.copies(), progress).await?;

    let own = work.clone();
    let mut secrets = blocking(move || Secrets::of_files(&own.data_dir, &own.entries(Kind::Secret)?)).await?;
    let store = servers::open_store(&work.copies()).await?;
    let taken = secrets.take_configs(&store).await;
    let lost_secrets = keys::lost_secrets(&store, Some(&key)).await;
    store.close().await;
    let lost_secrets = taken.and(lost_secrets)?;

    // A key that was rotated meanwhile doesn't fit all of the copy.
    let is_same_key = keys::read(&key_path).await?.is_some_and(|now| now.key_file() == key.key_file());
    ensure!(is_same_key, "the datastore's key changed during the backup; try again");
    let (progress, is_diverged) = (progress.clone(), installation.store.is_some() || installation.workflows.is_some());
    blocking(move || {
        let extra = work.extra();
        fs::write(extra.join(SEALED), secrets.seal(&key)?)?;
        if with_key {
            files::replace(&extra.join(KEY), key.key_file().text().as_bytes(), 0o600)?;
        }
        if is_diverged {
            fs::write(extra.join(DIVERGED), DIVERGED_TEXT)?;
        }
        Ok(Created { unreadable, lost_secrets, ..work.pack(&progress)? })
    })
    .await
}

/// Returns the file names of the databases that are on servers. Those of a cluster are, even if they aren't open.
pub fn on_servers(installation: &Installation) -> Vec<&'static str> {
    let databases = [(STORE, installation.store.is_some()), (WORKFLOWS, installation.workflows.is_some())];
    databases.into_iter().filter_map(|(name, is_open)| (is_open || installation.is_cluster).then_some(name)).collect()
}

/// All methods block.
impl Work {
    fn new(installation: &Installation, file: &Path) -> Result<Self> {
        let dir = &installation.data_dir;
        let data_dir = dir.canonicalize().with_context(|| format!("can't use the data directory {}", dir.display()))?;
        ensure!(!data_dir.join(INCOMPLETE).exists(), "{} holds an incomplete restore", dir.display());
        if installation.store.is_none() {
            let store = data_dir.join(STORE);
            ensure!(store.try_exists()?, "{} has no database", dir.display());
            let advice = || format!("can't read {}; run this as root or the node's user", store.display());
            File::open(&store).with_context(advice)?;
        }
        ensure!(!file.is_dir(), "{} is a directory: name a file in it", file.display());
        let name = file.file_name().with_context(|| format!("{} is not a file name", file.display()))?;
        let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let parent = parent.canonicalize().with_context(|| format!("can't write to {}", parent.display()))?;
        let is_data = parent == data_dir && layout::kind(&name.to_string_lossy()) != Kind::Foreign;
        ensure!(!is_data, "{} belongs to the node: choose another name", file.display());
        let file = parent.join(name);
        let is_other =
            fs::metadata(&file).is_ok_and(|found| !found.is_file() || found.len() > 0 && !archive::is_archive(&file));
        ensure!(!is_other, "{} exists and is not a Squall backup: choose another name, or delete it", file.display());
        let work = Self { data_dir, scratch: Scratch::new(file.with_added_extension("squall-part"))?, file };
        [work.copies(), work.extra(), work.extra().join(DATABASES)].iter().try_for_each(fs::create_dir)?;
        Ok(work)
    }

    /// Returns the directory for the copies of the databases.
    fn copies(&self) -> PathBuf {
        self.scratch.path().join("copies")
    }

    /// Returns the directory for what the archive has besides the files of the data directory.
    fn extra(&self) -> PathBuf {
        self.scratch.path().join("extra")
    }

    /// Returns the names at the top of the data directory that are of this kind.
    fn entries(&self, kind: Kind) -> Result<Vec<PathBuf>> {
        let mut names = names(&self.data_dir)?;
        names.retain(|name| layout::kind(&name.to_string_lossy()) == kind);
        Ok(names)
    }

    fn copy_embedded(&self, on_servers: &[&str], progress: &Progress) -> Result<()> {
        let embedded = [STORE, WORKFLOWS].into_iter().filter(|name| !on_servers.contains(name));
        let paths = embedded.map(|name| self.data_dir.join(name)).filter(|path| path.exists()).collect::<Vec<_>>();
        progress
            .step("Copying the databases", Some(paths.iter().flat_map(fs::metadata).map(|file| file.len()).sum()))?;
        let copied = snapshot::copy_together(&paths, &self.copies(), &mut |bytes| progress.advance(bytes).is_ok());
        progress.advance(0)?;
        copied.with_context(|| format!("can't copy the databases to {}", self.scratch.path().display()))
    }

    /// Writes the archive and gives it its name.
    fn pack(&self, progress: &Progress) -> Result<Created> {
        for name in [STORE, WORKFLOWS].into_iter().filter(|name| self.copies().join(name).exists()) {
            progress.step("Compacting", None)?;
            // Free pages still contain the configurations.
            snapshot::compact(&self.copies().join(name), &self.extra().join(DATABASES).join(name))
                .with_context(|| format!("can't compact {name} in {}", self.scratch.path().display()))?;
        }
        fs::remove_dir_all(self.copies())?;
        archive::write_manifest(&self.extra())?;
        // The manifest comes first.
        let (extra, mut members) = (names(&self.extra())?, Vec::new());
        for name in &extra {
            members.extend(archive::members(&self.extra(), name, &[])?);
        }
        for name in self.entries(Kind::Plain)?.iter().filter(|name| !extra.contains(name)) {
            members.extend(archive::members(&self.data_dir, name, &[&self.file, self.scratch.path()])?);
        }
        let mut keys = Vec::new();
        for name in self.entries(Kind::Foreign)? {
            for member in archive::members(&self.data_dir, &name, &[self.scratch.path()])? {
                let size = fs::symlink_metadata(&member.path).ok().filter(fs::Metadata::is_file).map(|file| file.len());
                match size {
                    Some(..MAX_KEY_BYTES) if is_key(&member.path) => keys.push(member.path),
                    // Each backup would contain all earlier ones.
                    Some(_) if archive::is_archive(&member.path) => {}
                    _ => members.push(member),
                }
            }
        }
        // Deeper links are parts of packs and virtualenvs.
        let links = members.iter().filter(|member| member.name.components().count() <= 2 && member.path.is_symlink());
        let is_outside = |path: &&PathBuf| path.canonicalize().is_ok_and(|target| !target.starts_with(&self.data_dir));
        let links = links.map(|member| &member.path).filter(is_outside).cloned().collect();
        let draft = self.scratch.path().join("archive");
        archive::write(&draft, &members, progress).with_context(|| format!("can't write {}", self.file.display()))?;
        fs::rename(&draft, &self.file).with_context(|| format!("can't write {}", self.file.display()))?;
        File::open(self.file.parent().unwrap_or(Path::new("/")))?.sync_all()?;
        Ok(Created { size: fs::metadata(&self.file)?.len(), unreadable: 0, links, keys, lost_secrets: Vec::new() })
    }
}

fn is_key(path: &Path) -> bool {
    fs::read_to_string(path).is_ok_and(|text| Crypto::from_key_file(&text).is_ok())
}

/// Returns the names in a directory, in order. Blocks.
pub fn names(dir: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).with_context(|| format!("can't read {}", dir.display()))?;
    let mut names = entries.map(|entry| Ok(PathBuf::from(entry?.file_name()))).collect::<Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}
