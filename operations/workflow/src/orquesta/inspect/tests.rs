use serde_json::json;

use super::*;

/// Returns the faults of one type.
fn look(text: &str, kind: &str) -> Vec<InspectionFault> {
    let mut found = inspect(&Document::load(text).unwrap(), &[]);
    found.retain(|fault| fault.kind == kind);
    found
}

#[test]
fn faults_of_form_name_their_place() {
    let found = look("version: 2.0\ntasks: {a: {action: x.y, foo: 1, join: some}}\n", "syntax");
    let shown: Vec<(&str, Option<&str>)> =
        found.iter().map(|fault| (fault.message.as_str(), fault.spec_path.as_deref())).collect();
    assert_eq!(
        shown,
        [
            ("Additional properties are not allowed ('foo' was unexpected)", Some("tasks.a")),
            ("'some' is not valid under any of the given schemas", Some("tasks.a.join")),
            ("2.0 is not one of ['1.0', 1.0]", Some("version")),
        ]
    );
}

#[test]
fn joins_behind_different_splits_are_unreachable() {
    let found = look(
        "tasks:\n  a: {next: [{do: x}]}\n  b: {next: [{do: x}]}\n  c: {next: [{do: j}]}\n  x: {next: [{do: j}]}\n  j: {join: all}\n",
        "semantic",
    );
    assert_eq!(found.len(), 1);
    assert_eq!(found[0].spec_path.as_deref(), Some("tasks.j"));
    let text =
        "tasks:\n  a: {next: [{do: 'b, c'}]}\n  b: {next: [{do: j}]}\n  c: {next: [{do: j}]}\n  j: {join: all}\n";
    assert_eq!(inspect(&Document::load(text).unwrap(), &[]), []);
}

/// Returns the locations of unreachable joins. `edges` lists the targets of each task; `j` and `k` are joins.
fn unreachable(edges: &str) -> Vec<Option<String>> {
    let mut text = "tasks:\n".to_owned();
    for task in edges.split("; ") {
        let (name, targets) = task.split_once(':').unwrap();
        let join = if ["j", "k"].contains(&name) { "join: all, " } else { "" };
        let next = targets.split_whitespace().map(|target| format!("{{do: {target}}}")).collect::<Vec<_>>().join(", ");
        text.push_str(&format!("  {name}: {{{join}action: core.noop, next: [{next}]}}\n"));
    }
    look(&text, "semantic").into_iter().map(|fault| fault.spec_path).collect()
}

#[test]
fn splits_count_on_whatever_way_they_were_passed() {
    let split_twice = "t0: t3 t4; t1: t4; t2: t3; t3: t4; t4: a b; a: j; b: j; j:";
    assert!(unreachable(split_twice).is_empty(), "all that leads to j comes through t4");
    let past_a_split = "t0: t3 t4; t1: t4; t2: t3; t3: t4 j; t4: a b; a: j; b: j; j: k; t5: k; k:";
    assert_eq!(unreachable(past_a_split), [Some("tasks.j".to_owned()), Some("tasks.k".to_owned())]);
    let into_a_cycle = "t0: j; t1: t3; t2: t3; t3: j; j: j";
    assert!(unreachable(into_a_cycle).is_empty(), "t0 reaches the cycle first, and that decides");
}

#[test]
fn targets_and_names_are_checked() {
    let found =
        look("tasks:\n  a: {next: [{do: gone}]}\n  noop: {action: x.y}\n  w: {with: '<% [1] %>'}\n", "semantic");
    assert_eq!(found.len(), 3);
    assert_eq!(json!(found[0])["type"], "semantic");
}

#[test]
fn a_flood_of_faults_is_cut() {
    let reads: Vec<String> = (0..3_000).map(|n| format!("<% ctx(v{}) %>", n % 2_000)).collect();
    let text = format!("tasks:\n  a: {{action: x.y, input: {{all: '{}'}}}}\n", reads.join(" "));
    assert_eq!(look(&text, "context").len(), 1_000);
}

/// Returns the locations where variables are read before they are assigned.
fn unassigned(tasks: &str) -> Vec<String> {
    look(&format!("tasks:\n{tasks}"), "context").into_iter().filter_map(|fault| fault.spec_path).collect()
}

#[test]
fn a_transition_gives_its_variables_to_its_own_targets() {
    let tasks = "  a: {next: [{publish: x=1, do: b}, {do: c}]}\n  b: {action: 'x.y <% ctx(x) %>'}\n";
    assert_eq!(unassigned(&format!("{tasks}  c: {{action: 'x.y <% ctx(x) %>'}}\n")), ["tasks.c.action"]);
    let by_another =
        "  a: {next: [{publish: x=1, do: b}, {when: <% ctx(x) %>, publish: 'y=<% ctx(x) %>', do: b}]}\n  b: {}\n";
    assert_eq!(unassigned(by_another), ["tasks.a.next[1].publish[0]", "tasks.a.next[1].when"]);
}

#[test]
fn a_join_sees_what_leads_to_it() {
    let reads = "  j: {join: all, action: 'x.y <% ctx(x) %>'}\n";
    let beside = "  a: {next: [{do: j}, {publish: x=1, do: d}]}\n  b: {next: [{do: j}]}\n  d: {}\n";
    assert_eq!(unassigned(&format!("{beside}{reads}")), ["tasks.j.action"]);
    let later = "  a: {next: [{do: j}]}\n  b: {next: [{do: c}]}\n  c: {next: [{publish: x=1, do: j}]}\n";
    assert!(unassigned(&format!("{later}{reads}")).is_empty(), "whichever branch is longer");
}

#[test]
fn a_way_that_comes_late_to_a_task_does_not_count() {
    let tasks = "  a: {next: [{publish: x=1, do: d}, {do: b}]}\n  b: {next: [{do: c}]}\n  c: {next: [{do: d}]}\n";
    assert!(unassigned(&format!("{tasks}  d: {{action: 'x.y <% ctx(x) %>'}}\n")).is_empty());
}
