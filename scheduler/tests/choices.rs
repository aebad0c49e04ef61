//! Choices of parameters, on each way through admission. The tests play the runner of the action that lists them.

use std::sync::Arc;
use std::time::Duration;

use domain::access::rights::UserRights;
use domain::datastore::{self, KeyValueInput};
use domain::executions::admit::choices::{self, Review};
use domain::executions::{Outcome, Requester, Rerun, RerunOptions, Task, claim, finish, request};
use domain::{Parts, Rbac};
use model::schema::{ChoiceList, ChoiceSource, InvalidChoices, check_parameter_schemas};
use model::{Execution, ExecutionContext, Id, Object, Principal, Scope, Status, Team, Teams, Versioned};
use scheduler::{RulesSettings, ScheduleSettings, run_notifier, run_rules_engine, run_scheduler};
use serde_json::{Value, json};
use store::{Condition, Query, StoreExt};

use crate::clock::TestClock;
use crate::common::{Bench, Role, eventually, holder, object};

const REFUSAL: &str = "The value of parameter \"customer\" is not one of its choices.";

fn refusal(value: &str) -> String {
    format!("{REFUSAL} '{value}' isn't listed.")
}

async fn bench(rbac: Rbac, source: Value) -> (Bench, TestClock) {
    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let bench = bench.with_parts(Parts { clock: Arc::new(clock.clone()), rbac, ..bench.parts() });
    bench.add_action("p.bill", json!({"customer": {"choices": source}})).await;
    (bench, clock)
}

async fn set_key(bench: &Bench, name: &str, value: &str) {
    let input = KeyValueInput { value: value.to_owned(), ..KeyValueInput::default() };
    datastore::set(&bench.services, Scope::System, "", name, input).await.unwrap();
}

async fn call(bench: &Bench, customer: Value) -> Result<Arc<Versioned<Execution>>, String> {
    let call = Bench::asking("p.bill", json!({ "customer": customer }));
    request(&bench.services, call).await.map_err(|error| error.to_string())
}

async fn task(bench: &Bench, parent: &Execution, customer: &str) -> Result<Arc<Versioned<Execution>>, String> {
    let mut task =
        Task::new(parent, Id::fresh(bench.services.now()), "p.bill", object(json!({ "customer": customer })));
    task.context.parent.set(parent.context.clone());
    request(&bench.services, task).await.map_err(|error| error.to_string())
}

async fn open_listing(bench: &Bench) -> Versioned<Execution> {
    let open = Query::eq("action", "p.noop").and(Condition::Eq("status", Status::Requested.into()));
    eventually("the source starts", || async { bench.store.find_first(&open).await.unwrap() }).await
}

async fn end_listing(bench: &Bench, status: Status, result: Value) {
    let (holder, info) = holder(1);
    let claimed = claim(&bench.services, &open_listing(bench).await, holder, info).await.unwrap();
    finish(&bench.services, &claimed, Outcome { status, result: result.into(), context: Object::new() }).await.unwrap();
}

async fn error_of(bench: &Bench, id: Id) -> String {
    let failed = bench.becomes(id, Status::Failed).await;
    let result =
        domain::executions::show::view::shown_result(&bench.services, &failed, false).await.unwrap().into_value();
    result["error"].as_str().unwrap().to_owned()
}

