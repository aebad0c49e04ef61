//! `st2 mcp`, with the official Python client.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::binary;
use e2e::repo::manifest;
use serde_json::json;

use super::{Site, fixed};

pub(super) const PACKAGES: [&str; 1] = ["mcp==2.4.1"];

#[tokio::test(flavor = "multi_thread")]
async fn assistant_with_shares_finds_a_failure_and_has_its_fix_approved() -> Result<()> {
    let (Some(site), Some(programs)) = (Site::start(&[]).await?, e2e::programs("mcp-venv", &PACKAGES)?) else {
        return Ok(());
    };
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    let cmd = fixed("seq 20000; echo 'No space left on device' >&2; exit 3");
    site.action("backup", "remote-shell-cmd", "", json!({"cmd": cmd, "hosts": fixed("box")}))?;
    site.action(
        "greet",
        "local-shell-cmd",
        "",
        json!({"cmd": {"default": "echo {{ who | shell_quote }}"}, "who": {"type": "string"}}),
    )?;
    let cmd = fixed("seq 20000; until [ -e {{ gate | shell_quote }} ]; do sleep 0.1; done; seq 20001 60000");
    site.action("count", "local-shell-cmd", "", json!({"cmd": cmd, "gate": {"type": "string"}}))?;
    let steps = json!([
        {"name": "ask", "approve": {"title": "Free space?", "allow_requester": false}},
        {"name": "free", "host": "box", "env": {"DIR": "{{ dir }}"}, "run": "echo \"freed $DIR\""},
    ]);
    let parameters = json!({"dir": {"type": "string", "required": true}});
    site.write("ops/actions/free_disk.yaml", json!({"name": "free_disk", "parameters": parameters, "steps": steps, "output": {"said": "{{ steps.free.stdout }}"}}))?;
    site.st2("pack install ./ops")?;
    site.outcome(&site.admin, "ops.backup", json!({})).await?;
    for line in ["user add assistant", "action share ops.backup assistant", "action share ops.free_disk assistant"] {
        site.st2(line)?;
    }
    let mut client = Command::new(programs.join("python"));
    client
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rights/assistant.py"))
        .arg(binary("st2"))
        .arg(format!("{}/api", site.node.base));
    for user in ["assistant", "st2admin"] {
        client.arg(site.st2(&format!("apikey create --user {user} --only-key"))?.lines().next().context("key")?);
    }
    let output = client.env("HOME", site.dir.path()).output()?;
    let errors = String::from_utf8(output.stderr)?;
    ensure!(output.status.success(), "{errors}");
    assert_eq!(errors.matches("administrator's rights").count(), 1, "{errors}");
    let is_marked = || async {
        site.admin.get("/v1/audit?user=assistant").await.ok()?.to_string().contains(r#""via":"mcp""#).then_some(())
    };
    e2e::eventually("the audit log marks the request", test_support::TEST_TIMEOUT, is_marked).await;
    Ok(())
}
