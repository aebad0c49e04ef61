//! Asks for the approval of protected hosts.
//!
//! The approval is a child of the run's outermost execution. Its id derives from the policy and from the number of
//! approvals that the policy has got in this run. So all tasks that lack a consent wait for the same one, and after a
//! rejection they all find that one. Once it is given, each task takes the consent over before it starts.

use std::sync::Arc;

use api::executions::HostProtection;
use model::execution::coverage::Consent;
use model::host::protection::ProtectedHosts;
use model::{Execution, Id, Policy, Status};
use store::{Batch, Condition, StoreExt};

use super::{deciders, foresight, node_keys, wording};
use crate::executions::admit::{AdmittedExecution, approval_policy, awaited_approvals, consents, submit};
use crate::executions::basis::protection::{Obstacle, list};
use crate::executions::record::update::change_stored;
use crate::executions::record::{kinds, unfinished};
use crate::executions::wait::protected_hosts::run::{self, Run};
use crate::executions::{StoredExecution, update};
use crate::{DomainError, Feature, Result, Services};

/// Maximum number of approvals of protected hosts in one run.
const MAX_APPROVALS: usize = 200;

fn next_id(root: &Execution, policy: &Policy) -> Id {
    let count = run::given(root, policy).count();
    Id::derive("host-approval", root.id.time(), &[&root.id.to_string(), &policy.reference, &count.to_string()])
}

/// Puts an approval in front of a new run.
pub(super) async fn add(services: &Services, admitted: &mut AdmittedExecution, mut lacking: Obstacle) -> Result<()> {
    let root = &admitted.execution;
    node_keys::require_usable_login(services, root, &lacking).await?;
    let run = Run::of(services, root).await?;
    lacking.hosts.extend(Box::pin(foresight::protected_hosts(services, &run, root, &lacking.policy)).await?);
    let approval = prepare(services, &admitted.execution, None, admitted.snapshots.first_chunk().cloned(), lacking);
    let approval = approval.await?;
    // A run withdraws its open questions when it ends, but only if it has a coverage.
    admitted.execution.coverage.get_or_insert_default();
    awaited_approvals::add(services, admitted, approval)
}

async fn prepare(
    services: &Services,
    root: &Execution,
    task: Option<&Execution>,
    snapshots: Option<[Arc<model::ResourceSnapshot>; 2]>,
    Obstacle { policy, hosts, .. }: Obstacle,
) -> Result<AdmittedExecution> {
    // All nodes must support these policies, because an older node would start the work even after a rejection.
    services.require(Feature::HOST_POLICIES).map_err(|error| {
        DomainError::Invalid(format!("Policy {} protects {}. {error}", policy.reference, list(&hosts)))
    })?;
    if root.coverage.as_ref().is_some_and(|coverage| coverage.protected.len() >= MAX_APPROVALS) {
        return Err(DomainError::Invalid(format!(
            "A run can ask for protected hosts {MAX_APPROVALS} times. Name the hosts in a parameter that has format: host."
        )));
    }
    let lines = Box::pin(wording::lines(services, root, task, &hosts)).await?;
    let id = next_id(root, &policy);
    let subject = approval_policy::Subject::Hosts { id, lines };
    let continuation = root.continuation.clone();
    let question =
        approval_policy::question(services, &policy, root, Default::default(), snapshots, continuation, subject);
    let mut approval = Box::pin(question).await?;
    if let Some(reason) = Box::pin(deciders::why_nobody(services, &policy, &approval.execution)).await? {
        return Err(DomainError::Invalid(format!(
            "Policy {} protects {}, and nobody can approve this run: {reason}.",
            policy.reference,
            list(&hosts)
        )));
    }
    let asked = ProtectedHosts { approval: id, policy: policy.reference.clone(), hosts };
    approval.execution.coverage.get_or_insert_default().protected = vec![asked];
    Ok(approval)
}

/// The next step of a stored execution that lacks a consent.
pub(in crate::executions::admit) enum Next {
    /// The execution has taken over a consent that its run already had, and must be judged again.
    Consent(StoredExecution),
    Wait(StoredExecution),
}

