//! Resource limits with control groups of version 2.
//!
//! Each test moves its process to a new group below the root, as a service manager would. So they run only in the virtual
//! machine of `make test-cgroups`, one in each process.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use domain::Settings;
use model::Status;
use runners::process::{CgroupParent, GroupLimits};
use serde_json::json;

use crate::common::Bed;

const ROOT: &str = "/sys/fs/cgroup";
const ALL_CONTROLLERS: &str = "+memory +pids +cpu";

const PROCESSES: GroupLimits = GroupLimits { memory: None, processes: Some(8), cpus: None };
const CPUS: GroupLimits = GroupLimits { memory: None, processes: None, cpus: Some(0.2) };
const BOTH: GroupLimits = GroupLimits { cpus: CPUS.cpus, ..PROCESSES };

/// Creates a group that has these controllers.
fn create_unit(controllers: &str) -> PathBuf {
    assert!(std::env::var_os("SQUALL_TEST_GUEST").is_some(), "run this test with `make test-cgroups`");
    let slice = Path::new(ROOT).join(format!("slice-{}", std::process::id()));
    fs::create_dir_all(slice.join("unit")).unwrap();
    fs::write(slice.join("cgroup.subtree_control"), controllers).unwrap();
    slice.join("unit")
}

fn enter(group: &Path) {
    fs::write(group.join("cgroup.procs"), "0").unwrap();
}

fn read(group: &Path, file: &str) -> String {
    fs::read_to_string(group.join(file)).unwrap().trim().to_owned()
}

async fn start(limits: GroupLimits) -> Bed {
    let bed = Bed::with(Settings::default(), |options| options.groups = limits).await;
    bed.add_core().await;
    bed
}

async fn assert_processes_are_limited(bed: &Bed) {
    let cmd = "for n in 1 2 3 4 5 6 7 8 9 10; do sleep 600 > /dev/null 2>&1 & done";
    let (status, result) = bed.run("core.local", json!({"cmd": cmd})).await;
    assert!(status == Status::Failed && result["stderr"].as_str().unwrap().contains("fork"), "{result}");
}

async fn assert_cpus_are_limited(bed: &Bed) {
    // Keeps the processor busy until the kernel has throttled the action's group.
    let cmd = format!(
        "cd {ROOT}$(cut -d: -f3 /proc/self/cgroup) && cat cpu.max && \
         until grep -q '^nr_throttled [1-9]' cpu.stat; do :; done"
    );
    let (status, result) = bed.run("core.local", json!({"cmd": cmd})).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("20000 100000")), "{result}");
}

#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn processes_are_limited_without_memory() {
    let unit = create_unit(ALL_CONTROLLERS);
    enter(&unit);
    assert_processes_are_limited(&start(PROCESSES).await).await;
    assert_eq!(read(&unit, "cgroup.type"), "domain");
}

#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn cpus_are_limited_without_memory() {
    enter(&create_unit(ALL_CONTROLLERS));
    assert_cpus_are_limited(&start(CPUS).await).await;
}

#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn limits_work_in_the_root_group() {
    create_unit(ALL_CONTROLLERS);
    enter(Path::new(ROOT));
    assert_processes_are_limited(&start(PROCESSES).await).await;
}

/// The node may already be building packages when its runners start.
#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn earlier_children_move_with_the_node() {
    enter(&create_unit(ALL_CONTROLLERS));
    let mut child = Command::new("sh").args(["-c", "cat; true"]).stdin(Stdio::piped()).spawn().unwrap();
    let bed = start(BOTH).await;
    assert_processes_are_limited(&bed).await;
    assert_cpus_are_limited(&bed).await;
    child.wait().unwrap();
}

#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn limits_work_in_the_group_of_an_earlier_node() {
    let unit = create_unit(ALL_CONTROLLERS);
    // No process has this id.
    let runs = unit.join("squall-runs-99999999");
    fs::create_dir(&runs).unwrap();
    for group in [&unit, &runs] {
        fs::write(group.join("cgroup.subtree_control"), "+pids").unwrap();
    }
    enter(&unit);
    assert_eq!(read(&unit, "cgroup.type"), "domain threaded");
    assert_processes_are_limited(&start(PROCESSES).await).await;
}

#[tokio::test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
async fn missing_controller_is_reported_and_other_limits_are_enforced() {
    let unit = create_unit("+pids");
    enter(&unit);
    assert_eq!(
        CgroupParent::prepare(BOTH).unenforced().unwrap(),
        "runners.action_cpus is not enforced (the controller cpu is not available in the node's control group)"
    );
    assert_processes_are_limited(&start(BOTH).await).await;
}

#[test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
fn value_that_the_kernel_rejects_is_reported() {
    enter(&create_unit(ALL_CONTROLLERS));
    let groups = CgroupParent::prepare(GroupLimits { processes: Some(1 << 30), ..CPUS });
    let text = groups.unenforced().unwrap();
    assert!(text.starts_with("runners.action_processes is not") && text.contains("can't set pids.max"), "{text}");
    assert!(groups.is_limiting() && !text.contains("action_cpus"), "{text}");
}

#[test]
#[ignore = "requires the virtual machine of `make test-cgroups`"]
fn group_that_is_shared_is_reported_and_left_unchanged() {
    let unit = create_unit(ALL_CONTROLLERS);
    enter(&unit);
    // The shell ends, so its child is no descendant of this process.
    let other = Command::new("sh").args(["-c", "sleep 600 > /dev/null 2>&1 & echo $!"]).output().unwrap();
    let groups = CgroupParent::prepare(BOTH);
    let text = groups.unenforced().unwrap();
    assert!(!groups.is_limiting() && text.matches("contains processes other than").count() == 2, "{text}");
    assert_eq!(read(&unit, "cgroup.procs"), String::from_utf8(other.stdout).unwrap().trim());
    assert_eq!((read(&unit, "cgroup.type").as_str(), read(&unit, "cgroup.subtree_control").as_str()), ("domain", ""));
}
