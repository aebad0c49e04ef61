//! The Python host with real interpreters. These tests are skipped without a `python3`.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use runners::PythonOptions;
use runners::live_output::LiveOutput;
use runners::process::{Exit, Limits, ProcessOutcome, supervise};
use runners::python_script::control::{self, Answer};
use runners::python_script::interpreter::Interpreter;
use runners::python_script::{PythonHost, interpreter};
use runners::stop::{StopReason, StopReceiver, StopSender};
use serde_json::{Value, json};
use test_support::{is_alive, until};
use tokio::sync::watch;

use crate::common::PROCESS_TIMEOUT;

const LIMITS: Limits =
    Limits { timeout: Some(Duration::from_secs(20)), grace: Duration::from_millis(300), output: 1 << 20 };

struct Bed {
    host: Arc<PythonHost>,
    python: Interpreter,
    directory: tempfile::TempDir,
    /// Resource limits of the actions' processes.
    limits: Value,
}

impl Bed {
    async fn new(adjust: impl FnOnce(&mut PythonOptions)) -> Option<Self> {
        let Ok(python) = interpreter::resolve(None).await else {
            reference::skip(reference::Missing::Program("python3"));
            return None;
        };
        let directory = tempfile::tempdir().unwrap();
        let sdk_path = runners::sdk::unpack(directory.path()).unwrap();
        let mut options = PythonOptions { sdk_path, ..PythonOptions::default() };
        adjust(&mut options);
        let limits = options.limits();
        let python = Interpreter::plain(python);
        let common = [("COMMON".to_owned(), "given".to_owned())].into();
        Some(Self { host: Arc::new(PythonHost::new(options, common)), python, directory, limits })
    }

    /// Writes `actions/<name>.py`, which begins with the import of `Action`.
    fn action(&self, name: &str, text: &str) -> PathBuf {
        let path = self.directory.path().join("actions").join(format!("{name}.py"));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, format!("from st2common.runners.base_action import Action\n{text}")).unwrap();
        path
    }

    fn request(&self, file: &PathBuf, parameters: Value) -> Vec<u8> {
        let limits = &self.limits;
        json!({
            "file_path": file, "pack": "test", "user": "u", "parameters": parameters, "config": {"a": 1},
            "log_level": "DEBUG", "env": {"GIVEN": "yes"}, "path": [self.directory.path().join("actions/lib")],
            "limits": limits,
        })
        .to_string()
        .into_bytes()
    }

    async fn run(&self, file: &PathBuf, parameters: Value) -> (ProcessOutcome, Option<Answer>) {
        let (_stopper, stop) = StopReceiver::new();
        self.run_until(file, parameters, LIMITS, stop).await
    }

    async fn run_until(
        &self,
        file: &PathBuf,
        parameters: Value,
        limits: Limits,
        mut stop: StopReceiver,
    ) -> (ProcessOutcome, Option<Answer>) {
        let (waits, _) = watch::channel(false);
        self.exchange(&self.request(file, parameters), limits, &mut stop, &waits).await
    }

    async fn exchange(
        &self,
        request: &[u8],
        limits: Limits,
        stop: &mut StopReceiver,
        waits: &watch::Sender<bool>,
    ) -> (ProcessOutcome, Option<Answer>) {
        let mut started = self.host.start(&self.python).await.unwrap();
        let live = LiveOutput::none();
        let waiting = waits.subscribe();
        let watch = supervise(started.process.as_mut(), started.pipes, limits, stop, &live, waiting);
        let exchanged = control::exchange_during(watch, started.control, request, 1 << 30, waits);
        let (finished, answer) = exchanged.await.unwrap();
        (finished.unwrap(), answer.unwrap())
    }

    /// Returns the value that `run` returned. Fails if the action did.
    async fn value(&self, file: &PathBuf, parameters: Value) -> Value {
        let (finished, answer) = self.run(file, parameters).await;
        let stderr = finished.stderr.into_text();
        assert_eq!((finished.exit, stderr.as_str()), (Exit::Code(0), ""));
        answer.unwrap().result.into_value()
    }
}

fn kill(pid: i32) {
    nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), nix::sys::signal::Signal::SIGKILL).unwrap();
}

const ECHO: &str = "import os\nclass A(Action):\n    def run(self, **kw):\n        return kw\n";

