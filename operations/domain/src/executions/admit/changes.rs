//! The differences between what an approval covers and what an execution would run.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::coverage::{Consent, PackState};
use model::resource::to_object;
use model::{Execution, Id};
use serde_json::{Value, json};

use super::baseline::{self, pack_of};
use crate::rendering::pack_config::{is_hidden_from, without_secrets};
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// The pack that changes only with Squall itself.
const CORE_PACK: &str = "core";
const MAX_SHOWN_CHARS: usize = 1_000;

/// Sentences without secrets, by a digest of the deciders, the subject and its new value.
pub(super) type Changes = BTreeMap<Id, String>;

/// Returns the changes since an approval that affect an execution, including those that were accepted.
pub(super) async fn find(
    services: &Services,
    execution: &Execution,
    holder: &Execution,
    consent: &Consent,
) -> Result<Changes> {
    let mut comparison = Comparison { services, execution, consent, changes: Changes::new() };
    let mut packs = BTreeSet::from([pack_of(execution)]);
    // The holder was approved with the parameters that it has.
    if execution.id != holder.id {
        packs.extend(execution.calling_pack());
    }
    comparison.compare_code(holder).await?;
    for pack in packs {
        comparison.compare_settings(pack).await?;
    }
    Ok(comparison.changes)
}

/// Returns the changes of these packs' settings since an approval.
pub(super) async fn in_settings(
    services: &Services,
    execution: &Execution,
    consent: &Consent,
    packs: &BTreeSet<&str>,
) -> Result<Changes> {
    let mut comparison = Comparison { services, execution, consent, changes: Changes::new() };
    for pack in packs {
        comparison.compare_settings(pack).await?;
    }
    Ok(comparison.changes)
}

/// Returns `true` if a question about an execution may quote a pack's settings. Its requester reads the question too, and
/// so does the team of the outermost workflow.
pub(super) async fn can_quote_settings(services: &Services, execution: &Execution, pack: &str) -> Result<bool> {
    let teams = services.rbac.teams().await?;
    let outermost = teams.of_ref(execution.root_action.as_ref().unwrap_or(&execution.action));
    let is_own = teams.of_pack(pack).is_none_or(|team| outermost.is_some_and(|outer| outer.name == team.name));
    Ok(is_own && !is_hidden_from(services, pack, execution.user().as_slice()).await?)
}

struct Comparison<'a> {
    services: &'a Services,
    execution: &'a Execution,
    consent: &'a Consent,
    changes: Changes,
}

impl Comparison<'_> {
    fn add(&mut self, subject: &Value, sentence: String) {
        self.changes.insert(Id::of_content(format!("{} {subject}", self.consent.deciders).as_bytes()), sentence);
    }

    async fn approved(&self, pack: &str) -> Result<Option<PackState>> {
        baseline::pack_state(self.services, self.consent.baseline, pack).await
    }

    async fn compare_code(&mut self, holder: &Execution) -> Result<()> {
        let (services, execution) = (self.services, self.execution);
        let (pack, action) = (pack_of(execution), &execution.action);
        if pack == CORE_PACK {
            return Ok(());
        }
        let pinned = |execution: &Execution| execution.pinned.as_ref()?.packs.get(pack).copied();
        let revision = pinned(execution).or(services.catalog.revision(pack).await?);
        // A re-run takes the current revision, which the approvals of earlier runs may not cover.
        let keeps_revision = execution.id != holder.id || self.consent.is_by_policy;
        match self.approved(pack).await? {
            // The holder was approved with the definition that it has.
            Some(approved) if approved.revision == revision && execution.id == holder.id => {}
            Some(approved) if approved.revision == revision => {
                let digest = json!(Plan::of_execution(services, execution).await?.action.digest());
                if baseline::snapshot(services, approved.actions).await?.body[action] != digest {
                    self.add(&json!([action, digest]), format!("Action \"{action}\" has changed."));
                }
            }
            _ if revision.is_some() && revision == pinned(holder) && keeps_revision => {}
            Some(approved) => {
                let [old, new] =
                    [approved.revision, revision].map(|id| id.map_or("none".to_owned(), |id| id.to_string()));
                self.add(
                    &json!([pack, revision]),
                    format!("The revision of pack \"{pack}\" changed from {old} to {new}."),
                );
            }
            None => self.add(&json!([pack, revision]), format!("Pack \"{pack}\" was installed.")),
        }
        Ok(())
    }

    async fn compare_settings(&mut self, pack: &str) -> Result<()> {
        let services = self.services;
        let approved = self.approved(pack).await?.and_then(|state| state.settings);
        let mut used = Vec::from_iter(baseline::settings(services, pack).await?);
        // Its parameters were rendered with these, even if the change has been undone since.
        if let Some(own) = self.execution.coverage.as_ref().and_then(|coverage| coverage.baseline)
            && self.execution.id != self.consent.holder
            && let Some(PackState { settings: Some(admitted), .. }) = baseline::pack_state(services, own, pack).await?
        {
            used.push(baseline::snapshot(services, admitted).await?);
        }
        used.retain(|settings| Some(settings.id) != approved);
        if used.is_empty() {
            return Ok(());
        }
        // A setting may have become secret since it was recorded.
        let old = match approved {
            Some(id) => {
                without_secrets(services, pack, &to_object(&baseline::snapshot(services, id).await?.body)).await?
            }
            None => json!({}),
        };
        let can_quote = can_quote_settings(services, self.execution, pack).await?;
        for settings in used {
            let new = without_secrets(services, pack, &to_object(&settings.body)).await?;
            for (name, old, new) in differences("", &old, &new) {
                let values = if can_quote { format!(" from {} to {}", quote(old), quote(new)) } else { String::new() };
                self.add(&json!([pack, name, new]), format!("Setting {name:?} of pack \"{pack}\" changed{values}."));
            }
        }
        Ok(())
    }
}

/// Returns the paths at which two values differ, with both values.
fn differences<'a>(path: &str, old: &'a Value, new: &'a Value) -> Vec<(String, &'a Value, &'a Value)> {
    let (Value::Object(before), Value::Object(after)) = (old, new) else {
        return Vec::from_iter((old != new).then(|| (path.to_owned(), old, new)));
    };
    let separator = if path.is_empty() { "" } else { "." };
    let names = BTreeSet::from_iter(before.keys().chain(after.keys()));
    names
        .into_iter()
        .flat_map(|name| differences(&format!("{path}{separator}{name}"), &old[name], &new[name]))
        .collect()
}

fn quote(value: &Value) -> String {
    let text = value.to_string();
    if text.chars().count() > MAX_SHOWN_CHARS { format!("{text:.MAX_SHOWN_CHARS$}…") } else { text }
}
