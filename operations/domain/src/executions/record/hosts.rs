//! Records the hosts on which executions act. Their names are stored in clear, so secret ones are left out.
//!
//! Admission records the hosts that the parameters name, which costs no extra write. An attempt adds the hosts that
//! weren't known before it ran. When a list of steps ends, its record keeps only the hosts that its tasks have reached.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::hosts::{Hosts, LABEL_SEPARATOR, host_key, host_names};
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::host::selection::HostSelection;
use model::schema::{item_schema, mask, property_schemas};
use model::{Execution, Object, Versioned, has_text};
use serde_json::Value;
use store::{Query, StoreExt};

use super::update::{require_attempt, update};
use crate::secrets::declared::can_mark;
use crate::secrets::external_secrets::Placeholder;
use crate::secrets::masking::{Masker, SecretTexts};
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// Start of the keys of hosts' permits. Those of other policies begin with the policy's id.
pub const LOCK_KEY_PREFIX: &str = "host:";

/// Returns the texts that name hosts in the parameters, with masks for `secrets` and the values of secret parameters.
pub fn in_parameters<'a>(
    plan: &Plan,
    secrets: &SecretTexts,
    value_of: impl Fn(&str) -> Option<&'a Value>,
) -> Vec<String> {
    let mut texts = Vec::new();
    for (name, schema) in &plan.host_parameters {
        if let Some(value) = value_of(name) {
            collect(schema, &mask(schema, value), &mut texts);
        }
    }
    if texts.is_empty() {
        return texts;
    }
    let mut secrets = secrets.clone();
    for (name, schema) in plan.parameters.iter().filter(|(_, schema)| can_mark(schema)) {
        if let Some(value) = value_of(name) {
            secrets.add_hidden(&mask(schema, value), value);
        }
    }
    let masker = Masker::new(&secrets);
    texts.iter().map(|text| masker.mask_text(text)).collect()
}

/// Returns the texts of a value that its schema marks as hosts.
pub(crate) fn texts_in(schema: &Value, value: &Value) -> Vec<String> {
    let mut texts = Vec::new();
    collect(schema, value, &mut texts);
    texts
}

fn collect(schema: &Value, value: &Value, texts: &mut Vec<String>) {
    let is_host = schema["format"] == "host";
    match value {
        Value::String(text) if is_host => texts.push(text.clone()),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                if let Some(schema) = is_host.then_some(schema).or_else(|| item_schema(schema, index)) {
                    collect(schema, item, texts);
                }
            }
        }
        Value::Object(fields) if is_host => fields.values().for_each(|field| collect(schema, field, texts)),
        Value::Object(fields) => {
            for (name, field) in fields {
                property_schemas(schema, name).into_iter().for_each(|schema| collect(schema, field, texts));
            }
        }
        _ => {}
    }
}

/// Returns the hosts in a request's rendered parameters, and in the constant defaults of the others.
pub fn in_request(
    plan: &Plan,
    parameters: &Object,
    secrets: &SecretTexts,
    placeholders: &[Placeholder],
) -> Option<Arc<Hosts>> {
    let is_constant = |default: &&Value| !has_text(default, &|text| text.contains('{'));
    let value_of =
        |name: &str| parameters.get(name).or_else(|| plan.parameters.get(name)?.get("default").filter(is_constant));
    if plan.host_parameters.is_empty() {
        return None;
    }
    let mut secrets = secrets.clone();
    placeholders.iter().flat_map(Placeholder::texts).for_each(|text| secrets.add(text));
    extended(None, &in_parameters(plan, &secrets, value_of), &secrets)
}

/// Adds the hosts in `texts` to the execution of an attempt. Writes only if some are new.
pub async fn record(services: &Services, claimed: &Execution, texts: &[String], secrets: &SecretTexts) -> Result<()> {
    // The parameters of a re-run on the failed hosts still name the others.
    let is_narrowed = claimed.completes().is_some() && claimed.hosts.is_some() && claimed.action != PLAYBOOK_ACTION;
    if is_narrowed || extended(claimed.hosts.as_deref(), texts, secrets) == claimed.hosts {
        return Ok(());
    }
    let added = update(services, claimed.id, |execution, _| {
        require_attempt(execution, claimed)?;
        let known = execution.hosts.take();
        execution.hosts = extended(known.as_deref(), texts, secrets);
        Ok(execution.hosts != known)
    });
    added.await.map(drop)
}

/// Narrows the recorded hosts of a workflow that is ending to those on which a task has started, at any depth.
pub async fn keep_reached(services: &Services, workflow: Versioned<Execution>) -> Result<Versioned<Execution>> {
    let mut unreached =
        BTreeSet::from_iter(workflow.hosts.iter().flat_map(|hosts| hosts.names()).map(|name| host_key(name)));
    let mut parents = vec![workflow.id];
    while let Some(parent) = parents.pop().filter(|_| !unreached.is_empty()) {
        let before = budget::Budget::mark();
        let mut after = None;
        while let Some(tasks) = services.store.next_page::<Execution>(Query::eq("parent", parent), &mut after).await? {
            for task in tasks.into_iter().filter(|task| task.attempt > 0) {
                for name in task.hosts.iter().flat_map(|hosts| hosts.names()) {
                    unreached.remove(&host_key(name));
                }
                parents.extend(task.action_is_workflow.then_some(task.id));
            }
            before.refund();
        }
    }
    if unreached.is_empty() {
        return Ok(workflow);
    }
    let narrowed = update(services, workflow.id, |execution, _| {
        let known = execution.hosts.take();
        let mut hosts = known.as_deref().cloned().unwrap_or_default();
        hosts.retain(|name| !unreached.contains(&host_key(name)));
        execution.hosts = (!hosts.names().is_empty()).then(|| Arc::new(hosts));
        Ok(execution.hosts != known)
    });
    narrowed.await.map(Arc::unwrap_or_clone)
}

/// Gives an execution its registered hosts.
pub(crate) fn set_selection(execution: &mut Execution, selection: Arc<HostSelection>, secrets: &SecretTexts) {
    let mut known = execution.hosts.as_deref().cloned().unwrap_or_default();
    known.retain(|name| !selection.skipped.contains_key(name));
    // Those of an earlier selection are recorded already, unless they are secret or have succeeded before.
    let added = Vec::from_iter(selection.hosts.keys().filter(|_| execution.selection.is_none()).cloned());
    execution.hosts = extended(Some(&known), &added, secrets);
    execution.selection = Some(selection);
}

/// Removes the hosts that have turned out to be secret.
pub(super) fn remove_secret(execution: &mut Execution, secrets: &SecretTexts) {
    execution.hosts = execution.hosts.take().and_then(|known| extended(Some(&known), &[], secrets));
}

/// Returns the known hosts and those in `texts`, without any that contains a secret or is listed in one.
fn extended(known: Option<&Hosts>, texts: &[String], secrets: &SecretTexts) -> Option<Arc<Hosts>> {
    let masker = Masker::new(secrets);
    // A name with a mask isn't a host. Masking comes first, because a secret may span several items.
    let masked = Vec::from_iter(texts.iter().map(|text| masker.mask_text(text)));
    let mut hosts = known.cloned().unwrap_or_default();
    hosts.add(masked.iter().flat_map(|text| names(text)));
    let listed: BTreeSet<String> = secrets.iter().flat_map(names).map(host_key).collect();
    hosts.retain(|name| masker.mask_text(name) == name && !listed.contains(&host_key(name)));
    (!hosts.names().is_empty()).then(|| Arc::new(hosts))
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.split(LABEL_SEPARATOR).flat_map(host_names)
}
