//! `squall pack new --from-crontab`: the files that it writes, and what their jobs do on a node.

use std::path::Path;
use std::process::Command;

use anyhow::Result;
use e2e::smtp::{PASSWORD, SmtpServer};
use e2e::{Api, Node, NodeOptions, binary, repo};
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::{Sshd, USER};

const COMMANDS: &str = include_str!("commands.crontab");
const RECIPE: &str = "../docs/recipes/replace-a-crontab.md";
const COMMAND_NAMES: [&str; 6] = ["echo", "printenv", "printf", "cat", "ls", "basename"];

/// Imports a crontab, and returns the output. `arguments` start with the pack's name. A pack that results must be valid.
fn import(root: &Path, crontab: &str, arguments: &str, code: i32) -> Result<String> {
    repo::write(root, "crontab", crontab)?;
    let squall = |arguments: String, code| -> Result<String> {
        let mut command = Command::new(binary("squall"));
        command.args(arguments.split(' ')).current_dir(root).env("TZ", "Asia/Tokyo");
        let output = command.stdin(std::fs::File::open(root.join("crontab"))?).output()?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        assert_eq!(output.status.code(), Some(code), "{arguments}: {text}");
        Ok(text)
    };
    let text = squall(format!("pack new --from-crontab - {arguments}"), code)?;
    let pack = arguments.split(' ').next().unwrap();
    if matches!(code, 0 | 3) {
        // Validation repeats the import's warning about such a range.
        let strict = if text.contains("reversed range") { "" } else { " --strict" };
        squall(format!("pack validate{strict} {pack}"), 0)?;
    } else {
        assert!(!root.join(pack).exists());
    }
    Ok(text)
}

async fn install(node: &Node, api: &Api, crontab: &str, arguments: &str) -> Result<()> {
    import(&node.data_dir.join("packs"), crontab, arguments, 0)?;
    api.post("/v1/packs/register", &json!({"packs": [arguments.split(' ').next()], "fail_on_failure": true})).await?;
    Ok(())
}

async fn run(api: &Api, action: &str) -> Result<Value> {
    Ok(api.finished(&api.run(action, json!({})).await?, TEST_TIMEOUT).await)
}

async fn stdout(api: &Api, action: &str) -> Result<String> {
    let done = run(api, action).await?;
    assert_eq!(done["status"], "succeeded", "{action}: {}", done["result"]);
    Ok(done["result"].get("box").unwrap_or(&done["result"])["stdout"].as_str().unwrap().to_owned())
}

async fn check_commands(api: &Api, pack: &str) -> Result<()> {
    let mut printed = Vec::new();
    for name in COMMAND_NAMES {
        printed.push(stdout(api, &format!("{pack}.{name}")).await?);
    }
    let expected = COMMANDS.lines().filter(|line| line.starts_with("#>")).map(|line| line.get(3..).unwrap_or_default());
    assert_eq!(printed.join("\n"), Vec::from_iter(expected).join("\n"), "{pack}");
    Ok(())
}

#[test]
fn schedules_keep_their_zones_and_get_names() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let crontab = "\u{feff}# m h dom mon dow command\r\n# Backup: \"all\" {{ data }}\r\n\
        30 4 1,15 * 5 test -x /opt/backup.sh && flock -w 5 /run/lock /opt/backup.sh >/dev/null\r\n\
        CRON_TZ=Europe/Berlin\r\n*/60 * * * * php app.php sync\r\n* * * * * php app.php send\r\n\
        CRON_TZ=\r\n0,50 * * * * true\r\n0 0 31 2 * true";
    assert!(import(folder.path(), crontab, "jobs", 0)?.contains("Line 9: no date matches"));
    let load = |file: &str| {
        pycompat::yaml::load(&std::fs::read_to_string(folder.path().join(format!("jobs/{file}.yaml"))).unwrap())
            .unwrap()
    };
    for (name, crontab, zone, within) in [
        ("backup", "30 4 1,15 * 5", "Asia/Tokyo", "12h"),
        ("app_sync", "*/60 * * * *", "Europe/Berlin", "1h"),
        ("app_send", "* * * * *", "Europe/Berlin", "5m"),
        ("true", "0,50 * * * *", "Asia/Tokyo", "10m"),
        ("true_2", "0 0 31 2 *", "Asia/Tokyo", "12h"),
    ] {
        let rule = load(&format!("rules/{name}"));
        assert_eq!(
            rule["trigger"]["parameters"],
            json!({"crontab": crontab, "timezone": zone, "daylight_saving": "cron", "catch_up": "none"})
        );
        assert_eq!(rule["expect"]["success_within"], within, "{name}");
    }
    assert_eq!(load("actions/true_2")["name"], "true_2");
    let action = load("actions/backup");
    assert_eq!(action["description"], "Backup: \"all\" {{ data }}");
    assert_eq!(action["parameters"]["timeout"]["default"], "365d");
    Ok(())
}

