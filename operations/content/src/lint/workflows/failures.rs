//! Mistakes in Orquesta workflows that show only when something goes wrong.

use std::collections::BTreeSet;

use workflow::orquesta::{Definition, Graph, Task};

use crate::lint::code::{self, Notation};
use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// Reports variables that a cleanup reads, and that only the main tasks set.
pub fn check_cleanup(definition: &Definition, file: &Place, findings: &mut Findings) {
    if definition.cleanup.is_empty() {
        return;
    }
    let graph = Graph::compose(definition);
    let (cleanup, main): (Vec<_>, Vec<_>) = definition
        .tasks
        .iter()
        .partition(|(name, _)| graph.node_of(name).is_some_and(|id| graph.get(id).section.is_some()));
    let mut uncertain = BTreeSet::from_iter(main.iter().flat_map(|(_, task)| published(task)));
    let declared = definition.inputs.iter().chain(&definition.vars).map(|variable| &variable.name);
    for name in declared.chain(cleanup.iter().flat_map(|(_, task)| published(task))) {
        uncertain.remove(name);
    }
    for (name, task) in cleanup {
        let mut read = BTreeSet::new();
        let mut collect = |text: &str| {
            let required = code::tags(text)
                .map(|tag| tag.as_str())
                .filter(|tag| !tag.contains(".get(") && !tag.contains("default("));
            read.extend(required.flat_map(|tag| code::variables(tag, Notation::Context)));
        };
        expr::workflow::each_text(&task.input, &mut collect);
        task.with.iter().for_each(|with| collect(&with.expression));
        for variable in read.iter().filter(|variable| uncertain.contains(variable)) {
            let message = format!(
                "This cleanup task can't run if the workflow fails before it has published \"{variable}\". Give the variable a default in \"vars\"."
            );
            findings.hint(Code::BlockedCleanup, file.at("tasks").at(name).word(variable), message);
        }
    }
}

fn published(task: &Task) -> impl Iterator<Item = &String> {
    task.next.iter().flat_map(|next| &next.publish).map(|variable| &variable.name)
}

/// Reports limits that an author may expect, but that apply only if they are written out.
pub fn check_limits(definition: &Definition, file: &Place, findings: &mut Findings) {
    for (name, task) in &definition.tasks {
        let place = file.at("tasks").at(name);
        if let Some(with) = task.with.as_ref().filter(|with| with.batch.is_none() && with.max_failures.is_none())
            && with.concurrency.as_ref().is_some_and(|count| *count != 1)
        {
            let message = "After an item has failed, timing decides whether the remaining ones run. To stop them, set \"max_failures: 0\".";
            findings.hint(Code::MissingLimit, place.at("with"), message);
        }
        let has_limit = task.input.is_string()
            || task.input.get("ttl").is_some()
            || task.timeout.is_some()
            || definition.timeout.is_some();
        if task.action.as_deref() == Some("core.ask") && !has_limit {
            let message = "Without \"ttl\", this inquiry expires only if the nodes set purge_inquiries. Set \"ttl\", or 0 to wait forever.";
            findings.hint(Code::MissingLimit, place, message);
        }
    }
}
