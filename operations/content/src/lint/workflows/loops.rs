//! Loops of steps that don't act on their items. Without `host`, a script runs on the node.

use workflow::steps::{Body, Step, Steps};

use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

const ADD_HOST: &str = "To run it on each host, add host: \"{{ item }}\".";

pub fn check(steps: &Steps, file: &Place, findings: &mut Findings) {
    for step in steps.all().filter(|step| step.for_each.is_some() && !matches!(step.body, Body::Unknown)) {
        let place = file.at(&step.path).word("for_each");
        let is_over_hosts = steps.loops_over_hosts(step);
        let mut local =
            std::iter::once(step).chain(step.nested()).filter(|step| is_over_hosts && is_local_script(step)).peekable();
        if step.reads_own_item() {
            local.for_each(|script| check_local_script(script, file, findings));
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

/// Checks a script without a host, in a loop over hosts that reads its item somewhere. It may be meant for the node.
fn check_local_script(script: &Step, file: &Place, findings: &mut Findings) {
    if !script.reads_own_item() && !script.reads_outer_item() {
        let message = format!("\"{}\" runs on the Squall node, once for each host. {ADD_HOST}", script.name);
        findings.hint(Code::UnusedItem, file.at(&script.path).word("run"), message);
    }
}

fn is_local_script(step: &Step) -> bool {
    matches!(&step.body, Body::Run { fields, .. } if !fields.contains_key("host"))
}

/// Returns `true` for a loop that only repeats its step a number of times.
fn is_counted(step: &Step) -> bool {
    step.for_each.as_ref().and_then(|list| list.as_str()).is_some_and(|list| list.contains("range("))
}
