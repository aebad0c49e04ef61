//! Chat commands: the requests of a bot, and their responses.

use std::time::Duration;

use model::{Execution, Object};
use reqwest::Method;
use serde_json::{Value, json};
use store::StoreExt;

use super::rbac;
use super::support::Server;

async fn with_aliases() -> Server {
    let server = Server::start().await;
    let parameters = json!({"hosts": {"type": "array"}, "env": {"type": "object"}, "who": {"type": "string"}});
    server.action("acme", "run", "noop", parameters).await;
    for (name, formats, more) in [
        (
            "run",
            json!(["run on {{hosts}} {{env=a=1}}"]),
            json!({"immutable_parameters": {"who": "{{ source_channel }}"}}),
        ),
        (
            "issues",
            json!([{
                "display": "AB-1", "representation": [r"(?:\b|^)(?P<who>[A-Z]+-\d+)(?:\b|$)"], "match_multiple": true
            }]),
            json!({}),
        ),
        (
            "bad",
            json!([{"display": "BAD-1", "representation": [r"(?:\b|^)(?P<who>BAD\d+)(?:\b|$)"], "match_multiple": true}]),
            json!({"ack": {"format": "{{ nope.nope }}", "extra": {"slack": "{{ nope.nope }}"}}}),
        ),
        (
            "ack",
            json!(["ack {{who}}"]),
            json!({"ack": {
                "format": "it's {{ execution.parameters.who[:2] }}", "extra": {"slack": {"text": "{{ message }}!"}}
            }}),
        ),
    ] {
        let mut alias = json!({"pack": "acme", "name": name, "action_ref": "acme.run", "formats": formats});
        alias.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let made = server.post("/v1/actionalias", alias).await;
        assert_eq!(made.status, 201, "{}", made.text);
    }
    server
}

fn command(name: &str, format: &str, command: &str) -> Value {
    json!({"name": name, "format": format, "command": command, "user": "ana", "source_channel": "#ops"})
}

