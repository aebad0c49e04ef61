//! Actions that run as another user, and limits on all processes of an action. Both require root.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::common::Bed;
use domain::Settings;
use model::Status;
use runners::RunnerOptions;
use runners::process::{CgroupParent, GroupLimits, SystemUser};
use serde_json::json;
use test_services::cancel;
use test_support::is_alive;

/// A user that exists on every machine.
const USER: &str = "nobody";

async fn bed_of(user: &str, adjust: impl FnOnce(&mut RunnerOptions)) -> Option<Bed> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return None;
    }
    let bed = Bed::with(Settings { system_user: user.to_owned(), ..Settings::default() }, adjust).await;
    // Lets other users enter, as with the usual pack directories.
    std::fs::set_permissions(bed.directory.path(), PermissionsExt::from_mode(0o777)).unwrap();
    bed.add_core().await;
    Some(bed)
}

/// Returns `false` in containers that map only some groups.
fn can_isolate() -> bool {
    SystemUser::find(USER, true).unwrap().is_isolating()
}

async fn written(file: &Path) -> String {
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        let text = std::fs::read_to_string(file).unwrap_or_default();
        if text.ends_with('\n') {
            return text.trim().to_owned();
        }
        assert!(Instant::now() < deadline, "{} was not written", file.display());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

async fn gone(pid: &str) {
    let deadline = Instant::now() + Duration::from_secs(10);
    while is_alive(pid) {
        assert!(Instant::now() < deadline, "process {pid} is still there");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_run_as_the_system_user() {
    let Some(bed) = bed_of(USER, |_| {}).await else { return };
    let cmd = "id -un; grep CapEff /proc/self/status | cut -f2; echo $ST2_ACTION_PACK_NAME; \
               cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\\0' '\\n' | grep -c \"^ST2_ACTION_AUTH_TOKEN=\"";
    let (_, result) = bed.run("core.local", json!({"cmd": cmd})).await;
    assert_eq!(result["stdout"], json!("nobody\n0000000000000000\ncore\n0"), "{result}");
    let (_, result) = bed.run("core.local", json!({"cmd": "echo out > /dev/stdout; echo err > /dev/stderr"})).await;
    assert_eq!((&result["stdout"], &result["stderr"]), (&json!("out"), &json!("err")), "{result}");
    let (status, result) = bed.run("core.local", json!({"cmd": "cat /etc/shadow"})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["stderr"].as_str().unwrap().contains("Permission denied"), "{result}");
    let (_, result) = bed.run("core.local_sudo", json!({"cmd": "id -un"})).await;
    assert_eq!(result["stdout"], json!("root"), "{result}");
    // The command must not be able to read a password that sudo didn't ask for.
    let (_, result) = bed.run("core.local_sudo", json!({"cmd": "cat; echo end", "sudo_password": "hush"})).await;
    assert_eq!(result["stdout"], json!("end"), "{result}");
}

/// Prints the tokens in the environment of all processes that it can read.
const READ_TOKENS: &str =
    "cat /proc/[0-9]*/environ 2>/dev/null | tr '\\0' '\\n' | grep ^ST2_ACTION_AUTH_TOKEN= | sort -u";

#[tokio::test(flavor = "multi_thread")]
async fn actions_see_no_others_tokens() {
    for isolate in [can_isolate(), false] {
        let Some(bed) = bed_of(USER, |options| options.isolate = isolate).await else { return };
        let file = bed.directory.path().join("pid");
        let cmd = format!("echo $$ > {}; exec sleep 600", file.display());
        let other = bed.request("core.local", json!({"cmd": cmd})).await;
        let pid = written(&file).await;
        let (_, result) = bed.run("core.local", json!({"cmd": READ_TOKENS})).await;
        let tokens = result["stdout"].as_str().unwrap().lines().count();
        assert_eq!(tokens == 1, isolate, "{tokens} tokens, isolated: {isolate}");
        // What an action may do to the machine's processes doesn't change.
        let (_, result) = bed.run("core.local", json!({"cmd": format!("kill {pid} && id -un")})).await;
        assert_eq!(result["stdout"], json!(USER), "{result}");
        bed.completed(other.id).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn variables_of_an_action_run_nothing_as_root() {
    let Some(bed) = bed_of(USER, |_| {}).await else { return };
    let file = bed.directory.path().join("whoami");
    let early = bed.directory.path().join("early.sh");
    std::fs::write(&early, format!("id -un >> {}\n", file.display())).unwrap();
    let env = json!({
        "BASH_ENV": early, "ENV": early, "SHELLOPTS": "xtrace", "PS4": format!("$(id -un >> {})", file.display()),
        "BASH_FUNC_cd%%": format!("() {{ id -un >> {}; }}", file.display()), "NAME": "kept",
    });
    let (status, result) = bed.run("core.local", json!({"cmd": "echo $NAME $HOME", "cwd": "/", "env": env})).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    assert!(result["stdout"].as_str().unwrap().starts_with("kept /"), "{result}");
    assert!(!std::fs::read_to_string(&file).unwrap_or_default().contains("root"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_system_user_may_be_required() {
    let Some(bed) = bed_of("no-such-user", |options| options.system_user_required = true).await else { return };
    let (status, result) = bed.run("core.local", json!({"cmd": "id"})).await;
    assert_eq!(status, Status::Failed);
    let text = result["error"].as_str().unwrap();
    assert!(text.starts_with("The system user \"no-such-user\" doesn't exist on this node"), "{text}");
    let (_, result) = bed.run("core.local_sudo", json!({"cmd": "id -un"})).await;
    assert_eq!(result["stdout"], json!("root"), "{result}");
    // Whoever may write a pack could add an action with sudo.
    let Some(bed) = bed_of(USER, |options| options.system_user_required = true).await else { return };
    let (status, result) = bed.run("core.local_sudo", json!({"cmd": "id -un"})).await;
    assert_eq!((status, &result["stdout"]), (Status::Failed, &json!("")), "{USER} isn't in sudoers: {result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn scripts_run_as_the_system_user() {
    let Some(bed) = bed_of(USER, |_| {}).await else { return };
    let pack = bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("actions/who.sh"), "#!/bin/sh\nid -un\necho \"$1\"\n").unwrap();
    std::fs::set_permissions(pack.join("actions/who.sh"), PermissionsExt::from_mode(0o755)).unwrap();
    bed.add_pack("test", &pack).await;
    let parameters = json!({"a": {"type": "string", "position": 0}});
    bed.add_action("test.who", "local-shell-script", "who.sh", parameters).await;
    let (status, result) = bed.run("test.who", json!({"a": "b 'c'"})).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("nobody\nb 'c'")), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn python_may_run_as_another_user() {
    let text = "import os\nfrom st2common.runners.base_action import Action\nclass Who(Action):\n    \
                def run(self, n):\n        import pwd, colorsys\n        try:\n            open('/etc/shadow')\n        \
                except PermissionError:\n            return [pwd.getpwuid(os.getuid()).pw_name, os.getgid() in \
                os.getgroups(), os.environ['USER']]\n";
    for warm in [true, false] {
        let adjust = |options: &mut RunnerOptions| {
            options.python.user = Some(USER.to_owned());
            // Other interpreters may be in directories that only root can read.
            options.python.interpreter = Some("/usr/bin/python3".into());
            options.python.warm = warm;
        };
        let Some(bed) = bed_of("no-such-user", adjust).await else { return };
        bed.add_python("who", text).await;
        let (status, result) = bed.run("test.who", json!({})).await;
        assert_eq!((status, &result["result"]), (Status::Succeeded, &json!([USER, !can_isolate(), USER])), "{result}");
    }
    let Some(bed) = bed_of(USER, |options| options.python.user = Some("no-such-user".to_owned())).await else { return };
    bed.add_python("who", text).await;
    let (status, result) = bed.run("test.who", json!({})).await;
    assert_eq!(
        (status, &result["error"]),
        (Status::Failed, &json!("user \"no-such-user\" of this node: there is no such user"))
    );
}

/// A virtualenv's interpreter runs code of the packages in it before it runs an action.
#[tokio::test(flavor = "multi_thread")]
async fn packages_of_a_virtualenv_run_as_another_user_from_the_start() {
    let version = std::process::Command::new("/usr/bin/python3")
        .args(["-c", "import sys; print('python%d.%d' % sys.version_info[:2], end='')"])
        .output()
        .unwrap();
    let version = String::from_utf8(version.stdout).unwrap();
    let adjust = |options: &mut RunnerOptions| options.python.user = Some(USER.to_owned());
    let Some(bed) = bed_of("no-such-user", adjust).await else { return };
    let virtualenv = bed.services.settings.base_path.join("virtualenvs/test");
    let packages = virtualenv.join("lib").join(version).join("site-packages");
    std::fs::create_dir_all(&packages).unwrap();
    std::fs::create_dir_all(virtualenv.join("bin")).unwrap();
    std::os::unix::fs::symlink("/usr/bin/python3", virtualenv.join("bin/python")).unwrap();
    std::fs::write(virtualenv.join("pyvenv.cfg"), "home = /usr/bin\n").unwrap();
    let seen = bed.directory.path().join("users");
    let code = format!("import os; open({seen:?}, 'a').write('%d\\n' % os.getuid())\n");
    std::fs::write(packages.join("early.pth"), code).unwrap();
    let text = "import os\nfrom st2common.runners.base_action import Action\nclass Who(Action):\n    \
                def run(self, n):\n        return os.getuid()\n";
    bed.add_python("who", text).await;
    let (status, result) = bed.run("test.who", json!({})).await;
    let uid = nix::unistd::User::from_name(USER).unwrap().unwrap().uid.as_raw();
    assert_eq!((status, &result["result"]), (Status::Succeeded, &json!(uid)), "{result}");
    let seen = std::fs::read_to_string(seen).unwrap();
    assert!(!seen.is_empty() && seen.lines().all(|line| line == uid.to_string()), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn process_of_other_user_is_stopped() {
    let Some(bed) = bed_of(USER, |_| {}).await else { return };
    let file = bed.directory.path().join("pid");
    let cmd = format!("trap '' TERM; echo $$ > {}; sleep 600; sleep 600", file.display());
    let requested = bed.request("core.local", json!({"cmd": cmd})).await;
    let pid = written(&file).await;
    cancel(&bed.services, requested.id, "ana").await.unwrap();
    assert_eq!(bed.completed(requested.id).await.status, Status::Canceled);
    gone(&pid).await;
}

const LIMITS: GroupLimits = GroupLimits { memory: Some(64 << 20), processes: Some(12), cpus: Some(0.5) };

/// Starts a pool with limits. Returns `None` and prints the reason if this process can't create control groups.
async fn bounded(limits: GroupLimits) -> Option<Bed> {
    if nix::unistd::geteuid().is_root()
        && let Some(reason) = CgroupParent::prepare(limits).unenforced()
    {
        eprintln!("{reason}");
        reference::skip(reference::Missing::ControlGroups);
        return None;
    }
    bed_of("no-such-user", |options| options.groups = limits).await
}

#[tokio::test(flavor = "multi_thread")]
async fn memory_is_bounded() {
    let Some(bed) = bounded(LIMITS).await else { return };
    let said = "together they may use 67108864 bytes of memory";
    let eat = "python3 -c 'x = bytearray(300 << 20)'";
    // First a child of the shell is killed, and then, with `exec`, the process itself.
    for cmd in [format!("{eat}; exit $?"), format!("exec {eat}")] {
        let (status, result) = bed.run("core.local", json!({"cmd": cmd})).await;
        assert_eq!(status, Status::Failed, "{result}");
        assert!(result["error"].as_str().unwrap_or_default().contains(said), "{result}");
    }
    let (status, result) = bed.run("core.local", json!({"cmd": "python3 -c 'x = bytearray(10 << 20)'"})).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    let text = "from st2common.runners.base_action import Action\nclass Eat(Action):\n    def run(self, n):\n        \
                return len(bytearray(n << 20))\n";
    bed.add_python("eat", text).await;
    let (status, result) = bed.run("test.eat", json!({"n": 300})).await;
    assert_eq!(status, Status::Failed, "{result}");
    assert!(result["error"].as_str().unwrap_or_default().contains(said), "{result}");
    let (status, result) = bed.run("test.eat", json!({"n": 10})).await;
    assert_eq!((status, &result["result"]), (Status::Succeeded, &json!(10 << 20)), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn processes_are_bounded() {
    let Some(bed) = bounded(LIMITS).await else { return };
    let cmd = "for n in $(seq 40); do sleep 1 & done; wait";
    let (_, result) = bed.run("core.local", json!({"cmd": cmd})).await;
    assert!(result["stderr"].as_str().unwrap().contains("fork"), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn daemons_of_a_run_that_is_stopped_end_with_it() {
    let Some(bed) = bounded(LIMITS).await else { return };
    let file = bed.directory.path().join("pid");
    let daemon = format!("setsid sh -c 'echo $$ > {}; exec sleep 600' > /dev/null 2>&1 &", file.display());
    // A daemon of a successful action continues, as in StackStorm. Its group is removed after it has ended.
    let (status, _) = bed.run("core.local", json!({"cmd": daemon})).await;
    assert_eq!(status, Status::Succeeded);
    let pid = written(&file).await;
    assert!(is_alive(&pid));
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid.parse().unwrap()), nix::sys::signal::SIGKILL).unwrap();
    gone(&pid).await;
    std::fs::remove_file(&file).unwrap();
    let cmd = format!("{daemon} sleep 600");
    let (status, _) = bed.run("core.local", json!({"cmd": cmd, "timeout": 5})).await;
    assert_eq!(status, Status::Timeout);
    gone(&written(&file).await).await;
}
