//! Recovery of the executions of workflows.

use super::*;

/// Workflow engine that reports one workflow as begun, or is unavailable.
#[derive(Debug, Default)]
pub struct Begun {
    workflow: Option<model::Id>,
    is_away: bool,
    /// Statuses of child executions that workflows were told.
    told: Mutex<Vec<Status>>,
    /// Number of reconciliations. The first one is a repair that takes ten seconds.
    reconciled: AtomicU32,
}

#[async_trait::async_trait]
impl domain::executions::run::workflows::WorkflowService for Begun {
    async fn on_child_completed(&self, execution: &Versioned<model::Execution>) -> Result<(), domain::DomainError> {
        self.told.lock().push(execution.status);
        Ok(())
    }

    async fn on_control_request(&self, _: &model::Versioned<model::Execution>) -> Result<(), domain::DomainError> {
        Ok(())
    }

    async fn has_begun(&self, execution: model::Id) -> Result<bool, domain::DomainError> {
        if self.is_away {
            std::future::pending::<()>().await;
        }
        Ok(self.workflow == Some(execution))
    }

    async fn reconcile(&self, _: Id) -> Result<bool, domain::DomainError> {
        let is_repair = self.reconciled.fetch_add(1, Ordering::SeqCst) == 0;
        if is_repair {
            tokio::time::pause();
            tokio::time::advance(Duration::from_secs(10)).await;
            tokio::time::resume();
        }
        Ok(is_repair)
    }

    async fn delete_state(&self, _: &model::Execution) -> Result<bool, domain::DomainError> {
        Ok(false)
    }

    async fn inspect(&self, _: &str) -> Result<Vec<api::workflows::WorkflowFault>, domain::DomainError> {
        Ok(Vec::new())
    }

    async fn past_values(
        &self,
        _: &model::Execution,
        _: Option<&str>,
        _: Vec<String>,
        _: bool,
    ) -> Result<Option<domain::executions::run::workflows::PastValues>, domain::DomainError> {
        Ok(None)
    }

    async fn view(&self, _: model::Id) -> Result<Option<api::workflows::WorkflowView>, domain::DomainError> {
        Ok(None)
    }
}

/// Returns the execution of a workflow that was claimed `attempt` times.
pub async fn beginning(bench: &Bench, session: u64, attempt: u32) -> Arc<Versioned<model::Execution>> {
    let claimed = running(bench, session).await;
    let change = |execution: &mut model::Execution, _| {
        execution.action_is_workflow = true;
        execution.attempt = attempt;
        Ok(true)
    };
    update(&bench.services, claimed.id, change).await.unwrap()
}

#[tokio::test]
async fn slow_repair_of_a_workflow_does_not_postpone_the_next_round() {
    let bench = Bench::new().await;
    let mut workflow = beginning(&bench, 1, 1).await.doc.clone();
    // No update may change the runner.
    bench.store.remove::<model::Execution>(workflow.id).await.unwrap();
    workflow.runner_type = "orquesta".to_owned();
    bench.store.insert_fixture(&workflow).await.unwrap();
    let engine = Arc::new(Begun { workflow: Some(workflow.id), ..Begun::default() });
    let bench = bench.with_workflows(engine.clone());
    let role = backup(&bench, session("n1", 1), &live(&[("n1", 1)]));
    let has_had = async |rounds| (engine.reconciled.load(Ordering::SeqCst) >= rounds).then_some(());
    eventually("the workflow is repaired", || has_had(1)).await;
    fast_forward(eventually("another round follows", || has_had(2))).await;
    role.stop().await;
}

/// The node dies after a workflow has begun, but before its execution was handed over. The workflow continues.
#[tokio::test]
async fn a_workflow_that_has_begun_is_not_abandoned() {
    let bench = Bench::new().await;
    // This holds however often it was claimed.
    let (begun, not_yet) = (beginning(&bench, 1, 100).await, beginning(&bench, 1, 1).await);
    let bench = bench.with_workflows(Arc::new(Begun { workflow: Some(begun.id), ..Begun::default() }));
    let role = backup(&bench, session("n1", 2), &live(&[("n1", 2)]));
    for id in [begun.id, not_yet.id] {
        eventually("nobody holds it", || async { bench.read(id).await.claim.is_none().then_some(()) }).await;
    }
    // Another runner starts the workflow that hasn't begun.
    let (holder, info) = common::holder(2);
    let free = bench.services.store.read::<model::Execution>(not_yet.id).await.unwrap().unwrap();
    let again = domain::executions::claim(&bench.services, &free, holder, info).await.unwrap();
    assert_eq!((again.status, again.attempt), (Status::Running, 2));
    let left = bench.services.store.read::<model::Execution>(begun.id).await.unwrap().unwrap();
    assert_eq!(left.status, Status::Running);
    // The engine completes it.
    let outcome = Outcome { status: Status::Succeeded, result: json!(1).into(), context: model::Object::new() };
    assert!(finish(&bench.services, &left, outcome).await.is_ok());
    role.stop().await;
}