async fn parameters(server: &Server, answer: &Value) -> Object {
    let id = answer["execution"]["id"].as_str().unwrap().parse().unwrap();
    server.store.read::<Execution>(id).await.unwrap().unwrap().parameters.object().into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_become_executions() {
    let server = with_aliases().await;
    let format = "run on {{hosts}} {{env=a=1}}";
    let made = server.post("/v1/aliasexecution", command("run", format, "run on a,b")).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let made = made.json();
    let wanted = json!({"hosts": ["a", "b"], "env": {"a": "1"}, "who": "#ops"});
    assert_eq!(Value::Object(parameters(&server, &made).await), wanted);
    assert_eq!(made["execution"]["context"]["api_user"], "ana");
    assert!(made.get("message").is_none());

    let refused = server.post("/v1/aliasexecution", command("run", format, "run on a who=me")).await;
    assert_eq!((refused.status, refused.fault().as_str()), (400, "Immutable arguments cannot be overriden: who"));
    let refused = server.post("/v1/aliasexecution", command("run", "other", "run on a")).await;
    assert_eq!(refused.fault(), "Format string \"other\" is not available on the alias \"run\".");
    let made = server.post("/v1/aliasexecution", command("ack", "ack {{who}}", "ack me2")).await.json();
    assert_eq!((&made["message"], &made["extra"]), (&json!("it's me"), &json!({"slack": {"text": "it's me!"}})));
}

/// A user who is told that a command failed would repeat it.
#[tokio::test(flavor = "multi_thread")]
async fn execution_starts_despite_broken_acknowledgement() {
    let server = with_aliases().await;
    let one = server.post("/v1/aliasexecution", command("bad", r"(?:\b|^)(?P<who>BAD\d+)(?:\b|$)", "BAD1")).await;
    let both = json!({"command": "BAD2 BAD3", "user": "ana", "source_channel": "#ops"});
    let both = server.post("/v1/aliasexecution/match_and_execute", both).await;
    assert_eq!((one.status, both.status), (201, 201), "{} {}", one.text, both.text);
    let mut answers = both.json()["results"].as_array().unwrap().clone();
    answers.push(one.json());
    assert_eq!(answers.len(), 3);
    for answer in answers {
        for (name, field) in [("message", "format"), ("extra", "extra")] {
            let text = answer[name].as_str().unwrap_or_default();
            let fault = format!("Cannot render \"{field}\" in field \"ack\" for alias. ");
            assert!(text.starts_with(&fault) && text.len() > fault.len(), "{answer}");
        }
        assert!(parameters(&server, &answer).await["who"].as_str().unwrap().starts_with("BAD"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bots_hear_of_aliases_that_change() {
    let server = Server::start().await;
    let url = format!("{}/v1/stream?events=st2.actionalias__*", server.stream);
    let mut stream = server.client.get(url).header("X-Auth-Token", &server.token).send().await.unwrap();
    assert_eq!(stream.chunk().await.unwrap().unwrap(), "\n");
    let alias = |format: &str| json!({"pack": "acme", "name": "say", "action_ref": "acme.say", "formats": [format]});
    let made = server.post("/v1/actionalias", alias("one")).await.json();
    let path = format!("/v1/actionalias/{}", made["id"].as_str().unwrap());
    assert_eq!(server.call(Method::PUT, &path, Some(alias("two"))).await.status, 200);
    assert_eq!(server.call(Method::DELETE, &path, None).await.status, 204);
    let mut text = String::new();
    let read = async {
        while !text.split("__delete").nth(1).is_some_and(|rest| rest.contains("}\n\n")) {
            text.push_str(std::str::from_utf8(&stream.chunk().await.unwrap().unwrap()).unwrap());
        }
    };
    tokio::time::timeout(Duration::from_secs(10), read).await.unwrap();
    let lines = |start: &str| text.lines().filter_map(|line| line.strip_prefix(start)).collect::<Vec<_>>();
    assert_eq!(lines("event: "), ["create", "update", "delete"].map(|change| format!("st2.actionalias__{change}")));
    for (data, format) in lines("data: ").into_iter().zip(["one", "two", "two"]) {
        let told: Value = serde_json::from_str(data).unwrap();
        assert_eq!((&told["id"], &told["formats"]), (&made["id"], &json!([format])), "{data}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_finds_its_alias() {
    let server = with_aliases().await;
    let found = server.post("/v1/actionalias/match", json!({"command": "ack me"})).await.json();
    assert_eq!((&found["actionalias"]["name"], &found["representation"]), (&json!("ack"), &json!("ack {{who}}")));
    let body = json!({"command": "see AB-1 and CD-2", "user": "ana", "source_channel": "#ops"});
    let made = server.post("/v1/aliasexecution/match_and_execute", body).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let made = made.json();
    let results = made["results"].as_array().unwrap();
    assert_eq!(results.len(), 2);
    assert_eq!(parameters(&server, &results[1]).await["who"], "CD-2");
    let endless = json!({"command": "a=1 ".repeat(250_000), "user": "ana", "source_channel": "#ops"});
    let refused = server.post("/v1/aliasexecution/match_and_execute", endless).await;
    assert_eq!(
        (refused.status, refused.fault().as_str()),
        (400, "\"command\" is longer than 16384 bytes: shorten it.")
    );
    let help = server.get("/v1/actionalias/help?filter=RUN&limit=1").await.json();
    assert_eq!(help["available"], 1);
    assert_eq!(help["helpstrings"][0]["display"], "run on {{hosts}} {{env=a=1}}");
    assert_eq!(server.get("/v1/actionalias/help?filter=(").await.status, 400);
    let off =
        json!({"pack": "acme", "name": "ack", "action_ref": "acme.run", "formats": ["ack {{who}}"], "enabled": false});
    let changed = server.call(Method::PUT, "/v1/actionalias/acme.ack", Some(off)).await;
    assert_eq!((changed.status, &changed.json()["id"]), (200, &found["actionalias"]["id"]));
    let refused = server.post("/v1/actionalias/match", json!({"command": "ack me"})).await;
    assert_eq!((refused.status, refused.fault().as_str()), (400, "Command 'ack me' matched no patterns"));
}

/// Commands are matched against the current aliases, not those that were cached at the last command.
#[tokio::test(flavor = "multi_thread")]
async fn changed_aliases_count_at_once() {
    let server = with_aliases().await;
    let matched = async |command: &str| {
        let found = server.post("/v1/actionalias/match", json!({"command": command})).await;
        (found.status == 200).then(|| found.json()["actionalias"]["name"].as_str().unwrap().to_owned())
    };
    assert_eq!(matched("greet ana").await, None);
    let mut alias = json!({"pack": "acme", "name": "greet", "action_ref": "acme.run", "formats": ["greet {{who}}"]});
    let made = server.post("/v1/actionalias", alias.clone()).await.json();
    assert_eq!(matched("greet ana").await.as_deref(), Some("greet"));
    let path = format!("/v1/actionalias/{}", made["id"].as_str().unwrap());
    alias["formats"] = json!(["welcome {{who}}"]);
    assert_eq!(server.call(Method::PUT, &path, Some(alias.clone())).await.status, 200);
    assert_eq!((matched("greet ana").await, matched("welcome ana").await.as_deref()), (None, Some("greet")));
    alias["enabled"] = json!(false);
    assert_eq!(server.call(Method::PUT, &path, Some(alias.clone())).await.status, 200);
    assert_eq!(matched("welcome ana").await, None);
    alias["enabled"] = json!(true);
    assert_eq!(server.call(Method::PUT, &path, Some(alias)).await.status, 200);
    assert_eq!(matched("welcome ana").await.as_deref(), Some("greet"));
    assert_eq!(server.call(Method::DELETE, "/v1/actionalias/acme.greet", None).await.status, 204);
    assert_eq!(matched("welcome ana").await, None);
    assert_eq!(matched("ack ana").await.as_deref(), Some("ack"));
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_immutable_parameters_are_masked() {
    let server = Server::start().await;
    let schemas = json!({"password": {"type": "string", "secret": true}, "host": {"type": "string"}});
    server.action("acme", "login", "noop", schemas).await;
    let fixed = json!({"password": "hunter22", "host": "db"});
    let alias = json!({"pack": "acme", "name": "login", "action_ref": "acme.login", "formats": ["login"], "immutable_parameters": fixed});
    let mut made = server.post("/v1/actionalias", alias).await.json();
    assert_eq!(made["immutable_parameters"], json!({"password": "********", "host": "db"}));
    let path = format!("/v1/actionalias/{}", made["id"].as_str().unwrap());
    let replies = [
        server.call(Method::PUT, &path, Some(made.clone())).await,
        server.get(&path).await,
        server.get("/v1/actionalias").await,
        server.post("/v1/actionalias/match", json!({"command": "login"})).await,
        server.post("/v1/aliasexecution", command("login", "login", "login")).await,
    ];
    for reply in replies {
        assert!(reply.text.contains("********") && !reply.text.contains("hunter22"), "{}", reply.text);
    }
    let stored = server.services.catalog.aliases().await.unwrap();
    assert_eq!(json!(stored[0].immutable_parameters), fixed);
    // The secret stays only where it was meant to go.
    made["immutable_parameters"]["host"] = json!("elsewhere");
    assert_eq!(server.call(Method::PUT, &path, Some(made)).await.status, 400);
    assert_eq!(server.call(Method::DELETE, "/v1/actions/acme.login", None).await.status, 204);
    assert_eq!(server.get(&path).await.json()["immutable_parameters"]["password"], "********");
}

#[tokio::test(flavor = "multi_thread")]
async fn saving_an_alias_requires_the_right_to_run_its_action() {
    let server = rbac::server(false).await;
    let definitions = serde_json::from_value(json!({
        "roles": [{"name": "chat", "permission_grants": [
            {"resource_uid": "pack:acme", "permission_types": ["action_execute", "action_alias_all"]},
        ]}],
        "assignments": [{"username": "ana", "roles": ["chat"], "file_path": "assignments/b.yaml"}],
    }));
    auth::rbac::apply(server.services.store.as_ref(), &definitions.unwrap()).await.unwrap();
    let alias = |action: &str| json!({"pack": "acme", "name": "say", "action_ref": action, "formats": ["say"]});
    for (action, status) in [("other.noop", 403), ("acme.noop", 201)] {
        assert_eq!(
            rbac::call(&server, "ana", Method::POST, "/v1/actionalias", Some(alias(action))).await.status,
            status
        );
    }
    let refused = rbac::call(&server, "ana", Method::PUT, "/v1/actionalias/acme.say", Some(alias("other.noop"))).await;
    assert!(refused.status == 403 && refused.fault().contains("to use action other.noop"), "{}", refused.text);
    assert_eq!(refused.json()["permission"], "action_execute");
}
