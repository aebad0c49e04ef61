//! Marks the parts of a request that its writers have chosen. Rendering follows these marks from there on.

use std::collections::BTreeSet;

use model::execution::restricted::RestrictedInput;
use model::origin::{Chooser, ExecutionMarks, Form, Marks, MarksByName, Signs};
use model::{Execution, ExecutionContext, Object, OwnedPrincipal, has_text};

use super::{ExecutionRequest, ParameterSource};
use crate::executions::record::marks::{self, FormerCallers, has_syntax};
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// Marks the values that a request has set. A value that a re-run keeps remains attributed to its first caller. The
/// hosts in such a value also count as chosen by the user who requests the re-run.
pub(super) fn mark(plan: &Plan, request: &mut ExecutionRequest, by: &Chooser) {
    let own = || Marks::whole(by.clone(), Form::Set);
    for (name, value) in &request.parameters {
        let former = request.selection.as_ref().and_then(|selection| selection.lists.get(name));
        let is_kept = request.unchanged.contains(name)
            && match by {
                Chooser::Restricted(_) | Chooser::Unrecorded => true,
                Chooser::Limited(_) => request.is_own_rerun || former.is_some_and(|list| list.is_fixed),
                Chooser::Request => former.is_some_and(|list| list.is_fixed),
            };
        // Forms send a default back unchanged.
        if !is_kept && plan.parameters.get(name).is_none_or(|schema| schema["default"] != *value) {
            own().add_to(&mut request.marks.parameters, name);
        }
    }
    if *by == Chooser::Request {
        mark_surroundings(request, by);
    } else if matches!(request.source, ParameterSource::Caller) {
        request.marks.context.extend(
            set_by_client(&request.context).keys().map(|name| own().under(name)).collect::<Marks>().bounded(None),
        );
        if request.context.acting_team().is_none() {
            request.marks.datastore.extend(own().under("user"));
        }
    }
}

/// Marks the whole context of a request, and the keys in the scope of its user or team.
pub(super) fn mark_surroundings(request: &mut ExecutionRequest, by: &Chooser) {
    let own = || Marks::whole(by.clone(), Form::Set);
    request.marks.context.extend(own());
    request.marks.datastore.extend(own().under("user"));
}

fn set_by_client(context: &ExecutionContext) -> Object {
    let ExecutionContext { user, pack, rbac, permissions, server, .. } = ExecutionContext::default();
    ExecutionContext { user, pack, rbac, permissions, server, ..context.clone() }.to_object()
}

/// Returns the marks of a task. `given` has the marks that its workflow has computed. It is `None` if a release before
/// 0.6.0 computed the parameters.
pub(super) async fn of_task(
    services: &Services,
    workflow: &Execution,
    parameters: &Object,
    untrusted: &BTreeSet<String>,
    given: Option<MarksByName>,
) -> Result<ExecutionMarks> {
    let unrecorded = |name: &String| (name.clone(), Marks::whole(Chooser::Unrecorded, Form::Computed(Signs::ALL)));
    let mut given = given.unwrap_or_else(|| untrusted.iter().map(unrecorded).collect());
    if given.values().flat_map(Marks::choosers).any(|(by, _)| *by == Chooser::Unrecorded) {
        let former = Box::pin(FormerCallers::of(services, workflow)).await?;
        for (name, marks) in std::mem::take(&mut given) {
            former.attribute(marks, parameters.get(&name).unwrap_or_default()).add_to(&mut given, &name);
        }
    }
    let mut marks = ExecutionMarks { parameters: given, ..ExecutionMarks::default() };
    if let Some(above) = &workflow.marks {
        let inherited = ["api_user", "source_channel"].map(|name| above.context.member(name).under(name));
        marks.context = inherited.into_iter().chain([above.context.clone().under("parent")]).collect();
        marks.datastore.clone_from(&above.datastore);
    }
    Ok(marks)
}

/// Returns what a retry inherits.
pub(super) async fn of_repetition(services: &Services, original: &Execution) -> Result<ExecutionMarks> {
    Ok(ExecutionMarks { result: None, ..marks::of_execution(services, original).await?.into_owned() })
}

/// Reduces the marks of a retry to those of a re-run, which has a context and a requester of its own.
pub(super) fn restart(request: &mut ExecutionRequest) {
    for (name, marks) in std::mem::take(&mut request.marks).parameters {
        let keeps = |by: &Chooser, _| {
            request.unchanged.contains(&name) && (request.is_own_rerun || matches!(by, Chooser::Restricted(_)))
        };
        marks.filter(keeps).add_to(&mut request.marks.parameters, &name);
    }
}

/// Returns the marks that an execution stores; `None` if it has none.
pub(super) fn stored(marks: ExecutionMarks) -> Option<Box<ExecutionMarks>> {
    let keep = |marks: Marks| marks.filter(|by, _| *by != Chooser::Request);
    let mut kept =
        ExecutionMarks { context: keep(marks.context), datastore: keep(marks.datastore), ..ExecutionMarks::default() };
    marks.parameters.into_iter().for_each(|(name, marks)| keep(marks).add_to(&mut kept.parameters, &name));
    (kept != ExecutionMarks::default()).then(|| Box::new(kept))
}

/// The records with which nodes of release 0.5.0 check an execution and its tasks.
#[derive(Default)]
pub(super) struct FormerRecords {
    pub restricted: Option<Box<RestrictedInput>>,
    pub suppliers: BTreeSet<OwnedPrincipal>,
}

impl FormerRecords {
    /// Derives them from the final marks. `sources` are those of the workflow, or of the execution that is repeated.
    pub fn new(plan: &Plan, id: model::Id, sources: BTreeSet<model::Id>, values: &Object, marks: &MarksByName) -> Self {
        let mut input = RestrictedInput { sources, ..RestrictedInput::default() };
        let mut suppliers = BTreeSet::new();
        let mentions_selector = |text: &str| text.contains("host:") || text.contains("group:");
        for (name, marks) in marks {
            let has = |test: &dyn Fn(&str) -> bool| values.get(name).is_some_and(|value| has_text(value, &test));
            for (by, form) in marks.choosers() {
                match by {
                    Chooser::Restricted(caller) => {
                        input.callers.insert(caller.clone());
                        input.affected.insert(name.clone());
                        input.given.extend((form == Form::Set).then(|| name.clone()));
                        input.sources.extend((form == Form::Set && has(&has_syntax)).then_some(id));
                    }
                    Chooser::Limited(user)
                        if plan.is_workflow() && !plan.takes_selectors(name) && has(&mentions_selector) =>
                    {
                        suppliers.insert(user.clone());
                    }
                    Chooser::Limited(_) | Chooser::Request | Chooser::Unrecorded => {}
                }
            }
        }
        Self { restricted: (!input.callers.is_empty()).then(|| Box::new(input)), suppliers }
    }
}
