//! Loops of steps that don't act on their items. Without `host`, a script runs on the node.

use workflow::steps::{Body, Step, Steps};

use super::host_items::HostItems;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

const ADD_HOST: &str = "To run it on each host, add host: \"{{ item }}\".";

pub fn check(steps: &Steps, file: &Place, findings: &mut Findings) {
    for step in steps.all().filter(|step| step.for_each.is_some() && !matches!(step.body, Body::Unknown)) {
        let place = file.at(&step.path).word("for_each");
        let has_host_items = step.for_each.as_ref().is_some_and(|list| HostItems::of(list, steps).is_some());
        let is_over_hosts = steps.loops_over_hosts(step);
        let parts = || std::iter::once(step).chain(step.nested());
        let mut local = parts().filter(|step| is_over_hosts && is_local_script(step)).peekable();
        if step.reads_own_item() && has_host_items && !parts().any(may_reach_host) {
            parts().filter(|step| is_local_script(step)).for_each(|script| report_local_script(script, file, findings));
        } else if step.reads_own_item() {
            let without_item = local.filter(|script| !script.reads_own_item() && !script.reads_outer_item());
            without_item.for_each(|script| report_local_script(script, file, findings));
        } else if let Some(script) = local.peek() {
            let message = format!(
                "The loop never reads \"item\", so \"{}\" runs on the Squall node, once for each host. {ADD_HOST}",
                script.name
            );
            findings.warning(Code::UnusedItem, place, message);
        } else if !is_counted(step) {
            let message =
                "The loop never reads \"item\", so it does the same for each. Pass {{ item }} in host, env or input.";
            findings.warning(Code::UnusedItem, place, message);
        }
    }
}

/// Reports a script without a host, in a loop over hosts that reads its item somewhere. It may be meant for the node.
fn report_local_script(script: &Step, file: &Place, findings: &mut Findings) {
    let message = format!("\"{}\" runs on the Squall node, once for each host. {ADD_HOST}", script.name);
    findings.hint(Code::UnusedItem, file.at(&script.path).word("run"), message);
}

fn may_reach_host(step: &Step) -> bool {
    match &step.body {
        Body::Run { fields, .. } => fields.contains_key("host"),
        Body::Action { keys: [kind, _], .. } => {
            *kind != "approve" && (step.reads_own_item() || step.reads_outer_item())
        }
        Body::Steps(_) | Body::Unknown => false,
    }
}

fn is_local_script(step: &Step) -> bool {
    matches!(&step.body, Body::Run { fields, .. } if !fields.contains_key("host"))
}

/// Returns `true` for a loop that only repeats its step a number of times.
fn is_counted(step: &Step) -> bool {
    step.for_each.as_ref().and_then(|list| list.as_str()).is_some_and(|list| list.contains("range("))
}
