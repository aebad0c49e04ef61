//! With RBAC, workflows and templates can do only what the users who wrote them may do.

use anyhow::{Result, ensure};
use e2e::Api;
use reqwest::Method;
use serde_json::{Value, json};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, text, workflow_action};

/// Ana may do anything with the actions and rules of `default`, run two others, override one window, and read one key.
const ROLE: &str = "
name: author
permission_grants:
  - {resource_uid: 'pack:default', permission_types: [action_all, rule_all]}
  - {resource_uid: 'pack:older', permission_types: [action_execute, action_view]}
  - {resource_uid: 'action:default:urgent', permission_types: [action_override_window]}
  - {resource_uid: 'action:core:echo', permission_types: [action_execute]}
  - {resource_uid: 'key_value_pair:st2kv.system:hers', permission_types: [key_value_pair_view]}
";

/// Starts a node with RBAC, and signs Ana in.
pub(super) async fn with_ana() -> Result<(Bed, Api)> {
    let bed = Bed::with_settings(&[("SQUALL_RBAC__ENABLE", "true")]).await?;
    let data = &bed.node.data_dir;
    bed.node.set_users(&["st2admin", "ana"])?;
    for (file, text) in [
        ("rbac/roles/author.yaml", ROLE),
        ("rbac/assignments/ana.yaml", "username: ana\nroles: [author]\n"),
        ("rbac/assignments/st2admin.yaml", "username: st2admin\nroles: [admin]\n"),
        ("rbac/assignments/stanley.yaml", "username: stanley\nroles: [admin]\n"),
    ] {
        e2e::repo::write(data, file, text)?;
    }
    bed.node.apply_rbac()?;
    let ana = Api::login(&bed.node.base, "ana", bed.node.password()).await?;
    Ok((bed, ana))
}

/// Sends a request that creates an execution, and returns the completed execution.
async fn ends(api: &Api, path: &str, body: Value) -> Result<Value> {
    let id = text(&api.post(path, &body).await?["id"]);
    Ok(api.finished(&id, TEST_TIMEOUT).await)
}

async fn run(api: &Api, action: &str) -> Result<Value> {
    ends(api, "/v1/executions", json!({ "action": action })).await
}

async fn put(api: &Api, path: &str, body: &Value) -> Result<Value> {
    let reply = api.call(Method::PUT, path, Some(body)).await?;
    ensure!(reply.status == 200, "{}", reply.text);
    Ok(reply.json)
}

#[track_caller]
fn assert_rejected(execution: &Value) {
    let result = execution["result"].to_string();
    assert!(execution["status"] == "failed" && result.contains("who wrote or changed the workflow"), "{result}");
}

const NOOP: &str = "version: 1.0\ntasks: {a: {action: core.noop}}";

