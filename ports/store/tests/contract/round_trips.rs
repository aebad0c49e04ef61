//! Documents that were accepted read back as they were written, and unreadable ones hide no others.

use std::time::Duration;

use futures::future::BoxFuture;
use model::resource::stored_json::{MAX_RESULT_DEPTH, is_deeper};
use model::{Execution, Resource, ResourceVisitor, ResultValue, visit_resources};
use serde_json::{Value, json};

use super::random::Random;
use super::*;
use crate::{Order, StoreError, StoreExt};

const CASES: u64 = 24;

/// Returns the fields of a document of any collection. Each type takes those that it has, and gets `value` wherever it
/// takes JSON.
fn fields(collection: &str, number: u64, value: &Value, random: &mut Random) -> Value {
    let time = Timestamp::default().saturating_add(Duration::from_secs(u64::MAX >> random.below(64)));
    let mut fields = json!({
        "action_is_workflow": false, "enabled": true, "log": [], "remaining": [], "failures": [], "roles": [], "lines": [],
        "dependencies": [], "scope": "st2kv.user", "output_type": "stdout", "event": "read", "outcome": "failed",
        "change": "pause", "state": "idle", "rule": {"ref": "a.b", "id": id(1), "uid": "u"},
    });
    let mut set = |names: &str, make: &mut dyn FnMut() -> Value| {
        names.split_whitespace().for_each(|name| fields[name] = make());
    };
    set(
        "id liveaction_id action_snapshot runner_snapshot content execution execution_id trigger_instance_id",
        &mut || json!(id(number)),
    );
    set(
        "uid ref pack name description runner_module runner_type action action_ref runner_ref method route resource_type \
         user channel last_message token key_hash fingerprint node hostname version author source resource_ref \
         policy_type artifact_uri entry_point key role group trigger type value data title public_key encrypted",
        &mut || format!("{}{number}", random.text()).into(),
    );
    set(
        "timestamp created_at expiry at held_until expires_at reported_at installed_at active_since replaced_at since \
         enforced_at occurrence_time start_timestamp expire_timestamp uploaded_at dropped_at",
        &mut || json!(time),
    );
    set(
        "count total changed failed last_step pid running slots size slot epoch restarts seq issued_before ttl_ms",
        &mut || json!(number),
    );
    set(
        "parameters runner_parameters output_schema extra context payload nicknames metadata system attributes values \
         criteria payload_schema trace_context notify body",
        &mut || json!({"a": value}),
    );
    let invocation = json!({"ref": "a.b", "parameters": {"a": value}});
    let own = match collection {
        name if name == model::Rule::COLLECTION.name => json!({"type": invocation, "action": invocation}),
        name if name == model::RuleKey::COLLECTION.name => {
            json!({"digest": id(number), "source": id(1), "state": {}, "check_at": time})
        }
        name if name == model::RuleMute::COLLECTION.name => json!({"rule": "a.b", "reason": "r", "until": time}),
        name if name == model::RuleBreaker::COLLECTION.name => json!({"buckets": [[time, 1]]}),
        name if name == model::ScheduleRecord::COLLECTION.name => {
            json!({"ticks": [{"at": time, "outcome": "missed"}], "changed_at": time, "check_at": time})
        }
        name if name == model::AuditEntry::COLLECTION.name => json!({"status": 200}),
        name if name == model::WebhookSettings::COLLECTION.name => {
            json!({"url": fields["name"], "sender": "github", "secret_keys": [fields["key"]]})
        }
        name if name == model::Route::COLLECTION.name => json!({"chat": {"channel": fields["name"]}}),
        name if name == model::route::incident::Incident::COLLECTION.name => {
            json!({"counted_since": time, "rule": id(1)})
        }
        name if name == model::OutboxMessage::COLLECTION.name => {
            let notification = json!({"kind": "failed", "subject": fields["name"], "text": fields["data"]});
            json!({"route": {"id": id(1), "reference": "a.b", "lane": "chat", "notification": notification}})
        }
        name if name == model::WebhookRejections::COLLECTION.name => json!({"latest": []}),
        name if name == model::execution::wait::KeptSignal::COLLECTION.name => {
            json!({"address": id(1), "senders": [], "signal": {"data": value, "sent_at": time}})
        }
        name if name == model::FileLink::COLLECTION.name => {
            json!({"file": {"$file": id(1), "name": fields["name"], "size": number}, "kind": "input", "source": id(1)})
        }
        name if name == model::LocalEdit::COLLECTION.name => json!({"version": id(1)}),
        name if name == model::PackRemoval::COLLECTION.name => json!({"awaits_workflows": true}),
        name if name == model::PackOverrides::COLLECTION.name => json!({"values": {"rules": {}}}),
        name if name == model::AppliedManifest::COLLECTION.name => json!({"resources": []}),
        name if name == model::ApplyRun::COLLECTION.name => {
            json!({"status": "queued", "dry_run": false, "node": null, "request": {"a": value}})
        }
        name if name == model::ResourceOrigin::COLLECTION.name => json!({"kind": "rule", "file": fields["name"]}),
        name if name == model::DroppedAction::COLLECTION.name => json!({"action": fields}),
        name if name == model::Pool::COLLECTION.name => json!({"name": format!("p{number}"), "unserved_since": time}),
        name if name == model::Permit::COLLECTION.name => json!({"token": u64::MAX}),
        name if name == model::UnconfirmedWork::COLLECTION.name => {
            json!({"hosts": {}, "locks": [fields["key"]], "check_at": time})
        }
        name if name == model::host::login_test::LoginTestRecord::COLLECTION.name => json!({"login": id(1)}),
        name if name == model::SecondFactorUse::COLLECTION.name => json!({"failures": 1}),
        name if name == model::Role::COLLECTION.name => json!({"system": false}),
        name if name == model::RecoveryAttempt::COLLECTION.name => {
            json!({"process": id(1), "crashes": 1, "started_at": time})
        }
        _ => json!({"status": "pending"}),
    };
    fields.as_object_mut().unwrap().extend(own.as_object().cloned().unwrap());
    fields
}