#[tokio::test]
async fn runs_are_forks_that_share_nothing() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action(
        "counter",
        "import os\nimport builtins\nbuiltins.count = getattr(builtins, 'count', 0) + 1\n\
         class A(Action):\n    def run(self):\n        os.environ['LEFT'] = 'x'\n        \
         return [builtins.count, os.getsid(0) == os.getpid(), os.getppid(), os.environ.get('GIVEN')]\n",
    );
    let first = bed.value(&file, json!({})).await;
    let second = bed.value(&file, json!({})).await;
    let zygote = bed.host.pids()[0];
    assert_eq!(first, json!([1, true, zygote, "yes"]));
    // The second process may already be a fork of the interpreter's successor.
    assert_eq!(
        (&second[0], &second[1], &second[3]),
        (&json!(1), &json!(true), &json!("yes")),
        "nothing of the first run"
    );
}

#[tokio::test]
async fn common_variables_are_inherited_from_the_interpreter() {
    for warm in [true, false] {
        let Some(bed) = Bed::new(|options| options.warm = warm).await else { return };
        let file = bed.action(
            "variables",
            "import os\nclass A(Action):\n    def run(self):\n        \
             return [os.environ.get(name) for name in ('COMMON', 'GIVEN', 'LD_BIND_NOW')]\n",
        );
        assert_eq!(bed.value(&file, json!({})).await, json!(["given", "yes", null]), "warm: {warm}");
    }
}

/// Modules that an action imports are loaded before later actions start.
#[tokio::test]
async fn imports_are_paid_for_once() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action(
        "heavy",
        "import sys\nTHERE = 'xml.dom.minidom' in sys.modules\nimport xml.dom.minidom\n\
         class A(Action):\n    def run(self):\n        return THERE\n",
    );
    assert_eq!(bed.value(&file, json!({})).await, json!(false));
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(30);
    while bed.value(&file, json!({})).await != json!(true) {
        assert!(std::time::Instant::now() < deadline, "it is imported again and again");
    }
    // The successor, which had imported the module, dies with the interpreter that forked it. This has no visible
    // effect.
    kill(bed.host.pids()[0]);
    let (_, answer) = bed.run(&file, json!({})).await;
    assert!(answer.is_some());
}

/// An action starts while base packages are still being installed. Only an import that needs them waits.
#[tokio::test]
async fn imports_wait_for_packages_that_are_being_installed() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let begins = "class A(Action):\n    def run(self):\n        ";
    let plain = bed.action("plain", &format!("{begins}return 1\n"));
    let asks = bed.action("asks", &format!("{begins}import granted\n        return granted.VERSION\n"));
    let outcome = bed.directory.path().join("outcome.json");
    let request = |file: &PathBuf| {
        let mut request: Value = serde_json::from_slice(&bed.request(file, json!({}))).unwrap();
        request["packages"] = json!({"names": ["granted"], "file": outcome, "seconds": 600});
        request.to_string().into_bytes()
    };
    let ((_stopper, mut stop), (waits, mut waiting)) = (StopReceiver::new(), watch::channel(false));
    let (_, answer) = bed.exchange(&request(&plain), LIMITS, &mut stop, &waits).await;
    assert_eq!((answer.unwrap().result.into_value(), waiting.has_changed().unwrap()), (json!(1), false));

    let version = bed.host.own().await.unwrap();
    let script = "import sys; print('python%d.%d' % sys.version_info[:2], end='')";
    let version = std::process::Command::new(version).args(["-c", script]).output().unwrap().stdout;
    let packages = bed.directory.path().join(String::from_utf8(version).unwrap()).join("site-packages");
    std::fs::create_dir_all(&packages).unwrap();
    std::fs::write(packages.join("granted.py"), "VERSION = 1\n").unwrap();
    let install = async {
        waiting.wait_for(|waits| *waits).await.unwrap();
        std::fs::write(outcome.with_extension("new"), json!({ "directory": packages }).to_string()).unwrap();
        std::fs::rename(outcome.with_extension("new"), &outcome).unwrap();
    };
    let request = request(&asks);
    let ((finished, answer), ()) = tokio::join!(bed.exchange(&request, LIMITS, &mut stop, &waits), install);
    let stderr = finished.stderr.into_text();
    assert!(stderr.starts_with("Squall: waiting for granted"), "{stderr}");
    assert_eq!(answer.expect(&stderr).result, json!(1));
    assert!(!*waits.borrow(), "it went on");
}

