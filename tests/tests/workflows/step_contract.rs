//! One contract for the script of a step, on the node and on hosts, with and without sudo: the same variables, output,
//! exit code and signals.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use anyhow::Result;
use e2e::{eventually, repo};
use futures::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::object;
use test_support::sshd::{Machine, Sshd, USER};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path, text};

const AWKWARD: &str = "() it's \\\\srv\\'; \"$HOME\" `id` !1 *\n(é) %s\\n{a,b} #\\";
const KILL_GROUP: &str = "trap 'trap \"\" TERM; kill 0' EXIT; sleep 600 & echo done";

/// Its child and its daemon need longer for their cleanups than the script itself. A second SIGTERM would show.
const STOPPED: &str = r#"
work='trap "sleep 1.5; echo released >&2; exit" TERM; sleep 600 & : >"$FILE.$0.ready"; wait'
bash -c "$work" child &
setsid -f bash -c "$work" daemon
until [ -e "$FILE.child.ready" ] && [ -e "$FILE.daemon.ready" ]; do sleep 0.05; done
trap 'echo signal' TERM
trap 'echo tidy' EXIT
echo begun; echo warning >&2
sleep 600 &
: >"$FILE.ready"
wait $! || sleep 0.3
"#;

/// A node whose scripts run as `nobody`, and two hosts. The second has bash as `/bin/sh`, as Red Hat's systems do.
struct Site {
    bed: Bed,
    /// The name of each place, with the keys that send a step there.
    places: Vec<(String, Value)>,
    hosts: [Sshd; 2],
}

impl Site {
    async fn start() -> Result<Option<Self>> {
        let sudoers = format!("Defaults use_pty, secure_path=/usr/bin:/bin\n{USER} ALL=(ALL) NOPASSWD: ALL");
        let host = |mounts| Sshd::on(Machine { mounts, ..Machine::default() }, "127.0.0.1", "", Some(&sudoers));
        let Some(first) = host("") else { return Ok(None) };
        let Some(second) = host("mount --bind /bin/bash $(readlink -f /bin/sh)") else { return Ok(None) };
        second.authorize(&first.at("key.pub"));
        std::fs::write(first.at(".bashrc"), "echo Welcome; echo Beware >&2")?;
        let [key, known] = [first.key(), first.at("knownhosts")].map(|file| path(&file));
        let settings =
            [("SQUALL_SSH__KEY_FILE", &*key), ("SQUALL_SSH__KNOWN_HOSTS", &known), ("SQUALL_SYSTEM__USER", "nobody")];
        let bed = Bed::with_settings(&settings).await?;
        std::fs::set_permissions(&bed.node.data_dir, Permissions::from_mode(0o755))?;
        let login = |sshd: &Sshd| json!({"host": format!("{USER}@127.0.0.1:{}", sshd.port)});
        let mut places = Vec::new();
        for (name, mut keys) in [("node", json!({})), ("host", login(&first)), ("bash_host", login(&second))] {
            places.push((name.to_owned(), keys.clone()));
            keys["sudo"] = true.into();
            places.push((format!("{name}_sudo"), keys));
        }
        std::fs::set_permissions(&first.directory, Permissions::from_mode(0o777))?;
        Ok(Some(Self { bed, places, hosts: [first, second] }))
    }

    /// Returns the beginning of paths that the scripts of a place can write to.
    fn file(&self, place: &str, name: &str) -> PathBuf {
        self.hosts[0].at(&format!("{place}-{name}"))
    }

    /// Registers `older.PLACE_NAME` for each place. Its output has what templates can read of each step.
    async fn add_workflows(&self, name: &str, steps: impl Fn(&str) -> Vec<Value>) -> Result<()> {
        let mut files = vec![("pack.yaml".to_owned(), repo::manifest("older", "1.0.0", "edition: 2\n"))];
        for (place, keys) in &self.places {
            let mut steps = steps(place);
            let mut output = json!({});
            for step in &mut steps {
                let name = text(&step["name"]);
                let field = |field| format!("{{{{ steps.{name}.{field} }}}}");
                output[&name] = json!(["return_code", "stdout", "stderr"].map(field));
                step["allow_failure"] = true.into();
                object(keys.clone()).into_iter().for_each(|(key, value)| step[key] = value);
            }
            let action = json!({"name": format!("{place}_{name}"), "steps": steps, "output": output});
            files.push((format!("actions/{place}_{name}.yaml"), action.to_string()));
        }
        self.bed.older_pack(&Vec::from_iter(files.iter().map(|(path, text)| (&**path, &**text)))).await
    }

