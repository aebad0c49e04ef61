//! The steps of an execution on a real store.

use std::sync::Arc;
use std::time::Duration;

use crate::common;
use crate::common::Bench;
use bus::{Change, Event, SubscriptionItem, Topic};
use domain::executions::show::view::{self, ViewOptions};
use domain::executions::wait::permits::{AdmitOutcome, Limit, admit, assign_free_slots};
use domain::executions::{
    ControlOutcome, Outcome, Requester, Rerun, RerunOptions, add_mistral_workflow, claim, claim_and_finish,
    detach_from_runner, finish, request,
};
use domain::{DomainError, Settings};
use model::{Action, Claim, Execution, GrantedPermit, Id, Object, RunnerInfo, RunnerType, Status, Versioned};
use serde_json::{Value, json};
use store::{Query, StoreExt};
use test_services::cancel;

fn holder(session: u64) -> (Claim, RunnerInfo) {
    (Claim { node: "n1".to_owned(), session }, RunnerInfo { hostname: "h".to_owned(), pid: 1 })
}

async fn claimed(bench: &Bench, execution: &Versioned<Execution>) -> Arc<Versioned<Execution>> {
    let (who, info) = holder(1);
    claim(&bench.services, execution, who, info).await.unwrap()
}

fn success(result: Value) -> Outcome {
    Outcome { status: Status::Succeeded, result: result.into(), context: Object::new() }
}

fn statuses(execution: &Execution) -> Vec<Status> {
    execution.log.iter().map(|entry| entry.status).collect()
}

#[tokio::test]
async fn a_plain_execution_takes_three_writes_and_logs_every_status() {
    let bench = Bench::new().await;
    let requested = bench.requested().await;
    let running = claimed(&bench, &requested).await;
    let done = finish(&bench.services, &running, success(json!({"x": 1}))).await.unwrap();
    assert_eq!(done.rev, 3);
    assert_eq!(statuses(&done), [Status::Requested, Status::Scheduled, Status::Running, Status::Succeeded]);
    assert_eq!((done.attempt, done.result_size, done.postrun_pending), (1, 7, false));
    assert_eq!(bench.reread(done.id).await, *done);
}

#[tokio::test]
async fn a_claim_is_stored_with_its_outcome_once() {
    let bench = Bench::new().await;
    let requested = bench.requested().await;
    let store = async || {
        let (who, info) = holder(1);
        claim_and_finish(&bench.services, &requested, who, info, (Status::Succeeded, json!({"x": 1}))).await
    };
    let done = store().await.unwrap();
    assert_eq!((done.rev, done.attempt, done.result_size, done.postrun_pending), (2, 1, 7, false));
    assert_eq!(statuses(&done), [Status::Requested, Status::Scheduled, Status::Running, Status::Succeeded]);
    let refused = store().await.unwrap_err();
    assert!(matches!(refused, DomainError::Superseded(_)), "{refused}");
    assert_eq!(bench.reread(done.id).await, *done);
}

/// Clients of the event stream wait for the status `running`.
#[tokio::test]
async fn a_claim_that_is_stored_with_its_outcome_is_published_as_two_changes() {
    let bench = Bench::new().await;
    let requested = bench.requested().await;
    let mut events = bench.services.bus.subscribe(&[Topic::Execution]);
    let (who, info) = holder(1);
    let outcome = (Status::Succeeded, json!({"x": 1}));
    let done = claim_and_finish(&bench.services, &requested, who, info, outcome).await.unwrap();
    let mut next = async || {
        let received = tokio::time::timeout(Duration::from_secs(10), events.next()).await.unwrap();
        let Some(SubscriptionItem::Event(event)) = &received else { panic!("{received:?}") };
        let Event::Execution(Change::Update, execution) = &**event else { panic!("{event:?}") };
        execution.clone()
    };
    let running = next().await;
    assert_eq!(statuses(&running), [Status::Requested, Status::Scheduled, Status::Running]);
    assert_eq!((running.status, running.end_timestamp, &running.result), (Status::Running, None, &None));
    assert_eq!(running.runner_info, done.runner_info);
    assert_eq!(next().await, done);
}

