//! Inspection, which finds all faults of a definition that can be known before it runs.

mod cleanup;
mod constants;
mod context;
mod expressions;
mod fault;
mod joins;
pub(crate) mod schema;
mod semantics;
#[cfg(test)]
mod tests;

pub use fault::{FaultCause, InspectionFault};
pub use schema::SCHEMA;

use crate::orquesta::{Definition, Document, Graph};

/// Returns the faults of a definition, sorted by type, schema path and path in the definition. `given` contains the
/// variables that are always assigned, such as `st2` and `parent`.
pub fn inspect(document: &Document, given: &[&str]) -> Vec<InspectionFault> {
    let definition = Definition::read(document);
    let graph = Graph::compose(&definition);
    let checks = [
        ("context", context::faults(&definition, &graph, given)),
        ("expression", expressions::faults(&definition)),
        ("semantic", semantics::faults(&definition, &graph)),
        ("semantic", cleanup::faults(&definition, &graph)),
        ("semantic", constants::faults(&definition)),
        ("syntax", schema::faults(document)),
    ];
    let mut faults = Vec::new();
    for (kind, found) in checks {
        faults.extend(found.into_iter().map(|fault| InspectionFault { kind, ..fault }));
    }
    faults.sort_by(|a, b| (a.kind, &a.schema_path, &a.spec_path).cmp(&(b.kind, &b.schema_path, &b.spec_path)));
    faults
}
