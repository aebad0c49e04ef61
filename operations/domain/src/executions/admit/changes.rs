//! The differences between what an approval covers and what an execution would run.

use std::collections::BTreeSet;

use model::execution::coverage::{Consent, PackState};
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::resource::to_object;
use model::{Execution, Id, Object, ResourceSnapshot};
use serde_json::{Value, json};

use crate::executions::basis::approved_hosts::ApprovedHosts;
use crate::executions::basis::baseline::{self, pack_of};
use crate::executions::basis::decision::{Changes, Drift};
use crate::executions::basis::local_edits;
use crate::executions::record::large;
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::{is_hidden_from, without_secrets};
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// The pack that changes only with Squall itself.
const CORE_PACK: &str = "core";
const MAX_SHOWN_CHARS: usize = 1_000;
const MAX_SHOWN_HOSTS: usize = 20;

/// Returns the changes that affect an execution, for each of its approvals.
pub(super) async fn since_consents(services: &Services, execution: &Execution) -> Result<Vec<Drift>> {
    let (mut all, mut accepted) = (Vec::new(), BTreeSet::<Id>::new());
    for consents in execution.consents().chunk_by(|one, other| one.holder == other.holder) {
        let holder = super::renewal::read(services, consents[0].holder).await?;
        accepted.extend(holder.coverage.iter().flat_map(|coverage| &coverage.accepted));
        for consent in baseline::originals(consents) {
            all.push(find(services, execution, &holder, &consent, accepted.clone()).await?);
        }
    }
    Ok(all)
}

async fn find(
    services: &Services,
    execution: &Execution,
    holder: &Execution,
    consent: &Consent,
    accepted: BTreeSet<Id>,
) -> Result<Drift> {
    let mut comparison = Comparison { services, execution, consent, changes: Changes::new() };
    let (mut packs, mut changed) = (BTreeSet::from([pack_of(execution)]), FixedSettings::default());
    // The holder was approved with the parameters that it has.
    if execution.id != holder.id {
        packs.extend(execution.calling_pack());
    }
    comparison.compare_code(holder).await?;
    // A playbook is a file of its workflow's pack.
    let of_playbook = execution.calling_pack().filter(|_| execution.action == PLAYBOOK_ACTION);
    Box::pin(comparison.compare_local_files(of_playbook.unwrap_or(pack_of(execution)))).await?;
    let code = std::mem::take(&mut comparison.changes);
    Box::pin(comparison.compare_hosts()).await?;
    for pack in packs {
        let used = match baseline::admitted(services, execution, pack).await? {
            Some(id) => Some(baseline::snapshot(services, id).await?),
            // Its tasks will get the current settings.
            None if execution.action_is_workflow => baseline::settings(services, pack).await?,
            None => None,
        };
        let Some(used) = used else { continue };
        let approved = baseline::history(services, holder.consents(), consent, pack).await?;
        // Settings that were replaced before its admission don't count.
        let replaced = baseline::history(services, execution.consents(), consent, pack).await?.len().saturating_sub(1);
        if !approved.get(replaced..).unwrap_or_default().contains(&used.id)
            && comparison.compare_settings(pack, &approved, &used).await?
        {
            changed.0.insert(pack.to_owned(), used);
        }
    }
    Ok(Drift { consent: *consent, code, settings: comparison.changes, new_settings: changed, accepted })
}

/// Returns sentences that describe changes to these packs. Local files are compared with their state when the `given`
/// approvals were first granted. Settings are compared with their state at the latest renewal.
pub(super) async fn in_packs(
    services: &Services,
    execution: &Execution,
    given: &[Consent],
    packs: &BTreeSet<&str>,
) -> Result<BTreeSet<String>> {
    let mut sentences = BTreeSet::new();
    for consent in &baseline::originals(given) {
        let mut comparison = Comparison { services, execution, consent, changes: Changes::new() };
        for pack in packs {
            comparison.compare_local_files(pack).await?;
            let Some(current) = baseline::settings(services, pack).await? else { continue };
            let approved = baseline::history(services, given, consent, pack).await?;
            comparison.compare_settings(pack, &approved, &current).await?;
        }
        sentences.extend(comparison.changes.into_values());
    }
    Ok(sentences)
}

/// Adds the values that the details of a renewal omit, for the packs that a user may view.
pub async fn reveal_values(services: &Services, renewal: &Execution, user: &str, details: &mut String) -> Result<()> {
    let coverage = renewal.coverage.as_deref().filter(|coverage| !coverage.renews.is_empty());
    let Some((id, consent)) = coverage.and_then(|known| known.baseline.zip(known.consents.first())) else {
        return Ok(());
    };
    for pack in to_object(&baseline::snapshot(services, id).await?.body).keys() {
        if !is_hidden_from(services, pack, &[model::Principal::parse(user)]).await?
            && let Some(new) = baseline::admitted(services, renewal, pack).await?
        {
            let old = baseline::history(services, renewal.consents(), consent, pack).await?.pop();
            for change in
                SettingChange::between(services, pack, old, &*baseline::snapshot(services, new).await?).await?
            {
                *details = details.replacen(&change.describe(pack, false), &change.describe(pack, true), 1);
            }
        }
    }
    Ok(())
}

