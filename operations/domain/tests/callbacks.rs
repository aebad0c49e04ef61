//! The cost and the masking of a workflow's callback URLs.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::executions::record::secrets::{ExecutionSecrets, store_texts};
use domain::executions::wait::waits::callbacks;
use domain::executions::{Task, request};
use domain::secrets::masking::{MaskedStream, Masker, SecretTexts};
use domain::{ClusterNodes, Feature, Parts};
use model::schema::MASK;
use model::{Id, Object};
use serde_json::{Value, json};

use crate::common::Bench;

async fn tokens(bench: &Bench, workflow: Id, count: usize) -> Vec<String> {
    let signals = Vec::from_iter((0..count).map(|number| format!("s{number}")));
    let urls = callbacks::urls(&bench.services, workflow, &signals).await.unwrap();
    urls.into_iter().map(|url| url.unwrap().rsplit('/').next().unwrap().to_owned()).collect()
}

/// Returns the texts that a new task of a workflow masks.
async fn inherited(bench: &Bench, workflow: Id) -> SecretTexts {
    let (services, parent) = (&bench.services, bench.reread(workflow).await);
    let parameters = Bench::asking("p.noop", json!({})).parameters;
    let task = request(services, Task::new(&parent, Id::fresh(services.now()), "p.noop", parameters)).await.unwrap();
    ExecutionSecrets::open(services, &task).unwrap().texts
}

#[tokio::test]
async fn many_urls_take_one_write_and_add_nothing_to_tasks() {
    let bench = Bench::new().await;
    let workflow = bench.requested().await;
    let first = tokens(&bench, workflow.id, 1).await;
    let with_one = inherited(&bench, workflow.id).await;
    let all = tokens(&bench, workflow.id, 500).await;
    assert!(all[0] == first[0] && tokens(&bench, workflow.id, 500).await == all);
    assert_eq!(bench.reread(workflow.id).await.rev, workflow.rev + 2);
    assert_eq!(inherited(&bench, workflow.id).await, with_one);
    let masker = Masker::new(&with_one);
    assert!(all.iter().all(|token| masker.mask_text(token) == MASK));

    let mut later = SecretTexts::default();
    later.add("correct-horse");
    store_texts(&bench.services, workflow.id, &later).await.unwrap();
    assert_eq!(Masker::new(&inherited(&bench, workflow.id).await).mask_text("correct-horse"), MASK);

    let mixed = format!("{}{}", &all[0][..24], &all[1][24..]);
    assert!(!callbacks::call(&bench.services, workflow.id, &mixed, Value::Null, Object::new()).await.unwrap());
}

#[tokio::test]
async fn tokens_are_masked_as_if_each_were_a_secret() {
    let bench = Bench::new().await;
    let workflow = bench.requested().await.id;
    let (all, mut each) = (tokens(&bench, workflow, 3).await, SecretTexts::default());
    all.iter().for_each(|token| each.add(token));
    let (family, encoded) = (inherited(&bench, workflow).await, STANDARD.encode(format!("{}\n", all[2])));
    let foreign = tokens(&bench, bench.requested().await.id, 1).await;
    let text = format!("%2F{0}ü {1}{2}abc \"{encoded}\" {3} {1}", all[0], all[1], all[2], foreign[0]);
    let (masker, expected) = (Masker::new(&family), Masker::new(&each).mask_text(&text));
    assert_eq!(masker.mask_text(&text), expected);
    for (cut, _) in text.char_indices() {
        let mut stream = MaskedStream::default();
        let parts = [stream.push(&masker, &text[..cut], false), stream.push(&masker, &text[cut..], true)];
        assert_eq!(parts.concat(), expected, "{cut}");
    }
    assert_eq!(family.found_in(&json!([encoded]).into()), family);
    assert!(family.found_in(&json!(foreign).into()).is_empty());
}

#[derive(Debug)]
struct OlderNodes;

impl ClusterNodes for OlderNodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature.since < Feature::TOKEN_FAMILIES.since
    }
}

#[tokio::test]
async fn older_nodes_get_each_token_to_mask() {
    let bench = Bench::with_parts(|parts| Parts { nodes: Some(Arc::new(OlderNodes)), ..parts }).await;
    let workflow = bench.requested().await.id;
    let mut all = tokens(&bench, workflow, 3).await;
    all.sort();
    assert_eq!(json!(inherited(&bench, workflow).await), json!(all));
}
