//! `squall dev --watch`: checks and registers a pack whenever its files change.
//!
//! A copy of the files is installed, so that the node never writes to the directory, requirements are installed, and a
//! version that is rejected leaves the previous one running.

mod listing;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Result, anyhow};
use content::install::{InstallContext, InstallRequest, Installed, installer, proxies};
use content::lint::{self, Environment};
use content::{PackDir, RegisterRequest};
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::listing::Listing;
use crate::console::say;
use crate::pack_validate::{below, open_pack, totals};

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A pack's directory, and what was last seen in it.
#[derive(Debug, Clone)]
pub struct WatchedPack {
    /// The path as the user wrote it.
    shown: PathBuf,
    path: PathBuf,
    polled: Option<Result<Listing, String>>,
    is_handled: bool,
}

impl WatchedPack {
    /// Fails if the directory isn't a pack. Blocks.
    pub fn open(directory: &Path) -> Result<Self> {
        Ok(Self { shown: directory.to_owned(), path: open_pack(directory)?.path, polled: None, is_handled: false })
    }

    /// Returns the files once after each change, when two polls agree: saving and checking out take several steps.
    async fn poll(&mut self, data_dir: &Path) -> Result<Option<Listing>> {
        let (root, data_dir) = (self.path.clone(), data_dir.to_owned());
        let read = spawn_blocking(move || Listing::read(&root, &data_dir).map_err(|error| error.to_string())).await?;
        if self.polled.as_ref() != Some(&read) {
            (self.polled, self.is_handled) = (Some(read), false);
            return Ok(None);
        }
        if std::mem::replace(&mut self.is_handled, true) {
            return Ok(None);
        }
        read.map(Some).map_err(|error| anyhow!(error))
    }

    async fn sync(&mut self, context: &InstallContext, data_dir: &Path, stop: &CancellationToken) -> Result<()> {
        let Some(listing) = self.poll(data_dir).await? else { return Ok(()) };
        let (services, path) = (&*context.services, self.path.clone());
        let pack_dirs = services.settings.pack_dirs.clone();
        let (dir, is_in_place) = spawn_blocking(move || locate(path, &pack_dirs)).await?;
        let environment = Environment {
            target: None,
            runner_types: &services.settings.runner_types,
            packs: &[],
            installation: Some(services),
            python: context.python.as_deref().unwrap_or(Path::new("python3")),
        };
        let report = lint::check(dir.clone(), environment).await?;
        report.all().for_each(|finding| say(&below(&self.shown, finding).to_string()));
        let changes = if is_in_place {
            let request = RegisterRequest { packs: Some(vec![dir.name]), kinds: None, fail_on_failure: true };
            content::register(services, &request).await?.changes
        } else {
            let Installed { mut plans, mut warnings, .. } = Box::pin(install(context, dir.path, listing, stop)).await?;
            warnings.retain(|warning| !report.all().any(|finding| warning.contains(&finding.message)));
            warnings.iter().for_each(|warning| say(&format!("Warning: {warning}")));
            plans.pop().map(|plan| plan.resources).unwrap_or_default()
        };
        let problems = if report.findings.is_empty() { String::new() } else { format!(", with {}", totals(&report)) };
        say(&format!("Registered the pack {}{problems}", report.pack));
        changes.lines().iter().for_each(|line| say(&format!("  {}", line.trim_start())));
        Ok(())
    }
}

/// Watches packs until `stop` is canceled. The future must be polled to its end, so that no installation is cut off.
pub async fn run(mut packs: Vec<WatchedPack>, context: InstallContext, data_dir: PathBuf, stop: CancellationToken) {
    let data_dir = tokio::fs::canonicalize(&data_dir).await.unwrap_or(data_dir);
    packs.iter().for_each(|pack| say(&format!("Watching {} for changes", pack.shown.display())));
    while !packs.is_empty() && !stop.is_cancelled() {
        for pack in &mut packs {
            if let Err(error) = pack.sync(&context, &data_dir, &stop).await {
                say(&format!("{} was not registered: {error:#}", pack.shown.display()));
            }
        }
        stop.run_until_cancelled(tokio::time::sleep(POLL_INTERVAL)).await;
    }
}

/// Returns the pack at a path, and `true` if the node reads it from there. An installation would replace such a
/// directory. Blocks.
fn locate(path: PathBuf, pack_dirs: &[PathBuf]) -> (PackDir, bool) {
    let mut own = content::pack_dir::all(pack_dirs).into_iter();
    match own.find(|pack| pack.path.canonicalize().is_ok_and(|real| real == path)) {
        Some(pack) => (pack, true),
        None => (lint::pack_at(path), false),
    }
}

async fn install(
    context: &InstallContext,
    root: PathBuf,
    listing: Listing,
    stop: &CancellationToken,
) -> Result<Installed> {
    let environment = proxies::variables(&context.services, &context.services.settings.system_user).await?;
    let context = InstallContext { environment, ..context.clone() };
    let copying = spawn_blocking(move || {
        let copy = tempfile::Builder::new().prefix("squall-watch-").tempdir()?;
        listing.copy(&root, copy.path())?;
        anyhow::Ok(copy)
    });
    let copy = copying.await??;
    let source = copy.path().display().to_string();
    let request = InstallRequest {
        packs: vec![format!("file://{source}")],
        skip_dependencies: true,
        ..InstallRequest::default()
    };
    let installed = installer::install(&context, &request, stop).await;
    spawn_blocking(move || drop(copy)).await?;
    // The reason follows the name of the copy, which means nothing to the user.
    installed.map_err(|error| {
        let text = error.to_string();
        let reason = text.split_once(&format!("{source}: ")).map_or(text.as_str(), |(_, reason)| reason);
        anyhow!("{}", reason.split("\nRun `squall pack validate`").next().unwrap_or(reason))
    })
}
