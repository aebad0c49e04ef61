//! One contract for all SSH servers, login shells and states of /tmp. Above all, no command runs twice.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use model::Status;
use serde_json::{Value, json};
use test_support::sshd::{Machine, NO_EXECUTION, PASSWORD, Sshd, USER, drop_connection};
use test_support::{eventually, is_alive, object};

use super::{bed, cancel, here, pid_in};
use crate::common::Bed;

const AWKWARD: &str = "it's \\\\srv\\'; \"$HOME\" `id` !1 *\n(é) %s\\n{a,b} #\\";
/// Ends once it finds the file `go`, or the test is over.
const JOB: &str = "echo >>runs; echo $$ >pid; while [ -e job ] && [ ! -e go ]; do sleep 0.1; done; touch finished";
const SCRIPT: &str =
    "#!/bin/sh\necho >>runs; cp \"${0%/*}/lib/data\" \"$SQUALL_OUTPUT_DIR\"; printf '<%s>' \"$1\" \"$V\"";

struct Host {
    sshd: Sshd,
    bed: Bed,
    is_durable: bool,
}

impl Host {
    async fn new(machine: Machine<'_>, config: &str, rights: &str) -> Option<Self> {
        let sshd =
            Sshd::on(machine, "127.0.0.1", config, Some(&format!("Defaults use_pty\n{USER} ALL=(ALL) {rights}")))?;
        std::fs::set_permissions(&sshd.directory, Permissions::from_mode(0o777)).unwrap();
        std::fs::write(sshd.at("job"), JOB).unwrap();
        let bed = bed(&sshd, |_| {}).await;
        let pack = bed.directory.path().join("test");
        std::fs::create_dir_all(pack.join("actions/lib")).unwrap();
        std::fs::write(pack.join("actions/run.sh"), SCRIPT).unwrap();
        std::fs::write(pack.join("actions/lib/data"), [0; 70_000]).unwrap();
        bed.add_pack("test", &pack).await;
        bed.add_action(
            "test.script",
            "remote-shell-script",
            "run.sh",
            json!({"value": {"type": "string", "position": 0}}),
        )
        .await;
        Some(Self { sshd, bed, is_durable: false })
    }

    fn parameters(&self, more: Value) -> Value {
        let mut given = object(json!({"hosts": here(&self.sshd), "cwd": self.sshd.directory.path()}));
        // Steps are durable, and keep their connections.
        for name in ["durable", "reuse_connection"] {
            given.insert(name.to_owned(), self.is_durable.into());
        }
        given.extend(object(more));
        given.into()
    }

    /// Returns the number of runs since the last call, and removes their traces.
    fn take_runs(&self) -> usize {
        let runs = std::fs::read(self.sshd.at("runs")).unwrap_or_default().len();
        for name in ["runs", "pid", "go", "finished"] {
            let _ = std::fs::remove_file(self.sshd.at(name));
        }
        runs
    }

    async fn run_once(&self, action: &str, more: Value) -> Value {
        let (_, mut result) = self.bed.run(action, self.parameters(more.clone())).await;
        assert_eq!(self.take_runs(), 1, "{more}: {result}");
        result["127.0.0.1"].take()
    }

    async fn result(&self, id: model::Id) -> Value {
        self.bed.result(&self.bed.completed(id).await.doc).await["127.0.0.1"].take()
    }

    async fn check_values(&self, sudo: bool) {
        let env = json!({"V": AWKWARD});
        let twice = format!("<{AWKWARD}>").repeat(2);
        let quoted = pycompat::shell::quote(AWKWARD);
        for (cmd, stdout) in [
            (&*format!("printf '<%s>' {quoted} \"$V\""), &*twice),
            ("printf '<%s>' \"$V\" \"$V\"", &twice),
            ("for user in $(id -un)\ndo echo $user; done", if sudo { "root" } else { USER }),
            ("sh -c 'trap \"echo reloaded\" HUP; kill -HUP $$'", "reloaded"),
        ] {
            let result = self
                .run_once(
                    "core.remote",
                    json!({"cmd": format!("echo >>runs; {cmd}; exit 1"), "env": env, "sudo": sudo}),
                )
                .await;
            assert_eq!(
                result,
                json!({"failed": true, "succeeded": false, "return_code": 1, "stdout": stdout, "stderr": ""}),
                "{cmd}, sudo: {sudo}"
            );
        }
    }

    async fn check_script(&self, sudo: bool) {
        let env = json!({"V": AWKWARD});
        let twice = format!("<{AWKWARD}>").repeat(2);
        let result = self.run_once("test.script", json!({"value": AWKWARD, "env": env, "sudo": sudo})).await;
        assert!(result["stdout"] == twice && result["files"]["data"]["size"] == 70_000, "sudo: {sudo}: {result}");
    }

