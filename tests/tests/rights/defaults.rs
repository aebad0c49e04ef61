//! Safeguards that apply without being asked for.

use std::process::Command;

use anyhow::Result;
use e2e::eventually;
use reqwest::Method;
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has, fixed, one_task};

#[tokio::test(flavor = "multi_thread")]
async fn samples_are_registered_only_by_name() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.st2("pack register")?;
    assert_eq!(site.admin.get("/v1/actionalias?pack=examples").await?, json!([]));
    site.st2("pack register examples")?;
    assert_has(site.doctor(), "examples.remote_shell_cmd runs anything on any host");
    site.st2("run packs.unload packs=examples")?;
    assert!(!site.doctor().contains("rights:"), "{}", site.doctor());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_names_the_ways_around_ssh_teams() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("web.yaml", "{name: web, uses: ['core.*']}")?;
    site.st2("team set web.yaml")?;
    site.write("ssh_config", "Host gate\n IdentityFile /key\nHost web*\n ProxyJump gate")?;
    site.write(
        "squall.toml",
        format!("node.data_dir = {:?}\nssh.config_file = {:?}", site.path("data"), site.path("ssh_config")),
    )?;
    let report = site.squall("doctor --config squall.toml").unwrap_or_else(|report| report.to_string());
    assert_has(&report, "the operators of web can run core.remote with the node's SSH keys");
    assert_has(&report, "opens tunnels for every team");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn strict_host_key_checking_refuses_the_hosts_that_ssh_refuses() -> Result<()> {
    for settings in [&[][..], &[("PATH", "/nonexistent"), ("SQUALL_SSH__HOST_KEYS", "off")]] {
        let Some(site) = Site::start(settings).await? else { return Ok(()) };
        let (sshd, config) = (&site.sshd, site.sshd.at("ssh_config"));
        let strict = format!("StrictHostKeyChecking yes\nGlobalKnownHostsFile {}\n", site.path("known"));
        std::fs::write(&config, strict + &sshd.host_block("box"))?;
        for (is_known, expected) in [(false, "The host is not known"), (true, "\"succeeded\":true")] {
            assert_eq!(
                Command::new("ssh").arg("-F").arg(&config).args(["box", "true"]).output()?.status.success(),
                is_known
            );
            assert_has(
                site.outcome(&site.admin, "core.remote", json!({"hosts": "box", "cmd": "true"})).await?,
                expected,
            );
            site.write(
                "known",
                format!("[127.0.0.1]:{} {}", sshd.port, std::fs::read_to_string(sshd.at("host.pub"))?),
            )?;
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn freeze_holds_a_remediation_but_no_alert() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    for name in ["restart", "page"] {
        site.action(name, "local-shell-cmd", "", json!({"cmd": fixed("true")}))?;
    }
    site.workflow("repair", one_task("core.local", json!({"cmd": "true"})))?;
    site.workflow("tell", one_task("chatops.post_message", json!({"channel": "ops", "message": "down"})))?;
    site.workflow("escalate", one_task("ops.page", json!({"timeout": 30})))?;
    let expected = [
        ("restart", "delayed"),
        ("repair", "delayed"),
        ("page", "succeeded"),
        ("tell", "succeeded"),
        ("escalate", "succeeded"),
    ];
    for (name, _) in expected {
        let rule = format!(
            "{{name: {name}, enabled: true, trigger: {{type: core.st2.execution.failed}}, action: {{ref: ops.{name}}}}}"
        );
        site.write(&format!("ops/rules/{name}.yaml"), rule)?;
    }
    site.st2("pack install ./ops")?;
    let parameters =
        json!({"timezone": "UTC", "except": [{"from": "2000-01-01", "to": "2100-01-01"}], "exempt": ["ops.pag*"]});
    site.write(
        "freeze.yaml",
        json!({"name": "freeze", "resource_ref": "ops.*", "policy_type": "action.window", "parameters": parameters}),
    )?;
    let warnings = site.st2("policy create freeze.yaml")?;
    site.admin.run("core.local", json!({"cmd": "false"})).await?;
    for (name, status) in expected {
        let path = format!("/v1/executions?action=ops.{name}&status={status}");
        eventually(&path, TEST_TIMEOUT, || async { site.admin.get(&path).await.ok()?.get(0).cloned() }).await;
        assert_eq!(warnings.contains(&format!("the rule ops.{name}.")), status == "delayed", "{warnings}");
    }
    assert_has(site.doctor(), "rule ops.repair (window default.freeze)");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn encrypted_setting_outlasts_edits_reloads_rotations_and_restores() -> Result<()> {
    const SECRET: &str = "hunter2 'é' {{ x\nline";
    let Some(mut site) = Site::start(&[]).await? else { return Ok(()) };
    let schema = json!({
        "token": {"type": "string", "secret": true, "maxLength": 30}, "site": {"type": "string"},
        "logins": {"type": "array", "items": {"type": "object", "properties": {"pin": {"type": "integer", "secret": true}}}},
    });
    site.write("ops/config.schema.yaml", &schema)?;
    let env = json!({"A": "{{ config_context.token }}", "B": "{{ config_context.logins[0].pin + 1 }}"});
    site.action("use", "local-shell-cmd", "", json!({"env": fixed(env), "cmd": fixed("echo \"$A $B\" | tr a-z A-Z")}))?;
    site.write("ops.yaml", "{name: ops, packs: [ops]}")?;
    site.st2("pack install ./ops")?;
    site.st2("team set ops.yaml")?;
    let values = json!({"token": SECRET, "site": "east", "logins": [{"pin": 918_273_645}]});
    let mut shown =
        site.admin.call(Method::PUT, "/v1/configs/ops?encrypt=true", Some(&values)).await?.json["values"].take();
    let check = async |site: &Site| {
        let found = Command::new("grep").args(["-rlE", "hunter2|918273645", &site.path("data")]).output()?;
        assert_eq!(String::from_utf8(found.stdout)?, "");
        site.st2("pack register ops")?;
        let used = site.outcome(&site.admin, "ops.use", json!({})).await?;
        assert_eq!(used["stdout"], SECRET.to_ascii_uppercase() + " 918273646", "{used}");
        assert_eq!(site.admin.get("/v1/configs/ops?show_secrets=true").await?["values"], values);
        anyhow::Ok(())
    };
    check(&site).await?;
    shown["token"] = SECRET.into();
    assert_eq!(site.admin.call(Method::PUT, "/v1/configs/ops", Some(&shown)).await?.status, 200);
    check(&site).await?;

    let read = || std::fs::read_to_string(site.path("data/configs/ops.yaml"));
    let before = read()?;
    site.squall("secrets rotate --data-dir data")?;
    eventually("the file follows", TEST_TIMEOUT, || async { read().ok().filter(|text| *text != before) }).await;
    check(&site).await?;

    site.write("other/pack.yaml", e2e::repo::manifest("other", "1.0.0", ""))?;
    site.write("other/config.schema.yaml", &schema)?;
    site.st2("pack install ./other")?;
    site.write("data/configs/other.yaml", read()?)?;
    assert_has(site.st2("pack register other").unwrap_err(), "or for another pack");
    std::fs::remove_file(site.path("data/configs/other.yaml"))?;

    site.squall("backup --data-dir data backup.tar.zst")?;
    site.node.stop(TEST_TIMEOUT).await?;
    site.squall("restore --data-dir data backup.tar.zst")?;
    site.node.restart().await?;
    site.admin = site.node.admin().await?;
    check(&site).await
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_that_was_saved_on_the_node_stays_with_its_action() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.action("pay", "noop", "", json!({}))?;
    site.st2("pack install ./ops")?;
    let policy = "{name: two, resource_ref: ops.pay, policy_type: action.approval}";
    let saved = site
        .admin
        .call(Method::PUT, "/v1/packs/ops/files", Some(&json!({"files": {"policies/two.yaml": policy}})))
        .await?;
    assert_eq!(saved.status, 200, "{}", saved.text);
    let first = site.admin.get("/v1/packs/ops/revisions").await?[1]["id"].take();
    site.action("pay", "noop", "", json!({"to": {"type": "string"}}))?;
    for command in ["pack install ./ops", &format!("pack rollback ops {}", first.as_str().unwrap())] {
        assert_has(site.st2(command)?, "keeps files that were added");
        site.admin.get("/v1/policies/ops.two").await?;
    }
    let restored = site.admin.call(Method::PUT, "/v1/packs/ops/files", Some(&json!({"revision": first}))).await?;
    assert!(restored.status == 200 && !restored.text.contains("loses edits"), "{}", restored.text);
    site.admin.get("/v1/policies/ops.two").await?;
    std::fs::remove_file(site.path("ops/actions/pay.yaml"))?;
    site.st2("pack install ./ops")?;
    assert_eq!(site.admin.get("/v1/policies?pack=ops").await?, json!([]));
    Ok(())
}