    /// Runs each case's step in all places. Fails unless its exit code, stdout and stderr are those that the case
    /// expects.
    async fn require(&self, cases: &[(Value, Value)]) -> Result<()> {
        self.add_workflows("cases", |_| cases.iter().map(|(step, _)| step.clone()).collect()).await?;
        let run = async |place: &String| self.bed.ends(&format!("older.{place}_cases"), json!({})).await;
        let runs = try_join_all(self.places.iter().map(|(place, _)| run(place))).await?;
        let mut faults = Vec::new();
        for ((place, _), done) in self.places.iter().zip(runs) {
            assert_eq!(done["status"], "succeeded", "{place}: {:#}", done["result"]);
            for (step, wanted) in cases {
                let seen = &done["result"]["output"][text(&step["name"])];
                faults.extend((seen != wanted).then(|| format!("{place}, {}: {seen}, not {wanted}", step["name"])));
            }
        }
        assert!(faults.is_empty(), "{}", faults.join("\n"));
        Ok(())
    }
}

fn case(name: &str, script: &str, code: i32, stdout: &str) -> (Value, Value) {
    (json!({"name": name, "run": script}), json!([code, stdout, ""]))
}

/// Returns a case whose script and programs must see these variables.
fn arrives(name: &str, interpreter: &str, env: &Value) -> (Value, Value) {
    let env = object(env.clone());
    let script =
        String::from_iter(env.keys().map(|name| format!("printf '%s ' \"${name}\"; /usr/bin/printenv {name}\n")));
    let stdout = String::from_iter(env.values().map(|value| format!("{0} {0}\n", text(value))));
    (json!({"name": name, "env": env, "run": format!("{interpreter}{script}echo end")}), json!([0, stdout + "end", ""]))
}

fn is_refused(name: &str, reason: &str) -> (Value, Value) {
    let step = json!({"name": name.to_lowercase(), "env": {name: "x"}, "run": "echo ran"});
    (step, json!([-1, "", format!("A step can't have the variable {name}: {reason}.")]))
}