/// Base packages come last on the import path, and are preloaded for later actions like other modules.
#[tokio::test]
async fn base_packages_can_be_imported() {
    let Some(mut bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action(
        "asks",
        "import sys\nTHERE = 'granted' in sys.modules\nimport granted, json\n\
         class A(Action):\n    def run(self):\n        return [granted.VERSION, hasattr(json, 'dumps'), THERE]\n",
    );
    let packages = bed.directory.path().join("base");
    std::fs::create_dir(&packages).unwrap();
    std::fs::write(packages.join("granted.py"), "VERSION = 1\n").unwrap();
    std::fs::write(packages.join("json.py"), "").unwrap();
    let (finished, _) = bed.run(&file, json!({})).await;
    assert!(finished.stderr.into_text().contains("No module named 'granted'"));
    bed.python = bed.python.clone().with(Some(packages));
    assert_eq!(bed.value(&file, json!({})).await, json!([1, true, false]));
    let deadline = Instant::now() + Duration::from_secs(30);
    while bed.value(&file, json!({})).await != json!([1, true, true]) {
        assert!(Instant::now() < deadline, "it is imported again and again");
    }
}

#[tokio::test]
async fn large_parameters_and_results_pass() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action("echo", ECHO);
    let text = "žluťoučký ".repeat(600_000);
    let value = bed.value(&file, json!({"text": text})).await;
    assert_eq!(value["text"].as_str(), Some(text.as_str()));
}

/// Parsing the result takes longer than the process lives.
#[tokio::test]
async fn a_result_is_read_whole_after_the_process_has_ended() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let text = "class A(Action):\n    def run(self):\n        return [[n] for n in range(500000)]\n";
    let value = bed.value(&bed.action("many", text), json!({})).await;
    assert_eq!(value.as_array().map(Vec::len), Some(500_000));
}

/// A process that the action left behind holds its end of the socket, and must not delay the result.
#[tokio::test]
async fn a_descendant_keeps_neither_the_run_nor_its_result() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let text = "import os, time\nclass A(Action):\n    def run(self, answers):\n        pid = os.fork()\n        \
                if pid == 0:\n            time.sleep(60)\n            os._exit(0)\n        \
                if not answers:\n            os._exit(0)\n        return pid\n";
    let file = bed.action("leaves", text);
    let begun = Instant::now();
    let pid = bed.value(&file, json!({"answers": true})).await.as_i64().unwrap();
    kill(i32::try_from(pid).unwrap());
    let (_, answer) = bed.run(&file, json!({"answers": false})).await;
    assert_eq!(answer, None);
    assert!(begun.elapsed() < Duration::from_secs(30));
}

#[tokio::test]
async fn a_killed_zygote_is_not_seen() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let echo = bed.action("echo", ECHO);
    let slow = bed.action(
        "slow",
        "import os, time\nclass A(Action):\n    def run(self, flag, go):\n        open(flag, 'w').close()\n        \
         while not os.path.exists(go):\n            time.sleep(0.01)\n        return 'done'\n",
    );
    let (flag, go) = (bed.directory.path().join("flag"), bed.directory.path().join("go"));
    bed.value(&echo, json!({"n": 1})).await;
    let zygote = bed.host.pids()[0];
    let going = bed.run(&slow, json!({"flag": flag, "go": go}));
    let crash = async {
        until("the run has begun", PROCESS_TIMEOUT, async || flag.exists()).await;
        kill(zygote);
        until("the zygote ends", PROCESS_TIMEOUT, async || !is_alive(zygote)).await;
        std::fs::write(&go, "").unwrap();
        // This may be forked by a successor that has not yet noticed the crash, and that doesn't report the exit
        // status.
        bed.run(&echo, json!({"n": 2})).await.1.unwrap().result
    };
    let ((finished, answer), echoed) = tokio::join!(going, crash);
    assert_eq!(echoed, json!({"n": 2}));
    assert_eq!(answer.unwrap().result, json!("done"), "what it had forked goes on");
    assert_eq!(finished.exit, Exit::Unknown);
    bed.value(&echo, json!({"n": 3})).await;
    let again = bed.host.pids();
    assert!(again.len() == 1 && again[0] != zygote, "{again:?} after {zygote}");
}

#[tokio::test]
async fn where_nothing_is_warm_a_fresh_interpreter_serves() {
    let Some(bed) = Bed::new(|options| options.warm = false).await else { return };
    let file = bed.action("echo", ECHO);
    assert_eq!(bed.value(&file, json!({"n": 1})).await, json!({"n": 1}));
    assert!(bed.host.pids().is_empty());
}

