//! The contents of packs, and rules.

mod disabled;

use std::collections::{HashMap, HashSet};

use anyhow::Result;
use model::trigger::parameters_hash;
use model::{
    Action, ActionAlias, Config, ConfigSchema, Object, Pack, Policy, Resource, Rule, RunnerType, SensorType, Timestamp,
    Trigger, TriggerType, WorkflowLanguage,
};
use serde_json::{Value, json};
use store::{Batch, Condition, Query, StoreExt};

use crate::file_copy::is_system_pack;
use crate::json::notifications;
use crate::{Importer, Outcome};

const RUNNERS: &str = "runner types";
const TRIGGERS: &str = "triggers";
const RULES: &str = "rules";

impl Importer {
    /// `with_files` names the packs whose directories are here.
    pub async fn resources(&mut self, with_files: &HashSet<String>) -> Result<()> {
        self.runner_types().await?;
        let packs = self.target.files.packs.clone();
        let complete = |row: &mut Object| {
            row.entry("python_versions").or_insert_with(|| json!([]));
            let Some(name) = row.get("ref").and_then(Value::as_str).map(str::to_owned) else { return };
            if !is_system_pack(&name) {
                row.insert("path".to_owned(), packs.join(name).to_string_lossy().into());
            }
        };
        self.put_all::<Pack>("packs", "pack_d_b", complete).await?;
        self.name_packs_without_files(with_files).await?;
        self.put_all::<ConfigSchema>("config schemas", "config_schema_d_b", |_| {}).await?;
        self.put_all::<Config>("configs", "config_d_b", |_| {}).await?;
        self.put_all::<SensorType>("sensors", "sensor_type_d_b", |_| {}).await?;
        self.put_all::<Action>("actions", "action_d_b", |row| {
            let runner = row.get("runner_type").and_then(|runner| runner.get("name")).cloned();
            row.extend(runner.map(|name| ("runner_type".to_owned(), name)));
            let notify = row.get("notify").map(notifications);
            row.extend(notify.map(|notify| ("notify".to_owned(), notify)));
        })
        .await?;
        self.put_all::<ActionAlias>("aliases", "action_alias_d_b", |_| {}).await?;
        self.put_all::<Policy>("policies", "policy_d_b", |_| {}).await?;
        self.put_all::<TriggerType>("trigger types", "trigger_type_d_b", |_| {}).await?;
        let renamed = self.triggers().await?;
        self.put_all::<Rule>(RULES, "rule_d_b", |row| {
            let trigger = row.get("trigger").and_then(Value::as_str).and_then(|trigger| renamed.get(trigger));
            let trigger = trigger.map(|trigger| ("trigger".to_owned(), trigger.as_str().into()));
            row.extend(trigger);
        })
        .await?;
        self.name_others::<SensorType>("sensors").await?;
        self.name_others::<Action>("actions").await?;
        self.name_others::<ActionAlias>("aliases").await?;
        self.name_others::<Policy>("policies").await?;
        self.name_others::<Rule>(RULES).await?;
        self.keep_disabled().await?;
        self.count_rules().await
    }

    async fn name_packs_without_files(&mut self, with_files: &HashSet<String>) -> Result<()> {
        for row in self.source.all("pack_d_b").await? {
            let name = row.get("ref").and_then(Value::as_str).unwrap_or_default();
            if !(is_system_pack(name) || name == "default" || with_files.contains(name)) {
                let effect = "their directories weren't found, so their scripts, workflows and sensors can't run";
                self.report.list("missing", "packs", name.to_owned(), effect.to_owned());
            }
        }
        Ok(())
    }

    async fn runner_types(&mut self) -> Result<()> {
        self.begin(RUNNERS);
        let declared = self.target.services.settings.runner_types.iter();
        let name = |declaration: &&str| {
            let declaration: Value = serde_json::from_str(declaration).ok()?;
            Some(declaration.get("name")?.as_str()?.to_owned())
        };
        let mut known: HashSet<String> = declared.filter_map(name).collect();
        known.insert(WorkflowLanguage::ORCHESTRA.to_owned());
        for row in self.source.all("runner_type_d_b").await? {
            let Some(runner) = self.convert::<RunnerType>(RUNNERS, row) else { continue };
            if known.contains(&runner.name) {
                if !runner.enabled {
                    self.disable_runner(&runner.name).await?;
                }
                self.put(RUNNERS, runner, false).await?;
            } else {
                self.report.leave_out(RUNNERS, runner.name, "Squall doesn't have it: actions that use it will fail");
            }
        }
        Ok(())
    }

    /// Takes over the triggers. Returns the names here of those that exist already.
    async fn triggers(&mut self) -> Result<HashMap<String, String>> {
        self.begin(TRIGGERS);
        let mut renamed = HashMap::new();
        for mut row in self.source.all("trigger_d_b").await? {
            row.insert("created_at".to_owned(), json!(Timestamp::default()));
            row.insert("ref_count".to_owned(), 0.into());
            let Some(mut trigger) = self.convert::<Trigger>(TRIGGERS, row) else { continue };
            // Intervals count from this time.
            trigger.created_at = trigger.id.time();
            let equal = Query::eq("type", trigger.type_ref.as_str())
                .and(Condition::Eq("parameters_hash", parameters_hash(&trigger.parameters).into()));
            if let Some(here) = self.store().find_first::<Trigger>(&equal).await? {
                self.report.count(TRIGGERS, Outcome::Present, 1);
                self.known.insert(here.doc.id);
                renamed.insert(trigger.reference, here.doc.reference);
            } else {
                self.put(TRIGGERS, trigger, false).await?;
            }
        }
        Ok(renamed)
    }

    /// Counts for each trigger with parameters the rules that use it. One without rules that the old installation has
    /// deleted is deleted here too: a timer would go on firing.
    async fn count_rules(&self) -> Result<()> {
        for mut trigger in self.store().find_all::<Trigger>(&Query::all()).await? {
            if trigger.parameters.is_empty() {
                continue;
            }
            let rules = self.store().count(Rule::COLLECTION, &Query::eq("trigger", trigger.reference.as_str())).await?;
            let ref_count = i64::try_from(rules).unwrap_or(i64::MAX);
            let mut batch = Batch::new();
            if ref_count == 0 && !self.known.contains(&trigger.id) {
                batch.delete::<Trigger>(trigger.id, Some(trigger.rev));
            } else if ref_count != trigger.ref_count {
                trigger.doc.ref_count = ref_count;
                batch.update(&trigger);
            }
            self.commit(batch).await?;
        }
        Ok(())
    }
}