/// Attempts whose runners died count against a workflow; those that were given back because the state was unavailable
/// don't.
#[tokio::test]
async fn only_lost_runners_count_against_a_workflow() {
    let bench = Bench::new().await;
    let (deadly, given_back) = (beginning(&bench, 1, 5).await, beginning(&bench, 2, 5).await);
    invalidate_claim(&bench.services, &given_back).await.unwrap();
    invalidate_claim(&bench.services, &given_back).await.unwrap();
    // It was given back before, but this time its runner's node died.
    let often = beginning(&bench, 1, 9).await;
    let before = |execution: &mut model::Execution, _| {
        execution.given_back = 7;
        Ok(true)
    };
    update(&bench.services, often.id, before).await.unwrap();
    let bench = bench.with_workflows(Arc::new(Begun::default()));
    let role = backup(&bench, session("n1", 2), &live(&[("n1", 2)]));
    bench.becomes(deadly.id, Status::Abandoned).await;
    for id in [given_back.id, often.id] {
        eventually("nobody holds it", || async { bench.read(id).await.claim.is_none().then_some(()) }).await;
        assert_eq!(bench.read(id).await.status, Status::Running, "another runner may begin it");
    }
    role.stop().await;
}

#[tokio::test]
async fn workflows_that_cannot_be_asked_hold_up_nothing_else() {
    let bench = Bench::new().await;
    let workflow = beginning(&bench, 1, 1).await;
    let (lost, canceling) = (running(&bench, 1).await, running(&bench, 1).await);
    cancel(&bench.services, canceling.id, "ana").await.unwrap();
    let bench = bench.with_workflows(Arc::new(Begun { is_away: true, ..Begun::default() }));
    let role = backup(&bench, session("n1", 2), &live(&[("n1", 2)]));
    bench.becomes(lost.id, Status::Abandoned).await;
    bench.becomes(canceling.id, Status::Canceled).await;
    // Later sweeps leave it alone, too.
    let later = running(&bench, 1).await;
    fast_forward(bench.becomes(later.id, Status::Abandoned)).await;
    assert_eq!(bench.read(workflow.id).await, workflow.doc, "it waits");
    role.stop().await;
}

/// A workflow that has not begun has no child executions to wait for.
#[tokio::test]
async fn a_workflow_that_has_not_begun_pauses_and_goes_on_at_once() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let workflow = beginning(&bench, 1, 1).await;
    let shows = async |status: Status| {
        let step = |execution: &mut model::Execution, now| Ok(execution.transition_to(status, now).is_ok());
        update(&bench.services, workflow.id, step).await.unwrap()
    };
    let above = |execution: &mut model::Execution, _| {
        execution.workflow_execution = Some(execution.id);
        Ok(true)
    };
    update(&bench.services, workflow.id, above).await.unwrap();
    shows(Status::Pausing).await;
    let engine = Arc::new(Begun::default());
    let bench = bench.with_workflows(engine.clone());
    let role = backup(&bench, session("n1", 2), &live(&[("n1", 2)]));
    assert_eq!(bench.becomes(workflow.id, Status::Paused).await.claim, None);
    assert_eq!(*engine.told.lock(), [Status::Paused], "the workflow above it knows");
    shows(Status::Resuming).await;
    bench.becomes(workflow.id, Status::Running).await;
    let (holder, info) = holder(2);
    let free = bench.services.store.read::<model::Execution>(workflow.id).await.unwrap().unwrap();
    assert_eq!(claim(&bench.services, &free, holder, info).await.unwrap().attempt, 2);
    role.stop().await;
}

impl domain::executions::admit::rerun_planner::RerunPlanner for Begun {}
