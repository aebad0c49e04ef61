//! Plans name the settings and keys that enabled rules, webhooks and routes would lack.

use domain::datastore::{self, KeyValueInput};
use model::Scope;

use super::*;

impl Node {
    /// Writes a pack of edition 2 with these files, and returns its entry in a manifest.
    fn pack(&self, name: &str, files: &[(&str, Value)]) -> Value {
        let dir = self.dir.path().join("sources").join(name);
        let manifest = json!({"name": name, "description": "d", "version": "1.0.0", "author": "a", "edition": 2});
        write(&dir.join("pack.yaml"), &manifest.to_string());
        for (path, content) in files {
            write(&dir.join(path), &format!("{content:#}"));
        }
        json!({"source": dir})
    }

    /// Runs a manifest, and returns its warnings of missing values without their advice.
    async fn missing(&self, manifest: &Value, dry_run: bool) -> Vec<String> {
        let input = serde_json::from_value(json!({"manifest": manifest, "prune": true})).unwrap();
        let id = Id::fresh(self.context.services.now());
        enqueue(&self.context.services, NewRun { id, user: "ana".to_owned(), team: None, input, dry_run })
            .await
            .unwrap();
        let run = self.complete(id).await;
        assert_eq!(run.error, None);
        let warnings = run.plan.unwrap().warnings;
        warnings.iter().filter_map(|warning| Some(warning.split_once(", which would ")?.0.to_owned())).collect()
    }
}

fn schedule(name: &str, action: Value) -> Value {
    let trigger = json!({"type": "core.st2.CronTimer", "parameters": {"hour": 2}});
    json!({"name": name, "enabled": true, "trigger": trigger, "action": action})
}

fn backup_files() -> Vec<(&'static str, Value)> {
    let parameters = json!({
        "cmd": {"default": "true"},
        "token": {"type": "string", "secret": true, "default": "{{ config_context.token }}"},
        "region": {"type": "string", "default": "{{ config_context.region }}"},
    });
    let schema = json!({"token": {"type": "string", "secret": true}, "region": {"type": "string", "default": "eu"}});
    vec![
        ("config.schema.yaml", schema),
        ("actions/backup.yaml", json!({"name": "backup", "runner_type": "local-shell-cmd", "parameters": parameters})),
        ("rules/nightly.yaml", schedule("nightly", json!({"ref": "db.backup"}))),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_of_a_schedule_is_reported_until_it_exists() {
    let node = Node::new().await;
    let mut manifest = json!({"packs": [node.pack("db", &backup_files())]});
    // The last run changes nothing.
    for dry_run in [true, false, false] {
        let expected = ["schedule db.nightly needs the secret setting \"token\" of pack db"];
        assert_eq!(node.missing(&manifest, dry_run).await, expected);
    }
    manifest["configs"] = json!({"db": {"token": "{{ st2kv.system.db_token }}"}});
    assert_eq!(node.missing(&manifest, true).await, ["schedule db.nightly needs the key \"db_token\""]);
    let input = KeyValueInput { value: "s3cret".to_owned(), ..KeyValueInput::default() };
    datastore::set(&node.context.services, Scope::System, "", "db_token", input).await.unwrap();
    assert_eq!(node.missing(&manifest, true).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn disabled_schedules_need_nothing() {
    let node = Node::new().await;
    let manifest = json!({"packs": [node.pack("db", &backup_files())]});
    let mut overridden = manifest.clone();
    overridden["overrides"] = json!({"db": {"rules": {"defaults": {"enabled": false}}}});
    assert_eq!(node.missing(&overridden, true).await, [""; 0]);

    assert_eq!(node.missing(&manifest, false).await.len(), 1);
    let mut rule = node.store.find_first::<Rule>(&Query::eq("ref", "db.nightly")).await.unwrap().unwrap();
    rule.doc.enabled = false;
    node.store.update(rule).await.unwrap();
    assert_eq!(node.missing(&manifest, true).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn needs_are_followed_through_workflows_and_other_packs() {
    let node = Node::new().await;
    let steps = json!([
        {"name": "save", "action": "db.backup"},
        {"name": "tell", "action": "core.echo", "input": {"message": "{{ config('url') }} {{ st2kv('system.tenant') }}"}},
        {"name": "again", "action": "shop.deploy", "if": "{{ config('again') | default(false) }}"},
    ]);
    let criteria = json!({"trigger.body.ref": {"type": "equals", "pattern": "{{ st2kv.system.branch }}"}});
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": "push"}});
    let rule = json!({"name": "push", "enabled": true, "trigger": trigger, "criteria": criteria, "action": {"ref": "shop.deploy"}});
    let with_token = json!({"ref": "db.backup", "parameters": {"token": "{{ st2kv.system.tenant }}"}});
    let shop = [
        ("config.schema.yaml", json!({"url": {"type": "string"}, "again": {"type": "boolean"}})),
        ("actions/deploy.yaml", json!({"name": "deploy", "steps": steps})),
        ("rules/push.yaml", rule),
        ("rules/own.yaml", schedule("own", with_token)),
        ("webhooks/push.yaml", json!({"name": "push", "url": "push", "sender": "github", "secret_keys": ["hook"]})),
        ("routes/pager.yaml", json!({"name": "pager", "webhook": {"url": "{{ st2kv.system.pager | decrypt_kv }}"}})),
    ];
    let packs = [node.pack("db", &backup_files()[..2]), node.pack("shop", &shop)];
    let mut manifest = json!({"packs": packs, "keys": {"branch": "main"}});
    let expected = [
        "webhook shop.push needs the key \"hook\"",
        "route shop.pager needs the key \"pager\"",
        "schedule shop.own, rule shop.push need the key \"tenant\"",
        "rule shop.push needs the secret setting \"token\" of pack db",
        "rule shop.push needs the setting \"url\" of pack shop",
    ];
    assert_eq!(node.missing(&manifest, false).await, expected);

    manifest["keys"] = json!({});
    assert_eq!(node.missing(&manifest, true).await[0], "rule shop.push needs the key \"branch\"");
}
