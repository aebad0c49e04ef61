//! Tasks get the actions of their workflow's revision, also on a node that hasn't heard of an installation.

use content::registration::former_actions::resolve;
use domain::executions::{self, Call};
use model::{Execution, Object, PinnedRevisions};
use tokio_util::sync::CancellationToken;

use super::{Bench, MORE};
use crate::common::pack_services;

#[tokio::test]
async fn a_cached_revision_does_not_vouch_for_an_action_that_is_read_at_another_time() {
    let (bench, go_on) = (Bench::new().await, CancellationToken::new());
    let services = &bench.context.services;
    bench.install(&bench.draft("one", &[]), &go_on).await.unwrap();
    let requested = executions::request(services, Call::new("ana", "p.say", Object::new())).await.unwrap();
    let [knows_revision, knows_action] = [(); 2].map(|()| pack_services(bench.dir.path(), services.store.clone()));
    let first = knows_revision.catalog.revision("p").await.unwrap().unwrap();
    knows_action.catalog.action("p.say").await.unwrap().unwrap();
    bench.install(&bench.draft("two", MORE), &go_on).await.unwrap();
    let second = services.catalog.revision("p").await.unwrap().unwrap();

    for node in [&knows_revision, &knows_action, services] {
        for revision in [first, second] {
            let pinned =
                PinnedRevisions { since: requested.start_timestamp, packs: [("p".to_owned(), revision)].into() };
            let workflow = Execution { pinned: Some(Box::new(pinned)), ..requested.doc.clone() };
            let action = resolve(node, &workflow, "p.say", None).await.unwrap().former.unwrap();
            assert_eq!(serde_json::json!(*action)["description"] == "louder", revision == second);
        }
    }
}