#[tokio::test]
async fn idle_zygotes_end() {
    let Some(bed) = Bed::new(|options| options.zygote_idle = Duration::from_millis(1)).await else { return };
    let file = bed.action("echo", ECHO);
    bed.value(&file, json!({})).await;
    let zygote = bed.host.pids()[0];
    tokio::time::sleep(Duration::from_millis(5)).await;
    bed.host.retire_idle();
    until("it ends", PROCESS_TIMEOUT, async || !is_alive(zygote)).await;
    assert_eq!(bed.value(&file, json!({"n": 3})).await, json!({"n": 3}));
}

/// Runs an action with the interpreter of a pack, and returns the process id of that interpreter.
async fn run_in_pack(bed: &mut Bed, pack: usize) -> i32 {
    let file = bed.action("parent", "import os\nclass A(Action):\n    def run(self):\n        return os.getppid()\n");
    bed.python.pack = Some(pack.to_string());
    serde_json::from_value(bed.value(&file, json!({})).await).unwrap()
}

#[tokio::test]
async fn interpreters_stay_warm_within_the_memory_budget() {
    let Some(mut bed) = Bed::new(|_| {}).await else { return };
    for pack in 0..10 {
        run_in_pack(&mut bed, pack).await;
    }
    bed.host.retire_idle();
    assert_eq!(bed.host.pids().len(), 10);

    // Room for two and a half.
    let budget = bed.host.memory() / 4;
    let Some(mut bed) = Bed::new(|options| options.zygote_memory = budget).await else { return };
    let (first, second) = (run_in_pack(&mut bed, 1).await, run_in_pack(&mut bed, 2).await);
    run_in_pack(&mut bed, 1).await;
    let third = run_in_pack(&mut bed, 3).await;
    until("the one that was idle longest ends", PROCESS_TIMEOUT, async || !is_alive(second)).await;
    assert!(bed.host.pids().contains(&first) && bed.host.pids().contains(&third));
}

#[tokio::test]
async fn preloaded_modules_count_towards_the_memory_budget() {
    const BUDGET: u64 = 64 << 20;
    let Some(mut bed) = Bed::new(|options| options.zygote_memory = BUDGET).await else { return };
    let packages = bed.directory.path().join("base");
    std::fs::create_dir(&packages).unwrap();
    std::fs::write(packages.join("large.py"), format!("DATA = b'x' * {BUDGET}\n")).unwrap();
    bed.python = bed.python.clone().with(Some(packages));
    let file = bed.action("echo", &format!("import large\n{ECHO}"));
    for _ in 0..2 {
        bed.value(&file, json!({})).await;
    }
    until("the module is preloaded", PROCESS_TIMEOUT, async || bed.host.memory() > BUDGET).await;
    let running = bed.host.start(&bed.python).await.unwrap();
    bed.host.retire_idle();
    assert_eq!(bed.host.pids().len(), 1, "it is in use");
    drop(running);
    bed.host.retire_idle();
    assert!(bed.host.pids().is_empty());
}

#[tokio::test]
async fn packs_and_the_sdk_are_compiled_for_another_user() {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return;
    }
    for user in [None, Some("nobody")] {
        let Some(bed) = Bed::new(|options| options.user = user.map(str::to_owned)).await else { return };
        let library = bed.action("lib/helper", "");
        bed.host.compile(&bed.python, bed.directory.path()).await;
        let sdk = runners::sdk::unpack(bed.directory.path()).unwrap();
        for cache in [library.with_file_name("__pycache__"), sdk.join("squall_host/__pycache__")] {
            assert_eq!(cache.read_dir().is_ok_and(|files| files.count() > 0), user.is_some(), "{cache:?}");
        }
    }
}