/// A workflow may complete before its runner has released the claim: a caller that ends it then has to retry with the
/// new revision.
#[tokio::test]
async fn a_workflow_that_its_runner_let_go_of_ends_as_it_is_now() {
    let bench = Bench::new().await;
    let mut requested = Versioned::clone(&*bench.requested().await);
    requested.doc.action_is_workflow = true;
    let requested = bench.services.store.update(requested).await.unwrap();
    let seen_by_engine = claimed(&bench, &requested).await;
    let free = detach_from_runner(&bench.services, &seen_by_engine).await.unwrap();
    assert_eq!(free.claim, None);
    let refused = finish(&bench.services, &seen_by_engine, success(json!({}))).await.unwrap_err();
    assert!(matches!(refused, DomainError::Superseded(_)), "{refused}");
    let done = finish(&bench.services, &free, success(json!({}))).await.unwrap();
    assert_eq!(done.status, Status::Succeeded);
}

/// A workflow that waited for long has two jobs in the queue. The second one is delivered when it already runs.
#[tokio::test]
async fn a_workflow_that_runs_is_not_begun_again() {
    let bench = Bench::new().await;
    let mut requested = Versioned::clone(&*bench.requested().await);
    requested.doc.action_is_workflow = true;
    let requested = bench.services.store.update(requested).await.unwrap();
    let begun = detach_from_runner(&bench.services, &*claimed(&bench, &requested).await).await.unwrap();
    for known in [&requested, &*begun] {
        let (who, info) = holder(1);
        let refused = claim(&bench.services, known, who, info).await;
        assert!(matches!(refused, Err(DomainError::Superseded(_))), "{refused:?}");
    }
    assert_eq!(bench.reread(begun.id).await, *begun);
}

/// The context of a retry is a copy.
#[tokio::test]
async fn a_retried_mistral_workflow_has_its_own_id() {
    let bench = Bench::new().await;
    let mut execution = bench.requested().await.doc.clone();
    execution.context.extend(common::object(json!({"mistral": {"workflow_execution_id": "above", "task_name": "t"}})));
    let [first, retry] = [b"first", b"retry"].map(|name| Id::of_content(name));
    for workflow in [first, retry] {
        add_mistral_workflow(&mut execution, workflow);
        let link = &execution.context.to_object()["mistral"];
        assert_eq!(link["execution_id"], json!(workflow));
        assert_eq!(link["parent"], json!({"workflow_execution_id": "above"}));
    }
}

/// The store decides who has a slot, even if the coordinator has granted it to two executions.
#[tokio::test]
async fn slot_admits_one_execution() {
    let bench = Bench::new().await;
    let (first, second) = (bench.requested().await, bench.requested().await);
    let granted = [GrantedPermit { key: "k".to_owned(), slot: 0, token: 1 }];
    let admitted = admit(&bench.services, first.id, None, &granted).await.unwrap();
    assert!(matches!(admitted, AdmitOutcome::Admitted(_)), "{admitted:?}");
    let refused = admit(&bench.services, second.id, Some(&second), &granted).await.unwrap();
    assert!(matches!(refused, AdmitOutcome::SlotTaken), "{refused:?}");
    assert!(bench.reread(second.id).await.permits.is_empty());
    // One that already runs gets another slot.
    claimed(&bench, &second).await;
    let limit = Limit { key: "k".to_owned(), threshold: 1, cancel: false };
    assign_free_slots(&bench.services, second.id, &[limit]).await.unwrap();
    assert_eq!(bench.reread(second.id).await.permits[0].slot, 1);
}

#[tokio::test]
async fn bad_requests_are_refused_with_stackstorms_texts() {
    let bench = Bench::new().await;
    for (action, parameters, text) in [
        ("p.nope", json!({}), "Action \"p.nope\" cannot be found."),
        ("p.greet", json!({}), "'name' is a required property"),
        ("p.greet", json!({"name": "a", "zz": 1}), "Additional properties are not allowed ('zz' was unexpected)"),
        ("p.greet", json!({"name": "a", "fixed": "x"}), "Override of immutable parameter(s) ['fixed'] is unsupported."),
    ] {
        let refused = request(&bench.services, Bench::asking(action, parameters)).await.unwrap_err();
        assert_eq!(refused.to_string(), text);
        assert_eq!(matches!(refused, DomainError::InvalidField { .. }), action != "p.nope");
    }
}

