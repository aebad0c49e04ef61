//! The checks that need the final parameters of an execution: its callers' values, its hosts and its choices.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Execution, Id};

use super::build::Built;
use crate::executions::admit::marking::{self, FormerRecords};
use crate::executions::admit::{AdmittedExecution, choices, values};
use crate::executions::basis::secret_defaults;
use crate::executions::record::secrets;
use crate::services::catalog::Plan;
use crate::{Feature, Result, Services};

pub(super) async fn authorize(services: &Services, built: Built) -> Result<AdmittedExecution> {
    let Built { plan, mut admitted, from_secrets, hosts, on_miss, former_sources } = built;
    let execution = &mut admitted.execution;
    if admitted.failure.is_none() {
        if !execution.status.is_completed()
            && execution.marks.as_ref().is_some_and(|marks| values::needs_check(&plan, marks))
            && let Ok(parameters) = Box::pin(plan.final_parameters(services, execution)).await?
        {
            values::require_values(&plan, execution, &parameters)?;
        }
        secret_defaults::record(services, execution, from_secrets)?;
        if let Some(request) = hosts {
            Box::pin(request.admit(services, &plan, execution)).await?;
        }
        choices::admit(services, &plan, execution, on_miss).await?;
    }
    execution.marks = execution.marks.take().and_then(|marks| marking::stored(*marks));
    if execution.marks.is_some() && !services.supports(Feature::MARKS) {
        Box::pin(add_former_records(services, &plan, execution, former_sources)).await?;
    }
    Ok(admitted)
}

async fn add_former_records(
    services: &Services,
    plan: &Plan,
    execution: &mut Execution,
    sources: BTreeSet<Id>,
) -> Result<()> {
    let mut marks = execution.marks.as_ref().map(|marks| marks.parameters.clone()).unwrap_or_default();
    // Nodes of release 0.5.0 know what the defaults of a bundled action do.
    if !plan.action.is_bundled()
        && let Ok(parameters) = plan.final_parameters(services, execution).await?
    {
        marks.extend(parameters.marks);
    }
    let records = FormerRecords::new(plan, execution.id, sources, &*secrets::parameters(services, execution)?, &marks);
    execution.restricted = records.restricted;
    if !records.suppliers.is_empty() {
        Arc::make_mut(execution.selection.get_or_insert_default()).suppliers = records.suppliers;
    }
    Ok(())
}
