//! The packs to which references can lead.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use domain::{DomainError, Result, Services};
use model::schema::effective_parameters;
use model::{Action, Object, RunnerType, Timestamp, TriggerType, suggest};
use store::{Query, StoreExt};

use super::findings::{Findings, Place};
use super::report::{Code, Severity};

/// Runner types by name.
pub type Runners = HashMap<String, RunnerType>;

pub fn runners(declarations: &[&str]) -> Result<Runners> {
    let read = |declaration: &&str| match RunnerType::from_declaration(declaration, Timestamp::default()) {
        Ok(runner) => Ok((runner.name.clone(), runner)),
        Err(error) => Err(DomainError::Internal(format!("a runner type: {error}"))),
    };
    declarations.iter().map(read).collect()
}

/// The parts of a pack that files can refer to.
#[derive(Debug, Default)]
pub struct PackInterface {
    /// By name; `None` if the action's file is invalid.
    pub actions: BTreeMap<String, Option<Action>>,
    pub triggers: BTreeMap<String, TriggerType>,
    /// Set if an invalid file may define further triggers.
    pub has_invalid_triggers: bool,
    /// `None` if the schema is invalid.
    pub config_keys: Option<Vec<String>>,
    /// Refs of the routes; `None` unless all of the pack's files were read.
    pub routes: Option<Vec<String>>,
}

impl PackInterface {
    /// Returns `None` if nothing of the pack is registered.
    pub async fn from_store(services: &Services, pack: &str) -> Result<Option<Self>> {
        let query = Query::eq("pack", pack);
        let actions = services.store.find_all::<Action>(&query).await?;
        let triggers = services.store.find_all::<TriggerType>(&query).await?;
        if actions.is_empty() && triggers.is_empty() && services.catalog.pack(pack).await?.is_none() {
            return Ok(None);
        }
        let mut interface = Self {
            actions: actions.into_iter().map(|action| (action.name.clone(), Some(action.doc))).collect(),
            config_keys: Some(config_keys(services, pack).await?),
            ..Self::default()
        };
        interface.add_triggers(triggers.into_iter().map(|trigger| trigger.doc).collect());
        Ok(Some(interface))
    }

    /// Returns only these actions and triggers, from the node's cache, by pack; `None` if one of them doesn't exist.
    pub async fn of_references(services: &Services, references: &[String]) -> Result<Option<BTreeMap<String, Self>>> {
        let mut packs = BTreeMap::<String, Self>::new();
        for reference in references {
            let Some((pack, name)) = reference.split_once('.') else { return Ok(None) };
            let action = services.catalog.action(reference).await?;
            let trigger = services.catalog.trigger_type(reference).await?;
            if action.is_none() && trigger.is_none() {
                return Ok(None);
            }
            let interface = packs.entry(pack.to_owned()).or_default();
            interface.actions.extend(action.map(|action| (name.to_owned(), Some(Action::clone(&action)))));
            interface.triggers.extend(trigger.map(|trigger| (name.to_owned(), TriggerType::clone(&trigger))));
            interface.config_keys = Some(config_keys(services, pack).await?);
        }
        Ok(Some(packs))
    }

    pub fn add_triggers(&mut self, triggers: Vec<TriggerType>) {
        self.triggers.extend(triggers.into_iter().map(|trigger| (trigger.name.clone(), trigger)));
    }
}

async fn config_keys(services: &Services, pack: &str) -> Result<Vec<String>> {
    let schema = services.catalog.config_schema(pack).await?;
    Ok(schema.iter().flat_map(|schema| schema.attributes.keys().cloned()).collect())
}

#[derive(Debug, Default)]
pub struct Known {
    pub runners: Runners,
    pub packs: BTreeMap<String, PackInterface>,
    /// Dependencies that aren't available. References to them are accepted.
    pub unchecked: BTreeSet<String>,
    /// Set if the packs are those of an installation, where other packs don't exist.
    pub is_installation: bool,
}