#[tokio::test]
async fn repeating_a_derived_request_makes_nothing_new() {
    let bench = Bench::new().await;
    let id = Id::fresh(bench.services.now());
    let mut asking = Bench::asking("p.noop", json!({}));
    asking.id = Some(id);
    let first = request(&bench.services, asking.clone()).await.unwrap();
    let running = claimed(&bench, &first).await;
    let again = request(&bench.services, asking).await.unwrap();
    assert_eq!(*again, *running);
}

#[tokio::test]
async fn only_one_of_many_claims_wins() {
    let bench = Bench::new().await;
    let requested = bench.requested().await;
    let mut claims = tokio::task::JoinSet::new();
    for session in 0..20 {
        let (services, requested) = (bench.services.clone(), requested.clone());
        claims.spawn(async move {
            let (who, info) = holder(session);
            claim(&services, &requested, who, info).await
        });
    }
    let outcomes = claims.join_all().await;
    assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 1);
    for outcome in outcomes {
        assert!(matches!(outcome, Ok(_) | Err(DomainError::Superseded(_))));
    }
}

#[tokio::test]
async fn a_result_after_the_end_or_of_another_holder_is_refused() {
    let bench = Bench::new().await;
    let running = claimed(&bench, &*bench.requested().await).await;
    let mut stranger = (*running).clone();
    stranger.doc.claim = Some(holder(2).0);
    stranger.rev = 1;
    let refused = finish(&bench.services, &stranger, success(json!({"who": "stranger"}))).await;
    assert!(matches!(refused, Err(DomainError::Superseded(_))));
    finish(&bench.services, &running, success(json!({"who": "first"}))).await.unwrap();
    let refused = finish(&bench.services, &running, success(json!({"who": "second"}))).await;
    assert!(matches!(refused, Err(DomainError::Superseded(_))));
    let stored = bench.reread(running.id).await;
    let shown = view::result(&bench.services, &stored).await.unwrap();
    assert_eq!(shown, json!({"who": "first"}));
}

#[tokio::test]
async fn cancel_before_during_and_after() {
    let bench = Bench::new().await;
    let waiting = bench.requested().await;
    let ControlOutcome::Accepted(canceled) = cancel(&bench.services, waiting.id, "ana").await.unwrap() else {
        panic!("not accepted")
    };
    assert_eq!(canceled.status, Status::Canceled);
    let (who, info) = holder(1);
    assert!(matches!(claim(&bench.services, &waiting, who, info).await, Err(DomainError::Superseded(_))));
    assert!(matches!(cancel(&bench.services, waiting.id, "ana").await.unwrap(), ControlOutcome::AlreadyCanceled(_)));

    let running = claimed(&bench, &*bench.requested().await).await;
    let ControlOutcome::Accepted(canceling) = cancel(&bench.services, running.id, "ana").await.unwrap() else {
        panic!("not accepted")
    };
    assert_eq!(canceling.status, Status::Canceling);
    // The runner doesn't know of the cancellation yet and reports a result, which is ignored.
    let done = finish(&bench.services, &running, success(json!({"late": true}))).await.unwrap();
    assert_eq!(done.status, Status::Canceled);
    let shown = view::result(&bench.services, &done).await.unwrap();
    assert_eq!(shown, json!({"message": "Action canceled by user.", "user": "ana"}));
    assert_eq!(done.context.to_object()["cancelled_by"], "ana");

    let done = finish(&bench.services, &*claimed(&bench, &*bench.requested().await).await, success(json!({}))).await;
    let refused = cancel(&bench.services, done.unwrap().id, "ana").await.unwrap();
    assert!(matches!(refused, ControlOutcome::Refused(_)));
}

#[tokio::test]
async fn large_results_lie_in_blobs_and_huge_ones_fail() {
    let settings = Settings { inline_result_limit: 100, max_result_size: 1000, ..Settings::default() };
    let bench = Bench::with(settings).await;
    let big = json!({"text": "é".repeat(200)});
    let running = claimed(&bench, &*bench.requested().await).await;
    let done = finish(&bench.services, &running, success(big.clone())).await.unwrap();
    assert_eq!(view::result(&bench.services, &done).await.unwrap(), big);
    let listed = view::execution(&bench.services, &done, ViewOptions::default()).await.unwrap();
    assert!(listed.result.is_none());
    let single = ViewOptions { with_blobs: true, ..ViewOptions::default() };
    assert_eq!(view::execution(&bench.services, &done, single).await.unwrap().result, Some(big.into()));

    let running = claimed(&bench, &*bench.requested().await).await;
    let done = finish(&bench.services, &running, success(json!("x".repeat(2000)))).await.unwrap();
    assert_eq!(done.status, Status::Failed);
    let shown = view::result(&bench.services, &done).await.unwrap();
    assert!(shown["error"].as_str().unwrap().contains("max_result_size = 1000"), "{shown}");
}