/// Returns a value of a depth that is mostly small, or close to the limits.
fn value(random: &mut Random) -> Value {
    let depth = [random.below(3), random.below(100), 110 + random.below(30)][random.below(3) as usize];
    random.value(depth)
}

/// Writes a document that contains `value`, and returns it as it is read; `None` if the store rejects it.
async fn write_and_read<T: Resource>(store: &dyn Store, written: &T, value: &Value) -> Option<T> {
    let outcome = store.insert_fixture(written).await;
    let read = store.read::<T>(written.id()).await.unwrap().map(|read| read.doc);
    if outcome.is_err() {
        let is_excessive = is_deeper(value, MAX_RESULT_DEPTH) || value.to_string().contains("RawValue");
        assert!(matches!(outcome, Err(StoreError::TooLarge { .. })) && is_excessive, "{outcome:?}");
        assert!(read.is_none());
        return None;
    }
    // Earlier releases read it too, also inside a message.
    let body = store.get(T::COLLECTION, written.id()).await.unwrap().unwrap().body;
    serde_json::from_str::<Value>(&format!("[[[[{body}]]]]")).unwrap();
    Some(read.unwrap())
}

fn check_collection<'a, T: Resource>(store: &'a dyn Store, random: &'a mut Random) -> BoxFuture<'a, ()> {
    Box::pin(async move {
        let name = T::COLLECTION.name;
        for number in 0..CASES {
            let value = value(random);
            // The parser can't make an object with its reserved member, which templates and YAML can.
            if value.to_string().contains("RawValue") {
                continue;
            }
            let written = serde_json::from_value::<T>(fields(name, number, &value, random));
            // A field that stays text rejects at once what the parser couldn't read later.
            if written.is_err() && serde_json::from_str::<Value>(&format!("[[{value}]]")).is_err() {
                continue;
            }
            let written = written.map_err(|error| format!("{name}: {error}")).unwrap();
            if let Some(read) = write_and_read(store, &written, &value).await {
                assert_eq!((json!(read), read.keys()), (json!(written), written.keys()), "{name}");
            }
        }
    })
}

type Check = for<'a> fn(&'a dyn Store, &'a mut Random) -> BoxFuture<'a, ()>;

#[derive(Default)]
struct Checks(Vec<Check>);

impl ResourceVisitor for Checks {
    fn visit<T: Resource>(&mut self) {
        self.0.push(check_collection::<T>);
    }
}

pub async fn every_resource_reads_back_or_is_rejected(factory: &impl Factory) {
    let (store, mut random) = (factory.open_with_resources("resources").await, Random::seeded("round trips"));
    let mut checks = Checks::default();
    visit_resources(&mut checks);
    for check in checks.0 {
        check(&*store, &mut random).await;
    }
    for number in CASES..10 * CASES {
        let value = value(&mut random);
        let fields = fields(Execution::COLLECTION.name, number, &json!(1), &mut random);
        let result = Some(ResultValue::Inline(value.clone()));
        let written = Execution { result, ..serde_json::from_value(fields).unwrap() };
        assert!(write_and_read(&*store, &written, &value).await.is_none_or(|read| read == written), "{value}");
    }
}

pub async fn unreadable_documents_are_left_out_of_pages(factory: &impl Factory) {
    let store = factory.open_with_resources("unreadable").await;
    let (collection, is_readable) = (Execution::COLLECTION, |number: &u64| [50, 51, 53, 99].contains(number));
    let mut random = Random::seeded("unreadable");
    let mut writes = Batch::new();
    for number in 0..101 {
        let execution: Execution = serde_json::from_value(fields("", number, &json!(1), &mut random)).unwrap();
        let body = if is_readable(&number) { json!(execution).to_string() } else { "{".to_owned() };
        let keys = vec![("start_timestamp", Key::Int(number as i64))];
        writes.writes.push(Write::Insert { collection, id: id(number), body, keys, or_ignore: false });
    }
    store.commit(writes).await.unwrap();
    let (mut after, mut pages) = (None, Vec::new());
    while let Some(page) = store.next_page::<Execution>(Query::all().limit(3), &mut after).await.unwrap() {
        pages.push(page.iter().map(|execution| execution.id).collect::<Vec<_>>());
    }
    assert_eq!(pages.concat(), [id(50), id(51), id(53), id(99)]);
    assert!(pages.iter().all(|page| (1..=3).contains(&page.len())), "{pages:?}");
    assert_eq!(store.find_all::<Execution>(&Query::all()).await.unwrap().len(), 4);
    let newest = store.find_first::<Execution>(&Query::all().order(Order::Desc("start_timestamp"))).await.unwrap();
    assert_eq!(newest.unwrap().id, id(99));
    let lookup = store.find_first::<Execution>(&Query::eq("start_timestamp", 7)).await;
    assert!(matches!(lookup, Err(StoreError::Corrupt { .. })), "it doesn't pass for absent");
}