    async fn check_endings(&self, sudo: bool) {
        let start = async |timeout: u64| {
            let given = self.parameters(json!({"cmd": "sh job; echo done", "sudo": sudo, "timeout": timeout}));
            (self.bed.request("core.remote", given).await.id, pid_in(&self.sshd.at("pid")).await)
        };
        let (id, pid) = start(5).await;
        let result = self.result(id).await;
        assert!(
            result["timeout"] == true && result["may_still_run"].is_null() && !is_alive(pid),
            "sudo: {sudo}: {result}"
        );
        assert_eq!(self.take_runs(), 1);

        let (id, pid) = start(60).await;
        let logins = self.sshd.logins();
        drop_connection(&pid);
        eventually("the node is back", || async { (self.sshd.logins() > logins).then_some(()) }).await;
        std::fs::write(self.sshd.at("go"), "").unwrap();
        let result = self.result(id).await;
        let is_right = if self.is_durable {
            result["succeeded"] == true && result["stdout"] == "done"
        } else {
            result["error"].as_str().unwrap().ends_with("with an unknown result.")
        };
        assert!(is_right && self.sshd.at("finished").exists(), "sudo: {sudo}: {result}");
        assert_eq!(self.take_runs(), 1);
    }
}

async fn contract(machine: Machine<'_>) -> Option<Host> {
    let check = async |is_durable| {
        let host = Host { is_durable, ..Host::new(machine, "", "NOPASSWD: ALL").await? };
        for sudo in [false, true] {
            host.check_values(sudo).await;
            // The script of an action is executed. That of a step is only read, which the end-to-end tests show.
            if machine.mounts != NO_EXECUTION {
                host.check_script(sudo).await;
            }
            host.check_endings(sudo).await;
        }
        Some(host)
    };
    tokio::join!(Box::pin(check(false)), Box::pin(check(true))).0
}

