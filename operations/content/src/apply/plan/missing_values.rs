//! Warns of the settings and datastore keys that enabled rules, webhooks and routes would lack after a run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use budget::Budget;
use domain::rendering::pack_config::fill_defaults;
use domain::{Result, Services, datastore};
use model::pack::apply::{Setting, SettingChange};
use model::{Config, Scope, Team};
use serde_json::Value;
use store::{Query, StoreExt};

use super::inventory::Inventory;
use crate::lint::needs::{Automation, Need, PackNeeds, keys_in};
use crate::pack_dir::PackDir;
use crate::registration::overrides::Overrides;
use crate::revisions::activation;

/// Number of resources that a warning names.
const MAX_NAMED: usize = 3;

/// The installation as the run would leave it.
pub struct Outlook<'a> {
    services: &'a Services,
    inventory: &'a Inventory,
    writes: &'a [SettingChange],
    /// The team of a maintainer's run, which learns nothing about the packs and keys of others.
    team: Option<&'a Team>,
    packs: BTreeMap<String, Arc<PackNeeds>>,
    outcomes: BTreeMap<Need, Arc<Outcome>>,
}

/// The outcome of looking a need up.
enum Outcome {
    /// It exists, and has these needs of its own.
    Found(Vec<Need>),
    Missing(MissingValue),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct MissingValue {
    problem: String,
    advice: String,
}

impl<'a> Outlook<'a> {
    pub const fn new(
        services: &'a Services,
        inventory: &'a Inventory,
        writes: &'a [SettingChange],
        team: Option<&'a Team>,
    ) -> Self {
        Self { services, inventory, writes, team, packs: BTreeMap::new(), outcomes: BTreeMap::new() }
    }

    /// Returns a warning for each value that these packs lack. Their overrides are those after the run.
    pub async fn warnings(mut self, packs: &BTreeMap<String, Overrides>) -> Result<Vec<String>> {
        let mut users = BTreeMap::<MissingValue, Vec<String>>::new();
        for (pack, overrides) in packs {
            let needs = self.pack(pack).await?;
            for Automation { kind, name, is_enabled, is_schedule, needs } in &needs.automations {
                if !overrides.pinned(*kind, name).or_else(|| overrides.enabled(*kind, name)).unwrap_or(*is_enabled) {
                    continue;
                }
                let noun = if *is_schedule { "schedule" } else { kind.name() };
                for missing in self.find_missing(needs.clone()).await? {
                    users.entry(missing).or_default().push(format!("{noun} {pack}.{name}"));
                }
            }
        }
        Ok(users.iter().map(|(missing, users)| describe(missing, users)).collect())
    }

    async fn find_missing(&mut self, mut open: Vec<Need>) -> Result<BTreeSet<MissingValue>> {
        let mut seen = BTreeSet::new();
        let mut missing = BTreeSet::new();
        while let Some(need) = open.pop() {
            if !seen.insert(need.clone()) {
                continue;
            }
            match &*self.outcome(need).await? {
                Outcome::Found(further) => open.extend(further.iter().cloned()),
                Outcome::Missing(value) => drop(missing.insert(value.clone())),
            }
        }
        Ok(missing)
    }

    async fn outcome(&mut self, need: Need) -> Result<Arc<Outcome>> {
        if let Some(known) = self.outcomes.get(&need) {
            return Ok(known.clone());
        }
        let outcome = Arc::new(match &need {
            Need::Key(name) => self.look_up_key(name).await?,
            Need::Setting { pack, name } => self.look_up_setting(pack, name).await?,
            Need::Action { reference, given } => {
                let (pack, name) = reference.split_once('.').unwrap_or_default();
                let needs = self.pack(pack).await?;
                Outcome::Found(needs.actions.get(name).map(|action| action.of_call(given)).unwrap_or_default())
            }
        });
        self.outcomes.insert(need, outcome.clone());
        Ok(outcome)
    }

    async fn look_up_key(&self, name: &str) -> Result<Outcome> {
        let is_key = |side: &Option<Setting>| matches!(side, Some(Setting::Key(pair)) if pair.name == name);
        let exists = match self.writes.iter().find(|change| is_key(&change.before) || is_key(&change.after)) {
            Some(change) => change.after.is_some(),
            None => datastore::get(self.services, Scope::System, "", name).await?.is_some(),
        };
        if exists || self.team.is_some_and(|team| !team.has_key(name)) {
            return Ok(Outcome::Found(Vec::new()));
        }
        Ok(Outcome::Missing(MissingValue {
            problem: format!("the key \"{name}\", which would be missing"),
            advice: format!("list it under `keys`, or store a secret with `st2 key set {name} VALUE --encrypt`"),
        }))
    }

    async fn look_up_setting(&mut self, pack: &str, name: &str) -> Result<Outcome> {
        if !self.is_visible(pack) {
            return Ok(Outcome::Found(Vec::new()));
        }
        let written = self.writes.iter().find_map(|change| match &change.after {
            Some(Setting::Config(config)) if config.pack == pack => Some(config.clone()),
            _ => None,
        });
        let config = match written {
            Some(config) => Some(config),
            None => self.services.store.find_first::<Config>(&Query::eq("pack", pack)).await?.map(|stored| stored.doc),
        };
        let mut values = config.map(|config| config.values).unwrap_or_default();
        let needs = self.pack(pack).await?;
        fill_defaults(&mut values, &needs.config_schema);
        if let Some(value) = values.get(name).filter(|value| !value.is_null()) {
            return Ok(Outcome::Found(Budget::within(|| keys_in(value))));
        }
        let is_secret =
            needs.config_schema.get(name).and_then(|schema| schema.get("secret")) == Some(&Value::Bool(true));
        let noun = if is_secret { "secret setting" } else { "setting" };
        let form = if is_secret { " to \"{{ st2kv.system.KEY }}\", and store that key with --encrypt" } else { "" };
        Ok(Outcome::Missing(MissingValue {
            problem: format!("the {noun} \"{name}\" of pack {pack}, which would have no value"),
            advice: format!("set configs.{pack}.{name}{form}"),
        }))
    }

    /// Returns `false` for a pack that won't exist, or that is another team's.
    fn is_visible(&self, pack: &str) -> bool {
        self.inventory.require("packs", pack).is_ok() && self.team.is_none_or(|team| team.has_pack(pack))
    }

    async fn pack(&mut self, pack: &str) -> Result<Arc<PackNeeds>> {
        if let Some(known) = self.packs.get(pack) {
            return Ok(known.clone());
        }
        let dir = match self.inventory.staged_dir(pack) {
            _ if !self.is_visible(pack) => None,
            Some(dir) => Some(dir),
            None => {
                activation::directory(self.services, pack).await?.map(|path| PackDir { name: pack.to_owned(), path })
            }
        };
        let needs = Arc::new(match dir {
            Some(dir) => PackNeeds::read(self.services, dir).await?,
            None => PackNeeds::default(),
        });
        self.packs.insert(pack.to_owned(), needs.clone());
        Ok(needs)
    }
}

fn describe(MissingValue { problem, advice }: &MissingValue, users: &[String]) -> String {
    let named = users[..users.len().min(MAX_NAMED)].join(", ");
    let more = match users.len().saturating_sub(MAX_NAMED) {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let verb = if users.len() == 1 { "needs" } else { "need" };
    format!("{named}{more} {verb} {problem}; {advice}")
}
