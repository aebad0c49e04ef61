//! The packs, teams and policies of a scenario, as the node gets them.

use serde_json::{Value, json};

use super::scenario::{FLAKY, OFFERED, OFFERED_TOUCH, PolicyName, Protection, STAND_INS, Scenario, Source, Task};
use crate::scenario::files::{self, File, file, manifest};
use crate::scenario::{Behavior, DELAY_SECONDS, Effect, Policy, REMOTE_RUNNER, SCRIPT, User};

/// The administrators' pack, which has the policies.
pub const SITE: &str = "site";
/// The `target` of a task that a draft or the edit of a re-run has written.
pub const DRAFT: &str = "draft";
pub const EDITED: &str = "edited";

pub fn rbac_definitions() -> Value {
    let approver = json!({"name": User::Approver, "permission_grants": [{"permission_types": ["inquiry_respond"]}]});
    let assignments = [User::Admin, User::Approver].map(|user| json!({"username": user, "roles": [user]}));
    let team = |name: &str, offers: Value, maintainer: User| json!({"name": name, "packs": [name], "hosts": ["group:all"], "offers": offers, "maintainers": [maintainer]});
    let offers = json!({OFFERED: ["ops"], OFFERED_TOUCH: ["ops"]});
    let teams = [team("ops", json!({}), User::Author), team("db", offers, User::Outsider)];
    json!({"roles": [approver], "assignments": assignments, "mappings": [], "users": [], "teams": teams})
}

pub fn of_pack(pack: &str, scenario: &Scenario) -> Vec<File> {
    let mut all = vec![manifest(pack, 2), File { path: SCRIPT.to_owned(), text: String::new() }];
    let own = |action: &str| Some(action.strip_prefix(pack)?.strip_prefix('.')?.to_owned());
    for name in STAND_INS.into_iter().filter_map(own) {
        let text = json!({"type": "string"});
        let parameters =
            json!({"hosts": {"required": true}, "durable": {"default": true}, "target": text, "behavior": text});
        let action = json!({"name": name, "runner_type": REMOTE_RUNNER, "parameters": parameters});
        all.push(file(&format!("actions/{name}"), action));
    }
    for action in scenario.workflows.keys() {
        all.extend(
            own(action).map(|name| file(&format!("actions/{name}"), definition(scenario, action, "{{ target }}"))),
        );
    }
    if own(FLAKY).is_some() {
        let retry = Policy { action: FLAKY.to_owned(), effect: Effect::Retries(1) };
        all.push(file("policies/retry", files::policy("ops.retry", &retry)));
    }
    all
}

/// Returns a workflow whose tasks get this `target`.
pub fn definition(scenario: &Scenario, action: &str, target: &str) -> Value {
    let text = json!({"type": "string", "required": true});
    let hosts = json!({"type": "string", "format": "host", "required": true});
    let name = action.split('.').next_back();
    let mut file = json!({"name": name, "parameters": {"hosts": hosts, "text": text, "target": text}});
    for (key, start, tasks) in scenario.workflows[action].lists().into_iter().filter(|(_, _, tasks)| !tasks.is_empty())
    {
        file[key] = tasks.iter().enumerate().map(|(at, task)| step(&format!("{start}{at}"), task, target)).collect();
    }
    file
}

fn step(name: &str, task: &Task, target: &str) -> Value {
    let list = match &task.hosts {
        Source::Parameter => "{{ hosts }}",
        Source::Computed => "{{ text | lower }}",
        Source::Fixed(list) => list,
    };
    let mut step = json!({"name": name, "action": task.action(), "input": {"hosts": list, "target": target}});
    match STAND_INS.contains(&task.action()) {
        true => step["input"]["behavior"] = json!(task.behavior.unwrap_or(Behavior::Succeed)),
        false => step["input"]["text"] = json!("{{ text }}"),
    }
    if let Some(batch) = task.batch {
        step["for_each"] = json!(list);
        step["batch"] = json!(batch);
        step["input"]["hosts"] = json!("{{ item }}");
    }
    if task.retried {
        step["retry"] = json!({"count": 1, "delay": DELAY_SECONDS});
    }
    step
}

/// Its `route` tells the model which policy has asked a question.
pub fn policy(protection: &Protection) -> Value {
    let name = protection.policy;
    let (kind, mut parameters) = match name {
        PolicyName::Window => ("action.window", json!({"timezone": "UTC", "except": ["2030-01-01"]})),
        _ => ("action.approval", json!({"users": [name.approver()], "route": name.name()})),
    };
    if !protection.exempt.is_empty() {
        parameters["exempt"] = json!(protection.exempt);
    }
    let target = if name == PolicyName::Host { "host:p2" } else { "group:prod" };
    json!({
        "pack": SITE, "name": name.name(), "enabled": !protection.disabled,
        "resource_ref": target, "policy_type": kind, "parameters": parameters,
    })
}
