//! The files of a scenario's packs.

use serde_json::{Value, json};

use super::*;

const FAILURE_TRIGGER: &str = "core.st2.execution.failed";

pub struct File {
    /// Relative to the pack's directory.
    pub path: String,
    pub text: String,
}

pub fn file(path: &str, text: impl fmt::Display) -> File {
    File { path: format!("{path}.yaml"), text: format!("{text:#}") }
}

fn pack_and_name(reference: &str) -> (&str, &str) {
    reference.split_once('.').unwrap_or_default()
}

pub fn manifest(name: &str, edition: u8) -> File {
    let mut pack = json!({"ref": name, "name": name, "description": name, "version": "1.0.0", "author": "Squall"});
    pack["edition"] = json!(edition);
    file("pack", pack)
}

pub fn core() -> Vec<File> {
    let alarm = json!({"name": "noop", "runner_type": "noop", "parameters": {"failed": {"type": "string"}}});
    vec![
        manifest("core", 1),
        file("actions/wait", include_str!("../../../../packs/core/actions/wait.yaml")),
        file("actions/signal", include_str!("../../../../packs/core/actions/signal.yaml")),
        file("actions/approve", include_str!("../../../../packs/core/actions/approve.yaml")),
        file("actions/ask", include_str!("../../../../packs/core/actions/ask.yaml")),
        file("actions/noop", alarm),
    ]
}

/// Returns the administrators' pack, which is never removed.
pub fn site(scenario: &Scenario, setup: &Setup) -> Vec<File> {
    let ping = json!({"name": "ping", "runner_type": "noop", "parameters": {"host": {"type": "string"}}});
    let mut files = vec![manifest("site", 1), alarm_rule(true), file("actions/ping", ping)];
    if scenario.choices == Some(Choices::Action) {
        let parameters =
            json!({"stdout": {"type": "string", "default": format!("{{{{ st2kv.system.{HOSTS_KEY} }}}}")}});
        files.push(file("actions/hosts", json!({"name": "hosts", "runner_type": RUNNER, "parameters": parameters})));
    }
    files.extend(policies("site", scenario, setup));
    files
}

pub fn of_pack(pack: Pack, scenario: &Scenario, setup: &Setup) -> Vec<File> {
    let mut files = vec![
        manifest(&pack.to_string(), if setup.has(&Switch::SecondEdition(pack)) { 2 } else { 1 }),
        config_schema(pack == Pack::Db && setup.has_password),
        File { path: SCRIPT.to_owned(), text: setup.value(pack, Part::Script) },
    ];
    let actions = [WORK, WIPE].into_iter().chain(scenario.workflows.keys().map(String::as_str));
    for reference in actions.filter(|action| Pack::of(action) == Some(pack) && *action != LIST) {
        let (name, metadata) = (pack_and_name(setup.name_of(reference)).1, action(scenario, setup, reference));
        if metadata["internal"] != true {
            files.push(alias(setup.name_of(reference)));
        }
        files.push(file(&format!("actions/{name}"), metadata));
        if scenario.workflows.contains_key(reference) {
            files.push(file(&format!("actions/workflows/{name}"), definition(scenario, setup, reference)));
        }
    }
    files.extend(policies(&pack.to_string(), scenario, setup));
    let has_team = !setup.has(&Switch::TeamDeleted(pack));
    match pack {
        Pack::Ops => files.extend(scenario.rule.iter().flat_map(|generated| rules(setup, generated))),
        Pack::Db if scenario.teams => files.extend([
            listening_rule("results", "core.st2.generic.actiontrigger", has_team),
            listening_rule("failures", FAILURE_TRIGGER, has_team),
            alarm_rule(has_team),
        ]),
        Pack::Db => {}
    }
    files
}

fn alarm_rule(is_enabled: bool) -> File {
    let action = json!({"ref": ALARM, "parameters": {"failed": "{{ trigger.execution_id }}"}});
    let rule = json!({"name": "alarm", "enabled": is_enabled, "trigger": {"type": FAILURE_TRIGGER}, "action": action});
    file("rules/alarm", rule)
}

