//! Files that the node applies at its start and whenever they change: the administrator's password, roles,
//! configurations and overrides.
//!
//! A node applies each version once, rather than correcting the store continuously. Nodes get a new version at different
//! times, and would otherwise undo each other's changes until all have it.

mod listing;
mod target;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;
use content::install::mounted::{FileOutcome, NOT_INSTALLED};
use tokio::sync::watch;

use self::listing::Listing;
use self::target::{Kind, Target};
use crate::config::Config;
use crate::data_dir::DataDir;
use crate::services::NodeServices;

/// Name of the line in `/healthz/ready`.
pub const TOPIC: &str = "mounted files";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before a file that failed is tried again without a change: the store may be back, or its pack upgraded.
const RETRY_DELAY: Duration = Duration::from_secs(5);
const REMOVAL_CHECK_INTERVAL: Duration = Duration::from_secs(5);
const MAX_PATHS_IN_SUMMARY: usize = 10;

/// Reason why a path isn't applied.
#[derive(Debug, PartialEq, Eq)]
enum Obstacle {
    Waiting(&'static str),
    /// The configuration is stored, but can't be checked yet.
    MissingPack,
    Error(String),
}

/// A configured file or directory.
struct Source {
    kind: Kind,
    root: PathBuf,
    /// State at the last poll. A change is applied once two polls agree, so that files are complete.
    polled: Option<Listing>,
    /// State that is applied, apart from the paths in `obstacles`.
    current: Option<Listing>,
    obstacles: BTreeMap<PathBuf, (Obstacle, Instant)>,
    /// Time of the last check for configurations that were removed with their packs.
    checked_at: Instant,
}

impl Source {
    async fn poll(&mut self, target: &Target) -> Result<()> {
        let listing = Listing::read(&self.root, self.kind.depth()).await?;
        if self.polled.replace(listing.clone()).is_some_and(|before| before != listing) {
            return Ok(());
        }
        let paths = if self.current.as_ref() == Some(&listing) {
            self.due_paths(target, &listing).await
        } else {
            let paths = target.paths(self.kind, &self.root, &listing).await?;
            self.obstacles.retain(|path, _| paths.contains(path));
            paths
        };
        for path in paths {
            let outcome = Box::pin(target.apply(self.kind, &path, &listing)).await;
            self.record(&path, outcome);
        }
        self.current = Some(listing);
        Ok(())
    }

    /// Returns the paths to apply although nothing has changed. If the store fails, a later poll asks again.
    async fn due_paths(&mut self, target: &Target, listing: &Listing) -> BTreeSet<PathBuf> {
        let mut due = BTreeSet::new();
        for (path, (obstacle, retry_at)) in &self.obstacles {
            let is_due = match obstacle {
                Obstacle::MissingPack => target.has_pack(path).await.unwrap_or(false),
                Obstacle::Waiting(_) | Obstacle::Error(_) => *retry_at <= Instant::now(),
            };
            due.extend(is_due.then(|| path.clone()));
        }
        if self.kind == Kind::Configs && self.checked_at.elapsed() >= REMOVAL_CHECK_INTERVAL {
            self.checked_at = Instant::now();
            let files: Vec<PathBuf> = listing.yaml_files().cloned().collect();
            for path in files {
                if !target.has_config(&path).await.unwrap_or(true) {
                    due.insert(path);
                }
            }
        }
        due
    }

    /// Records an outcome, and logs it unless it repeats the last one.
    fn record(&mut self, path: &Path, outcome: Result<FileOutcome>) {
        let former = self.obstacles.remove(path).map(|(obstacle, _)| obstacle);
        let shown = path.display();
        let (obstacle, delay) = match outcome {
            Ok(FileOutcome::Applied) => {
                tracing::info!(path = %shown, "applied a mounted file");
                return;
            }
            Ok(FileOutcome::Waiting(reason)) => (Obstacle::Waiting(reason), Duration::ZERO),
            Ok(FileOutcome::AwaitingPack) => (Obstacle::MissingPack, Duration::ZERO),
            Err(error) => (Obstacle::Error(format!("{error:#}")), RETRY_DELAY),
        };
        match &obstacle {
            _ if former.as_ref() == Some(&obstacle) => {}
            Obstacle::Waiting(reason) => tracing::warn!(path = %shown, reason, "a mounted file isn't applied yet"),
            Obstacle::MissingPack => {
                tracing::warn!(path = %shown, reason = NOT_INSTALLED, "a mounted file has no effect yet")
            }
            Obstacle::Error(error) => {
                tracing::error!(path = %shown, error, "can't apply a mounted file; keeping the previous settings");
            }
        }
        self.obstacles.insert(path.to_owned(), (obstacle, Instant::now() + delay));
    }
}

pub struct MountedFiles {
    target: Target,
    sources: Vec<Source>,
    summary: watch::Sender<String>,
}

impl MountedFiles {
    /// Applies the files for the first time. An invalid one is reported, and doesn't stop the node.
    pub async fn load(config: &Config, node: &NodeServices, data: &DataDir) -> Self {
        let configured = [
            (Kind::AdminPassword, config.auth.admin_password_file.clone()),
            (Kind::Roles, config.rbac.watch.then(|| config.rbac_dir())),
            (Kind::Configs, config.content.configs_dir.clone()),
            (Kind::Overrides, config.content.overrides_dir.clone()),
        ];
        let sources = configured.into_iter().filter_map(|(kind, root)| {
            Some(Source {
                kind,
                root: root?,
                polled: None,
                current: None,
                obstacles: BTreeMap::new(),
                checked_at: Instant::now(),
            })
        });
        let target = Target { services: node.services.clone(), access: node.access.clone(), data: data.clone() };
        let mut files = Self { target, sources: sources.collect(), summary: watch::Sender::default() };
        files.poll().await;
        files
    }

    pub fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    /// Returns "ok", or the paths that aren't applied. Health checks need no login, so errors are only in the log.
    pub fn summary(&self) -> watch::Receiver<String> {
        self.summary.subscribe()
    }

    /// Applies changes. Never returns.
    pub async fn follow(mut self) {
        loop {
            self.poll().await;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn poll(&mut self) {
        for source in &mut self.sources {
            if let Err(error) = source.poll(&self.target).await {
                let root = source.root.clone();
                source.current = None;
                source.record(&root, Err(error));
            }
        }
        let (mut errors, mut waiting) = (Vec::new(), Vec::new());
        for (path, (obstacle, _)) in self.sources.iter().flat_map(|source| &source.obstacles) {
            match obstacle {
                Obstacle::Error(_) => errors.push(format!("{} can't be applied", path.display())),
                Obstacle::MissingPack => waiting.push(format!("{} is waiting: {NOT_INSTALLED}", path.display())),
                Obstacle::Waiting(reason) => waiting.push(format!("{} is waiting: {reason}", path.display())),
            }
        }
        metrics::gauge!("squall_mounted_file_errors").set(errors.len() as f64);
        let lines: Vec<String> = errors.into_iter().chain(waiting).take(MAX_PATHS_IN_SUMMARY).collect();
        self.summary.send_replace(if lines.is_empty() { "ok".to_owned() } else { lines.join("; ") });
    }
}