async fn stopped(bed: &Bed, limits: Limits, stop: impl FnOnce(&StopSender)) -> (ProcessOutcome, i32, i32) {
    let file = bed.action(
        "stubborn",
        "import os, signal, subprocess, time\nclass A(Action):\n    def run(self, path):\n        \
         signal.signal(signal.SIGTERM, signal.SIG_IGN)\n        child = subprocess.Popen(['sleep', '100'])\n        \
         open(path + '.new', 'w').write('%d %d' % (os.getpid(), child.pid))\n        os.rename(path + '.new', path)\n        \
         time.sleep(100)\n",
    );
    let path = bed.directory.path().join("pids");
    let (stopper, on_stop) = StopReceiver::new();
    let going = bed.run_until(&file, json!({"path": path}), limits, on_stop);
    let stopping = async {
        until("it has begun", PROCESS_TIMEOUT, async || path.exists()).await;
        stop(&stopper);
    };
    let ((finished, answer), ()) = tokio::join!(going, stopping);
    assert_eq!(answer, None);
    let pids = std::fs::read_to_string(path).unwrap();
    let (own, child) = pids.split_once(' ').unwrap();
    (finished, own.parse().unwrap(), child.parse().unwrap())
}

#[tokio::test]
async fn cancel_and_time_out_end_the_fork_and_its_children() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let (finished, own, child) = stopped(&bed, LIMITS, |stopper| stopper.stop(StopReason::Cancel)).await;
    assert_eq!((finished.exit, finished.stopped), (Exit::Signal(9), Some(StopReason::Cancel)));
    until("both end", PROCESS_TIMEOUT, async || !is_alive(own) && !is_alive(child)).await;
    let limits = Limits { timeout: Some(Duration::from_secs(1)), ..LIMITS };
    let (finished, own, child) = stopped(&bed, limits, |_| {}).await;
    assert!(finished.timed_out);
    until("both end", PROCESS_TIMEOUT, async || !is_alive(own) && !is_alive(child)).await;
}

#[tokio::test]
async fn limits_hold_for_the_fork_alone() {
    let adjust = |options: &mut PythonOptions| {
        (options.memory_limit, options.cpu_limit, options.open_files) = (Some(1 << 30), Some(1), Some(40));
    };
    let Some(bed) = Bed::new(adjust).await else { return };
    let failure = async |name, body: &str| {
        let file = bed.action(name, &format!("class A(Action):\n    def run(self):\n{body}"));
        let (finished, answer) = bed.run(&file, json!({})).await;
        assert_eq!((finished.exit, answer), (Exit::Code(1), None), "{name}");
        finished.stderr.into_text()
    };
    let memory = failure("memory", "        return len(bytearray(1 << 31))\n").await;
    assert!(memory.contains("MemoryError"), "{memory}");
    let files = failure("files", "        kept = [open('/dev/null') for _ in range(100)]\n").await;
    assert!(files.contains("Too many open files"), "{files}");
    let spin = failure("spin", "        while True:\n            pass\n").await;
    assert!(spin.contains("TimeoutError: the action has used all of the processor time"), "{spin}");
    // An action that ignores the signal is killed a little later.
    let deaf = "        import signal\n        signal.signal(signal.SIGXCPU, signal.SIG_IGN)\n        while True:\n            pass\n";
    let file = bed.action("deaf", &format!("class A(Action):\n    def run(self):\n{deaf}"));
    let patient = Limits { timeout: Some(Duration::from_secs(200)), ..LIMITS };
    let (_stopper, stop) = StopReceiver::new();
    let (finished, answer) = bed.run_until(&file, json!({}), patient, stop).await;
    assert_eq!((finished.exit, answer), (Exit::Signal(9), None));
    let echo = bed.action("echo", ECHO);
    assert_eq!(bed.value(&echo, json!({"n": 1})).await, json!({"n": 1}));
    assert_eq!(bed.host.pids().len(), 1, "the warm interpreter has no limits");
}

#[tokio::test]
async fn tracebacks_show_the_authors_code_alone() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action(
        "bad",
        "def inner():\n    raise ValueError('no such thing')\n\nclass A(Action):\n    def run(self):\n        inner()\n",
    );
    let (finished, _) = bed.run(&file, json!({})).await;
    let text = finished.stderr.into_text();
    assert_eq!(text.matches("  File ").count(), 2, "{text}");
    assert!(!text.contains("squall_host") && text.trim_end().ends_with("ValueError: no such thing"), "{text}");
}

#[tokio::test]
async fn many_runs_at_a_time() {
    let Some(bed) = Bed::new(|_| {}).await else { return };
    let file = bed.action("echo", ECHO);
    let runs = (0..50).map(|n| {
        let (bed, file) = (&bed, &file);
        async move { bed.value(file, json!({"n": n})).await["n"].as_i64() }
    });
    let values = futures::future::join_all(runs).await;
    assert_eq!(values, (0..50).map(Some).collect::<Vec<_>>());
    assert_eq!(bed.host.pids().len(), 1);
}
