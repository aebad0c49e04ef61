//! Routes to the chat service.

use anyhow::Result;
use chatops::stand_in::{KINDS, StandIn};
use e2e::NodeOptions;
use serde_json::json;

use super::{Bed, HOSTILE};

#[tokio::test(flavor = "multi_thread")]
async fn waiting_message_follows_its_route_to_the_chat_and_mentions_nobody() -> Result<()> {
    for kind in KINDS {
        let service = StandIn::start(kind).await;
        let bed = Bed::start(NodeOptions { env: service.environment("st2admin") }).await?;
        bed.set_routes("webhook", json!({"team": {"url": "{{ 'no URL' }}"}})).await?;
        bed.notify("ops.team", "Disk full @here", HOSTILE).await?;
        bed.failure("url").await;
        bed.set_routes("chat", json!({"team": {"channel": service.channel()}})).await?;
        let posted = service.posted(1).await.remove(0);
        let request = posted.request.to_string();
        assert!(request.contains("Disk full @here") && request.contains("@all *bold*"), "{kind:?}: {request}");
        assert!(posted.notified.is_empty(), "{kind:?}: {posted:?}");
        assert_eq!(bed.test("ops.team").await?, "delivered", "{kind:?}");
    }
    Ok(())
}