impl Known {
    pub fn action(&self, reference: &str) -> Option<&Action> {
        let (pack, name) = reference.split_once('.')?;
        self.packs.get(pack)?.actions.get(name)?.as_ref()
    }

    /// Returns the schemas of the parameters of an action and its runner.
    pub fn parameters(&self, action: &Action) -> Object {
        match self.runners.get(&action.runner_type) {
            Some(runner) => effective_parameters(&runner.runner_parameters, &action.parameters),
            None => action.parameters.clone(),
        }
    }

    /// Like [`Self::action`], but reports an action that doesn't exist.
    pub fn resolve_action(&self, reference: &str, place: &Place, findings: &mut Findings) -> Option<&Action> {
        self.resolve(("action", Code::UnknownAction), |pack| &pack.actions, reference, place, findings)?.as_ref()
    }

    /// Like [`Self::resolve_action`], for a trigger type.
    pub fn resolve_trigger(&self, reference: &str, place: &Place, findings: &mut Findings) -> Option<&TriggerType> {
        let (pack, name) = reference.split_once('.').unwrap_or_default();
        match self.packs.get(pack) {
            Some(pack) if pack.has_invalid_triggers => pack.triggers.get(name),
            _ => self.resolve(("trigger", Code::UnknownTrigger), |pack| &pack.triggers, reference, place, findings),
        }
    }

    fn resolve<T: 'static>(
        &self,
        (what, code): (&str, Code),
        resources: fn(&PackInterface) -> &BTreeMap<String, T>,
        reference: &str,
        place: &Place,
        findings: &mut Findings,
    ) -> Option<&T> {
        let (pack, name) = reference.split_once('.').unwrap_or(("", reference));
        let of_pack = self.packs.get(pack).map(resources);
        if let Some(found) = of_pack.and_then(|resources| resources.get(name)) {
            return Some(found);
        }
        if self.unchecked.contains(pack) || findings.is_full() {
            return None;
        }
        let packs_with = |name: &str| -> Vec<&String> {
            self.packs.iter().filter(|(_, pack)| resources(pack).contains_key(name)).map(|(pack, _)| pack).collect()
        };
        let meant = match (of_pack, packs_with(reference).first()) {
            (_, Some(omitted)) => Some(format!("{omitted}.{reference}")),
            (Some(resources), _) => suggest::closest(name, resources.keys()).map(|name| format!("{pack}.{name}")),
            (None, _) => suggest::typo_of(pack, packs_with(name)).map(|pack| format!("{pack}.{name}")),
        };
        if of_pack.is_some() || pack.is_empty() || meant.is_some() {
            let advice = match (reference.contains('='), meant) {
                (true, _) => " Write inline parameters as name=\"value\".".to_owned(),
                (_, None) if pack.is_empty() => " A reference has the form pack.name.".to_owned(),
                (_, meant) => suggest::propose(meant),
            };
            findings.error(code, place.clone(), format!("The {what} \"{reference}\" doesn't exist.{advice}"));
        } else {
            let (severity, problem) = match self.is_installation {
                true => (Severity::Error, "isn't installed"),
                false => (Severity::Warning, "isn't listed under \"dependencies\" in pack.yaml"),
            };
            let message = format!("The {what} \"{reference}\" belongs to the pack \"{pack}\", which {problem}.");
            findings.add(severity, Code::UnknownPack, place.clone(), message);
        }
        None
    }
}

/// Returns `true` if an entry of `dependencies`, such as `https://HOST/stackstorm-jira.git=v1`, provides the pack.
pub fn provides(dependency: &str, pack: &str) -> bool {
    let location = dependency.split('=').next().unwrap_or_default().trim().trim_end_matches('/');
    let name = location.trim_end_matches(".git").rsplit(['/', ':']).next().unwrap_or_default();
    name == pack
        || name != location && format!("_{}_", name.to_lowercase().replace('-', "_")).contains(&format!("_{pack}_"))
}
