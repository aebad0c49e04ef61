//! The pages of the web UI in a browser. Each file `web/test/NAME.browser.ts` is a test with a node of its own.

use std::collections::BTreeSet;
use std::process::Command;

use reference::Missing;
use servers::binaries;

/// Returns `true` if Chromium is installed. Otherwise, it reports the test as skipped.
pub fn require_chromium() -> bool {
    let names = ["chromium-headless-shell", "chromium"];
    let is_installed = names.iter().any(|name| binaries::find("CHROMIUM", name, &[]).is_ok());
    if !is_installed {
        reference::skip(Missing::Program("Chromium"));
    }
    is_installed
}

fn run(name: &str) {
    if !require_chromium() {
        return;
    }
    // Tests run in the directory of their package. The path isn't compiled in, because checkouts share builds.
    let mut command = Command::new("../scripts/test-web.sh");
    let status =
        command.arg(name).env("SQUALL_TEST_BIN_DIR", e2e::binary("squall").parent().unwrap()).status().unwrap();
    assert!(status.success(), "{status}");
}

macro_rules! browser_tests {
    ($($test:ident: $name:literal,)*) => {
        const NAMES: &[&str] = &[$($name),*];
        $(
            #[test]
            fn $test() {
                run($name);
            }
        )*
    };
}

browser_tests! {
    access: "access",
    accounts: "accounts",
    acting: "acting",
    action_setup: "actionSetup",
    approvals: "approvals",
    authoring: "authoring",
    crash: "crash",
    designer: "designer",
    designer_canvas: "designerCanvas",
    explaining: "explaining",
    failure: "failure",
    flow_control: "flowControl",
    handover: "handover",
    hosts: "hosts",
    jobs: "jobs",
    list: "list",
    many_hosts: "manyHosts",
    live: "live",
    log: "log",
    manual: "manual",
    operating: "operating",
    overview: "overview",
    pools: "pools",
    roles: "roles",
    rollback: "rollback",
    shared_runs: "sharedRuns",
    sharing: "sharing",
    rules: "rules",
    runbooks: "runbooks",
    schedules: "schedules",
    second_week: "secondWeek",
    seeing: "seeing",
    table: "table",
}

#[test]
fn every_file_is_listed() {
    let files = std::fs::read_dir("../web/test").unwrap().map(|entry| entry.unwrap().file_name());
    let found: BTreeSet<String> =
        files.filter_map(|file| file.to_str()?.strip_suffix(".browser.ts").map(str::to_owned)).collect();
    assert_eq!(found, NAMES.iter().map(|&name| name.to_owned()).collect::<BTreeSet<_>>());
}