/// Returns a rule of the team `db` that would fire for the executions of `ops`.
fn listening_rule(name: &str, trigger: &str, is_enabled: bool) -> File {
    let rule = json!({
        "name": name,
        "enabled": is_enabled,
        "trigger": {"type": trigger},
        "criteria": {"trigger.action_ref": {"type": "startswith", "pattern": "ops."}},
        "action": {"ref": WIPE, "parameters": {"target": "overheard", "host": "db1"}},
    });
    file(&format!("rules/{name}"), rule)
}

fn alias(action: &str) -> File {
    let name = pack_and_name(action).1;
    let formats = [format!("run {action} {{{{target}}}} on {{{{host}}}} with {{{{token}}}}")];
    file(&format!("aliases/{name}"), json!({"name": name, "action_ref": action, "formats": formats}))
}

pub fn action(scenario: &Scenario, setup: &Setup, reference: &str) -> Value {
    let (pack, name) = pack_and_name(setup.name_of(reference));
    let is_enabled = !setup.has(&Switch::Disabled(reference.to_owned()));
    let mut action = json!({"pack": pack, "name": name, "enabled": is_enabled, "parameters": {
        "target": {"type": "string", "required": true},
        "host": {"type": "string", "required": true},
        "token": {"type": "string", "secret": true},
        "machine": {"type": "string", "default": MACHINE},
    }});
    if scenario.takes_file(reference) {
        action["parameters"]["report"] = json!({"type": "file"});
    }
    let Some(workflow) = scenario.workflows.get(reference) else { return stand_in(scenario, setup, reference, action) };
    action["runner_type"] = json!(match workflow.language {
        Language::Orquesta => "orquesta",
        Language::Mistral => "mistral-v2",
        Language::Chain => "action-chain",
    });
    action["entry_point"] = json!(format!("workflows/{name}.yaml"));
    action["parameters"]["nobody"] = json!({"type": "array", "default": []});
    if locks_hosts(scenario, reference) {
        action["parameters"]["hosts"] =
            json!({"type": "string", "format": "host", "immutable": true, "default": "group:{{ host }}"});
    }
    action
}

pub fn locks_hosts(scenario: &Scenario, workflow: &str) -> bool {
    scenario.policies.iter().any(|policy| policy.action == workflow && policy.effect == Effect::LocksHosts)
}

fn stand_in(scenario: &Scenario, setup: &Setup, reference: &str, mut action: Value) -> Value {
    action["runner_type"] = json!(RUNNER);
    let parameters = &mut action["parameters"];
    for name in ["note", "callers_region", "callback"] {
        parameters[name] = json!({"type": "string"});
    }
    parameters["behavior"] = json!({"type": "string", "default": Behavior::Hold});
    parameters["version"] = json!({"type": "integer", "default": if reference == WORK { setup.version } else { 0 }});
    // Immutable defaults are rendered when the action starts.
    let immutable = |default: &str| json!({"type": "string", "immutable": true, "default": default});
    parameters["region"] = immutable("{{ config_context.region }}");
    parameters["login"] = immutable("login {{ config_context.passphrase }}");
    if scenario.teams {
        let default = format!("{{{{ st2kv.system.{}.token | decrypt_kv }}}}", pack_and_name(reference).0);
        parameters["password"] = json!({"type": "string", "default": default});
        parameters["header"] = immutable(&format!("Bearer {default}"));
    }
    if reference == WORK {
        match scenario.choices {
            Some(Choices::Key) => parameters["host"]["choices"] = json!({"key": HOSTS_KEY}),
            Some(Choices::Action) => parameters["host"]["choices"] = json!({"action": LIST_HOSTS}),
            None => {}
        }
        if scenario.hosts {
            let name = if scenario.host_runner == HostRunner::Copy { "source_host" } else { "hosts" };
            action["parameters"][name] = json!({"immutable": true, "default": "group:{{ host }}"});
            if scenario.host_runner == HostRunner::Command {
                action["parameters"]["durable"] = json!({"default": true});
            }
            action["runner_type"] = json!(scenario.host_runner.name());
        }
        if scenario.teams && scenario.pool {
            action["pool"] = json!(POOL);
        }
        if setup.has(&Switch::Internal) {
            action["internal"] = json!(true);
        }
    }
    action
}