#[test]
fn definitions_and_lists_are_checked() {
    let is_valid = |schema: Value| check_parameter_schemas(&object(json!({ "a": schema }))).is_ok();
    assert!(is_valid(json!({"title": "Day", "format": "date", "choices": {"key": "days"}})));
    assert!(is_valid(json!({"properties": {"b": {"format": "ipv4", "choices": [1, 2]}}})));
    for choices in [json!({}), json!([1]), json!({"key": "a", "action": "b.c"}), json!({"url": "a"})] {
        assert!(!is_valid(json!({ "choices": choices })), "{choices}");
    }
    let list = ChoiceList::parse(&json!("1\n\n 2\n1\n")).unwrap();
    assert_eq!(json!(list.typed_for(&json!({"type": "integer"}))), json!([{"value": 1}, {"value": 2}]));
    assert!(list.permits(&json!([2.0, "1"])) && !list.permits(&json!([[1]])));
    for (data, error) in [
        (json!("{\"items\": []}"), InvalidChoices::NoList),
        (json!("[1,]"), InvalidChoices::Syntax("trailing comma at line 1 column 4".to_owned())),
        (json!("# customers\n[\n\"a\"\n]"), InvalidChoices::TextBeforeJson(2)),
        (json!("Warning\r\n\r\n[1, 2]"), InvalidChoices::TextBeforeJson(3)),
        (json!("a\0\n\0"), InvalidChoices::Encoding),
        (json!({"choices": [1, {"id": 2}]}), InvalidChoices::Entry(1)),
        (json!(Vec::from_iter(0..=10_000)), InvalidChoices::TooLarge),
    ] {
        assert_eq!(ChoiceList::parse(&data).unwrap_err(), error);
    }
}

