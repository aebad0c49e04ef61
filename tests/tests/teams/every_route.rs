//! A maintainer of `db` sends a request to every route of the OpenAPI document, which lists the whole route table.
//!
//! The names of the other team's resources contain `zebra`, and their content has [`MARKER`]. A list must show neither,
//! and any other request must be refused. So a new route fails here until it is guarded, or is added to [`OPEN`].

use anyhow::{Context, Result, ensure};
use e2e::{Api, eventually};
use reqwest::{Client, Method};
use serde_json::{Value, json};

use super::{DEADLINE, Teams, expect, first_id, pack_manifest, st2};

const MARKER: &str = "classified";

/// Routes besides lists that needn't answer with a refusal: they are about nobody's resources, or filter their input.
const OPEN: &[&str] = &[
    "GET /schemas/{kind}",
    "GET /policytypes/{ref}",
    "GET /runnertypes/{name}",
    "PUT /session",
    "DELETE /session",
    "POST /tokens/validate",
    "POST /user/may",
    "PUT /user/password",
    "POST /password_link/check",
    "POST /password_link/redeem",
    "POST /packs/uploads",
    "POST /packs/index/search",
    "POST /workflows/inspect",
    "POST /executions/bulk",
    "POST /executions/bulk/count",
    "POST /actionalias/match",
    // These are refused once the pack is known.
    "POST /packs/plan",
    "POST /packs/install",
    "POST /apply",
    "POST /apply/plan",
];

