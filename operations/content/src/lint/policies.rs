//! Checks of policies.

use std::collections::{BTreeMap, HashMap, HashSet};

use api::file_schemas::FileKind;
use domain::executions::retries_abandoned;
use domain::executions::wait::permits::host_locks;
use domain::services::catalog::host_parameters::host_parameters;
use model::host::selector::Selector;
use model::schema::validate_parameters;
use model::time::window::Window;
use model::{Policy, WorkflowLanguage, suggest};
use serde_json::{Value, json};

use super::calls::Signature;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::Code;
use super::source::{Metadata, PackSource, report_violation};
use super::workflows::Workflow;
use super::{fields, layout};
use crate::builtin;
use crate::checks::convert_policy_durations;

/// Checks the action of a policy, and the parameters that its attributes name.
pub fn check(policy: &Metadata, known: &Known, findings: &mut Findings) {
    if let Some(threshold @ ..1) = policy.content["parameters"]["threshold"].as_i64() {
        let message = format!("With a threshold of {threshold}, no execution can start.");
        findings.warning(Code::InvalidParameter, policy.place.at("parameters.threshold"), message);
    }
    check_restrictions(&policy.content["parameters"], &policy.place.at("parameters"), findings);
    let Some(reference) = policy.content["resource_ref"].as_str() else { return };
    if names_hosts(reference) {
        return check_host_target(policy, reference, known, findings);
    }
    if let Some(prefix) = reference.strip_suffix('*') {
        return check_pattern(policy, prefix, known, findings);
    }
    let Some(action) = known.resolve_action(reference, &policy.place.at("resource_ref"), findings) else { return };
    if policy.text("/policy_type") == Policy::APPROVAL && policy.content["parameters"].get(Policy::EXEMPT).is_some() {
        let message = "\"exempt\" has no effect, because this policy is on an action, not on a group or host.";
        findings.warning(Code::IgnoredValue, policy.place.at("parameters.exempt"), message);
    }
    let signature = Signature { action: reference, parameters: known.parameters(action) };
    if policy.text("/policy_type") == host_locks::POLICY && host_parameters(action, &signature.parameters).is_empty() {
        let message = format!(
            "This policy locks nothing, because no parameter of \"{reference}\" names hosts. Add one with format: host."
        );
        findings.warning(Code::IgnoredValue, policy.place.at("resource_ref"), message);
    }
    if retries_abandoned(policy.text("/policy_type"), policy.content["parameters"].get("retry_on"))
        && WorkflowLanguage::from_runner_type(&action.runner_type).is_some()
    {
        let message =
            "This policy retries nothing, because a workflow outlives its node. Give \"retry\" to its steps or tasks.";
        findings.warning(Code::IgnoredValue, policy.place.at("parameters.retry_on"), message);
    }
    // An action without parameters accepts any.
    let attributes = policy.content["parameters"]["attributes"].as_array().filter(|_| !signature.parameters.is_empty());
    for name in attributes.into_iter().flatten().filter_map(Value::as_str) {
        signature.check_name(name, &policy.place.at("parameters.attributes"), findings);
    }
}

/// Returns `true` if a `resource_ref` is meant as a group or host, even if it isn't a valid one.
pub fn names_hosts(reference: &str) -> bool {
    ["group:", "host:"].iter().any(|kind| reference.starts_with(kind))
}

/// Reports a policy on hosts that can never protect a host, because its type or its target is wrong.
fn check_host_target(policy: &Metadata, target: &str, known: &Known, findings: &mut Findings) {
    let problem = if ![Policy::APPROVAL, Policy::WINDOW].contains(&policy.text("/policy_type")) {
        "Only action.approval and action.window apply to hosts."
    } else if Selector::parse(target).is_none() {
        "It must name exactly one group or host, such as group:prod."
    } else {
        return check_exempt_actions(policy, known, findings);
    };
    let message = format!("This policy protects nothing. {problem}");
    findings.warning(Code::IgnoredValue, policy.place.at("resource_ref"), message);
}

/// Reports exempt actions that are missing from the packs being validated. Actions of other packs are checked later,
/// when a node saves the policy.
fn check_exempt_actions(policy: &Metadata, known: &Known, findings: &mut Findings) {
    for entry in model::texts(policy.content["parameters"].get(Policy::EXEMPT)) {
        if !known.is_installation
            && let Some((pack, name)) = entry.split_once('.')
            && let Some(pack) = known.packs.get(pack)
            && !pack.actions.keys().any(|action| model::NamePattern::from(name).matches(action))
        {
            let message = format!("No action matches \"{entry}\".{}", suggest::hint(name, pack.actions.keys()));
            findings.warning(Code::UnknownAction, policy.place.at("parameters.exempt").word(&entry), message);
        }
    }
}

/// Reports a pattern that has no effect.
fn check_pattern(policy: &Metadata, prefix: &str, known: &Known, findings: &mut Findings) {
    let place = policy.place.at("resource_ref");
    if policy.text("/policy_type") != Policy::WINDOW {
        findings.error(Code::UnknownAction, place, "Only a window can cover a pattern of actions.");
    } else if let Some((pack, start)) = prefix.split_once('.')
        && known
            .packs
            .get(pack)
            .map_or(known.is_installation, |pack| !pack.actions.keys().any(|name| name.starts_with(start)))
    {
        findings.warning(Code::UnknownAction, place, format!("No action matches \"{prefix}*\"."));
    }
}

