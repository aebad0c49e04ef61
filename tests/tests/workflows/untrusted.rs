//! Text from events, chat messages and responses to inquiries stays text.

use anyhow::{Result, ensure};
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, text};

const YAQL: &str = "<% 6 * 7 %>";
const JINJA: &str = "{{ 6 * 7 }}";

/// Returns its input, and the text that its task was given.
const INNER: &str = "
version: 1.0
input: [m]
tasks:
  say:
    action: core.echo
    input: {message: '{{ ctx().m }}'}
    next: [{publish: [{said: <% result().stdout %>}]}]
output: [{m: <% ctx(m) %>}, {said: '{{ ctx().said }}'}]
";

const OUTER: &str = "
version: 1.0
input: [m, own, derived]
vars:
  - halves: <% [ctx(m).substring(0, 1), ctx(m).substring(1)] %>
  - stored: <% st2kv('system.template') %>
tasks:
  items:
    with: <% [ctx(halves).join('')] %>
    action: core.echo message=<% item() %>
    next: [{publish: [{item: '<% result()[0].stdout %>'}], do: below}]
  below:
    action: default.inner
    input: {m: '{% if true %}{{ ctx().item }}{% endif %}'}
    next: [{publish: [{below: <% result().output %>}], do: chain}]
  chain:
    action: default.chain m=<% ctx(below).said %>
    next: [{publish: [{chained: <% result().published.m %>}], do: old}]
  old:
    action: default.old m=<% ctx(chained) %>
    next: [{publish: [{last: <% result().m %>}], do: authored}]
  authored:
    action: core.echo
    input: {message: '{% raw %}{{ 6 * 7 }}{% endraw %}'}
    next: [{publish: [{authored: <% result().stdout %>}]}]
output:
  - outside: ['{{ ctx().last }}', <% ctx(last) %>, <% ctx(derived) %>, <% ctx(below).m %>]
  - authors: [<% ctx(own) %>, <% ctx(stored) %>, <% ctx(authored) %>]
";

const CHAIN: &str = "
vars: {copy: '{{ m }}'}
chain:
  - {name: below, ref: default.inner, parameters: {m: '{{ copy }}'}, publish: {m: '{{ below.output.said }}'}}
";

const MISTRAL: &str = "
version: '2.0'
default.old:
  input: [m]
  output: {m: <% task(below).result.output.said %>}
  tasks:
    below:
      action: default.inner
      input: {m: '{% if true %}{{ _.m }}{% endif %}'}
";

async fn bed(settings: &[(&str, &str)]) -> Result<Bed> {
    let bed = Bed::with_settings(settings).await?;
    let string = json!({"type": "string"});
    let parameters = json!({"m": string, "own": string, "derived": {"type": "string", "default": "{{ m }}"}});
    bed.workflow("outer", "orquesta", parameters, OUTER).await?;
    for (name, runner, definition) in
        [("inner", "orquesta", INNER), ("chain", "action-chain", CHAIN), ("old", "mistral-v2", MISTRAL)]
    {
        bed.workflow(name, runner, json!({"m": string}), definition).await?;
    }
    let key = json!({"name": "template", "value": YAQL});
    ensure!(bed.api.call(Method::PUT, "/v1/keys/template", Some(&key)).await?.status == 200);
    Ok(bed)
}

/// Creates a rule that passes `m` of the webhook `in` to an action.
async fn rule(bed: &Bed, action: &str, mut parameters: Value) -> Result<()> {
    parameters["m"] = json!("{{ trigger.body.m }}");
    let rule = json!({
        "name": "r", "pack": "default", "enabled": true, "action": {"ref": action, "parameters": parameters},
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "in"}},
    });
    bed.api.post("/v1/rules", &rule).await.map(drop)
}