/// Values for the parameters of the paths with a prefix. The first match counts.
type Names = Vec<(&'static str, Vec<String>)>;

fn pack() -> Value {
    let rule = |name: &str, trigger: Value| {
        let action = json!({"ref": "zebra.run", "parameters": {"text": MARKER}});
        json!({"name": name, "description": MARKER, "enabled": true, "trigger": trigger, "action": action})
    };
    let mut manifest = pack_manifest("zebra", "1.0.0");
    manifest["description"] = MARKER.into();
    let text = json!({"text": {"type": "string", "default": MARKER}});
    json!({
        "pack.yaml": manifest,
        "config.schema.yaml": text,
        "actions/run.yaml": {"name": "run", "runner_type": "orquesta", "entry_point": "workflows/run.yaml", "parameters": text},
        "actions/workflows/run.yaml": {"version": 1.0, "input": ["text"], "tasks": {
            "say": {"action": "core.echo", "input": {"message": MARKER}, "next": [{"do": "ask"}]},
            "ask": {"action": "core.approve", "input": {"title": MARKER}},
        }},
        "rules/run.yaml": rule("run", json!({"type": "core.st2.webhook", "parameters": {"url": "zebra/hook"}})),
        "rules/timer.yaml": rule("timer", json!({"type": "core.st2.DateTimer", "parameters": {"date": "2099-01-01 00:00:00"}})),
        "aliases/run.yaml": {"name": "run", "description": MARKER, "action_ref": "zebra.run", "formats": ["run zebra"]},
        "policies/run.yaml": {
            "name": "run", "description": MARKER, "resource_ref": "zebra.run", "policy_type": "action.concurrency",
            "parameters": {"threshold": 9},
        },
        "webhooks/run.yaml": {"name": "run", "description": MARKER, "url": "zebra/signed", "sender": "github", "secret_keys": ["zebra.run"]},
        "routes/run.yaml": {"name": "run", "description": MARKER, "webhook": {"url": "{{ config_context.unset }}"}},
        "sensors/run.yaml": {
            "class_name": "run", "description": MARKER, "entry_point": "run.py", "enabled": false,
            "trigger_types": [{"name": "run", "description": MARKER}],
        },
        "routes/broken.yaml": {"name": "broken", "webhook": {"url": "{{ config_context.text }}"}, "events": ["approval"]},
        "sensors/run.py": "",
    })
}

/// Gives `zebra` a resource of each kind.
async fn populate(Teams { zoe, admin, .. }: &Teams) -> Result<Names> {
    expect(zoe, 200, "PUT /keys/zebra.run", json!({"name": "zebra.run", "value": MARKER})).await?;
    st2(zoe, "pack install .", &pack()).await?;
    expect(zoe, 200, "PUT /configs/zebra", json!({"text": MARKER})).await?;
    zoe.post("/v1/apikeys", &json!({"metadata": {"text": MARKER}})).await?;
    zoe.post("/v1/rulemutes", &json!({"rule": "zebra.timer", "duration": "1h", "reason": MARKER})).await?;
    admin.post("/v1/ssh_keys", &json!({"name": "zebra.run"})).await?;
    expect(admin, 200, "PUT /hosts/zebra.run", json!({"user": MARKER, "groups": ["zebra"], "key": "zebra.run"}))
        .await?;
    let id = |created: Value| created["id"].as_str().map(str::to_owned).context("an id");
    let plan = id(zoe.post("/v1/apply/plan", &json!({"manifest": {"keys": {"zebra.new": MARKER}}})).await?)?;
    let shared = zoe.run("core.echo", json!({"message": MARKER})).await?;
    zoe.finished(&shared, DEADLINE).await;
    let bulk = id(zoe.post("/v1/executions/bulk", &json!({"change": "cancel", "ids": [shared]})).await?)?;
    zoe.post("/v1/webhooks/zebra/hook", &json!({"text": MARKER})).await?;
    let approval = first_id(zoe, "/inquiries").await;
    let workflow = first_id(zoe, "/executions?action=zebra.run&status=paused").await;
    let one = |name: &str| vec![name.to_owned()];
    let mut names = vec![
        ("/executions/bulk", vec![bulk]),
        ("/executions", vec![workflow, approval.clone(), shared]),
        ("/inquiries", one(&approval)),
        ("/callbacks", one(&approval)),
        ("/apply", vec![plan]),
        ("/schedules", one("zebra.timer")),
        ("/hosts", one("zebra.run")),
        ("/ssh_keys", one("zebra.run")),
        ("/users", one("zoe")),
        ("/tokens", one(&zoe.token)),
        ("/webhooks/", one("zebra%2Fhook")),
        ("/webhookrejections", one("zebra/signed")),
        ("/audit", vec![first_id(admin, "/audit").await]),
    ];
    for list in ["/apikeys", "/outbox", "/rulemutes", "/ruleenforcements", "/traces", "/triggerinstances", "/timers"] {
        names.push((list, vec![first_id(zoe, list).await]));
    }
    let with_ref =
        "/actions /actionalias /keys /policies /routes /rules /sensortypes /triggers /triggertypes /webhooksettings";
    names.extend(with_ref.split(' ').map(|prefix| (prefix, one("zebra.run"))));
    let with_name =
        "/packs /config /teams /pools /rbac /cluster /service_registry /schemas /policytypes /runnertypes /ruletypes";
    names.extend(with_name.split(' ').map(|prefix| (prefix, one("zebra"))));
    Ok(names)
}

/// Returns a valid body that is aimed at `zebra`.
fn body(path: &str, execution: &str) -> Value {
    let copy = |file: &str| {
        let mut definition = pack()[file].take();
        (definition["pack"], definition["name"]) = ("zebra".into(), "copy".into());
        definition
    };
    match path {
        "/actions" => copy("actions/run.yaml"),
        "/actionalias" => copy("aliases/run.yaml"),
        "/policies" => copy("policies/run.yaml"),
        "/rules" => copy("rules/run.yaml"),
        "/webhooksettings" => copy("webhooks/run.yaml"),
        "/actions/scripts" | "/actions/scripts/preview" => json!({"pack": "zebra", "name": "new", "script": "id"}),
        "/actions/{ref}/clone" => json!({"dest_pack": "db", "dest_action": "copy"}),
        "/actionalias/match" => json!({"command": "run zebra"}),
        "/aliasexecution" => {
            json!({"name": "run", "format": "run zebra", "command": "run zebra", "user": "ana", "source_channel": "c"})
        }
        "/aliasexecution/match_and_execute" => json!({"command": "run zebra", "user": "ana", "source_channel": "c"}),
        "/apikeys" => json!({"user": "zoe"}),
        "/apply" | "/apply/plan" => json!({"manifest": {"keys": {"zebra.run": "changed"}}}),
        "/executions" | "/executions/preview" | "/workflows/test" => json!({"action": "zebra.run"}),
        "/executions/bulk" | "/executions/bulk/count" => json!({"change": "cancel", "ids": [execution]}),
        "/expressions/evaluate" => json!({"execution": execution, "expressions": ["<% ctx() %>"]}),
        "/keys/{name}" => json!({"name": "zebra.run", "value": "changed"}),
        "/packs" => json!({"ref": "zebra"}),
        "/packs/install" | "/packs/plan" => json!({"packs": ["squall://packs/zebra"]}),
        "/packs/uninstall" => json!({"packs": ["zebra"]}),
        "/rulemutes" => json!({"pack": "zebra", "duration": "1h", "reason": "None"}),
        "/rules/try" => json!({"ref": "zebra.run"}),
        "/workflows/try" => json!({"action": "zebra.run", "definition": "{}"}),
        _ => json!({}),
    }
}

/// Returns the paths of a route with the resources of `zebra` as parameters.
fn paths(pattern: &str, names: &Names) -> Result<Vec<String>> {
    if !pattern.contains('{') {
        let query = if pattern == "/files" { "?name=a&action=zebra.run" } else { "" };
        return Ok(vec![format!("{pattern}{query}")]);
    }
    let found = names.iter().find(|(prefix, _)| pattern.starts_with(prefix));
    let (_, values) = found.with_context(|| format!("`populate` has no resource for {pattern}"))?;
    let pattern = pattern.replace("{path}", "pack.yaml").replace("{attribute}", "result");
    let fill = |value: &String| {
        Vec::from_iter(pattern.split('/').map(|part| if part.starts_with('{') { value.as_str() } else { part }))
            .join("/")
    };
    Ok(values.iter().map(fill).collect())
}

/// Returns the state of `zebra`, as its maintainer sees it.
async fn state(zoe: &Api) -> Result<Vec<Value>> {
    let mut lists = Vec::new();
    for list in "actions actionalias apikeys configs executions inquiries keys packs policies routes rulemutes rules sensortypes webhooksettings".split(' ') {
        lists.push(zoe.get(&format!("/v1/{list}")).await?);
        ensure!(json!(lists.last()).to_string().contains(MARKER), "the team doesn't see its own {list}");
    }
    Ok(lists)
}

/// Returns the events up to one of the member's own.
async fn read_stream(mut stream: reqwest::Response, member: &Api) -> Result<String> {
    let (last, mut text) = (member.run("core.noop", json!({})).await?, String::new());
    while !text.contains(&last) {
        text.push_str(&String::from_utf8_lossy(&stream.chunk().await?.context("the stream has ended")?));
    }
    Ok(text)
}

#[tokio::test]
async fn no_route_reaches_another_team() -> Result<()> {
    let teams = Teams::start().await?;
    let (ana, base) = (&teams.ana, &teams.node.base);
    ana.post("/v1/packs", &json!({"ref": "db"})).await?;
    let http = Client::builder().no_proxy().read_timeout(DEADLINE).build()?;
    let stream = http.get(format!("{base}/stream/v1/stream")).header("X-Auth-Token", &ana.token).send().await?;
    let names = populate(&teams).await?;
    let events = tokio::time::timeout(DEADLINE, read_stream(stream, ana)).await??;
    assert!(!events.contains(MARKER) && !events.contains("zebra"), "{events}");

    let (before, execution) = (state(&teams.zoe).await?, first_id(&teams.zoe, "/inquiries").await);
    let document = ana.get("/v1/openapi.json").await?;
    let (mut failures, mut count) = (Vec::new(), 0);
    let mut routes = Vec::from_iter(document["paths"].as_object().context("paths")?);
    // Lists would show the member's own attempt to install the other team's pack.
    routes.sort_by_key(|(path, _)| path.ends_with("/packs/install"));
    for (full, operations) in routes {
        let (service, pattern) = full.split_once("/v1").context("a version")?;
        for method in operations.as_object().context("operations")?.keys().filter(|_| pattern != "/stream") {
            let method: Method = method.to_uppercase().parse()?;
            let is_list = method == Method::GET && !pattern.contains('{');
            let is_open = is_list || OPEN.contains(&format!("{method} {pattern}").as_str());
            // These requests end the session.
            let token = if pattern == "/session" { teams.login("ana").await?.token } else { ana.token.clone() };
            for path in paths(pattern, &names)? {
                let mut request = http.request(method.clone(), format!("{base}{service}/v1{path}")).timeout(DEADLINE);
                if method == Method::POST || method == Method::PUT {
                    request = request.json(&body(pattern, &execution));
                }
                let response = request.header("X-Auth-Token", &token).send().await?;
                let (status, text) = (response.status().as_u16(), response.text().await?);
                let shows_name = || names.iter().flat_map(|(_, values)| values).any(|name| text.contains(name));
                if text.contains(MARKER) || (is_list && shows_name()) || !(is_open || matches!(status, 401 | 403 | 404))
                {
                    failures.push(format!("{method} {path}: {status} {text:.300}"));
                }
                count += 1;
            }
        }
    }
    assert!(count > 200 && failures.is_empty(), "{count} requests:\n{}", failures.join("\n"));

    // Some of the requests have started work in the background.
    let installation = first_id(ana, "/executions?action=packs.install").await;
    assert_eq!(ana.finished(&installation, DEADLINE).await["status"], "failed");
    let run = ana.post("/v1/apply", &body("/apply", "")).await?;
    let run = format!("/v1/apply/runs/{}", run["id"].as_str().context("an id")?);
    eventually("the run fails", DEADLINE, || async {
        ana.get(&run).await.ok().filter(|run| run["status"] == "failed")
    })
    .await;
    assert_eq!(state(&teams.zoe).await?, before);
    Ok(())
}
