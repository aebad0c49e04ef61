//! Actions on kernels without recent system calls. A seccomp filter makes the calls fail as they do there.

use std::io;
use std::time::Duration;

use domain::Settings;
use libc::{BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, EINVAL, ENOSYS, EPERM, sock_filter};
use model::Status;
use rustix::process::{PidfdFlags, getpid, pidfd_open};
use serde_json::json;
use test_services::cancel;

use crate::common::Bed;

/// Offsets in `struct seccomp_data`: the number of the call, and the lower halves of its first two arguments.
const NUMBER: u32 = 0;
const FIRST_ARGUMENT: u32 = if cfg!(target_endian = "little") { 16 } else { 20 };
const SECOND_ARGUMENT: u32 = FIRST_ARGUMENT + 8;

/// System calls that a host lacks. Since Linux 5.1, new calls have rising numbers, the same on all processors.
struct Kernel {
    first_unknown_call: libc::c_long,
    forbids_pidfd_open: bool,
}

/// Has no pidfds.
const LINUX_4_18: Kernel = Kernel { first_unknown_call: libc::SYS_pidfd_send_signal, forbids_pidfd_open: false };
/// Has `pidfd_open`, but neither `PIDFD_NONBLOCK` (5.10) nor `waitid` for a pidfd (5.4).
const LINUX_5_3: Kernel = Kernel { first_unknown_call: libc::SYS_close_range, forbids_pidfd_open: false };

fn instruction(code: u32, value: u32, skip_if_true: u8, skip_if_false: u8) -> sock_filter {
    sock_filter { code: code as u16, jt: skip_if_true, jf: skip_if_false, k: value }
}

impl Kernel {
    fn filter(&self) -> Vec<sock_filter> {
        let load = |offset| instruction(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0);
        let equals = |value, if_true, if_false| instruction(BPF_JMP | BPF_JEQ | BPF_K, value, if_true, if_false);
        let answer = |action| instruction(BPF_RET | BPF_K, action, 0, 0);
        let fail = |errno: i32| answer(libc::SECCOMP_RET_ERRNO | errno as u32);
        let mut filter = vec![load(NUMBER)];
        if self.forbids_pidfd_open {
            filter.extend([equals(libc::SYS_pidfd_open as u32, 0, 1), fail(EPERM)]);
        }
        filter.extend([
            instruction(BPF_JMP | BPF_JGE | BPF_K, self.first_unknown_call as u32, 0, 1),
            fail(ENOSYS),
            equals(libc::SYS_pidfd_open as u32, 0, 2),
            load(SECOND_ARGUMENT),
            equals(0, 4, 3),
            equals(libc::SYS_waitid as u32, 0, 3),
            load(FIRST_ARGUMENT),
            equals(libc::P_PIDFD, 0, 1),
            fail(EINVAL),
            answer(libc::SECCOMP_RET_ALLOW),
        ]);
        filter
    }

    /// Applies the filter to this thread, and to the threads and processes that it starts.
    #[allow(unsafe_code)]
    fn imitate(&self) {
        let mut filter = self.filter();
        let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
        rustix::thread::set_no_new_privs(true).unwrap();
        let mode = libc::c_ulong::from(libc::SECCOMP_MODE_FILTER);
        // SAFETY: `program` and its instructions outlive the call, which copies them.
        let result = unsafe { libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program) };
        assert_eq!(result, 0, "{}", io::Error::last_os_error());
    }
}

/// Runs the checks in a thread of their own, because a filter can't be removed. The errors are those that `pidfd_open`
/// must return without flags and with `PIDFD_NONBLOCK`.
fn actions_run_on(kernel: Kernel, errors: [Option<i32>; 2]) {
    let checks = move || {
        kernel.imitate();
        let error = |flags| pidfd_open(getpid(), flags).err().map(rustix::io::Errno::raw_os_error);
        assert_eq!([PidfdFlags::empty(), PidfdFlags::NONBLOCK].map(error), errors);
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            check_shell_actions().await;
            check_python_actions().await;
        });
    };
    std::thread::spawn(checks).join().unwrap();
}

async fn check_shell_actions() {
    let bed = Bed::new().await;
    bed.add_core().await;
    let (status, result) = bed.run("core.local", json!({"cmd": "echo out; exit 3"})).await;
    assert_eq!(
        (status, &result["stdout"], &result["return_code"]),
        (Status::Failed, &json!("out"), &json!(3)),
        "{result}"
    );
    let (status, result) = bed.run("core.local", json!({"cmd": "sleep 600", "timeout": 1})).await;
    assert_eq!(status, Status::Timeout, "{result}");
    let requested = bed.request("core.local", json!({"cmd": "trap '' TERM; echo ready; sleep 600"})).await;
    let is_ready = async {
        while bed.output(requested.id).await.is_empty() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), is_ready).await.unwrap();
    cancel(&bed.services, requested.id, "ana").await.unwrap();
    assert_eq!(bed.completed(requested.id).await.status, Status::Canceled);
}

/// With `n` = 0 the action kills the warm interpreter that has forked it, and outlives it. Otherwise it sleeps.
const ACTION: &str = "import os, time
from st2common.runners.base_action import Action
class Nap(Action):
    def run(self, n):
        if n == 0:
            parent = os.getppid()
            os.kill(parent, 9)
            while os.getppid() == parent:
                time.sleep(0.01)
        time.sleep(n / 1000)
        return n
";

async fn check_python_actions() {
    for warm in [false, true] {
        let bed = Bed::with(Settings::default(), |options| options.python.warm = warm).await;
        bed.add_python("nap", ACTION).await;
        let (status, result) = bed.run("test.nap", json!({"n": 1})).await;
        assert_eq!((status, &result["result"]), (Status::Succeeded, &json!(1)), "{result}");
        let (status, result) = bed.run("test.nap", json!({"n": 600_000, "timeout": 1})).await;
        assert_eq!(status, Status::Timeout, "{result}");
        if warm {
            // The node is not the parent of this process, and no parent reports its end.
            let (_, result) = bed.run("test.nap", json!({"n": 0})).await;
            assert_eq!(result["result"], json!(0), "{result}");
        }
    }
}

#[test]
fn actions_run_on_linux_4_18() {
    actions_run_on(LINUX_4_18, [Some(ENOSYS); 2]);
}

#[test]
fn actions_run_on_linux_5_3() {
    actions_run_on(LINUX_5_3, [None, Some(EINVAL)]);
}

/// The seccomp profiles of container runtimes answer EPERM to calls that they don't list.
#[test]
fn actions_run_where_pidfds_are_forbidden() {
    actions_run_on(Kernel { forbids_pidfd_open: true, ..LINUX_5_3 }, [Some(EPERM); 2]);
}
