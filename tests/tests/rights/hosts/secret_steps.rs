//! The output and files of a script with `secret: true` reach later steps, and nobody else.

use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use e2e::eventually;
use e2e::smtp::SmtpServer;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use super::outcomes::call_tool;
use crate::rights::{assert_has, one_task};

const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const VIEWS: [&str; 11] = [
    "",
    "/attribute/result",
    "/children",
    "/failure",
    "/files",
    "/output",
    "/output/lines",
    "/result",
    "/table",
    "/workflow",
    "/workflow?view=row",
];

/// Every step but the first is careless, and prints what it gets.
const CERTIFICATE: &str = r#"
name: certificate
parameters: {extra: {type: file}}
steps:
  - name: key
    secret: true
    run: |
      openssl ecparam -name prime256v1 -genkey -noout -out "$SQUALL_OUTPUT_DIR/key.pem"
      cat "$SQUALL_OUTPUT_DIR/key.pem" >&2
      openssl rand -hex 24
  - name: sign
    files: {KEY: "{{ steps.key.files['key.pem'] }}"}
    run: openssl req -x509 -key "$KEY" -subj /CN=shop -out "$SQUALL_OUTPUT_DIR/cert.pem"; cat "$KEY"
  - {name: ask, approve: {title: "Install with {{ steps.key.stdout }}?"}}
  - name: install
    for_each: "group:web,-host:web3"
    steps:
      - name: put
        host: "{{ item }}"
        files: {KEY: "{{ steps.key.files['key.pem'] }}", CERT: "{{ steps.sign.files['cert.pem'] }}"}
        env: {PIN: "{{ steps.key.stdout }}", LOUD: "{{ steps.key.stdout | upper }}"}
        run: cp "$CERT" ~; tee ~/key.pem <"$KEY"; echo "$PIN" | tee ~/pin; echo "$LOUD" >&2
      - name: check
        host: "{{ item }}"
        secret: true
        run: cp ~/key.pem "$SQUALL_OUTPUT_DIR/copy"; cat ~/key.pem ~/pin | tee /dev/stderr; test ! -e ~/broken || exit 3
output: {pin: "{{ steps.key.stdout }}"}
"#;

/// The forms in which a text may be stored: in clear, in capitals, and within a longer text in Base64 or hexadecimal.
struct Needles(Vec<String>);

impl Needles {
    fn new(text: &str) -> Self {
        let mut forms = Vec::new();
        for line in text.lines().filter(|line| line.len() > 30 && !line.starts_with('-')) {
            let hex = String::from_iter(line.bytes().map(|byte| format!("{byte:02x}")));
            forms.extend([line.to_owned(), line.to_uppercase(), hex.to_uppercase(), hex]);
            forms.extend((0..3).map(|start| STANDARD_NO_PAD.encode(&line[start..start + 27])));
        }
        assert!(!forms.is_empty(), "{text}");
        Self(forms)
    }

    /// Also searches each compressed frame, wherever it begins.
    fn are_in(&self, bytes: &[u8]) -> bool {
        let text = String::from_utf8_lossy(bytes);
        let mut frames =
            (0..bytes.len()).filter(|at| bytes[*at] == ZSTD_MAGIC[0] && bytes[*at..].starts_with(&ZSTD_MAGIC));
        self.0.iter().any(|needle| text.contains(needle)) || frames.any(|at| self.are_in(&decompress(&bytes[at..])))
    }

    fn files_below(&self, path: &Path) -> Vec<String> {
        match std::fs::read_dir(path).ok().filter(|_| !path.is_symlink()) {
            Some(entries) => entries.flatten().flat_map(|entry| self.files_below(&entry.path())).collect(),
            None => {
                let is_found = path.is_file() && self.are_in(&std::fs::read(path).unwrap_or_default());
                Vec::from_iter(is_found.then(|| path.display().to_string()))
            }
        }
    }
}

/// Returns as much of a frame as can be read.
fn decompress(frame: &[u8]) -> Vec<u8> {
    let mut content = Vec::new();
    let _ = zstd::Decoder::with_buffer(frame).and_then(|decoder| decoder.single_frame().read_to_end(&mut content));
    content
}

fn id_of(execution: &Value) -> &str {
    execution["id"].as_str().unwrap_or_default()
}

