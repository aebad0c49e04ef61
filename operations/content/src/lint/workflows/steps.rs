//! Checks of workflows that are lists of steps.

use workflow::steps::{Body, GITHUB_EXPRESSION_ADVICE, StepsFile, github_expressions};

use super::{Workflow, config_keys, loops, pack_files, shared_paths, values};
use crate::lint::calls::Call;
use crate::lint::code::Notation;
use crate::lint::findings::{Findings, Place};
use crate::lint::report::{Code, Severity};

pub fn read(file: StepsFile, place: &Place, findings: &mut Findings) -> Workflow {
    let StepsFile { fields, steps, faults } = file;
    for (path, text) in github_expressions(&fields) {
        if faults.iter().all(|fault| fault.path != path) {
            // In other texts, it may be a price.
            let is_value = path.contains(".env.") || text.starts_with("${{") && text.ends_with("}}");
            let severity = if is_value { Severity::Warning } else { Severity::Hint };
            findings.add(severity, Code::ForeignSyntax, place.at(path).word("${{"), GITHUB_EXPRESSION_ADVICE);
        }
    }
    for fault in faults {
        findings.error(
            Code::InvalidDefinition,
            place.at(fault.path).word(&fault.word.unwrap_or_default()),
            fault.message,
        );
    }
    loops::check(&steps, place, findings);
    pack_files::check_paths(&steps, place, findings);
    shared_paths::check(&steps, place, findings);
    values::check(&steps, &fields, place, findings);
    let mut calls = Vec::new();
    for (section, list) in steps.lists() {
        for (outer, step) in
            list.iter().flat_map(|outer| std::iter::once(outer).chain(outer.nested()).map(move |step| (outer, step)))
        {
            let Body::Action { reference, input, keys } = &step.body else { continue };
            let locals = [outer, step]
                .into_iter()
                .filter_map(|step| Some(("item".to_owned(), step.for_each.clone()?)))
                .collect();
            calls.push(Call {
                locals,
                is_cleanup: section.is_some()
                    || outer.cleanup.iter().flat_map(|(_, steps)| steps).any(|own| own.name == step.name),
                ..Call::new(reference, input.clone(), &place.at(&step.path), *keys)
            });
        }
    }
    let config_reads = config_keys::find(&fields.into(), place);
    Workflow {
        notation: Notation::Plain,
        inputs: Vec::new(),
        assignments: Vec::new(),
        calls,
        config_reads,
        steps: Some(steps),
        orquesta: None,
    }
}
