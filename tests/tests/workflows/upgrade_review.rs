//! Reports that an operator gets before content changes its behavior.

use anyhow::{Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};

use super::bed::Bed;
use super::flow_control::shell;
use super::rights::with_ana;

fn rule(name: &str, action: &str, message: &str) -> Value {
    json!({
        "name": name, "trigger": {"type": "core.st2.generic.inquiry"},
        "action": {"ref": action, "parameters": {"message": message}},
    })
}

/// Returns the names below the first note that contains `change`.
fn affected(report: &str, change: &str) -> String {
    let note = report.split("note  upgrade: ").skip(1).find(|note| note.contains(change)).unwrap_or_default();
    Vec::from_iter(note.lines().filter_map(|line| line.strip_prefix("        "))).join("; ")
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_names_the_affected_content() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let doctor = || shell(&bed, "squall doctor --data-dir \"$1\" || true");
    assert!(!doctor()?.contains("upgrade:"));
    bed.older_pack(&[("config.schema.yaml", "password: {type: string, secret: true}")]).await?;
    let put = async |path: &str, body: Value| bed.api.call(Method::PUT, path, Some(&body)).await;
    ensure!(put("/v1/configs/older", json!({"password": "cisco"})).await?.status == 200);
    for key in ["hers", "region"] {
        ensure!(put(&format!("/v1/keys/{key}"), json!({"name": key, "value": "x"})).await?.status == 200);
        ana.post("/v1/rules", &rule(key, "core.echo", &format!("{{{{ st2kv.system.{key} }}}}"))).await?;
    }
    let definition = "
version: 1.0
vars: [{both: '{% raw %}{{ a }}{% endraw %} {{ ctx().st2 }}'}]
tasks: {a: {action: core.ask ttl=5}, b: {action: linux.wait_for_ssh timeout=5}, c: {action: core.sendmail}}
";
    bed.workflow("flow", "orquesta", json!({}), definition).await?;
    let definition = "version: '2.0'\ndefault.old: {tasks: {a: {action: core.ask ttl=0}}}";
    bed.workflow("old", "mistral-v2", json!({}), definition).await?;
    let mut copy = rule("copy", "core.error", "$(date)");
    copy["metadata_file"] = "rules/elsewhere.yaml".into();
    copy["criteria"] = json!({
        "trigger.body.at": {"type": "timediff_lt", "pattern": 5},
        "trigger.headers.Authorization": {"type": "equals", "pattern": "x"},
    });
    for rule in [
        copy,
        rule("page", "chatops.post_message", "<@{{ trigger.body.id }}>"),
        rule("here", "chatops.post_message", "<!here>"),
        rule("mixed", "default.flow", "<% 1 %> {{ trigger.body }}"),
    ] {
        bed.api.post("/v1/rules", &rule).await?;
    }
    let report = doctor()?;
    for (change, expected) in [
        ("may not view", "rule default.region (owner ana, key region)"),
        ("unknown origin", "rule default.copy"),
        ("stays text", "rule default.mixed; workflow default.flow"),
        ("mention", "rule default.page"),
        ("core.error", "rule default.copy"),
        ("Authorization", "rule default.copy"),
        ("4 or 5 bytes", "pack older"),
        ("inquiry", "workflow default.flow"),
        ("wait_for_ssh", "workflow default.flow"),
        ("timediff", "rule default.copy"),
        ("sendmail", "workflow default.flow"),
        ("Mistral", "workflow default.old"),
    ] {
        assert_eq!(affected(&report, change), expected, "{report}");
    }
    assert_eq!(ana.get_raw("/v1/upgrade/review").await?.status, 403);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_of_a_registration_changes_nothing() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    bed.older_pack(&[("actions/a.yaml", "name: a\nrunner_type: noop")]).await?;
    std::fs::remove_file(bed.node.data_dir.join("packs/older/actions/a.yaml"))?;
    for (option, status) in [("--dry-run", 200), ("", 404)] {
        let output = shell(&bed, &format!("st2 pack register {option}"))?;
        assert!(output.contains("removed  action older.a"), "{output}");
        assert_eq!(bed.api.get_raw("/v1/actions/older.a").await?.status, status);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_names_a_copy_whose_original_still_has_its_file() -> Result<()> {
    let (bed, _) = with_ana().await?;
    let mut rule = rule("original", "core.echo", "hello");
    rule["pack"] = "older".into();
    std::fs::create_dir_all(bed.node.data_dir.join("packs/older/rules"))?;
    bed.older_pack(&[("rules/original.yaml", rule.to_string().as_str())]).await?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["older"]})).await?;
    rule["name"] = "copy".into();
    rule["metadata_file"] = "rules/original.yaml".into();
    bed.api.post("/v1/rules", &rule).await?;
    let report = shell(&bed, "squall doctor --data-dir \"$1\" || true")?;
    assert!(report.contains("rule older.copy") && !report.contains("rule older.original"), "{report}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_names_what_changed_safeguards_affect() -> Result<()> {
    let (bed, _) = with_ana().await?;
    let pack = bed.node.data_dir.join("packs/ops");
    let write = |path: &str, text: &str| e2e::repo::write(&pack, path, text);
    write("pack.yaml", &e2e::repo::manifest("ops", "1.0.0", ""))?;
    let items = "with: {items: '<% list(1, 2) %>', concurrency: 1}";
    for (name, definition) in [
        ("computed", "tasks: {a: {action: core.approve, input: {title: a, roles: <% list() %>, ttl: 0.5}}}"),
        ("emptied", "tasks: {a: {action: ops.gate, input: {title: a, users: []}, next: [{do: fail}]}}"),
        ("fixed", "tasks: {a: {action: core.approve, input: {title: a, users: [ana], roles: [], ttl: 5}}}"),
        ("each", &format!("tasks: {{a: {{{items}, action: ops.fixed}}}}")),
        ("after", &format!("tasks: {{a: {{action: ops.fixed}}, b: {{{items}, action: core.noop}}}}")),
        (
            "keys",
            "vars: [{st2: a}, {b: <% st2kv('system.a' + ctx(st2)) %>}]\ntasks: {a: {action: core.echo, input: {message: a}}}",
        ),
        ("caller", "tasks: {a: {action: default.hers}}"),
        ("outer", "tasks: {a: {action: ops.keys, next: [{do: fail}]}}"),
    ] {
        let metadata = format!("{{name: {name}, runner_type: orquesta, entry_point: workflows/{name}.yaml}}");
        write(&format!("actions/{name}.yaml"), &metadata)?;
        write(&format!("actions/workflows/{name}.yaml"), &format!("version: 1.0\n{definition}"))?;
    }
    for (name, rest) in [
        ("gate", "approval, parameters: {users: {default: '{{ config_context.users }}'}}"),
        ("private", "local-shell-script, entry_point: private.py"),
        ("public", "local-shell-script, entry_point: public.py"),
        ("open", "remote-shell-script, entry_point: a.sh"),
        ("closed", "remote-shell-script, entry_point: a.sh, parameters: {dir: {default: /opt, immutable: true}}"),
    ] {
        write(&format!("actions/{name}.yaml"), &format!("{{name: {name}, runner_type: {rest}}}"))?;
    }
    let criteria = "criteria: {trigger.body.a: {type: eq, pattern: 1}}";
    for (name, rest) in [
        ("any", "action: {ref: ops.open, parameters: {hosts: \"{{ trigger.headers['X-Original-Uri'] }}\"}}"),
        (
            "tracked",
            &format!(
                "{criteria}, cancel_when: {{trigger.body.b: {{type: eq, pattern: 1}}}}, action: {{ref: ops.open}}"
            ),
        ),
        ("once", &format!("{criteria}, throttle: {{once_within: 5m}}, action: {{ref: ops.closed}}")),
        (
            "plain",
            &format!("{criteria}, throttle: {{once_within: 5m}}, while_running: skip, action: {{ref: core.noop}}"),
        ),
    ] {
        let trigger = "trigger: {type: core.st2.webhook, parameters: {url: ops}}";
        write(&format!("rules/{name}.yaml"), &format!("{{name: {name}, {trigger}, {rest}}}"))?;
    }
    let retry = "policy_type: action.retry, parameters: {retry_on: failure, max_retry_count: 1}";
    write("policies/again.yaml", &format!("{{name: again, resource_ref: ops.open, {retry}}}"))?;
    write("actions/a.sh", "")?;
    let listing = "#!/usr/bin/env python3\n# /// script\n# dependencies = ['a']\n";
    write("actions/private.py", &format!("{listing}# [[tool.uv.index]]\n# url = 'https://ours.example'\n# ///\n"))?;
    write("actions/public.py", &format!("{listing}# ///\n"))?;
    write("sensors/disk.yaml", "{class_name: Disk, entry_point: disk.py, poll_interval: 5, enabled: false}")?;
    write("sensors/disk.py", "HERE = __file__")?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["ops"]})).await?;
    let limit = json!({
        "name": "one", "pack": "ops", "resource_ref": "ops.closed", "policy_type": "action.concurrency",
        "parameters": {"threshold": 1, "action": "cancel"},
    });
    bed.api.post("/v1/policies", &limit).await?;
    let definition = "version: '2.0'\ndefault.hers: {tasks: {a: {action: core.noop}}}";
    bed.workflow("hers", "mistral-v2", json!({}), definition).await?;
    let definition =
        "version: '2.0'\ndefault.old: {tasks: {a: {action: core.ask, with-items: 'i in [1]', concurrency: 1}}}";
    bed.workflow("old", "mistral-v2", json!({}), definition).await?;

    let report = shell(&bed, "squall doctor --data-dir \"$1\" || true")?;
    for (change, expected) in [
        ("variable st2", "workflow ops.keys"),
        ("repeat a URL", "rule ops.any"),
        ("text and XML", "rule ops.any"),
        ("outermost", "role author (tasks of ops.keys, ops.outer)"),
        ("creating a policy", "policy ops.one"),
        ("failed polls", "sensor ops.Disk"),
        ("__file__", "pack ops"),
        ("an event selects", "workflow ops.keys"),
        ("name nobody", "action ops.gate; workflow ops.computed; workflow ops.emptied"),
        ("fraction", "workflow ops.computed"),
        ("remote script", "action ops.open"),
        ("concurrency slot", "workflow default.old; workflow ops.each"),
        ("pausing", "workflow ops.emptied"),
        ("also fires", "rule ops.tracked"),
        ("couldn't render", "rule ops.any"),
        ("while_running", "rule ops.tracked"),
        ("once_within", "rule ops.once"),
        ("its own sources", "action ops.private"),
    ] {
        assert_eq!(affected(&report, change), expected, "{change}: {report}");
    }
    Ok(())
}
