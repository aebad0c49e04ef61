//! A restricted caller's value stays a value, while those of authors and administrators keep their meaning.

use anyhow::Result;
use e2e::ansible::Ansible;
use serde_json::json;

use super::{Site, assert_has, fixed, one_task};

#[tokio::test(flavor = "multi_thread")]
async fn cwd_runs_nothing_for_a_share_an_operator_or_an_offer() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let parameters = json!({"cmd": fixed("pwd"), "hosts": fixed("box"), "cwd": {"default": "/tmp"}});
    site.action("pwd", "remote-shell-cmd", "", parameters)?;
    site.workflow("inner", one_task("ops.pwd", json!({"cwd": "$HOME/<% ctx(x).trim() %>"})))?;
    site.workflow("flow", one_task("ops.inner", json!({"x": "<% ctx(x) %>"})))?;
    site.st2("pack install ./ops")?;
    std::fs::create_dir(site.sshd.at("app"))?;
    let (app, code) = (site.sshd.at("app").display().to_string(), " .; echo other");
    let check = async || {
        for (action, parameter, plain) in [("ops.pwd", "cwd", "~/app"), ("ops.flow", "x", "./app")] {
            assert_has(site.outcome(&site.ana, action, json!({parameter: code})).await?, "would read it as code");
            assert_has(site.outcome(&site.ana, action, json!({parameter: plain})).await?, &app);
            assert_has(site.outcome(&site.admin, action, json!({parameter: code})).await?, "other\\n");
        }
        let own = site.ana.run("ops.pwd", json!({"cwd": "/"})).await?;
        let (path, edit) = (format!("/v1/executions/{own}/re_run"), json!({"parameters": {"cwd": "{{ '.;' }}id"}}));
        assert_has(site.ana.post(&path, &edit).await.unwrap_err(), "would read it as code");
        anyhow::Ok(())
    };

    let warnings = [site.share("ops.pwd").await?, site.share("ops.flow").await?];
    check().await?;
    warnings.iter().for_each(|warning| assert_has(warning, "choose any directory"));
    site.st2("action unshare ops.pwd ana")?;
    site.st2("action unshare ops.flow ana")?;

    site.write("ops.yaml", "{name: ops, packs: [ops], operators: [ana]}")?;
    site.st2("team set ops.yaml")?;
    check().await?;

    site.write("web.yaml", "{name: web, maintainers: [ana]}")?;
    site.write("ops.yaml", "{name: ops, packs: [ops], offers: {ops.pwd: [web], ops.flow: [web]}}")?;
    site.st2("team set web.yaml")?;
    assert_has(site.st2("team set ops.yaml")?, "The parameter x lets the callers of ops.flow choose any directory.");
    check().await
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_playbook_prints_no_file_of_the_node() -> Result<()> {
    let Some(path) = Ansible::tested().remove(0).path()? else { return Ok(()) };
    let Some(site) = Site::start(&[("PATH", &path)]).await? else { return Ok(()) };
    site.write("ops/site.yml", "[{hosts: all, gather_facts: false, tasks: [debug: {}]}]")?;
    let input = json!({"playbook": "site.yml", "inventory": "web1,web2,", "limit": "<% ctx(x) %>"});
    site.workflow("deploy", one_task("core.playbook", input))?;
    site.write("hosts.txt", "web2\n")?;
    site.st2("pack install ./ops")?;
    site.share("ops.deploy").await?;
    let file = format!("@{}", site.path("hosts.txt"));
    for limit in [json!(file), json!(format!("web1,{file}")), json!(["web1", file])] {
        assert_has(site.outcome(&site.ana, "ops.deploy", json!({"x": limit})).await?, "would name a file on the node");
    }
    for (user, limit) in [(&site.admin, file.as_str()), (&site.ana, "all:!web1")] {
        let result = site.outcome(user, "ops.deploy", json!({"x": limit})).await?;
        assert_eq!(result["output"]["got"]["hosts"]["web2"]["succeeded"], true, "{result}");
    }
    for action in ["core.playbook", "core.inventory", "packs.install"] {
        assert_has(site.share(action).await?, "choose the code that runs");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn result_of_a_callers_input_is_refused_unless_the_author_permits_that_input() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let cmd = fixed("echo {{ x | shell_quote }} | tr _ ';'");
    site.action("decode", "local-shell-cmd", "", json!({"cmd": cmd, "x": {"type": "string"}}))?;
    site.action("listed", "local-shell-cmd", "", json!({"cmd": cmd, "x": {"type": "string", "pattern": "^[a-z_]+$"}}))?;
    for first in ["decode", "listed"] {
        let mut flow = one_task("core.local", json!({"cmd": "echo <% task(first).result.stdout %>"}));
        flow["tasks"]["first"] =
            json!({"action": format!("ops.{first}"), "input": {"x": "<% ctx(x) %>"}, "next": [{"do": "t"}]});
        site.workflow(&format!("after_{first}"), flow)?;
    }
    site.st2("pack install ./ops")?;
    for (action, value, expected) in [
        ("ops.after_decode", "a_echo b", "computed from the caller's input"),
        ("ops.after_decode", "a b", "\"stdout\":\"a b\""),
        ("ops.after_listed", "a_true", "\"stdout\":\"a\""),
    ] {
        site.share(action).await?;
        assert_has(site.outcome(&site.ana, action, json!({"x": value})).await?, expected);
    }
    Ok(())
}
