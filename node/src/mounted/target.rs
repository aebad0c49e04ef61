//! Applies one mounted file, or the directory of roles, to the node and the store.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use api::rbac::Applied;
use content::install::mounted::{FileOutcome, apply_config, apply_overrides, is_installed};
use domain::Services;
use gateway::Access;
use model::{Config, Id, RoleAssignment};
use store::{Query, StoreExt};

use super::listing::Listing;
use crate::config::read_file;
use crate::data_dir::{DataDir, write_private};

const ROLE_FOLDERS: [&str; 5] = ["roles", "assignments", "mappings", "users", "teams"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    AdminPassword,
    Roles,
    Configs,
    Overrides,
}

impl Kind {
    /// Returns the number of levels between the configured path and the files.
    pub const fn depth(self) -> usize {
        match self {
            Self::AdminPassword => 0,
            Self::Configs | Self::Overrides => 1,
            Self::Roles => 2,
        }
    }
}

pub struct Target {
    pub services: Arc<Services>,
    pub access: Access,
    pub data: DataDir,
}

impl Target {
    /// Returns the paths to apply after a change below `root`. Each succeeds or fails on its own.
    pub async fn paths(&self, kind: Kind, root: &Path, listing: &Listing) -> Result<BTreeSet<PathBuf>> {
        if matches!(kind, Kind::AdminPassword | Kind::Roles) {
            return Ok(BTreeSet::from([root.to_owned()]));
        }
        let mut paths: BTreeSet<PathBuf> = listing.yaml_files().cloned().collect();
        if kind == Kind::Overrides && tokio::fs::try_exists(self.override_marks()).await? {
            let marks = Listing::read(&self.override_marks(), 1).await?;
            paths.extend(marks.yaml_files().filter_map(|mark| Some(root.join(mark.file_name()?))));
        }
        Ok(paths)
    }

    pub async fn apply(&self, kind: Kind, path: &Path, listing: &Listing) -> Result<FileOutcome> {
        match kind {
            Kind::AdminPassword => self.apply_password(path).await,
            Kind::Roles => self.apply_roles(path, listing).await,
            Kind::Configs => Ok(apply_config(&self.services, yaml_stem(path)?, path).await?),
            Kind::Overrides => self.apply_overrides(path, listing.contains(path)).await,
        }
    }

    /// Returns `true` if the pack of a configuration file is installed.
    pub async fn has_pack(&self, file: &Path) -> Result<bool> {
        Ok(is_installed(&self.services, yaml_stem(file)?).await?)
    }

    /// Returns `true` if the store has a configuration for the pack of a file. Removing the pack deletes it.
    pub async fn has_config(&self, file: &Path) -> Result<bool> {
        Ok(self.services.store.count_all::<Config>(&Query::eq("pack", yaml_stem(file)?)).await? > 0)
    }

    async fn apply_password(&self, file: &Path) -> Result<FileOutcome> {
        let (data, file) = (self.data.clone(), file.to_owned());
        tokio::task::spawn_blocking(move || {
            data.admin(Some(&read_file("auth.admin_password_file", &file)?))?;
            data.drop_outdated_admin_password()
        })
        .await??;
        Ok(FileOutcome::Applied)
    }

    async fn apply_roles(&self, dir: &Path, listing: &Listing) -> Result<FileOutcome> {
        // A volume that failed to mount must not take everybody's roles away.
        ensure!(listing.yaml_files().next().is_some(), "the directory has no definitions");
        for file in listing.yaml_files() {
            let is_read = ROLE_FOLDERS.iter().any(|folder| file.starts_with(dir.join(folder)));
            ensure!(is_read, "{} must be in one of the folders {}", file.display(), ROLE_FOLDERS.join(", "));
            yaml_stem(file)?;
        }
        let root = dir.to_owned();
        let read = move || {
            budget::wait::compute_blocking(|| auth::rbac::definitions::read(&root)).inspect(|definitions| {
                for warning in crate::rbac_warnings::find(&root, definitions) {
                    tracing::warn!("{warning}");
                }
            })
        };
        let definitions = tokio::task::spawn_blocking(read).await?;
        // A mix of two versions could grant what neither does.
        if Listing::read(dir, Kind::Roles.depth()).await? != *listing {
            return Ok(FileOutcome::Waiting("the files are changing"));
        }
        let (store, definitions) = (&*self.services.store, definitions?);
        if definitions.teams.as_ref().is_some_and(|teams| !teams.is_empty())
            && !self.services.supports(domain::Feature::TEAMS)
        {
            return Ok(FileOutcome::Waiting("teams need all nodes to be upgraded"));
        }
        let applied = auth::rbac::apply(store, &definitions).await?;
        self.access.forget();
        if applied != Applied::default() {
            self.services.publish_change::<RoleAssignment>(Id::fresh(self.services.now()));
            tracing::info!(?applied, "role definitions were applied");
            if let Err(error) = crate::rbac::record(store).await {
                tracing::error!(%error, "the audit log has no entry of this change of roles");
            }
        }
        Ok(FileOutcome::Applied)
    }

    /// Returns the directory with an empty file for each applied file of overrides. It shows which files were deleted,
    /// even while the node was down.
    fn override_marks(&self) -> PathBuf {
        self.data.root.join("overrides/.mounted")
    }

    async fn apply_overrides(&self, file: &Path, exists: bool) -> Result<FileOutcome> {
        let pack = yaml_stem(file)?;
        let outcome = apply_overrides(&self.services, pack, exists.then_some(file)).await?;
        let mark = self.override_marks().join(format!("{pack}.yaml"));
        match outcome {
            FileOutcome::Applied if exists => tokio::task::spawn_blocking(move || write_private(&mark, "")).await??,
            FileOutcome::Applied => tokio::fs::remove_file(&mark).await.with_context(|| mark.display().to_string())?,
            FileOutcome::Waiting(_) | FileOutcome::AwaitingPack => {}
        }
        Ok(outcome)
    }
}

fn yaml_stem(file: &Path) -> Result<&str> {
    let stem = file.file_name().and_then(|name| name.to_str()?.strip_suffix(".yaml"));
    stem.with_context(|| format!("the name of {} must end in .yaml", file.display()))
}
