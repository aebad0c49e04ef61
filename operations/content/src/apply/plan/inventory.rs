//! Decides which packs the installation has after a run.

use std::collections::{BTreeMap, BTreeSet};

use domain::executions::start::affected::Removal;
use domain::rules::flow_control::impact::{self, RuleChange};
use domain::{DomainError, Result, Services};
use model::pack::apply::{ApplyChange, ApplyOperation, ManagedKind};
use model::{Execution, Id, Pack, PackDeployment, Resource, Rule};
use store::{Query, StoreExt};

use super::all_by;
use super::ledger::{Ledger, State};
use crate::install::planning::drift;
use crate::install::planning::staging::StagedPack;
use crate::install::source::Source;
use crate::pack_dir::PackDir;
use crate::registration::former_actions::running_workflows_of;
use crate::registration::switches::{Declared, stored_states};
use crate::revisions::activation;

pub struct Inventory {
    /// The packs of the manifest, and their missing dependencies.
    pub staged: Vec<StagedPack>,
    pub registered: BTreeMap<String, Pack>,
    pub deployments: BTreeMap<String, PackDeployment>,
    /// Unlisted packs that pruning would remove.
    pub prunable: BTreeSet<String>,
    /// The same if the run prunes, and otherwise none.
    pub removed: BTreeSet<String>,
    /// Unlisted packs that stay even then.
    retained: BTreeSet<String>,
}

impl Inventory {
    pub async fn plan(services: &Services, staged: Vec<StagedPack>, ledger: &mut Ledger) -> Result<Self> {
        let mut packs = Self {
            staged,
            registered: all_by(services, |pack: &Pack| pack.reference.clone()).await?,
            deployments: all_by(services, |deployment: &PackDeployment| deployment.pack.clone()).await?,
            prunable: BTreeSet::new(),
            removed: BTreeSet::new(),
            retained: BTreeSet::new(),
        };
        for StagedPack { pack, .. } in &packs.staged {
            let document = packs.deployments.get(&pack.reference).map(|deployment| deployment.id);
            let state = |pack: &Pack| State { document, digest: Id::of_content(pack.version.as_bytes()) };
            let current = packs.registered.get(&pack.reference).map(state);
            ledger.track((ManagedKind::Pack, pack.reference.clone()), current, state(pack));
        }
        packs.prune(services, ledger).await?;
        Ok(packs)
    }

    async fn prune(&mut self, services: &Services, ledger: &mut Ledger) -> Result<()> {
        let mut unlisted = ledger.take_unlisted(ManagedKind::Pack);
        unlisted.retain(|pack| self.deployments.get(&pack.name).is_some_and(|found| Some(found.id) == pack.document));
        let mut obstacles = BTreeMap::new();
        for pack in &unlisted {
            if let Some(obstacle) = find_obstacle(services, &pack.name).await? {
                obstacles.insert(pack.name.clone(), obstacle);
            } else {
                self.prunable.insert(pack.name.clone());
            }
        }
        while let Some(needed) = self.prunable.iter().find(|pack| self.is_dependency(pack)).cloned() {
            self.prunable.remove(&needed);
        }
        for pack in unlisted {
            let name = pack.name.clone();
            if !self.prunable.contains(&name) {
                self.retained.insert(name.clone());
            }
            if self.is_dependency(&name) {
                ledger.resources.push(pack);
            } else if ledger.decide_removal(pack, obstacles.get(&name).map(String::as_str)) {
                self.removed.insert(name.clone());
                ledger.warnings.extend(Removal::Pack(&name).warning(services).await?);
                for rule in services.store.find_all::<Rule>(&Query::eq("pack", name.as_str())).await? {
                    ledger.warnings.extend(impact::warnings(services, &rule, RuleChange::Removed).await?);
                }
                let (operation, kind) = (ApplyOperation::Remove, ManagedKind::Pack);
                ledger.changes.push(ApplyChange { operation, kind, name, details: Vec::new() });
            }
        }
        Ok(())
    }

    /// Returns `true` if a pack that stays depends on this one.
    fn is_dependency(&self, pack: &str) -> bool {
        let place = self.deployments.get(pack).map(|deployment| Source::place_of(&deployment.source));
        let stays =
            |other: &&Pack| !self.prunable.contains(&other.reference) && self.staged_dir(&other.reference).is_none();
        let staying = self.registered.values().filter(stays).chain(self.staged.iter().map(|staged| &staged.pack));
        staying.flat_map(|other| &other.dependencies).map(|text| Source::parse(text)).any(|source| {
            source.likely_names().iter().any(|name| name == pack)
                || place == Some(Source::place_of(&source.to_display()))
        })
    }

    pub fn staged_dir(&self, pack: &str) -> Option<PackDir> {
        self.staged.iter().find(|staged| staged.pack.reference == pack).map(StagedPack::to_pack_dir)
    }

    /// Fails unless the pack, which the manifest names under `key`, exists after the run.
    pub fn require(&self, key: &str, pack: &str) -> Result<()> {
        let problem = if self.removed.contains(pack) {
            "is no longer listed under `packs`, and would be pruned"
        } else if !self.registered.contains_key(pack) && self.staged_dir(pack).is_none() {
            "is neither installed nor listed under `packs`"
        } else {
            return Ok(());
        };
        Err(DomainError::Invalid(format!("{key}.{pack}: pack \"{pack}\" {problem}")))
    }

    /// Returns the reason why the settings of an unlisted pack aren't pruned.
    pub fn obstacle(&self, pack: &str) -> Option<&'static str> {
        self.retained.contains(pack).then_some("its pack stays installed")
    }
}

/// Returns what the current files of a pack declare.
pub async fn declared_now(services: &Services, pack: &str) -> Result<Declared> {
    match activation::directory(services, pack).await? {
        Some(path) => Declared::read(PackDir { name: pack.to_owned(), path }).await,
        None => Ok(Declared::default()),
    }
}

/// Describes something that the removal of a pack would destroy: a running workflow, or what people have added.
async fn find_obstacle(services: &Services, pack: &str) -> Result<Option<String>> {
    let advice = format!("`st2 pack remove {pack}` removes it anyway");
    if let Some(id) = services.store.ids(Execution::COLLECTION, &running_workflows_of(pack).limit(1)).await?.first() {
        return Ok(Some(format!("its workflow {id} hasn't finished; {advice}")));
    }
    if let Some(file) = drift::of_pack(services, pack).await?.first() {
        return Ok(Some(format!("{} was edited in the UI or through the API; {advice}", file.path)));
    }
    let (declared, stored) = (declared_now(services, pack).await?, stored_states(services, pack).await?);
    let added = stored.iter().find(|(kind, state)| declared.get(*kind, &state.name).is_none());
    Ok(added
        .map(|(kind, state)| format!("{} {pack}.{} doesn't come from its files; {advice}", kind.name(), state.name)))
}