/// Fails with [`DomainError::Superseded`] if the execution has to be read and judged again.
pub(in crate::executions::admit) async fn ask(
    services: &Services,
    execution: &StoredExecution,
    mut lacking: Obstacle,
) -> Result<Next> {
    let run = Run::of(services, execution).await?;
    let root = run.root(execution);
    let given = Vec::from_iter(run::given(root, &lacking.policy));
    let helps = |consent: &&Consent| {
        given.iter().any(|given| given.approval == consent.approval && !given.hosts.is_disjoint(&lacking.hosts))
    };
    let helpful = Vec::from_iter(root.consents().iter().filter(helps).copied());
    if !helpful.is_empty() {
        return take_over(services, execution, root, &helpful).await.map(Next::Consent);
    }
    let approval = match services.store.read::<Execution>(next_id(root, &lacking.policy)).await? {
        Some(approval) => Arc::new(approval),
        None => {
            node_keys::require_usable_login(services, execution, &lacking).await?;
            let mut foreseen = Box::pin(foresight::protected_hosts(services, &run, execution, &lacking.policy)).await?;
            foreseen.retain(|name| given.iter().all(|given| !given.hosts.contains(name)));
            lacking.hosts.extend(foreseen);
            let task = execution.parent.map(|_| &execution.doc);
            let approval = prepare(services, root, task, None, lacking).await?;
            if task.is_some() {
                // A run withdraws its open questions when it ends, but only if it has a coverage.
                update(services, root.id, |root, _| Ok(add_coverage(root))).await?;
            }
            let stored = submit(services, vec![approval], Batch::new()).await?.pop();
            stored.ok_or_else(|| DomainError::Superseded("the approval was not stored".to_owned()))?
        }
    };
    if approval.status != Status::Succeeded {
        return Ok(Next::Wait(approval));
    }
    if kinds::protected_hosts(&approval).is_none() {
        return Err(DomainError::Invalid("A node of an older release has dropped the approved hosts.".to_owned()));
    }
    consents::record(services, &approval).await?;
    Err(DomainError::Superseded(format!("{} has just been given", approval.id)))
}

/// Gives the execution an empty coverage. Returns `false` if it already has a coverage.
pub(in crate::executions::admit) fn add_coverage(execution: &mut Execution) -> bool {
    let is_new = execution.coverage.is_none();
    execution.coverage.get_or_insert_default();
    is_new
}

/// Copies consents of the run to a task. From then on, the task asks again if anything that they cover has changed.
async fn take_over(
    services: &Services,
    task: &StoredExecution,
    root: &Execution,
    consents: &[Consent],
) -> Result<StoredExecution> {
    let changed = change_stored(services, task.id, None, Some(task.rev), |task, _| {
        let own = &mut task.coverage.get_or_insert_default().consents;
        let end = own.iter().take_while(|consent| consent.holder == root.id).count();
        own.splice(end..end, consents.iter().copied());
        task.add_approvers(&root.approved_by);
        Ok(true)
    });
    changed.await
}

/// Returns the open approvals of protected hosts for which an execution waits. A run waits for those of all its tasks.
pub async fn awaited(services: &Services, execution: &Execution) -> Result<Vec<(Id, HostProtection)>> {
    let is_run_under_way = execution.parent.is_none() && execution.action_is_workflow && execution.coverage.is_some();
    let open = unfinished::with_status(unfinished::statuses());
    let query = match execution.awaited_approvals.as_slice() {
        _ if execution.status.is_completed() => return Ok(Vec::new()),
        [] if is_run_under_way => kinds::guards(execution.id, open),
        [] => return Ok(Vec::new()),
        awaited => open.and(Condition::IdIn(awaited.to_vec())),
    };
    let found = services.store.find_all::<Execution>(&query).await?;
    let subjects = found.iter().filter_map(|approval| kinds::protected_hosts(approval));
    Ok(subjects.map(|asked| (asked.approval, asked.into())).collect())
}