/// Reports lists that are meant to restrict, but don't. Commenting out the last entry leaves such a list.
fn check_restrictions(parameters: &Value, place: &Place, findings: &mut Findings) {
    for (name, effect) in [("users", "any user"), ("roles", "any role"), ("allow", "any time")] {
        let Some(list) = parameters.get(name) else { continue };
        if !pycompat::is_truthy(list) {
            let message = format!("\"{name}\" is empty, which means {effect}. Leave it out if that is intended.");
            findings.warning(Code::IgnoredValue, place.at(name), message);
        } else if model::has_text(list, &|text| expr::is_template(text)) {
            findings.warning(Code::IgnoredValue, place.at(name), "Templates in a policy aren't rendered.");
        }
    }
}

/// Reports policies that make a workflow wait for a permit that it holds itself, further up, and those that can keep
/// a cleanup from running.
pub fn check_workflows(source: &PackSource, workflows: &BTreeMap<String, Workflow>, findings: &mut Findings) {
    let definition = |action: &Metadata| {
        let reference = format!("{}.{}", source.files.dir.name, action.text("/name"));
        Some((reference, workflows.get(&layout::entry_point(action)?)?))
    };
    let by_action: HashMap<String, &Workflow> = source.of_kind(FileKind::Action).filter_map(definition).collect();
    for policy in source.of_kind(FileKind::Policy) {
        let action = policy.text("/resource_ref");
        // With attributes, the inner call usually needs another permit.
        let delays =
            policy.text("/policy_type") == "action.concurrency" && policy.text("/parameters/action") != "cancel";
        if delays && policy.content["enabled"] != false && called_by(action, &by_action).contains(action) {
            let message = format!("\"{action}\" runs itself, so it can wait forever for a permit that it holds.");
            findings.warning(Code::PolicyDeadlock, policy.place.at("resource_ref"), message);
        }
    }
    for call in workflows.values().flat_map(|workflow| &workflow.calls).filter(|call| call.is_cleanup) {
        let mut actions = called_by(&call.action, &by_action);
        actions.insert(&call.action);
        for policy in source.of_kind(FileKind::Policy).filter(|policy| can_block(policy, &actions)) {
            let message = format!(
                "The policy \"{}\" can keep this cleanup task from running. Put the policy on the workflow, or clean up \
                 with another action.",
                policy.text("/name")
            );
            findings.warning(Code::BlockedCleanup, call.action_place.clone(), message);
        }
    }
}

/// Returns `true` if a policy can cancel one of the actions, or delay it until a window opens.
fn can_block(policy: &Metadata, actions: &HashSet<&str>) -> bool {
    let covered = policy.text("/resource_ref");
    (policy.text("/policy_type") == domain::executions::wait::window::POLICY
        || policy.text("/parameters/action") == "cancel")
        && policy.content["enabled"] != false
        && actions.contains(covered)
}

/// Returns the actions that a workflow runs, directly or through others of the pack.
fn called_by<'a>(action: &'a str, workflows: &HashMap<String, &'a Workflow>) -> HashSet<&'a str> {
    let (mut unvisited, mut called) = (vec![action], HashSet::new());
    while let Some(caller) = unvisited.pop() {
        let calls = workflows.get(caller).into_iter().flat_map(|workflow| &workflow.calls);
        unvisited.extend(calls.map(|call| call.action.as_str()).filter(|callee| called.insert(*callee)));
    }
    called
}

/// Reports an unknown type, and parameters that the type rejects. Returns `false` if both are valid.
pub fn explain(policy: &Metadata, findings: &mut Findings) -> bool {
    let name = policy.text("/policy_type");
    let Some(schemas) = builtin::policy_type_parameters(name) else {
        let known: Vec<String> = builtin::policy_types().into_iter().map(|known| known.reference).collect();
        let hint = suggest::hint(name, &known);
        let message = format!("The policy type \"{name}\" is not one of {}.{hint}", known.join(", "));
        findings.error(Code::InvalidDefinition, policy.place.at("policy_type"), message);
        return true;
    };
    let (mut given, place) = (policy.content["parameters"].clone(), policy.place.at("parameters"));
    fields::correct(&json!({"properties": schemas, "additionalProperties": false}), &mut given, &place, findings);
    if name == domain::executions::wait::window::POLICY
        && let Some(Err(error)) = given.as_object().map(Window::parse)
    {
        findings.error(Code::InvalidDefinition, place.at(&error.field), format!("{error}."));
        return true;
    }
    let mut parameters = given.as_object().cloned().unwrap_or_default();
    convert_policy_durations(&mut parameters);
    let error = validate_parameters(&schemas, &parameters, false).err();
    error.iter().for_each(|error| report_violation(error, &place, findings));
    error.is_some() || given != policy.content["parameters"]
}