#[tokio::test(flavor = "multi_thread")]
async fn workflows_run_only_what_their_authors_may_run() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    bed.workflow("theirs", "orquesta", json!({}), NOOP).await?;
    assert_eq!(run(&ana, "default.theirs").await?["status"], "succeeded");
    let calls = "version: 1.0\ntasks: {a: {action: default.theirs}, b: {action: core.echo message=\"hi\"}}";
    ana.post("/v1/actions", &workflow_action("calls", "orquesta", &json!({}), calls)).await?;
    assert_eq!(run(&ana, "default.calls").await?["status"], "succeeded");
    for (name, runner, definition) in [
        ("computed", "orquesta", "version: 1.0\ntasks: {a: {action: \"<% 'core.' + 'noop' %>\"}}"),
        ("chain", "action-chain", "chain: [{name: a, ref: core.noop}]"),
        ("old", "mistral-v2", "version: '2.0'\ndefault.old: {tasks: {a: {action: core.noop}}}"),
    ] {
        let (saved, action) = (workflow_action(name, runner, &json!({}), definition), format!("default.{name}"));
        ana.post("/v1/actions", &saved).await?;
        assert_rejected(&run(&ana, &action).await?);
        assert_rejected(&run(&bed.api, &action).await?);
        // An administrator who saves it takes it over.
        put(&bed.api, &format!("/v1/actions/{action}"), &saved).await?;
        assert_eq!(run(&ana, &action).await?["status"], "succeeded", "{name}");
        let draft = ends(&ana, "/v1/workflows/try", json!({"action": action, "definition": definition})).await?;
        assert_rejected(&draft);
        let path = format!("/v1/executions/{}/re_run", text(&draft["id"]));
        assert_rejected(&ends(&bed.api, &path, json!({})).await?);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn authors_stay_known_however_a_workflow_is_saved() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    bed.workflow("theirs", "orquesta", json!({}), NOOP).await?;
    ana.post("/v1/actions/default.theirs/clone", &json!({"dest_pack": "default", "dest_action": "copy"})).await?;
    let mut borrows = json!({"pack": "default", "name": "borrows", "runner_type": "orquesta", "entry_point": "workflows/theirs.yaml"});
    let later = "name: later\nrunner_type: orquesta\nentry_point: workflows/theirs.yaml";
    borrows["data_files"] = json!([{"file_path": "later.yaml", "content": later}]);
    ana.post("/v1/actions", &borrows).await?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["default"], "types": ["actions"]})).await?;
    for action in ["default.copy", "default.borrows", "default.later"] {
        assert_rejected(&run(&ana, action).await?);
    }
    let failed = run(&ana, "default.copy").await?;
    let path = format!("/v1/executions/{}/re_run", text(&failed["id"]));
    assert_rejected(&ends(&ana, &path, json!({"tasks": ["a"]})).await?);
    let mut theirs = ana.get("/v1/actions/default.theirs").await?;
    theirs["description"] = json!("Does nothing.");
    put(&ana, "/v1/actions/default.theirs", &theirs).await?;
    assert_eq!(run(&ana, "default.theirs").await?["status"], "succeeded");
    theirs["data_files"] = json!([{"file_path": "workflows/theirs.yaml", "content": format!("{NOOP}\n")}]);
    put(&ana, "/v1/actions/default.theirs", &theirs).await?;
    assert_rejected(&run(&ana, "default.theirs").await?);
    Ok(())
}

/// Adds the pack `older` with a secret in its configuration, and secret keys. Returns the ciphertext of `theirs`.
async fn add_secrets(bed: &Bed) -> Result<String> {
    let say = "name: say\nrunner_type: local-shell-cmd\nparameters:
      word: {type: string, default: none}
      token: {type: string, secret: true, default: '{{ config_context.token }}'}
      cmd: {immutable: true, default: 'echo {{ word | shell_quote }} {{ token | length }}'}";
    let flow = "version: 1.0\ninput: [word]\ntasks: {a: {action: older.say word=<% ctx(word) %>, next: [{publish: [{said: <% result().stdout %>}]}]}}\noutput: [{said: <% ctx(said) %>}]";
    bed.older_pack(&[
        ("config.schema.yaml", "token: {type: string, secret: true}\nurl: {type: string}\nkey: {type: string}"),
        ("actions/say.yaml", say),
        (
            "actions/flow.yaml",
            "name: flow\nrunner_type: orquesta\nentry_point: workflows/flow.yaml\nparameters: {word: {type: string}}",
        ),
        ("actions/workflows/flow.yaml", flow),
    ])
    .await?;
    let mut stored = Value::Null;
    for name in ["hers", "theirs"] {
        let key = json!({"name": name, "value": format!("{name}-value"), "secret": true});
        stored = put(&bed.api, &format!("/v1/keys/{name}"), &key).await?;
    }
    let config = json!({"token": "pack-token", "url": "here", "key": "{{ st2kv.system.theirs | decrypt_kv }}"});
    put(&bed.api, "/v1/configs/older", &config).await?;
    Ok(text(&stored["value"]))
}