/// Calls the webhook, and returns the completed execution.
async fn send(bed: &Bed, m: &str) -> Result<Value> {
    bed.api.post("/v1/webhooks/in", &json!({ "m": m })).await?;
    let id = eventually("the rule has fired", TEST_TIMEOUT, || async {
        let last = bed.api.get("/v1/executions?rule=r&limit=1").await.ok()?.get(0)?.clone();
        (last["parameters"]["m"] == m).then(|| text(&last["id"]))
    });
    Ok(bed.api.finished(&id.await, TEST_TIMEOUT).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn text_of_events_stays_text_and_that_of_authors_is_evaluated() -> Result<()> {
    let bed = bed(&[]).await?;
    rule(&bed, "default.outer", json!({"own": YAQL})).await?;
    for m in [YAQL, JINJA] {
        let expected = json!({"outside": [m, m, m, m], "authors": [42, 42, 42]});
        let ended = send(&bed, m).await?;
        assert_eq!(ended["result"]["output"], expected, "{}", ended["result"]);
        // Clients may send the parameters back.
        for body in [json!({}), json!({"parameters": {"m": m}})] {
            let again = bed.api.post(&format!("/v1/executions/{}/re_run", text(&ended["id"])), &body).await?;
            let again = bed.api.finished(&text(&again["id"]), TEST_TIMEOUT).await;
            assert_eq!(again["result"]["output"], expected, "{}", again["result"]);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn text_of_events_is_evaluated_if_the_configuration_says_so() -> Result<()> {
    let bed = bed(&[("SQUALL_WORKFLOW__EVALUATE_UNTRUSTED_TEXT", "true")]).await?;
    bed.workflow("plain", "orquesta", json!({"m": {"type": "string"}}), RETURNS).await?;
    rule(&bed, "default.plain", json!({})).await?;
    assert_eq!(send(&bed, YAQL).await?["result"]["output"]["m"], 42);
    Ok(())
}

const RETURNS: &str = "version: 1.0\ninput: [m]\ntasks: {a: {action: core.noop}}\noutput: [{m: <% ctx(m) %>}]";

#[tokio::test(flavor = "multi_thread")]
async fn text_of_events_stays_text_in_retries() -> Result<()> {
    let bed = bed(&[]).await?;
    let fails = RETURNS.replace("core.noop", "core.local cmd=\"false\"");
    bed.workflow("fails", "orquesta", json!({"m": {"type": "string"}}), &fails).await?;
    let policy = json!({
        "name": "again", "pack": "default", "resource_ref": "default.fails", "policy_type": "action.retry",
        "parameters": {"retry_on": "failure", "max_retry_count": 1},
    });
    bed.api.post("/v1/policies", &policy).await?;
    rule(&bed, "default.fails", json!({})).await?;
    send(&bed, YAQL).await?;
    let retry = eventually("it is retried", TEST_TIMEOUT, || async {
        let all = bed.api.get("/v1/executions?action=default.fails").await.ok()?;
        all.as_array()?.iter().find(|one| one["context"]["policies"].is_object()).map(|one| text(&one["id"]))
    });
    assert_eq!(bed.api.finished(&retry.await, TEST_TIMEOUT).await["result"]["output"]["m"], YAQL);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_that_a_rule_cannot_render_are_not_retried_as_text() -> Result<()> {
    let bed = bed(&[]).await?;
    let policy = json!({
        "name": "again", "pack": "default", "resource_ref": "default.inner", "policy_type": "action.retry",
        "parameters": {"retry_on": "failure"},
    });
    bed.api.post("/v1/policies", &policy).await?;
    let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
    bed.api.post("/v1/rules", &json!({"name": "alert", "enabled": true, "trigger": trigger, "action": action})).await?;
    rule(&bed, "default.inner", json!({})).await?;
    bed.api.post("/v1/webhooks/in", &json!({})).await?;
    let alerts = || async { bed.api.get("/v1/executions?rule=alert").await.ok()?.get(0).cloned() };
    let alert = eventually("the failure is reported", TEST_TIMEOUT, alerts).await;
    assert!(text(&alert["trigger_instance"]["payload"]["cause"]).contains("Failed to render parameter"), "{alert}");
    assert_eq!(bed.api.get("/v1/executions?action=default.inner").await?.as_array().map(Vec::len), Some(1));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn text_of_chat_messages_stays_text() -> Result<()> {
    let bed = bed(&[]).await?;
    let alias = json!({"pack": "default", "name": "say", "action_ref": "default.inner", "formats": ["say {{m}}"]});
    bed.api.post("/v1/actionalias", &alias).await?;
    for m in [YAQL, "{% if 1 %}x{% endif %}"] {
        let command = json!({
            "name": "say", "format": "say {{m}}", "command": format!("say \"{m}\""), "user": JINJA,
            "source_channel": "#ops", "source_context": {"text": JINJA}, "notification_route": "bot",
        });
        let id = text(&bed.api.post("/v1/aliasexecution", &command).await?["execution"]["id"]);
        assert_eq!(bed.api.finished(&id, TEST_TIMEOUT).await["result"]["output"], json!({"m": m, "said": m}));
        let data = eventually("the chat is notified", TEST_TIMEOUT, || async {
            let all = bed.api.get("/v1/triggerinstances?trigger=core.st2.generic.notifytrigger").await.ok()?;
            let own = all.as_array()?.iter().find(|one| one["payload"]["execution_id"] == id)?;
            Some(own["payload"]["data"].clone())
        })
        .await;
        assert_eq!((&data["user"], &data["source_context"]), (&json!(JINJA), &json!({"text": JINJA})));
    }
    Ok(())
}

/// Returns a workflow that runs a task, and outputs an expression of its result as `m`.
fn outputs(action: &str, input: &Value, expression: &str) -> String {
    let mut task = json!({"action": action, "next": [{"publish": [{"m": expression}]}]});
    if !input.is_null() {
        task["input"] = input.clone();
    }
    json!({"version": 1.0, "tasks": {"a": task}, "output": [{"m": "<% ctx(m) %>"}]}).to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_to_inquiries_stay_text_in_the_workflows_above() -> Result<()> {
    let bed = bed(&[]).await?;
    let schema = json!({"schema": {"type": "object", "properties": {"m": {"type": "string"}}}});
    let chain = json!({"chain": [
        {"name": "ask", "ref": "core.ask", "parameters": schema, "on-success": "b"},
        {"name": "b", "ref": "default.inner", "parameters": {"m": "{{ ask.response.m }}"}, "publish": {"m": "{{ b.output.m }}"}},
    ]});
    let mistral = json!({"version": "2.0", "default.asks": {
        "output": {"m": "<% task(b).result.output.m %>"},
        "tasks": {
            "ask": {"action": "core.ask", "input": schema, "on-success": ["b"]},
            "b": {"action": "default.inner", "input": {"m": "<% task(ask).result.response.m %>"}},
        },
    }});
    for (name, runner, definition, result) in [
        ("flow-asks", "orquesta", outputs("core.ask", &schema, "<% result().response.m %>"), "<% result().output.m %>"),
        ("chain-asks", "action-chain", chain.to_string(), "<% result().published.m %>"),
        ("asks", "mistral-v2", mistral.to_string(), "<% result().m %>"),
    ] {
        bed.workflow(name, runner, json!({}), &definition).await?;
        let above = outputs(&format!("default.{name}"), &Value::Null, result);
        bed.workflow(&format!("above-{name}"), "orquesta", json!({}), &above).await?;
        let id = bed.api.run(&format!("default.above-{name}"), json!({})).await?;
        let inquiry = eventually("it asks", TEST_TIMEOUT, || async {
            bed.api.get("/v1/inquiries").await.ok()?[0]["id"].as_str().map(str::to_owned)
        })
        .await;
        let response = json!({"id": inquiry, "response": {"m": YAQL}});
        ensure!(bed.api.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?.status == 200);
        let ended = bed.api.finished(&id, TEST_TIMEOUT).await;
        assert_eq!(ended["result"]["output"]["m"], YAQL, "{name}: {}", ended["result"]);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn results_stay_text_if_their_pack_says_so() -> Result<()> {
    let bed = bed(&[]).await?;
    let input = json!({"cmd": "echo '<''% 6 * 7 %''>'"});
    let [own, foreign] = ["core.local", "older.run"].map(|action| outputs(action, &input, "<% result().stdout %>"));
    bed.workflow("usual", "orquesta", json!({}), &own).await?;
    bed.workflow("foreign", "orquesta", json!({}), &foreign).await?;
    bed.older_pack(&[
        ("pack.yaml", "name: older\ndescription: d\nversion: 1.0.0\nauthor: a\nuntrusted_results: true"),
        ("actions/run.yaml", "name: run\nrunner_type: local-shell-cmd"),
        ("actions/flow.yaml", "name: flow\nrunner_type: orquesta\nentry_point: workflows/flow.yaml"),
        ("actions/workflows/flow.yaml", &own),
    ])
    .await?;
    for (action, expected) in
        [("default.usual", json!(42)), ("default.foreign", json!(YAQL)), ("older.flow", json!(YAQL))]
    {
        assert_eq!(bed.ends(action, json!({})).await?["result"]["output"]["m"], expected, "{action}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_of_authors_are_rendered_beside_text_of_events() -> Result<()> {
    const REGION: &str = "{{ st2kv.system.region }}";
    // What the author writes, with RAW for the template in a raw section, and what the action gets, with M for the event.
    let cases = [
        ("RAW", "north"),
        ("<% ctx(m) %>", "M"),
        ("RAW {{ ctx().m }} RAW", "north M north"),
        ("{% if ctx().m %}{{ ctx().m }} RAW{% endif %}", "M north"),
        ("<% ctx(m) %> <% ctx(region) %>", "M north"),
        ("<% st2kv('system.msg_' + ctx(kind)) %>", "full on M"),
        ("<% st2kv('system.msg_disk') + ctx(m) %>", "full on MM"),
        ("<% ctx(texts).get(ctx(kind)) %>", "north"),
        ("{{ ctx().lines[ctx().kind] }}", "on M"),
        // The event must not complete a template, supply a default, or choose among all keys or variables.
        ("{% raw %}{{ '{% endraw %}{{ ctx().m }}{% raw %}' }}{% endraw %}", "{{ 'M' }}"),
        ("<% st2kv('system.no_' + ctx(kind), default => ctx(m)) %>", "M"),
        ("<% ctx(texts).get(ctx(m), ctx(m)) %>", "M"),
        ("<% st2kv('system.' + ctx(kind)) %>", YAQL),
        ("<% ctx().get(ctx(kind).replace(disk, m)) %>", "M"),
        ("{% raw %}{{ for_ansible }}{% endraw %} {{ ctx().m }}", "{{ for_ansible }} M"),
    ];
    let bed = Bed::with_settings(&[]).await?;
    for (name, value) in [("region", "north"), ("msg_disk", "full on <% ctx(m) %>"), ("disk", YAQL)] {
        let key = json!({"name": name, "value": value});
        ensure!(bed.api.call(Method::PUT, &format!("/v1/keys/{name}"), Some(&key)).await?.status == 200);
    }
    let takes =
        json!({"pack": "default", "name": "takes", "runner_type": "noop", "parameters": {"env": {"type": "object"}}});
    bed.api.post("/v1/actions", &takes).await?;
    let raw = |text: &str| format!("{{% raw %}}{text}{{% endraw %}}");
    let definition = json!({
        "version": 1.0, "input": ["m", "kind"],
        "vars": [{"region": raw(REGION)}, {"texts": {"disk": raw(REGION)}}, {"lines": {"disk": raw("on {{ ctx().m }}")}}],
        "tasks": {"a": {
            "action": "default.takes", "input": {"env": {"all": cases.map(|(text, _)| text.replace("RAW", &raw(REGION)))}},
        }},
    });
    let parameters = json!({"m": {"type": "string"}, "kind": {"type": "string"}});
    bed.workflow("mixed", "orquesta", parameters, &definition.to_string()).await?;
    rule(&bed, "default.mixed", json!({"kind": "{{ trigger.body.kind | default('disk') }}"})).await?;
    for m in ["web1", YAQL, JINJA, REGION, "' ~ 6 * 7 ~ '", "{% raw %}\"ä{#"] {
        let ended = send(&bed, m).await?;
        assert_eq!(ended["status"], "succeeded", "{}", ended["result"]);
        let task = bed.children(&text(&ended["id"])).await?.remove(0);
        assert_eq!(task["parameters"]["env"]["all"], json!(cases.map(|(_, expected)| expected.replace('M', m))));
    }
    Ok(())
}