#[tokio::test(flavor = "multi_thread")]
async fn variables_output_and_exit_codes_are_the_same_everywhere() -> Result<()> {
    let Some(site) = Site::start().await? else { return Ok(()) };
    let usual = json!({
        "V": AWKWARD, "EMPTY": "", "USER": "app", "LOGNAME": "app", "HOME": "/srv/app", "SHELL": "/bin/app", "TERM": "a/b",
        "PYTHONPATH": "/srv/lib", "LD_LIBRARY_PATH": "/srv/lib", "TMPDIR": "/srv/tmp", "SUDO_UID": "7", "HISTFILE": "h",
        "UID": "1234", "EUID": "1235", "GROUPS": "adm,web", "ST2_ACTION_API_URL": "elsewhere", "s_dir": "d", "code": "c",
    });
    let search =
        "/usr/bin/grep -lsF -f <(echo \"$SECRET\") /proc/[0-9]*/cmdline || compgen -e SQUALL_CARRIED || echo none";
    let ignored = "echo $(( 0x$(sed -n 's/^SigIgn:\\t//p' /proc/self/status) & 0x7fffffff ))";
    site.require(&[
        arrives("usual", "", &usual),
        arrives("with_interpreter", "#!/bin/bash\n", &usual),
        arrives("path", "", &json!({"PATH": "/srv/app/bin", "UID": "1234"})),
        (
            json!({"name": "hidden", "env": {"SECRET": "n0t 0n a line", "UID": "1"}, "run": search}),
            json!([0, "none", ""]),
        ),
        is_refused("PWD", "bash would replace its value. Choose another name, or assign it in the script"),
        is_refused("ST2_ACTION_EXECUTION_ID", "Squall sets it. Choose another name"),
        (
            json!({"name": "streams", "run": "echo 1.10; echo a >/dev/stdout; echo b >/dev/stderr; exit 255"}),
            json!([255, "1.10\na", "b"]),
        ),
        case("surroundings", "#!/usr/bin/perl\nprint $ENV{PWD}, ' ', readlink '/proc/self/fd/0'", 0, "/tmp /dev/null"),
        case("no_signal_is_ignored", ignored, 0, "0"),
        case("closed_pipe", "yes | head -n 1", 141, "y"),
        case("terminated", "echo before; kill -TERM $$", 143, "before"),
        case("interrupted", "kill -INT $$", 130, ""),
        case("killed", "#!/bin/sh\nkill -KILL $$", 137, ""),
        case("killed_with_sudo_and_files", ": sudo $SQUALL_OUTPUT_DIR; kill -KILL $$", 137, ""),
        case("group", KILL_GROUP, 0, "done"),
        case("group_with_sudo_and_files", &format!(": sudo >$SQUALL_OUTPUT_DIR/file; {KILL_GROUP}"), 0, "done"),
        case("group_and_itself", "kill 0", 143, ""),
    ])
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn sudo_keeps_the_home_of_the_node_or_the_login_unless_the_step_sets_it() -> Result<()> {
    let Some(site) = Site::start().await? else { return Ok(()) };
    let script = "printenv HOME";
    let steps =
        [json!({"name": "kept", "run": script}), json!({"name": "set", "env": {"HOME": "/root"}, "run": script})];
    site.add_workflows("home", |_| steps.to_vec()).await?;
    let home = async |place: &str| {
        let done = site.bed.ends(&format!("older.{place}_home"), json!({})).await?;
        let output = &done["result"]["output"];
        assert_eq!(output["set"][1], "/root", "{place}: {:#}", done["result"]);
        anyhow::Ok(text(&output["kept"][1]))
    };
    assert_eq!(home("node_sudo").await?, std::env::var("HOME")?);
    let of_login = home("host").await?;
    assert_ne!(of_login, "/root");
    assert_eq!(home("host_sudo").await?, of_login);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn stopped_script_keeps_its_output_and_all_its_processes_get_the_grace_period() -> Result<()> {
    let Some(site) = Site::start().await? else { return Ok(()) };
    let bed = &site.bed;
    for (name, timeout) in [("timeout", "4s"), ("long_timeout", "40s"), ("cancel", "1h")] {
        let step = |place: &str| {
            vec![json!({"name": "main", "env": {"FILE": site.file(place, name)}, "timeout": timeout, "run": STOPPED})]
        };
        site.add_workflows(name, step).await?;
    }
    let force = json!({"status": "canceled", "force": true});
    let stop = async |place: &str, name: &str| {
        let ready = site.file(place, &format!("{name}.ready"));
        let id = bed.api.run(&format!("older.{place}_{name}"), json!({})).await?;
        if name == "cancel" {
            eventually("the script is ready", TEST_TIMEOUT, || async { ready.exists().then_some(()) }).await;
            let reply = bed.api.call(Method::PUT, &format!("/v1/executions/{id}"), Some(&force)).await?;
            assert_eq!(reply.status, 200, "{}", reply.text);
        }
        let done = bed.api.finished(&id, TEST_TIMEOUT).await;
        if !ready.exists() {
            return Ok(false);
        }
        let task = bed.api.finished(&text(&bed.children(&id).await?[0]["id"]), TEST_TIMEOUT).await;
        let result = task["result"].get("127.0.0.1").unwrap_or(&task["result"]);
        let seen = json!(["return_code", "stdout", "stderr"].map(|field| &result[field]));
        // The script's own limit and that of its step pass together.
        let code = if name != "cancel" && result["return_code"] == -9 { -9 } else { -1 };
        let wanted = json!([code, "begun\nsignal\ntidy", "warning\nreleased\nreleased"]);
        assert_eq!(seen, wanted, "{place}, {name}: {result}");
        assert!(name == "cancel" || done["result"]["output"]["main"] == wanted, "{place}: {}", done["result"]);
        anyhow::Ok(true)
    };
    let stop_both_ways = async |place: &str| {
        let (is_in_time, _) = tokio::try_join!(stop(place, "timeout"), stop(place, "cancel"))?;
        // On a busy machine, the short timeout can pass before the script is ready.
        assert!(is_in_time || stop(place, "long_timeout").await?, "{place}: the script doesn't start");
        anyhow::Ok(())
    };
    try_join_all(site.places.iter().map(|(place, _)| stop_both_ways(place))).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn local_script_is_the_only_shell_and_an_action_keeps_its_output_at_a_timeout() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let steps = json!([
        {"name": "parent", "env": {"V": "1"}, "run": "echo $PPID"},
        {"name": "missing", "allow_failure": true, "run": "#!/no/such/program"},
        {"name": "slow", "allow_failure": true, "timeout": "3s", "action": "core.local",
         "input": {"cmd": "echo copied; sleep 600", "timeout": 600}},
    ]);
    let output = json!({"seen": ["{{ steps.parent.stdout }}", "{{ steps.missing.return_code }}", "{{ steps.slow.result.stdout }}"]});
    let action = json!({"name": "job", "steps": steps, "output": output}).to_string();
    let manifest = repo::manifest("older", "1.0.0", "edition: 2\n");
    bed.older_pack(&[("pack.yaml", &manifest), ("actions/job.yaml", &action)]).await?;
    let done = bed.ends("older.job", json!({})).await?;
    let node = bed.node.pid().map(|pid| pid.to_string());
    assert_eq!(done["result"]["output"]["seen"], json!([node, 127, "copied"]), "{:#}", done["result"]);
    Ok(())
}
