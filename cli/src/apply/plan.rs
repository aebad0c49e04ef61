//! The plan of `st2 apply` as text.

use api::apply::{ApplyOperation, ApplyPlan};

use crate::output::control::escape;

/// Returns the numbers of added, changed and removed resources.
pub fn counts(plan: &ApplyPlan) -> [usize; 3] {
    ApplyOperation::ALL.map(|operation| plan.changes.iter().filter(|change| change.operation == operation).count())
}

/// Returns a URL without the login that it may have: plans end up in the logs of CI.
fn without_login(url: &str) -> String {
    match (url.split_once("://"), url.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, rest))) => format!("{scheme}://{rest}"),
        _ => url.to_owned(),
    }
}

pub fn text(plan: &ApplyPlan, api_url: &str) -> String {
    let mut changes = Vec::new();
    for change in &plan.changes {
        let sign = match change.operation {
            ApplyOperation::Add => '+',
            ApplyOperation::Change => '~',
            ApplyOperation::Remove => '-',
        };
        changes.push(format!("{sign} {} {}", change.kind.as_str(), change.name));
        changes.extend(change.details.iter().map(|detail| format!("    {detail}")));
    }
    let mut sections = vec![format!("Server: {}", without_login(api_url))];
    for (heading, lines) in [("Drift", &plan.drift), ("Changes", &changes), ("Warnings", &plan.warnings)] {
        if !lines.is_empty() {
            sections.push(format!("{heading}:\n  {}", lines.join("\n  ")));
        }
    }
    sections.push(match counts(plan) {
        [0, 0, 0] => "No changes.".to_owned(),
        [add, change, remove] => format!("Plan: {add} to add, {change} to change, {remove} to remove."),
    });
    escape(&sections.join("\n\n")).into_owned()
}