#[test]
fn surprising_schedules_are_imported_with_a_warning() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let printed = import(folder.path(), "0 22-2 * * * a\n0 0 * * Sat-Sun b\n0 0 * * sun-tue c", "jobs", 0)?;
    for part in ["Line 1: As in cron, the reversed range 22-2", "Line 2: Debian's cron ignores"] {
        assert!(printed.contains(part) && !printed.contains("Line 3"), "{printed}");
    }
    assert_eq!(std::fs::read_dir(folder.path().join("jobs/rules"))?.count(), 3);
    Ok(())
}

#[test]
fn calls_of_the_api_and_keys_are_pointed_out() -> Result<()> {
    let folder = tempfile::tempdir()?;
    repo::write(folder.path(), "calls", "#!/bin/sh\nregion=$(st2 key get region)\n")?;
    repo::write(folder.path(), "plain", "#!/bin/sh\n# st2 runs this.\nls /var/log/st2\n")?;
    let root = folder.path().display();
    let crontab = format!(
        "GPGKEY=1\n@daily /usr/bin/st2 run core.noop\n@daily curl \"$ST2_ACTION_API_URL/keys\"\n@daily nice {root}/calls\n\
         @daily {root}/plain\nMONKEY=1\n@daily mongodump -d st2\n@daily chown -R st2 /srv/data"
    );
    let report = import(folder.path(), &crontab, "jobs", 0)?;
    assert_eq!(report.matches("seems to call Squall's API").count(), 3, "{report}");
    assert!(report.contains("GPGKEY looks like a secret") && !report.contains("Line 5"), "{report}");
    assert!(!report.contains("MONKEY looks like"), "{report}");
    Ok(())
}

#[test]
fn lines_that_would_always_fail_are_pointed_out() -> Result<()> {
    for (command, warning) in [
        (r"test -x /bin/true -a \! -d /run/systemd/system && /bin/true", "fails on every run"),
        ("[ -d /mnt/x ] && sync", "whenever its test is false"),
        ("ubuntu /usr/bin/python3 /opt/report.py", "again with --system"),
        (r"echo '\\server\share'", "cronie"),
    ] {
        let report =
            import(tempfile::tempdir()?.path(), &format!("@daily nice /bin/true\n@daily {command}"), "jobs", 0)?;
        assert_eq!(report.matches(warning).count(), 1, "{report}");
    }
    Ok(())
}

#[test]
fn jobs_are_named_after_their_programs() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let jobs = [
        ("sleep 25", "sleep"),
        ("sleep 5; sh -c '/opt/backup.sh'", "backup"),
        (r#"echo "$GREET $(date +\%F)""#, "echo"),
        ("echo hello `id -u ana`", "echo_hello"),
    ];
    let printed = import(folder.path(), &jobs.map(|(command, _)| format!("@daily {command}")).join("\n"), "jobs", 0)?;
    for (_, name) in jobs {
        assert!(folder.path().join(format!("jobs/actions/{name}.yaml")).exists(), "{name}: {printed}");
    }
    Ok(())
}

#[test]
fn last_recipients_get_the_jobs_that_are_added_later() -> Result<()> {
    let folder = tempfile::tempdir()?;
    for (pack, second, route, excluded) in [
        ("same", "ana", "mail", json!(null)),
        ("other", "bob", "mail_2", json!(["other.one"])),
        ("silent", "", "mail", json!(["silent.two"])),
    ] {
        let printed = import(folder.path(), &format!("MAILTO=ana\n@daily one\nMAILTO={second}\n@daily two"), pack, 0)?;
        let route = std::fs::read_to_string(folder.path().join(format!("{pack}/routes/{route}.yaml")))?;
        let route = pycompat::yaml::load(&route).unwrap();
        assert_eq!(json!([route["actions"], route["exclude_actions"]]), json!([null, excluded]));
        assert_eq!(printed.contains("add later are reported to bob"), second == "bob", "{printed}");
    }
    Ok(())
}