fn config_schema(has_password: bool) -> File {
    let (plain, secret) = (json!({"type": "string"}), json!({"type": "string", "secret": true}));
    let mut schema = json!({"region": plain, "private": plain, "passphrase": secret});
    if has_password {
        schema["password"] = secret;
    }
    file("config.schema", schema)
}

pub fn config(pack: Pack, setup: &Setup) -> Value {
    let value = |part| setup.value(pack, part);
    let mut config = json!({"region": value(Part::Setting), "passphrase": value(Part::Passphrase)});
    if pack == Pack::Db {
        config["private"] = json!(PRIVATE_SETTING);
        if setup.has_password {
            config["password"] = json!(SECRET);
        }
    }
    config
}

fn policies(pack: &str, scenario: &Scenario, setup: &Setup) -> impl Iterator<Item = File> {
    let all = (0..scenario.policies.len()).map(|index| policy_at(scenario, setup, index));
    all.filter(move |(_, body)| body["pack"] == pack)
        .map(|(reference, body)| file(&format!("policies/{}", pack_and_name(&reference).1), body))
}

/// Returns the ref and the definition of one of the scenario's policies.
pub fn policy_at(scenario: &Scenario, setup: &Setup, index: usize) -> (String, Value) {
    let Policy { action, effect } = &scenario.policies[index];
    let reference = format!("{}.p{index}", if action == ALL_OF_OPS { "site" } else { pack_and_name(action).0 });
    let mut body = policy(&reference, &Policy { action: setup.name_of(action).to_owned(), effect: *effect });
    body["enabled"] = json!(!setup.has(&Switch::PolicyDisabled(index)));
    if scenario.hosts && action == WORK && *effect == Effect::OnePerHost {
        (body["policy_type"], body["parameters"]) = (json!("action.concurrency.host"), json!({}));
    }
    (reference, body)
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
        Effect::LocksHosts => ("action.concurrency.host", json!({})),
        Effect::Retries(count) => {
            ("action.retry", json!({"retry_on": "failure", "max_retry_count": count, "delay": DELAY_SECONDS}))
        }
    };
    let (pack, name) = pack_and_name(reference);
    json!({"pack": pack, "name": name, "resource_ref": policy.action, "policy_type": kind, "parameters": parameters})
}

fn rules(setup: &Setup, generated: &Rule) -> Vec<File> {
    let job = |reference: &str| {
        let name = pack_and_name(reference).1;
        let parameters = json!({"target": reference, "host": JOB_HOST, "token": SECRET});
        let body = json!({
            "name": name,
            "enabled": !setup.has(&Switch::TeamDeleted(Pack::Ops)),
            "trigger": {"type": "core.st2.CronTimer", "parameters": {"crontab": "0 0 31 2 *"}},
            "action": {"ref": setup.name_of(&generated.action), "parameters": parameters},
        });
        file(&format!("rules/{name}"), body)
    };
    let jobs = [JOB, OTHER_JOB].into_iter().filter(|_| generated.jobs).map(job);
    jobs.chain([file("rules/alerts", rule(setup, generated))]).collect()
}

fn rule(setup: &Setup, rule: &Rule) -> Value {
    let parameters = json!({"target": "{{ item.target }}", "host": "{{ item.host }}", "token": SECRET});
    let mut body = json!({
        "name": pack_and_name(RULE).1,
        "enabled": !setup.has(&Switch::TeamDeleted(Pack::Ops)),
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "alerts"}},
        "for_each": "trigger.body.alerts",
        "key": "{{ item.host }}",
        "criteria": {"item.status": {"type": "equals", "pattern": "firing"}},
        "action": {"ref": setup.name_of(&rule.action), "parameters": parameters},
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
