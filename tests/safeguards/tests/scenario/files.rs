//! The files of a scenario's packs.

use serde_json::{Value, json};

use super::*;

pub struct File {
    /// Relative to the node's data directory.
    pub path: String,
    pub text: String,
}

fn file(path: &str, text: impl fmt::Display) -> File {
    File { path: format!("{path}.yaml"), text: format!("{text:#}") }
}

fn pack_and_name(reference: &str) -> (&str, &str) {
    reference.split_once('.').unwrap_or_default()
}

pub fn all(scenario: &Scenario) -> Vec<File> {
    let mut files = vec![
        file("system/core/actions/wait", include_str!("../../../../packs/core/actions/wait.yaml")),
        file("system/core/actions/signal", include_str!("../../../../packs/core/actions/signal.yaml")),
        file("system/core/actions/approve", include_str!("../../../../packs/core/actions/approve.yaml")),
        file("system/core/actions/ask", include_str!("../../../../packs/core/actions/ask.yaml")),
        config_schema(false),
    ];
    for (folder, name) in [("system", "core"), ("packs", "ops"), ("packs", "db")] {
        let pack = json!({"ref": name, "name": name, "description": name, "version": "1.0.0", "author": "Squall"});
        files.push(file(&format!("{folder}/{name}/pack"), pack));
    }
    for action in [WORK, WIPE] {
        files.extend(action_with_alias(action, &stand_in_action(scenario, action, 0)));
    }
    for (action, workflow) in &scenario.workflows {
        files.extend(action_with_alias(action, &workflow_action(action, workflow)));
        let path = format!("packs/ops/actions/workflows/{}", pack_and_name(action).1);
        files.push(file(&path, definition(action, workflow)));
    }
    for (index, generated) in scenario.policies.iter().enumerate() {
        files.push(file(&format!("packs/ops/policies/p{index}"), policy(&format!("ops.p{index}"), generated)));
    }
    files.extend(scenario.rule.iter().map(|generated| file("packs/ops/rules/alerts", rule(generated))));
    if scenario.teams {
        files.push(listening_rule("results", "core.st2.generic.actiontrigger"));
        files.push(listening_rule("failures", "core.st2.execution.failed"));
    }
    files
}

/// Returns a rule of the team `db` that would fire for the executions of `ops`.
fn listening_rule(name: &str, trigger: &str) -> File {
    let rule = json!({
        "name": name,
        "enabled": true,
        "trigger": {"type": trigger},
        "criteria": {"trigger.action_ref": {"type": "startswith", "pattern": "ops."}},
        "action": {"ref": WIPE, "parameters": {"target": "overheard", "host": "db1"}},
    });
    file(&format!("packs/db/rules/{name}"), rule)
}

fn action_with_alias(action: &str, metadata: &Value) -> [File; 2] {
    let (pack, name) = pack_and_name(action);
    let formats = [format!("run {action} {{{{target}}}} on {{{{host}}}} with {{{{token}}}}")];
    let alias = json!({"name": name, "action_ref": action, "formats": formats});
    [file(&format!("packs/{pack}/actions/{name}"), metadata), file(&format!("packs/{pack}/aliases/{name}"), alias)]
}

fn action(reference: &str, runner: &str) -> Value {
    let (pack, name) = pack_and_name(reference);
    json!({"pack": pack, "name": name, "runner_type": runner, "enabled": true, "parameters": {
        "target": {"type": "string", "required": true},
        "host": {"type": "string", "required": true},
        "token": {"type": "string", "secret": true},
    }})
}

pub fn stand_in_action(scenario: &Scenario, reference: &str, version: u64) -> Value {
    let mut action = action(reference, "stand-in");
    action["parameters"]["note"] = json!({"type": "string"});
    action["parameters"]["behavior"] = json!({"type": "string", "default": Behavior::Hold});
    action["parameters"]["version"] = json!({"type": "integer", "default": version});
    if scenario.teams {
        let default = format!("{{{{ st2kv.system.{}.token | decrypt_kv }}}}", pack_and_name(reference).0);
        action["parameters"]["password"] = json!({"type": "string", "default": default});
    }
    action
}

pub fn workflow_action(reference: &str, workflow: &Workflow) -> Value {
    let runner = match workflow.language {
        Language::Orquesta => "orquesta",
        Language::Mistral => "mistral-v2",
        Language::Chain => "action-chain",
    };
    let mut action = action(reference, runner);
    action["entry_point"] = json!(format!("workflows/{}.yaml", pack_and_name(reference).1));
    action["parameters"]["nobody"] = json!({"type": "array", "default": []});
    action
}

pub fn config_schema(has_secret: bool) -> File {
    let mut schema = json!({"url": {"type": "string"}});
    if has_secret {
        schema["password"] = json!({"type": "string", "secret": true});
    }
    file("packs/db/config.schema", schema)
}

pub fn policy(reference: &str, policy: &Policy) -> Value {
    let window = |closed: u64, action: &str| {
        let period = json!({"from": format!("00:{:02}", closed + 1), "to": format!("00:{closed:02}")});
        ("action.window", json!({"timezone": "UTC", "allow": [period], "action": action}))
    };
    let (kind, parameters) = match policy.effect {
        Effect::DelayInMinute(closed) => window(closed, "delay"),
        Effect::CancelInMinute(closed) => window(closed, "cancel"),
        Effect::NeedsApproval => ("action.approval", json!({"users": [User::Approver], "route": POLICY_ROUTE})),
        Effect::DelayAbove(threshold) => ("action.concurrency", json!({"threshold": threshold})),
        Effect::CancelAbove(threshold) => ("action.concurrency", json!({"threshold": threshold, "action": "cancel"})),
        Effect::OnePerHost => ("action.concurrency.attr", json!({"threshold": 1, "attributes": ["host"]})),
        Effect::Retries(count) => {
            ("action.retry", json!({"retry_on": "failure", "max_retry_count": count, "delay": DELAY_SECONDS}))
        }
    };
    let (pack, name) = pack_and_name(reference);
    json!({"pack": pack, "name": name, "resource_ref": policy.action, "policy_type": kind, "parameters": parameters})
}

fn rule(rule: &Rule) -> Value {
    let parameters = json!({"target": "{{ item.target }}", "host": "{{ item.host }}", "token": SECRET});
    let mut body = json!({
        "name": pack_and_name(RULE).1,
        "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "alerts"}},
        "for_each": "trigger.body.alerts",
        "key": "{{ item.host }}",
        "criteria": {"item.status": {"type": "equals", "pattern": "firing"}},
        "action": {"ref": rule.action, "parameters": parameters},
    });
    if let Some(mode) = rule.while_running {
        body["while_running"] = json!(mode);
    }
    if let Some(throttle) = rule.throttle {
        let window = format!("{DELAY_SECONDS}s");
        body["throttle"] = match throttle {
            Throttle::OnceWithin => json!({"once_within": window}),
            Throttle::OnceAfter => json!({"once_after": window}),
        };
    }
    if let Some(field) = rule.cancel_when {
        body["cancel_when"] = match field {
            CancelWhen::Status => json!({"item.status": {"type": "equals", "pattern": "resolved"}}),
            CancelWhen::Resolution => json!({"item.resolution": {"type": "regex", "pattern": "done|fixed"}}),
        };
    }
    body
}
