//! The lab refuses a run that couldn't do what its command line asks for.

use std::process::Command;

#[test]
fn nemesis_without_a_target_is_refused() {
    // A run that is accepted ends at once, because it finds no program.
    let no_programs = "/nonexistent";
    for (options, refusal) in [
        ("--workloads timers --nemeses kill,reboot-host", Some("the nemesis reboot-host needs --workloads fleet")),
        ("--nemeses kill,redis", Some("the nemesis redis needs --coordinators redis")),
        ("--nemeses reboot-host,redis --coordinators raft,redis", None),
        ("--workloads timers", None),
    ] {
        let mut lab = Command::new(env!("CARGO_BIN_EXE_squall-jepsen"));
        let output = lab.arg("run").args(options.split(' ')).args(["--bin-dir", no_programs]).output().unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        let expected = refusal.unwrap_or(no_programs);
        assert!(!output.status.success() && error.contains(expected), "{options}: {error}");
    }
}