impl Fleet {
    /// Returns all that the API and `st2` show an administrator of the executions.
    async fn everything_shown(&self) -> Result<String> {
        let mut shown = String::new();
        for list in ["executions", "executions?view=row", "inquiries", "triggerinstances", "traces", "audit"] {
            shown += &self.admin.text(&format!("/v1/{list}")).await?;
        }
        for execution in self.admin.get("/v1/executions").await?.as_array().context("a list")? {
            let id = id_of(execution);
            for view in VIEWS {
                shown += &self.admin.call(Method::GET, &format!("/v1/executions/{id}{view}"), None).await?.text;
            }
            if execution["action"]["ref"] == "ops.certificate" && execution["context"]["re-run"].is_null() {
                shown += &self.st2(&format!("execution export-test {id}"))?;
            }
        }
        Ok(shown)
    }

    async fn latest_execution(&self, action: &str) -> Result<Value> {
        let list = self.admin.get(&format!("/v1/executions?action={action}&limit=1")).await?;
        self.admin.get(&format!("/v1/executions/{}", id_of(&list[0]))).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn key_of_a_certificate_reaches_two_hosts_and_is_nowhere_in_plaintext() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    fleet.write("ops/actions/certificate.yaml", CERTIFICATE)?;
    let route = json!({"name": "oncall", "events": ["failed", "approval"], "mail": smtp.route("ops@example.test")});
    fleet.write("ops/routes/oncall.yaml", route)?;
    fleet.st2("pack install ./ops")?;
    let warnings = fleet.share("ops.certificate").await?;
    assert_has(&warnings, "whoever started it: the uploads for parameter extra; cert.pem from step sign.");
    assert_has(&warnings, "nobody can download them: key.pem from step key; copy from step check.");
    assert_has(fleet.st2("action share ops.certificate")?, "cert.pem from step sign");
    let http = reqwest::Client::builder().tls_certs_only([]).no_proxy().build()?;
    let stream = http.get(format!("{}/stream/v1/stream", fleet.admin.base)).header("X-Auth-Token", &fleet.admin.token);
    let mut stream = stream.send().await?.error_for_status()?;

    std::fs::write(fleet.servers[1].at("broken"), "")?;
    let first = fleet.admin.run("ops.certificate", json!({})).await?;
    fleet.question().await?;
    fleet.squall("secrets rotate --data-dir data")?;
    fleet.approve().await?;
    assert_eq!(fleet.admin.finished(&first, TEST_TIMEOUT).await["status"], "failed");
    let failure = fleet.admin.get(&format!("/v1/executions/{first}/failure")).await?;
    assert_eq!((&failure["cause"], &failure["exit_code"]), (&json!("web2: Exit code 3"), &json!(3)), "{failure}");
    assert_has(fleet.admin.get(&format!("/v1/executions/{first}/table")).await?, "Exit code 3");

    // The re-run gets the key and the output from the first run.
    for name in ["broken", "key.pem", "pin"] {
        std::fs::remove_file(fleet.servers[1].at(name))?;
    }
    fleet.st2(&format!("execution re-run {first} --tasks install.put --async"))?;
    fleet.approve().await?;
    let rerun = fleet.admin.finished(id_of(&fleet.latest_execution("ops.certificate").await?), TEST_TIMEOUT).await;
    assert_eq!((&rerun["status"], &rerun["result"]["output"]), (&json!("succeeded"), &json!({"pin": "********"})));
    let on_host = |at: usize, name: &str| std::fs::read_to_string(fleet.servers[at].at(name));
    let key = on_host(0, "key.pem")?;
    let pin = on_host(0, "pin")?;
    assert!(key.contains("PRIVATE KEY") && pin.trim().len() == 48, "{key}{pin}");
    assert_eq!([on_host(1, "key.pem")?, on_host(1, "pin")?], [key.as_str(), pin.as_str()]);

    let script = fleet.latest_execution("ops.certificate/key").await?;
    assert_eq!([&script["result"]["stdout"], &script["result"]["stderr"]], ["********"; 2], "{script}");
    let revealed = fleet.admin.get(&format!("/v1/executions/{}?show_secrets=true", id_of(&script))).await?;
    assert_eq!([&revealed["result"]["stdout"], &revealed["result"]["stderr"]], [pin.trim(), key.trim()]);
    let file = &script["result"]["files"]["key.pem"];
    let download = format!("/v1/executions/{first}/files/{}", file["$file"].as_str().context("a file")?);
    for user in [&fleet.admin, &fleet.ana] {
        assert_eq!(user.call(Method::GET, &download, None).await?.status, 403);
        let mut unmarked = file.clone();
        unmarked.as_object_mut().context("a file")?.remove("secret");
        for (value, refusal) in [(file, "is secret"), (&unmarked, "isn't available")] {
            assert_has(fleet.outcome(user, "ops.certificate", json!({"extra": value})).await?, refusal);
            let body = json!({"parameters": {"extra": value}});
            assert_has(
                user.call(Method::POST, &format!("/v1/executions/{first}/re_run"), Some(&body)).await?.text,
                refusal,
            );
        }
    }
    assert_eq!(fleet.st2(&format!("execution download {first} cert.pem -o -"))?, on_host(0, "cert.pem")?);

    let secrets = Needles::new(&(key + &pin));
    let mut events = String::new();
    let last_event = format!("{}", rerun["end_timestamp"]);
    while !events.contains(&last_event) {
        let chunk = tokio::time::timeout(TEST_TIMEOUT, stream.chunk()).await??.context("the stream has ended")?;
        events += &String::from_utf8_lossy(&chunk);
    }
    let mut mails = String::new();
    for subject in ["Install with ********?", "Failed: ops.certificate"] {
        let mail = smtp.wait_for(subject).await;
        mails += &format!("{}\n{}\n", mail.subject, mail.text);
    }
    assert_has(&mails, "Exit code 3");
    let mut answers = String::new();
    for id in [&first, id_of(&rerun), id_of(&script)] {
        for tool in ["explain_execution", "read_output"] {
            answers += &call_tool(&fleet, tool, id)?.to_string();
        }
    }
    assert_has(&answers, "Exit code 3");
    assert_has(&answers, "put: [web1] ********");
    let shown = fleet.everything_shown().await?;
    let log = fleet.node.log();
    for (place, text) in [("stream", events), ("API", shown), ("log", log), ("mail", mails), ("MCP server", answers)] {
        assert!(!secrets.are_in(text.as_bytes()), "the {place} has a secret: {text}");
    }
    let check = fleet.latest_execution("ops.certificate/check").await?;
    let put = fleet.latest_execution("ops.certificate/put").await?;
    eventually("the scripts' directories are removed", TEST_TIMEOUT, || async {
        let names = ["/tmp", "/var/tmp", "/dev/shm"].into_iter().flat_map(std::fs::read_dir).flatten().flatten();
        let mut names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
        let is_left = names.any(|name| name.contains(id_of(&check)) || name.contains(id_of(&put)));
        (!is_left && secrets.files_below(Path::new(&fleet.path("data/action-files"))).is_empty()).then_some(())
    })
    .await;
    fleet.squall("backup --data-dir data backup.tar.gz")?;
    std::fs::create_dir(fleet.path("backup"))?;
    test_support::sshd::output("tar", &["-xf", &fleet.path("backup.tar.gz"), "-C", &fleet.path("backup")]);
    // The certificate is an ordinary file, whose blob the same search must find.
    let certificate = Needles::new(&on_host(0, "cert.pem")?);
    for place in ["data", "backup"].map(|name| fleet.path(name)) {
        assert_eq!(secrets.files_below(Path::new(&place)), [""; 0]);
        assert_ne!(certificate.files_below(Path::new(&place)), [""; 0], "{place}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_output_stays_encrypted_in_a_calling_workflow_and_is_bounded() -> Result<()> {
    let Some(fleet) = Fleet::start(&[("SQUALL_API__MASK_SECRETS", "false")]).await? else { return Ok(()) };
    let script = format!(r#"openssl rand -hex 24 | tee {} | sed 's/.*/{{"password": "&"}}/'"#, fleet.path("made"));
    let output = json!({"password": "{{ (steps.make.stdout | from_json_string).password }}"});
    fleet.steps("make", json!({"steps": [{"name": "make", "secret": true, "run": script}], "output": output}))?;
    let mut outer = one_task("ops.make", json!({}));
    outer["tasks"]["t"].as_object_mut().context("a task")?.remove("input");
    outer["tasks"]["t"]["next"][0]["do"] = "show".into();
    let cmd = format!("echo <% ctx(got).output.password %> | tee {}", fleet.path("seen"));
    outer["tasks"]["show"] = json!({"action": "core.local", "input": {"cmd": cmd}});
    fleet.workflow("outer", outer)?;
    let long = json!({"name": "long", "secret": true, "run": "seq 100000"});
    fleet.steps("unread", json!({"steps": [long]}))?;
    fleet.steps("read", json!({"steps": [long], "output": {"all": "{{ steps.long.stdout }}"}}))?;
    fleet.st2("pack install ./ops")?;

    let result = fleet.outcome(&fleet.admin, "ops.outer", json!({})).await?;
    assert_eq!(result["output"]["got"]["output"]["password"], "********", "{result}");
    let made = std::fs::read_to_string(fleet.path("made"))?;
    assert_eq!(std::fs::read_to_string(fleet.path("seen"))?, made);
    assert_eq!(Needles::new(&made).files_below(Path::new(&fleet.path("data"))), [""; 0]);

    assert_eq!(fleet.outcome(&fleet.admin, "ops.unread", json!({})).await?["errors"], Value::Null);
    let refused = fleet.outcome(&fleet.admin, "ops.read", json!({})).await?.to_string();
    assert!(refused.contains("at most 64 KiB") && !refused.contains("99999"), "{refused}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_files_stay_in_memory_and_are_removed_after_a_crash() -> Result<()> {
    let Some(mut fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let report = fleet.path("report");
    let make = json!({"name": "make", "secret": true, "run": r#"openssl rand -hex 24 >"$SQUALL_OUTPUT_DIR/key""#});
    let script = format!(
        r#"cp "$KEY" "$SQUALL_OUTPUT_DIR/copy"; printf '%s\n' "$KEY" "$SQUALL_OUTPUT_DIR/copy" >{report}.new
        mv {report}.new {report}; while [ -e {report} ]; do sleep 0.05; done"#
    );
    let hold = json!({"name": "hold", "secret": true, "files": {"KEY": "{{ steps.make.files.key }}"}, "run": script});
    fleet.steps("hold", json!({"steps": [make, hold]}))?;
    fleet.st2("pack install ./ops")?;

    for crashes in [false, true] {
        let id = fleet.admin.run("ops.hold", json!({})).await?;
        let paths =
            eventually("the script runs", TEST_TIMEOUT, || async { std::fs::read_to_string(&report).ok() }).await;
        let mut parents = Vec::new();
        for path in paths.lines() {
            let key = Needles::new(&std::fs::read_to_string(path)?);
            assert_eq!(key.files_below(Path::new(&fleet.path("data"))), [""; 0]);
            let parent = Path::new(path).ancestors().find(|above| above.parent() == Some(Path::new("/dev/shm")));
            let parent = parent.with_context(|| format!("{path} isn't in memory"))?;
            assert_eq!(parent.metadata()?.mode() & 0o777, 0o711);
            parents.push(parent);
        }
        if crashes {
            fleet.kill_and_restart().await?;
        }
        std::fs::remove_file(&report)?;
        if !crashes {
            assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
        }
        let are_gone = || async { parents.iter().all(|parent| !parent.exists()).then_some(()) };
        eventually("the files are removed", TEST_TIMEOUT, are_gone).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn question_that_quotes_secret_output_is_stored_with_masks() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let script = format!("openssl rand -hex 24 | tee {}", fleet.path("made"));
    let choice = json!({"type": "string", "enum": ["{{ steps.make.stdout }}", "none"]});
    let input = json!({"schema": {"type": "object", "properties": {"choice": choice}}});
    let env = json!({"CHOICE": "{{ steps.ask.result.response.choice }}"});
    let steps = json!([
        {"name": "make", "secret": true, "run": script},
        {"name": "ask", "action": "core.ask", "input": input},
        {"name": "use", "env": env, "run": format!(r#"echo "$CHOICE" >{}"#, fleet.path("seen"))},
    ]);
    fleet.steps("choose", json!({"steps": steps}))?;
    fleet.st2("pack install ./ops")?;

    let id = fleet.admin.run("ops.choose", json!({})).await?;
    let (question, shown) = fleet.question().await?;
    let made = std::fs::read_to_string(fleet.path("made"))?;
    assert!(!shown.contains(made.trim()), "{shown}");
    let path = format!("/v1/inquiries/{question}");
    for (choice, status) in [("********", 400), (made.trim(), 200)] {
        let body = json!({"id": question, "response": {"choice": choice}});
        assert_eq!(fleet.admin.call(Method::PUT, &path, Some(&body)).await?.status, status, "{choice}");
    }
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    assert_eq!(std::fs::read_to_string(fleet.path("seen"))?, made);
    assert_eq!(Needles::new(&made).files_below(Path::new(&fleet.path("data"))), [""; 0]);

    let id = fleet.admin.run("ops.choose", json!({})).await?;
    fleet.question().await?;
    fleet.st2(&format!("execution cancel {id}"))?;
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["status"], "canceled");
    Ok(())
}
