//! Startup of a node: registers built-in rows and system packs, once for each version of them.

use std::path::{Path, PathBuf};
use std::time::Duration;

use domain::storage::conflict_retries::ConflictRetries;
use domain::{DomainError, Result, Services};
use futures::future::BoxFuture;
use model::{Backoff, Id, RunnerType};
use store::{Query, StoreError, StoreExt};

use super::register::{RegisterOptions, RegisterRequest, register_trigger_types, register_with};
use crate::error::blocking;
use crate::pack_dir::{self, DEMO_PACK};

#[derive(Debug, Clone)]
pub struct BootstrapOptions {
    /// Parent directory of the system packs; its name changes with their content.
    pub system_packs_dir: PathBuf,
    /// Directory of the file that records what was registered.
    pub data_dir: PathBuf,
}

/// System packs that are only registered on request, as in `st2 pack register examples`.
pub(super) const OPTIONAL_PACKS: [&str; 2] = ["examples", DEMO_PACK];

/// First and longest delay after a conflict with another node.
const INITIAL_BACKOFF: Duration = Duration::from_millis(20);
const MAX_BACKOFF: Duration = Duration::from_millis(400);

/// Registers built-in rows and system packs, if they have changed. If not, the only cost is one query.
pub fn bootstrap<'a>(services: &'a Services, options: &'a BootstrapOptions) -> BoxFuture<'a, Result<()>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(register_system_packs(services, options))
}

async fn register_system_packs(services: &Services, options: &BootstrapOptions) -> Result<()> {
    let mark = options.data_dir.join("registered-content");
    let (looked_at, base_path) = (options.clone(), services.settings.base_path.clone());
    let digest = blocking(move || Ok(digest(&looked_at, &base_path))).await?;
    let known = tokio::fs::read_to_string(&mark).await.unwrap_or_default();
    let filled = services.store.find_first::<RunnerType>(&Query::all()).await?.is_some();
    if filled && known == digest {
        return Ok(());
    }
    let dirs = services.settings.pack_dirs.clone();
    let packs = blocking(move || Ok(pack_dir::all(&dirs))).await?;
    // A system pack that a user has replaced is only registered on request.
    let ours = packs.into_iter().filter(|pack| pack.path.starts_with(&options.system_packs_dir));
    let names = ours.map(|pack| pack.name).filter(|name| !OPTIONAL_PACKS.contains(&name.as_str()));
    let names: Vec<String> = names.collect();
    tracing::info!(packs = names.join(", "), "registering the system packs");
    // A mistake in a configuration or override file must not stop a node that has run before: such a file is logged,
    // and what was registered stays.
    let request = RegisterRequest { packs: Some(names), kinds: None, fail_on_failure: !filled };
    let keep_all = RegisterOptions { keep_removed: true, ..RegisterOptions::default() };
    let (mut conflicts, mut backoff) = (ConflictRetries::default(), Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF));
    let counts = loop {
        let attempt = async {
            register_trigger_types(services).await?;
            register_with(services, &request, &keep_all).await
        };
        match attempt.await {
            Ok(counts) => break counts,
            // Nodes that start at the same time register the same rows.
            Err(error) if is_conflict(&error) => conflicts.on_conflict(error)?,
            Err(error) => return Err(error),
        }
        tokio::time::sleep(backoff.next_delay()).await;
    };
    if !counts.skipped.is_empty() {
        // The next start tries again.
        return Ok(());
    }
    // Without this file the next start registers again, which changes nothing.
    if let Err(error) = tokio::fs::write(&mark, digest).await {
        tracing::warn!(%error, file = %mark.display(), "can't write the marker for registered content");
    }
    Ok(())
}

/// Returns `true` if the same resources were changed concurrently.
fn is_conflict(error: &DomainError) -> bool {
    match error {
        DomainError::Conflict { .. } | DomainError::Superseded(_) => true,
        DomainError::Store(error) => matches!(error, StoreError::Stale { .. } | StoreError::Duplicate { .. }),
        _ => false,
    }
}

/// Returns a digest of what the result of the registration depends on: the version, the system packs, and the files
/// that configure or override packs. Blocks.
fn digest(options: &BootstrapOptions, base_path: &Path) -> String {
    let mut text = format!("{} {}\n", env!("CARGO_PKG_VERSION"), options.system_packs_dir.display());
    for name in ["configs", "overrides"] {
        let Ok(entries) = std::fs::read_dir(base_path.join(name)) else { continue };
        let mut lines: Vec<String> = entries
            .flatten()
            .filter_map(|entry| {
                let metadata = entry.metadata().ok()?;
                Some(format!("{:?} {} {:?}\n", entry.path(), metadata.len(), metadata.modified().ok()?))
            })
            .collect();
        lines.sort();
        text.extend(lines);
    }
    Id::of_content(text.as_bytes()).to_string()
}
