//! A user needs the right to each host that may come from their input, however it got there, and to no other.

use anyhow::Result;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed, one_task};

/// Starts a fleet in which Ana may use only `web1`.
async fn start() -> Result<Option<Fleet>> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(None) };
    let role =
        json!({"name": "one", "permission_grants": [{"resource_uid": "host:web1", "permission_types": ["host_use"]}]});
    fleet.apply(json!({"roles": [role], "assignments": {"ana": ["one"]}}), "")?;
    Ok(Some(fleet))
}

fn on_each(fleet: &Fleet, list: impl Into<Value>) -> Value {
    json!({"name": "each", "for_each": list.into(), "host": "{{ item }}", "run": fleet.mark()})
}

#[tokio::test(flavor = "multi_thread")]
async fn host_from_a_users_input_needs_that_users_right() -> Result<()> {
    let Some(fleet) = start().await? else { return Ok(()) };
    let text = json!({"x": {"type": "string"}});
    let echo = json!({"name": "echo", "env": {"X": "{{ x }}"}, "run": "echo \"$X\""});
    let read = json!({"name": "echo", "files": {"X": "{{ x }}"}, "run": "cat \"$X\""});
    let listed = on_each(&fleet, "{{ steps.echo.stdout.split() }}");
    fleet.steps(
        "marked",
        json!({"parameters": {"x": {"type": "array", "format": "host"}}, "steps": [on_each(&fleet, "{{ x }}")]}),
    )?;
    fleet.steps("lower", json!({"parameters": text, "steps": [on_each(&fleet, "{{ x | lower }}")]}))?;
    fleet.steps("number", json!({"parameters": text, "steps": [on_each(&fleet, json!(["host:web{{ x }}"]))]}))?;
    fleet.steps("result", json!({"parameters": text, "steps": [echo, listed]}))?;
    fleet.steps("upload", json!({"parameters": {"x": {"type": "file"}}, "steps": [read, listed]}))?;
    fleet.steps(
        "output",
        json!({"parameters": text, "steps": [{"name": "idle", "run": "true"}], "output": {"host": "host:{{ x }}"}}),
    )?;
    let child = json!({"name": "child", "action": "ops.output", "input": {"x": "{{ x }}"}});
    fleet.steps(
        "nested",
        json!({"parameters": text, "steps": [child, on_each(&fleet, "{{ steps.child.result.output.host }}")]}),
    )?;
    fleet.workflow(
        "key",
        one_task("core.remote", json!({"hosts": "<% st2kv('user.target') %>", "cmd": fleet.mark()})),
    )?;
    fleet.st2("pack install ./ops")?;
    for action in ["marked", "lower", "number", "result", "upload", "nested", "key"] {
        fleet.share(&format!("ops.{action}")).await?;
    }
    for (number, reached) in [(2, ""), (1, "1")] {
        let host = format!("host:web{number}");
        fleet.output(fleet.ana.st2(fleet.dir.path()), &format!("key set target {host} --scope user"))?;
        for (action, value) in [
            ("marked", json!([host, null])),
            ("lower", json!(host.to_uppercase())),
            ("number", json!(number.to_string())),
            ("result", json!(host)),
            ("nested", json!(format!("web{number}"))),
            ("key", Value::Null),
        ] {
            let outcome = fleet.outcome(&fleet.ana, &format!("ops.{action}"), json!({"x": value})).await?;
            assert_eq!(
                (fleet.reached(), outcome.to_string().contains("host_use")),
                (reached.to_owned(), number == 2),
                "{action}: {outcome}"
            );
        }
        fleet.write("list.txt", &host)?;
        let printed = fleet
            .output(fleet.ana.st2(fleet.dir.path()), "run ops.upload x=list.txt")
            .unwrap_or_else(|error| error.to_string());
        assert_eq!(
            (fleet.reached(), printed.contains("an enum or a pattern")),
            (reached.to_owned(), number == 2),
            "{printed}"
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn authors_host_needs_no_right_of_the_caller() -> Result<()> {
    let Some(fleet) = start().await? else { return Ok(()) };
    let text = json!({"x": {"type": "string"}});
    let using = json!({"name": "use", "env": {"X": "{{ x }}"}, "run": "true"});
    let find = |env: Value| json!({"name": "find", "env": env, "run": "echo host:web2"});
    let found = on_each(&fleet, "{{ steps.find.stdout }}");
    let pattern = json!({"x": {"type": "string", "pattern": "^[a-z0-9:]+$"}});
    fleet.steps("unread", json!({"parameters": text, "steps": [using, find(json!({})), found]}))?;
    fleet.steps("pattern", json!({"parameters": pattern, "steps": [find(json!({"X": "{{ x }}"})), found]}))?;
    fleet.steps(
        "table",
        json!({"parameters": text, "steps": [on_each(&fleet, "{{ {'host:web1': 'host:web2'}[x] }}")]}),
    )?;
    fleet.steps("beside", json!({"parameters": text, "steps": [on_each(&fleet, json!(["host:web2", "{{ x }}"]))]}))?;
    let name = json!({"x": {"type": "string", "pattern": "^web[0-9]$"}});
    fleet.steps("name", json!({"parameters": name, "steps": [on_each(&fleet, json!(["host:{{ x }}"]))]}))?;
    fleet.steps("whole", json!({"parameters": pattern, "steps": [on_each(&fleet, "{{ x }}")]}))?;
    fleet.st2("pack install ./ops")?;
    for (action, value, reached) in [
        ("ops.name", "web2", "2"),
        ("ops.pattern", "a", "2"),
        ("ops.whole", "host:web2", ""),
        ("ops.pattern", "host:web2", ""),
    ] {
        fleet.share(action).await?;
        let outcome = fleet.outcome(&fleet.ana, action, json!({"x": value})).await?;
        assert_eq!(fleet.reached(), reached, "{action}: {outcome}");
    }
    for (action, reached) in [("unread", "2"), ("table", "2"), ("beside", "12")] {
        let action = format!("ops.{action}");
        fleet.share(&action).await?;
        let outcome = fleet.outcome(&fleet.ana, &action, json!({"x": "host:web1"})).await?;
        assert_eq!(fleet.reached(), reached, "{action}: {outcome}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn response_is_the_value_of_whoever_gives_it() -> Result<()> {
    let Some(fleet) = start().await? else { return Ok(()) };
    let schema = json!({"type": "object", "properties": {"host": {"type": "string"}, "word": {"type": "string"}}});
    let ask = json!({"name": "ask", "action": "core.ask", "input": {"schema": schema}});
    let input = json!({"hosts": "{{ steps.ask.result.response.host }}", "cmd": format!("{}; : {{{{ steps.ask.result.response.word }}}}", fleet.mark())});
    fleet.steps("ask", json!({"steps": [ask, {"name": "go", "action": "core.remote", "input": input}]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.share("ops.ask").await?;
    for (user, host, word, expected, reached) in [
        (&fleet.ana, "host:web2", "a", "host_use", ""),
        (&fleet.ana, "host:web1", "a; id", "as code", ""),
        (&fleet.ana, "host:web1", "a", "output", "1"),
        (&fleet.admin, "host:web2", "a; id", "output", "2"),
    ] {
        let id = fleet.ana.run("ops.ask", json!({})).await?;
        let (inquiry, _) = fleet.question().await?;
        let response = json!({"id": inquiry, "response": {"host": host, "word": word}});
        let reply = user.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?;
        assert_eq!(reply.status, 200, "{}", reply.text);
        assert_has(&fleet.admin.finished(&id, TEST_TIMEOUT).await["result"], expected);
        assert_eq!(fleet.reached(), reached, "{host} {word}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn comment_of_an_approval_is_the_deciders_value() -> Result<()> {
    let Some(fleet) = start().await? else { return Ok(()) };
    let log = |name: &str, member: &str| {
        let cmd = format!("{}; : {{{{ steps.ask.result.{member} }}}}", fleet.mark());
        json!({"name": name, "action": "core.remote", "input": {"hosts": "host:web1", "cmd": cmd}})
    };
    let ask = json!({"name": "ask", "approve": {"title": "Go on?"}});
    fleet.steps("approved", json!({"steps": [ask, log("log", "comment")]}))?;
    fleet.steps("rejected", json!({"steps": [ask], "on_failure": [log("report", "error")]}))?;
    fleet.st2("pack install ./ops")?;
    for (action, is_approved) in [("ops.approved", true), ("ops.rejected", false)] {
        fleet.share(action).await?;
        for (comment, reached) in [("ok; id", ""), ("ok", "1")] {
            let id = fleet.ana.run(action, json!({})).await?;
            let (inquiry, _) = fleet.question().await?;
            let response = json!({"id": inquiry, "response": {"approved": is_approved, "comment": comment}});
            let reply = fleet.ana.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?;
            assert_eq!(reply.status, 200, "{}", reply.text);
            let finished = fleet.admin.finished(&id, TEST_TIMEOUT).await;
            assert_eq!(fleet.reached(), reached, "{action} with {comment}: {}", finished["result"]);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_locks_a_host_that_they_may_not_use() -> Result<()> {
    let Some(fleet) = start().await? else { return Ok(()) };
    let hosts = json!({"hosts": {"type": "array", "format": "host"}});
    fleet.steps("hold", json!({"parameters": hosts, "steps": [{"name": "idle", "run": "true"}]}))?;
    fleet.policy("hold", "action.concurrency.host")?;
    fleet.st2("pack install ./ops")?;
    fleet.share("ops.hold").await?;
    let address = |number: usize| format!("127.0.0.1:{}", fleet.servers[number - 1].port);
    for (host, is_refused) in
        [("web2".to_owned(), true), (address(2), true), (address(1), false), ("other".to_owned(), false)]
    {
        let outcome = fleet.outcome(&fleet.ana, "ops.hold", json!({"hosts": [host, null]})).await?;
        assert_eq!(outcome.to_string().contains("host_use"), is_refused, "{host}: {outcome}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn login_checks_a_host_that_is_known_only_at_the_start() -> Result<()> {
    let secrets = tempfile::tempdir()?;
    let directory = secrets.path().display().to_string();
    let settings =
        [("SQUALL_SECRETS__FILES__DIRECTORY", &*directory), ("SQUALL_SECRETS__ALLOW__OPS", r#"["file:host"]"#)];
    let Some(fleet) = Fleet::start(&settings).await? else { return Ok(()) };
    e2e::repo::write(secrets.path(), "host", &format!("127.0.0.1:{}", fleet.servers[1].port))?;
    let parameters = json!({"cmd": fixed(fleet.mark()), "hosts": fixed("${secret:file:host}")});
    fleet.action("late", "remote-shell-cmd", "", parameters.clone())?;
    fleet.action("locked", "remote-shell-cmd", "", parameters)?;
    fleet.policy("locked", "action.concurrency.host")?;
    fleet.st2("pack install ./ops")?;
    assert_has(fleet.outcome(&fleet.admin, "ops.locked", json!({})).await?, "doesn't hold the lock of host web2");
    fleet.st2("host maintenance web2 --reason disk")?;
    assert_has(fleet.outcome(&fleet.admin, "ops.late", json!({})).await?, "--override-window");
    Ok(())
}