#[test]
fn untranslated_lines_are_listed() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    let lines = [
        ("@reboot warm-cache", "no timer fires at boot"),
        ("61 * * * * a", "maximum"),
        ("0 0 L * * a", "day: \"last\""),
        ("0 0 * * * * a", "more than five fields"),
        ("0 0 * * *", "expected a schedule and a command"),
        ("0\u{a0}0 * * * a b", "\\u{a0}"),
        ("@daily root a", "add --system"),
        ("@daily -n a", "options"),
        ("export A=1", "NAME=value"),
        ("A='1' # one", "closing quote"),
        ("A.B=1", "variable's name"),
        ("MAILTO={{ x }}", "not a mail address"),
        ("RANDOM_DELAY=5", "no random delay"),
        ("CRON_TZ=Mars", "IANA"),
        ("@daily a", "IANA"),
    ];
    let printed = import(root, &lines.map(|(line, _)| line).join("\n"), "jobs", 3)?;
    for text in [printed, std::fs::read_to_string(root.join("jobs/README.md"))?] {
        for (number, (line, reason)) in (1..).zip(lines) {
            let mut listed = text.lines().skip_while(|listed| !listed.contains(&format!("Line {number}: ")));
            assert!(listed.next().expect(line).contains(reason), "{line}\n{text}");
            assert_eq!(listed.next().map(str::trim), Some(line));
        }
    }
    assert!(root.join("jobs/actions/warm_cache.yaml").exists() && !root.join("jobs/rules").exists());
    for (options, code, reason) in [
        ("--system", 1, "not a user name"),
        ("--system --user ana", 1, "can't be combined"),
        ("--user a;b", 2, "not a user name"),
        ("--host ana@", 2, "expected a host"),
        ("--timezone Mars", 1, "IANA"),
        ("--mail-to a@", 1, "not a mail address"),
        ("--smtp smtp://a:b@localhost", 1, "--smtp-user"),
        ("--smtp http://localhost", 1, "--smtp: "),
    ] {
        let text = import(root, "@daily /bin/a b", &format!("refused {options}"), code)?;
        assert!(text.contains(reason), "{options}: {text}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_run_as_in_cron_and_mail_their_own_recipients() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let env = vec![("SSL_CERT_FILE".to_owned(), smtp.ca_file().display().to_string())];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    install(&node, &api, COMMANDS, "jobs").await?;
    check_commands(&api, "jobs").await?;

    let key = json!({"name": "mailed.smtp_password", "value": PASSWORD, "secret": true});
    let stored = api.call(reqwest::Method::PUT, "/v1/keys/mailed.smtp_password", Some(&key)).await?;
    assert_eq!(stored.status, 200, "{}", stored.text);
    let crontab = "MAILTO=\n@yearly /no/quiet\nMAILTO=a@example.org, b@example.org\n@yearly /no/first\n\
                   MAILTO=c@example.org\nMAILFROM=cron@example.org\n@yearly /no/second\n";
    install(&node, &api, crontab, &format!("mailed --smtp {} --smtp-user squall", smtp.url())).await?;
    for name in ["quiet", "first", "second"] {
        assert_eq!(run(&api, &format!("mailed.{name}")).await?["status"], "failed");
    }
    let (first, second) = (smtp.wait_for("mailed.first").await, smtp.wait_for("mailed.second").await);
    assert_eq!(first.to, ["a@example.org", "b@example.org"]);
    assert!(first.text.contains("/no/first"), "{}", first.text);
    assert_eq!(second.to, ["c@example.org"]);
    assert_eq!((second.from.as_str(), smtp.mails().len()), ("cron@example.org", 2));
    api.post("/v1/actions", &json!({"pack": "mailed", "name": "later", "runner_type": "local-shell-cmd"})).await?;
    api.run("mailed.later", json!({"cmd": "false"})).await?;
    assert_eq!(smtp.wait_for("mailed.later").await.to, ["c@example.org"]);

    let recipe = std::fs::read_to_string(RECIPE)?;
    let (_, rule) = recipe.split_once("# jobs/rules/mail_disk_report.yaml\n").unwrap();
    let rule = rule.split_once("```").unwrap().0.replace("jobs.mail", "mailed.mail").replace("jobs.df", "parked.echo");
    let mut rule = pycompat::yaml::load(&rule).unwrap();
    rule["pack"] = json!("parked");
    install(&node, &api, "MAILTO=\n0 0 30 2 * echo '{\"a\": [1, true, null]}'", "parked").await?;
    api.post("/v1/rules", &rule).await?;
    run(&api, "parked.echo").await?;
    let report = smtp.wait_for("Disk report").await.text;
    assert!(String::from_iter(report.split_whitespace()).contains(r#"{"a":[1,true,null]}"#), "{report}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_run_as_their_users_locally_and_over_ssh() -> Result<()> {
    let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
    let Some(sshd) = Sshd::with("127.0.0.1", "", Some(&sudoers)) else { return Ok(()) };
    std::fs::write(sshd.at("ssh_config"), sshd.host_block("box"))?;
    let files = [("KNOWN_HOSTS", "known_hosts"), ("CONFIG_FILE", "ssh_config")];
    let env = files.map(|(key, file)| (format!("SQUALL_SSH__{key}"), sshd.at(file).display().to_string()));
    let node = Node::start_with(NodeOptions { env: env.to_vec() }).await?;
    let api = node.admin().await?;
    install(&node, &api, COMMANDS, &format!("jobs --host {USER}@box --user root")).await?;
    check_commands(&api, "jobs").await?;

    let crontab = "A=1\n@yearly root pwd\n@yearly nobody echo $(id -un) $LOGNAME $A $(cat)%input\n";
    for (pack, options) in [("here", "--system"), ("there", "--system --host box")] {
        install(&node, &api, crontab, &format!("{pack} {options}")).await?;
        assert_eq!(stdout(&api, &format!("{pack}.pwd")).await?, "/root");
        assert_eq!(stdout(&api, &format!("{pack}.echo")).await?, "nobody nobody 1 input");
        assert!(api.run(&format!("{pack}.pwd"), json!({"env": {"A": "2"}})).await.is_err());
    }
    Ok(())
}