/// Returns `true` if a question about an execution may quote a pack's settings. Its requester reads the question too, and
/// so does the team of the outermost workflow.
pub(super) async fn can_quote_settings(services: &Services, execution: &Execution, pack: &str) -> Result<bool> {
    let teams = services.rbac.teams().await?;
    let outermost = teams.of_ref(execution.root_action.as_ref().unwrap_or(&execution.action));
    let is_own = teams.of_pack(pack).is_none_or(|team| outermost.is_some_and(|outer| outer.name == team.name));
    Ok(is_own && !is_hidden_from(services, pack, execution.context.requester().as_slice()).await?)
}

/// Returns the revision of a pack that was approved for a workflow, if its approvals don't cover the current one. A re-run
/// has none, because it is the way to continue with corrected files.
pub async fn approved_revision(services: &Services, workflow: &Execution, pack: &str) -> Result<Option<Id>> {
    if pack == CORE_PACK || workflow.continuation.is_some() {
        return Ok(None);
    }
    let (current, mut accepted) = (services.catalog.revision(pack).await?, BTreeSet::<Id>::new());
    for consent in baseline::originals(workflow.consents()) {
        let Some(holder) = large::read(services, consent.holder).await? else { continue };
        accepted.extend(holder.coverage.iter().flat_map(|coverage| &coverage.accepted));
        let approved = match baseline::pack_state(services, consent.baseline, pack).await {
            // Admission reports that the record is gone.
            Err(DomainError::Invalid(_)) => None,
            read => read?.and_then(|state| state.revision),
        };
        if approved != current && !accepted.contains(&change_id(&consent, &json!([pack, current]))) {
            return Ok(approved);
        }
    }
    Ok(None)
}

fn change_id(consent: &Consent, subject: &Value) -> Id {
    Id::of_content(format!("{} {subject}", consent.deciders).as_bytes())
}

struct Comparison<'a> {
    services: &'a Services,
    execution: &'a Execution,
    consent: &'a Consent,
    changes: Changes,
}

impl Comparison<'_> {
    fn add(&mut self, subject: &Value, sentence: String) {
        self.changes.insert(change_id(self.consent, subject), sentence);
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
            // A step is a part of its workflow's file.
            Some(approved) if approved.revision == revision && execution.registered_action() != action => {}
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

    async fn compare_local_files(&mut self, pack: &str) -> Result<()> {
        if pack != CORE_PACK
            && let Some(edit) = local_edits::latest(self.services, pack).await?
            && self.approved(pack).await?.and_then(|approved| approved.local_edit) != Some(edit)
        {
            self.add(&json!({"pack": pack, "edit": edit}), format!("Files of pack \"{pack}\" were edited."));
        }
        Ok(())
    }

    async fn compare_hosts(&mut self) -> Result<()> {
        let Some(selection) = &self.execution.selection else { return Ok(()) };
        let approved = ApprovedHosts::of(self.services, self.consent).await?;
        let all = selection.hosts.iter().map(|(name, host)| (name, approved.login(name), &host.login));
        let changed = Vec::from_iter(all.filter(|(_, old, new)| old.as_ref() != Some(*new)));
        for (number, (name, old, new)) in changed.iter().enumerate() {
            let sentence = match old {
                _ if number >= MAX_SHOWN_HOSTS => format!("In all, {} hosts are new or have changed.", changed.len()),
                Some(old) => format!("Host \"{name}\" changed from {} to {}.", old.describe(name), new.describe(name)),
                None if !approved.is_recorded() => {
                    format!("The workflow now uses host \"{name}\": {}.", new.describe(name))
                }
                None => format!("Host \"{name}\" was added: {}.", new.describe(name)),
            };
            self.add(&json!({"host": name, "login": new}), sentence);
        }
        Ok(())
    }

    /// Returns `true` if the settings differ from the last of the approved ones.
    async fn compare_settings(&mut self, pack: &str, approved: &[Id], used: &ResourceSnapshot) -> Result<bool> {
        let can_quote = can_quote_settings(self.services, self.execution, pack).await?;
        let changes = SettingChange::between(self.services, pack, approved.last().copied(), used).await?;
        for change in &changes {
            // The return to an earlier value is a change of its own.
            let version = json!([self.consent.holder, self.consent.approval, approved.len(), used.id]);
            self.add(&json!([pack, change.name, version]), change.describe(pack, can_quote));
        }
        Ok(!changes.is_empty())
    }
}

struct SettingChange {
    name: String,
    old: String,
    new: String,
}

impl SettingChange {
    async fn between(services: &Services, pack: &str, old: Option<Id>, new: &ResourceSnapshot) -> Result<Vec<Self>> {
        let old = match old {
            Some(id) => to_object(&baseline::snapshot(services, id).await?.body),
            None => Object::new(),
        };
        // A setting may have become secret since it was recorded.
        let old = without_secrets(services, pack, &old).await?;
        let new = without_secrets(services, pack, &to_object(&new.body)).await?;
        let found = differences("", &old, &new).into_iter();
        Ok(found.map(|(name, old, new)| Self { name, old: quote(old), new: quote(new) }).collect())
    }

    fn describe(&self, pack: &str, has_values: bool) -> String {
        let Self { name, old, new } = self;
        let values = if has_values { format!(" from {old} to {new}") } else { String::new() };
        format!("Setting {name:?} of pack \"{pack}\" changed{values}.")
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