#[tokio::test]
async fn secrets_are_masked_unless_asked_for() {
    let bench = Bench::new().await;
    let asking = Bench::asking("p.greet", json!({"name": "a", "password": "hunter2"}));
    let execution = request(&bench.services, asking).await.unwrap();
    let shown = model::resource::to_object(
        &view::execution(&bench.services, &execution, ViewOptions::default()).await.unwrap().into_fields(),
    );
    assert_eq!(shown["parameters"], json!({"name": "a", "password": "********"}));
    assert_eq!(shown["liveaction"]["parameters"]["password"], "********");
    assert!(!Value::Object(shown).to_string().contains("hunter2"));
    let clear = ViewOptions { show_secrets: true, ..ViewOptions::default() };
    let shown =
        model::resource::to_object(&view::execution(&bench.services, &execution, clear).await.unwrap().into_fields());
    assert_eq!(shown["parameters"]["password"], "hunter2");
    let live = view::liveaction(&bench.services, &execution).await.unwrap();
    assert!(!json!(live).to_string().contains("hunter2"));
}

#[tokio::test]
async fn templates_that_fail_store_a_failed_execution_and_answer() {
    let bench = Bench::new().await;
    let asking = Bench::asking("p.greet", json!({"name": "{{ nope }}"}));
    let refused = request(&bench.services, asking).await.unwrap_err();
    assert_eq!(refused, DomainError::Invalid("Dependency unsatisfied in variable \"nope\"".to_owned()));
    let query = store::Query::eq("status", Status::Failed);
    let stored = store::StoreExt::find_all::<Execution>(bench.services.store.as_ref(), &query).await.unwrap();
    assert_eq!(stored.len(), 1);
    assert_eq!(statuses(&stored[0]), [Status::Requested, Status::Failed]);
}

#[tokio::test]
async fn a_rerun_takes_the_originals_parameters_and_says_so() {
    let bench = Bench::new().await;
    let asking = Bench::asking("p.greet", json!({"name": "a", "count": 2}));
    let first = request(&bench.services, asking).await.unwrap();
    let overrides = common::object(json!({"count": 3}));
    let context = model::ExecutionContext::of_user("bea");
    let options = RerunOptions { parameters: overrides, ..RerunOptions::default() };
    let again = request(
        &bench.services,
        Rerun { original: &first, requester: Requester::User("bea".to_owned()), context, options },
    )
    .await
    .unwrap();
    assert_eq!(json!(again.parameters), json!({"name": "a", "count": 3}));
    assert_eq!(again.context.to_object()["re-run"]["ref"], json!(first.id));
    assert_eq!(again.context.to_object()["user"], "bea");
}

#[tokio::test]
async fn secret_outputs_are_masked_in_every_shape() {
    let bench = Bench::new().await;
    let store = &bench.services.store;
    let runner = store.find_first::<RunnerType>(&Query::eq("name", "noop")).await.unwrap().unwrap();
    let doc = RunnerType { output_key: Some("result".to_owned()), ..runner.doc.clone() };
    store.update(Versioned { rev: runner.rev, doc }).await.unwrap();
    let action = store.find_first::<Action>(&Query::eq("ref", "p.noop")).await.unwrap().unwrap();
    let output_schema = common::object(json!({"pin": {"type": "string", "secret": true}, "name": {"type": "string"}}));
    store.update(Versioned { rev: action.rev, doc: Action { output_schema, ..action.doc.clone() } }).await.unwrap();
    let running = claimed(&bench, &*bench.requested().await).await;
    let done =
        finish(&bench.services, &running, success(json!({"result": {"pin": "1234", "name": "a"}}))).await.unwrap();
    let execution = view::execution(&bench.services, &done, ViewOptions::default()).await.unwrap();
    let result = execution.result.unwrap().into_value();
    assert_eq!(result["result"], json!({"pin": "********", "name": "a"}));
    let live = view::liveaction(&bench.services, &done).await.unwrap();
    let shown: Value = serde_json::from_str(&live.result).unwrap();
    assert_eq!(shown, result);
}