#[tokio::test(flavor = "multi_thread")]
async fn bash_without_execution_in_temporary_directories() {
    contract(Machine { mounts: NO_EXECUTION, ..Machine::default() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bash_with_a_full_disk() {
    let mounts = "mount -t tmpfs -o size=1m none /tmp; mount --bind /tmp /var/tmp; ! cat /dev/zero >/tmp/log";
    let Some(host) = contract(Machine { mounts, ..Machine::default() }).await else { return };
    let cleaning = json!({"cmd": "echo >>runs; rm /tmp/log && ls -A /tmp", "sudo": true});
    let result = host.run_once("core.remote", cleaning).await;
    assert!(result["succeeded"] == true && result["stdout"] == "", "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn bash_with_a_read_only_tmp() {
    let mounts = "mount -t tmpfs -o ro none /tmp; mount -t tmpfs -o noexec none /var/tmp";
    contract(Machine { mounts, ..Machine::default() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dropbear_with_bash() {
    contract(Machine { is_dropbear: true, ..Machine::default() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dropbear_with_busybox() {
    let mounts =
        "for name in sh awk grep sed dd; do mount --bind /bin/busybox $(readlink -f $(command -v $name)); done";
    contract(Machine { is_dropbear: true, login_shell: "/bin/sh", mounts }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tcsh() {
    contract(Machine { login_shell: "/usr/bin/tcsh", ..Machine::default() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fish() {
    let Some(host) = contract(Machine { login_shell: "/usr/bin/fish", ..Machine::default() }).await else { return };
    let result = host.run_once("core.remote", json!({"cmd": "echo >>runs; and echo (math 1 + 2)"})).await;
    assert_eq!(result["stdout"], 3, "{result}");
    for (cmd, stdout) in [
        (r"for x in 'a\\b'; echo $x; end", r"a\b"),
        (r"set dir /etc; echo $dir a.b | sed 's/\\./-/'", "/etc a-b"),
        (r"string replace -r '\\d+' N abc123", "abcN"),
        (r"echo a.b | grep -q 'a\\.b'; and echo found; or echo missing", "found"),
        (r"set -eu; printf %s 'a\\b; and'", r"a\\b; and"),
    ] {
        let result = host.run_once("core.remote", json!({"cmd": format!("echo >>runs; {cmd}")})).await;
        assert_eq!(result["stdout"], stdout, "{cmd}: {result}");
    }
    let cmd = r"echo >>runs; set v {{ v | shell_quote }}; string replace -r '\\d+' N $v";
    host.bed.add_action("test.fish", "remote-shell-cmd", "", json!({"cmd": {"default": cmd}, "v": {}})).await;
    assert_eq!(host.run_once("test.fish", json!({"v": r"a\b 12"})).await["stdout"], r"a\b N");
    for value in [r"a\\b", r"a\", r"\'; echo >>runs; #"] {
        let (status, result) = host.bed.run("test.fish", host.parameters(json!({ "v": value }))).await;
        assert_eq!((status, host.take_runs()), (Status::Failed, 0), "{value}: {result}");
        assert!(result.to_string().contains("written for fish"), "{value}: {result}");
    }
    for cmd in [r"for x in 'a\''; echo >>runs; end", r"for x in 'a\\b'; echo >>runs; done"] {
        let (status, result) = host.bed.run("core.remote", host.parameters(json!({ "cmd": cmd }))).await;
        assert_eq!((status, host.take_runs()), (Status::Failed, 0), "{cmd}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sudo_that_may_not_keep_the_environment() {
    for (rights, password) in [("NOPASSWD: /bin/bash", ""), ("/bin/bash\nDefaults requiretty", PASSWORD)] {
        let Some(host) = Host::new(Machine::default(), "", rights).await else { return };
        let mut given = json!({"cmd": "echo >>runs; echo $V $(id -un)", "env": {"V": "as"}, "sudo": true, "sudo_password": password});
        for is_durable in [false, true] {
            given["durable"] = is_durable.into();
            let result = host.run_once("core.remote", given.clone()).await;
            assert_eq!(result["stdout"], "as root", "{result}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn startup_file_is_not_read_again_as_root() {
    let Some(host) = Host::new(Machine::default(), "", "NOPASSWD: ALL").await else { return };
    std::fs::write(host.sshd.at(".bashrc"), "id -un").unwrap();
    let result = host.run_once("core.remote", json!({"cmd": "echo >>runs", "sudo": true})).await;
    assert_eq!(result["stdout"], USER, "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn command_under_sudo_begins_on_the_first_line() {
    let Some(host) = Host::new(Machine::default(), "", "NOPASSWD: ALL").await else { return };
    let result = host.run_once("core.remote", json!({"cmd": "echo >>runs; echo $LINENO", "sudo": true})).await;
    assert_eq!(result["stdout"], 1, "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn forced_command_runs_once_whatever_happens() {
    let Some(host) = Host::new(Machine::default(), "ForceCommand cd; sh job", "NOPASSWD: ALL").await else { return };
    for (action, given) in [
        ("core.remote", json!({})),
        ("core.remote", json!({"sudo": true})),
        ("test.script", json!({})),
        ("core.remote", json!({"durable": true})),
    ] {
        for event in ["end", "disconnection", "cancellation"] {
            let (before, id) =
                (host.sshd.commands(), host.bed.request(action, host.parameters(given.clone())).await.id);
            let pid = pid_in(&host.sshd.at("pid")).await;
            match event {
                "end" => std::fs::write(host.sshd.at("go"), "").unwrap(),
                "disconnection" => drop_connection(&pid),
                _ => drop(cancel(&host.bed.services, id, "ana").await.unwrap()),
            }
            let result = host.result(id).await;
            assert_eq!(result["may_still_run"] == true, event != "end", "{action} {given}, {event}: {result}");
            std::fs::write(host.sshd.at("go"), "").unwrap();
            eventually("the job ends", || async { (!is_alive(&pid)).then_some(()) }).await;
            assert_eq!((host.take_runs(), host.sshd.commands()), (1, before + 1), "{action} {given}, {event}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_that_share_a_directory_run_a_script_once_each() {
    let Some(host) = Host::new(Machine::default(), "", "ALL").await else { return };
    let hosts = Vec::from_iter((0..5).map(|number| format!("{} as web{number}", here(&host.sshd)))).join(",");
    let (status, result) =
        host.bed.run("test.script", host.parameters(json!({"hosts": hosts, "dir": host.sshd.at("shared")}))).await;
    assert_eq!((status, host.take_runs()), (Status::Succeeded, 5), "{result}");
    assert_eq!(host.sshd.at("shared").read_dir().unwrap().count(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn raw_command_arrives_as_written_unless_the_action_has_its_own_raw() {
    let Some(sshd) = Sshd::with("127.0.0.1", "ForceCommand printenv SSH_ORIGINAL_COMMAND; cat", None) else { return };
    let (bed, hosts) = (bed(&sshd, |_| {}).await, here(&sshd));
    let (_, result) = bed.run("core.remote", json!({"hosts": hosts, "cmd": AWKWARD, "raw": true})).await;
    assert_eq!(result["127.0.0.1"]["stdout"], AWKWARD);
    let (_, result) = bed.run("core.remote", json!({"hosts": hosts, "cmd": "rm *", "raw": true, "cwd": "/srv"})).await;
    assert!(result["error"].as_str().unwrap().ends_with("so cwd can't be used.") && sshd.commands() == 1, "{result}");

    let parameters = json!({
        "raw": {"type": "boolean", "default": true}, "reuse_connection": {"type": "string", "default": "x"},
        "cmd": {"default": "dump {{ reuse_connection }}{% if raw %} -r{% endif %}"},
    });
    bed.add_action("core.dump", "remote-shell-cmd", "", parameters).await;
    let (_, result) = bed.run("core.dump", json!({ "hosts": hosts })).await;
    assert!(result.to_string().contains("&& dump x -r"), "{result}");
}