/// Runs `older.say` with a word. Returns its output, or `None` if the request is rejected.
async fn say(api: &Api, word: &str) -> Result<Option<String>> {
    let body = json!({"action": "older.say", "parameters": {"word": word}});
    let reply = api.call(Method::POST, "/v1/executions", Some(&body)).await?;
    if reply.status == 400 {
        return Ok(None);
    }
    Ok(Some(text(&api.finished(&text(&reply.json["id"]), TEST_TIMEOUT).await["result"]["stdout"])))
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_of_callers_reach_only_what_they_may_read() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let ciphertext = add_secrets(&bed).await?;
    assert_eq!(say(&ana, "{{ config_context.url }}").await?.as_deref(), Some("here 10"));
    assert_eq!(say(&ana, "{{ st2kv.system.hers | decrypt_kv | upper }}").await?.as_deref(), Some("HERS-VALUE 10"));
    put(&ana, "/v1/keys/own", &json!({"name": "own", "value": ciphertext, "scope": "user"})).await?;
    assert_eq!(say(&ana, "{{ st2kv.user.own | decrypt_kv | upper }}").await?, None);
    for (secret, shown) in [
        (format!("'{ciphertext}' | decrypt_kv").as_str(), "THEIRS-VALUE 10"),
        ("config_context.key", "THEIRS-VALUE 10"),
        ("config_context.token", "PACK-TOKEN 10"),
        ("token", "PACK-TOKEN 10"),
    ] {
        let word = format!("{{{{ {secret} | upper }}}}");
        assert_eq!(say(&bed.api, &word).await?.as_deref(), Some(shown));
        assert_eq!(say(&ana, &word).await?, None, "{word}");
    }
    // A workflow doesn't evaluate what her template yields.
    let word = "<% '{' + '{ config_context.token | upper }' + '}' %>";
    let flow = json!({"action": "older.flow", "parameters": {"word": word}});
    assert_eq!(ends(&bed.api, "/v1/executions", flow.clone()).await?["result"]["output"]["said"], "PACK-TOKEN 10");
    assert_eq!(ends(&ana, "/v1/executions", flow).await?["result"]["output"]["said"], format!("{word} 10"));
    // Neither a re-run nor a notification shows the secret parameter.
    let notify = json!({"on-complete": {"message": "{{ action_parameters.token | upper }}", "routes": ["r"]}});
    let first = ends(&ana, "/v1/executions", json!({"action": "older.say", "notify": notify})).await?;
    let again = json!({"parameters": {"word": "{{ token | upper }}"}});
    let again = ana.call(Method::POST, &format!("/v1/executions/{}/re_run", text(&first["id"])), Some(&again)).await?;
    assert_eq!(again.status, 400, "{}", again.text);
    let message = e2e::eventually("it is notified", TEST_TIMEOUT, || async {
        let all = bed.api.get("/v1/triggerinstances?trigger=core.st2.generic.notifytrigger").await.ok()?;
        all[0]["payload"]["message"].as_str().map(str::to_owned)
    });
    assert_eq!(message.await, "********");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn notifications_reach_only_what_their_authors_may_read() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    add_secrets(&bed).await?;
    let template = |key: &str| format!("{{{{ st2kv.system.{key} | decrypt_kv | upper }}}}");
    let cases =
        [(&ana, "hers", "HERS-VALUE"), (&ana, "theirs", &template("theirs")), (&bed.api, "theirs", "THEIRS-VALUE")];
    for (number, (author, key, expected)) in cases.into_iter().enumerate() {
        let notify = json!({"on-complete": {"message": template(key), "routes": ["r"]}});
        let plain =
            json!({"pack": "default", "name": format!("plain{number}"), "runner_type": "noop", "notify": notify});
        let node =
            json!({"chain": [{"name": "a", "ref": "core.echo", "parameters": {"message": "m"}, "notify": notify}]});
        for action in [plain, workflow_action(&format!("chain{number}"), "action-chain", &json!({}), &node.to_string())]
        {
            let reference = text(&author.post("/v1/actions", &action).await?["ref"]);
            let execution = run(&bed.api, &reference).await?;
            let notifying = execution["children"].get(0).unwrap_or(&execution["id"]);
            let message = e2e::eventually("it is notified", TEST_TIMEOUT, || async {
                let all = bed.api.get("/v1/triggerinstances?trigger=core.st2.generic.notifytrigger").await.ok()?;
                let found =
                    all.as_array()?.iter().find(|instance| instance["payload"]["execution_id"] == *notifying)?;
                Some(text(&found["payload"]["message"]))
            });
            assert_eq!(message.await, expected, "{reference}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_of_authors_reach_only_what_they_may_read() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    let ciphertext = add_secrets(&bed).await?;
    let task = |word: &str| json!({"version": 1.0, "tasks": {"a": {"action": "older.say", "input": {"word": word}}}});
    let node = |word: &str| json!({"chain": [{"name": "a", "ref": "older.say", "parameters": {"word": word}}]});
    for (number, (runner, definition, status)) in [
        ("orquesta", task("<% st2kv('system.hers', decrypt => true) %>"), "succeeded"),
        ("orquesta", task("<% st2kv('system.theirs', decrypt => true) %>"), "failed"),
        ("orquesta", task("<% '{' + '{ config_context.token }' + '}' %>"), "failed"),
        ("action-chain", node("{{ st2kv.system.hers | decrypt_kv }}"), "succeeded"),
        ("action-chain", node(&format!("{{{{ '{ciphertext}' | decrypt_kv }}}}")), "failed"),
    ]
    .into_iter()
    .enumerate()
    {
        let saved = workflow_action(&format!("w{number}"), runner, &json!({}), &definition.to_string());
        ana.post("/v1/actions", &saved).await?;
        let ended = run(&bed.api, &format!("default.w{number}")).await?;
        assert_eq!(ended["status"], status, "{definition}: {}", ended["result"]);
    }
    // Her defaults are hers too, whoever runs the action.
    for (name, key, status) in [("allowed", "hers", 201), ("denied", "theirs", 400)] {
        let default = format!("{{{{ st2kv.system.{key} | decrypt_kv | reverse }}}}");
        let parameters = json!({"s": {"type": "string", "default": default}});
        ana.post("/v1/actions", &json!({"name": name, "runner_type": "noop", "parameters": parameters})).await?;
        let request = json!({"action": format!("default.{name}")});
        let reply = bed.api.call(reqwest::Method::POST, "/v1/executions", Some(&request)).await?;
        assert_eq!(
            (reply.status, reply.text.contains("key_value_pair_view")),
            (status, status == 400),
            "{}",
            reply.text
        );
    }
    // The system user, for whom rules run, may read the key.
    let parameters = json!({"word": "{{ st2kv.system.theirs | decrypt_kv | upper }}"});
    let rule = json!({
        "name": "r", "pack": "default", "enabled": true, "action": {"ref": "older.say", "parameters": parameters},
        "trigger": {"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 1}},
    });
    ana.post("/v1/rules", &rule).await?;
    let enforcement = e2e::eventually("the rule is enforced", TEST_TIMEOUT, || async {
        bed.api.get("/v1/ruleenforcements").await.ok()?.get(0).cloned()
    })
    .await;
    assert!(text(&enforcement["failure_reason"]).contains("key_value_pair_view"), "{enforcement}");
    // A criterion would give the value away bit by bit.
    let mut guess = rule.clone();
    guess["name"] = json!("guess");
    guess["action"]["parameters"] = json!({"word": "yes"});
    guess["criteria"] = json!({"trigger.executed_at": {"type": "neq", "pattern": "{{ st2kv.system.theirs }}"}});
    ana.post("/v1/rules", &guess).await?;
    let enforcement = e2e::eventually("the criterion fails", TEST_TIMEOUT, || async {
        bed.api.get("/v1/ruleenforcements?rule_ref=default.guess").await.ok()?.get(0).cloned()
    })
    .await;
    assert!(text(&enforcement["failure_reason"]).contains("key_value_pair_view"), "{enforcement}");
    Ok(())
}