#[test]
fn listed_values_are_offered_and_permitted() {
    for (source, kind, expected) in [
        ("\u{feff}a\r\n\u{feff}b\rc", "string", json!(["a", "b", "c"])),
        ("\u{feff}[\"a\"]", "string", json!(["a"])),
        ("#ops\n[::1]:80\n{{ a }}", "string", json!(["#ops", "[::1]:80", "{{ a }}"])),
        (r#"{"choices": [3.1, 3.10, {"value": 4.0}]}"#, "string", json!(["3.1", "3.10", "4.0"])),
        ("[123456789012345678901234]", "string", json!(["123456789012345678901234"])),
        ("1.50\n2.0", "number", json!([1.5, 2.0])),
        ("08\n1234567890123456789", "integer", json!([8, 1_234_567_890_123_456_789_i64])),
        ("True", "boolean", json!([true])),
    ] {
        let list = ChoiceList::parse(&json!(source)).unwrap();
        let offered = Value::from_iter(list.typed_for(&json!({ "type": kind })).into_iter().map(|one| one.value));
        assert_eq!(offered, expected);
        assert!(list.permits(&offered), "{source}");
        assert!(!list.permits(&json!("8")) && !list.permits(&json!(1_234_567_890_123_456_788_i64)), "{source}");
    }
}

#[tokio::test]
async fn refusal_names_no_secret() {
    let (bench, _) = bench(Rbac::Off, json!({"key": "customers"})).await;
    set_key(&bench, "customers", "a").await;
    let (choices, secret) = (json!({"key": "customers"}), json!({"type": "string", "secret": true}));
    bench.add_action("p.own", json!({"customer": {"type": "string", "secret": true, "choices": choices}})).await;
    bench.add_action("p.copy", json!({"token": secret, "customer": {"choices": choices}})).await;
    for (action, given) in
        [("p.own", json!({"customer": "A"})), ("p.copy", json!({"token": "correct-horse", "customer": "{{ token }}"}))]
    {
        assert_eq!(request(&bench.services, Bench::asking(action, given)).await.unwrap_err().to_string(), REFUSAL);
    }
}

#[tokio::test]
async fn a_key_limits_calls_tasks_and_reruns() {
    let (bench, _) = bench(Rbac::Off, json!({"key": "customers"})).await;
    assert!(call(&bench, json!("a")).await.unwrap_err().ends_with("key \"customers\" doesn't exist."));
    call(&bench, Value::Null).await.unwrap();
    set_key(&bench, "customers", r#"[{"value": "a", "label": "Acme"}, "b"]"#).await;
    let original = call(&bench, json!(["a", "b"])).await.unwrap();
    assert_eq!(call(&bench, json!("acme ")).await.unwrap_err(), refusal("acme ") + " Did you mean 'a'?");
    assert!(call(&bench, json!("Acme")).await.unwrap_err().starts_with(REFUSAL));
    for wrong in [json!(["a", "c"]), json!("{{ 'c' }}")] {
        assert_eq!(call(&bench, wrong).await.unwrap_err(), refusal("c"));
    }
    assert_eq!(task(&bench, &original, "c").await.unwrap_err(), refusal("c"));
    let options = RerunOptions { parameters: object(json!({"customer": "c"})), ..RerunOptions::default() };
    let context = ExecutionContext::of_user("ana");
    let rerun = Rerun { original: &original, requester: Requester::Administrator, context, options };
    assert_eq!(request(&bench.services, rerun).await.unwrap_err().to_string(), refusal("c"));
}

#[tokio::test]
async fn a_cached_list_accepts_but_only_a_new_one_rejects() {
    let (bench, clock) = bench(Rbac::Off, json!({"action": "p.noop"})).await;
    let with_list = async |customer: &str, status, list: Value| {
        clock.advance(Duration::from_secs(1));
        tokio::join!(Box::pin(call(&bench, json!(customer))), Box::pin(end_listing(&bench, status, list))).0
    };
    assert_eq!(with_list("b", Status::Succeeded, json!(["a"])).await.unwrap_err(), refusal("b"));
    assert!(!with_list("b", Status::Succeeded, json!(["a", "b"])).await.unwrap().awaits_choices);
    clock.advance(Duration::from_secs(29));
    assert!(!call(&bench, json!("a")).await.unwrap().awaits_choices);
    assert_eq!(bench.total::<Execution>().await, 4);
    let error = with_list("a", Status::Failed, json!({"stderr": "hunter2"})).await.unwrap_err();
    assert!(error.contains("ended with status failed") && !error.contains("hunter2"), "{error}");
}

#[tokio::test]
async fn rules_and_retries_wait_in_the_scheduler_for_one_run() {
    let (bench, clock) = bench(Rbac::Off, json!({"action": "p.noop"})).await;
    bench.add_rule(Bench::rule("bill", "t.event", json!({}), "p.bill", json!({"customer": "{{ trigger.c }}"}))).await;
    bench.add_policy("again", "p.bill", "action.retry", json!({"retry_on": "failure", "max_retry_count": 1})).await;
    let _rules = Role::start(|cancel| run_rules_engine(bench.services.clone(), RulesSettings::default(), cancel));
    let mut ids = Vec::new();
    for customer in ["a", "b"] {
        let event = bench.processed(bench.event(json!({ "c": customer })).await.id).await;
        ids.push(bench.executions_of(event.id).await[0].id);
    }
    let (waiting, (holder, info)) = (bench.store.read(ids[1]).await.unwrap().unwrap(), holder(1));
    claim(&bench.services, &waiting, holder, info).await.unwrap_err();

    let _roles = [
        Role::start(|cancel| run_scheduler(bench.services.clone(), ScheduleSettings::default(), cancel)),
        Role::start(|cancel| run_notifier(bench.services.clone(), cancel)),
    ];
    clock.advance(Duration::from_secs(1));
    end_listing(&bench, Status::Succeeded, json!(["a"])).await;
    let retry = eventually("both are checked, and one is retried", || async {
        clock.advance(Duration::from_millis(10));
        let all = bench.store.find_all::<Execution>(&Query::eq("action", "p.bill")).await.unwrap();
        let is_accepted = all.iter().any(|one| one.id == ids[0] && !one.awaits_choices);
        all.into_iter().find(|one| is_accepted && !ids.contains(&one.id))
    })
    .await;
    assert_eq!(bench.read(ids[0]).await.status, Status::Requested);
    assert_eq!(error_of(&bench, ids[1]).await, refusal("b"));
    assert!(retry.awaits_choices);
}

#[tokio::test]
async fn a_source_neither_calls_itself_nor_runs_forever() {
    let (bench, clock) = bench(Rbac::Off, json!({"action": "p.noop"})).await;
    let workflow = bench.request("p.greet", json!({"name": "ana"})).await;
    let waiting = task(&bench, &workflow, "a").await.unwrap();
    clock.advance(Duration::from_secs(1));
    assert!(matches!(choices::review(&bench.services, &waiting).await.unwrap(), Review::RepeatAt(_)));
    let listing = open_listing(&bench).await;
    assert!(task(&bench, &listing, "a").await.unwrap_err().contains("lists choices itself"));
    clock.advance(Duration::from_secs(300));
    choices::review(&bench.services, &waiting).await.unwrap();
    assert!(error_of(&bench, waiting.id).await.contains("didn't end within 300 seconds"));
    bench.becomes(listing.id, Status::Canceled).await;
}

/// The team of pack `p` may run `p.noop` and read the key `own`. Nobody else may do anything.
#[derive(Debug)]
struct OneTeam;

#[async_trait::async_trait]
impl UserRights for OneTeam {
    async fn is_admin(&self, _: Principal<'_>) -> domain::Result<bool> {
        Ok(false)
    }

    async fn can_execute(&self, user: Principal<'_>, action: &str) -> domain::Result<bool> {
        Ok(user == Principal::Team("db") && action == "p.noop")
    }

    async fn can_view_key(&self, user: Principal<'_>, uid: &str) -> domain::Result<bool> {
        Ok(user == Principal::Team("db") && uid.ends_with(":own"))
    }

    async fn teams(&self) -> domain::Result<Arc<Teams>> {
        let team = json!({"id": Id::from_bytes([1; 12]), "name": "db", "packs": ["p"]});
        Ok(Arc::new(Teams::from_iter([serde_json::from_value::<Team>(team).unwrap()])))
    }
}

#[tokio::test]
async fn sources_are_read_as_the_team() {
    let (bench, _) = bench(Rbac::On(Arc::new(OneTeam)), json!({"key": "own"})).await;
    set_key(&bench, "own", "a").await;
    set_key(&bench, "foreign", "b").await;
    let action = bench.services.catalog.action("p.bill").await.unwrap().unwrap();
    let list = |source| Box::pin(choices::list(&bench.services, &action, "customer", source));
    assert_eq!(json!(list(ChoiceSource::Key("own")).await.unwrap()), json!([{"value": "a"}]));
    for source in [ChoiceSource::Key("foreign"), ChoiceSource::Action("p.greet")] {
        assert!(list(source).await.unwrap_err().to_string().ends_with("by the action's team or author."));
    }
    tokio::select! {
        listed = list(ChoiceSource::Action("p.noop")) => panic!("{listed:?}"),
        run = open_listing(&bench) => assert_eq!(run.user(), Some("team:db")),
    }
}

#[tokio::test]
async fn choices_are_listed_again_after_a_wait() {
    let (bench, clock) = bench(Rbac::Off, json!({"action": "p.noop"})).await;
    let services = &bench.services;
    let (listed, ()) =
        tokio::join!(call(&bench, json!("a")), end_listing(&bench, Status::Succeeded, json!(["a", "b"])));
    let (listed, unlisted) = (listed.unwrap(), call(&bench, json!("b")).await.unwrap());
    let start = async |id| {
        let (holder, info) = holder(1);
        claim(services, &bench.store.read::<Execution>(id).await.unwrap().unwrap(), holder, info).await
    };
    clock.advance(Duration::from_secs(3600));
    for execution in [&listed, &unlisted] {
        domain::executions::delay(services, execution, services.now()).await.unwrap();
        start(execution.id).await.unwrap_err();
    }
    clock.advance(Duration::from_secs(1));
    choices::review(services, &bench.read(listed.id).await).await.unwrap();
    end_listing(&bench, Status::Succeeded, json!(["a"])).await;
    for execution in [&listed, &unlisted] {
        choices::review(services, &bench.read(execution.id).await).await.unwrap();
    }
    assert!(error_of(&bench, unlisted.id).await.contains(REFUSAL));
    // A long queue doesn't make it list them once more.
    clock.advance(Duration::from_secs(3600));
    assert_eq!(start(listed.id).await.unwrap().status, Status::Running);
}
