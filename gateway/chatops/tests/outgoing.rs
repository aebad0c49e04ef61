//! From an announcement to what the people in a channel see.

use chatops::ServiceKind;
use chatops::stand_in::Posted;
use serde_json::{Value, json};

use crate::common::bed::Bed;

/// Returns the messages that a service gets for this answer to a command.
async fn answer(kind: ServiceKind, text: &str, extra: Value) -> Vec<Posted> {
    let bed = Bed::new(kind).await;
    let context = json!({"name": if kind == ServiceKind::Slack { "U1" } else { "zoe" }});
    let extra = json!({bed.adapter.name(): extra});
    bed.add_payload(1, json!({"channel": bed.service.channel(), "message": text, "context": context, "extra": extra}))
        .await;
    bed.send_all(1).await;
    bed.service.posted(1).await
}

#[tokio::test]
async fn output_notifies_nobody_in_slack() {
    let output = "<!channel> <!here|here> <!subteam^S1> <@U2> <https://a.org|<!everyone>> @here a < b & <none>";
    let block = json!({"type": "section", "text": {"type": "mrkdwn", "text": output}});
    for extra in [
        json!({}),
        json!({"color": "good", "pretext": output}),
        json!({"attachments": [{"text": output}], "link_names": true}),
        json!({"blocks": [block]}),
    ] {
        let posted = answer(ServiceKind::Slack, output, extra.clone()).await.remove(0);
        assert_eq!(posted.notified, ["<@U1>"], "{extra}");
        assert!(posted.text.contains(&format!("<@U1>: {output}")), "{posted:?}");
    }
}

#[tokio::test]
async fn links_in_templates_work_in_slack() {
    let kept = "<https://a.org/?b=1&c=2|the report> <mailto:z@a.org> <#C2> <!date^1^{date}|then> &lt;";
    let posted = answer(ServiceKind::Slack, &format!("{kept} <none> & >"), json!({})).await;
    assert_eq!(posted[0].request["text"], format!("<@U1>: {kept} &lt;none&gt; &amp; &gt;"));
}

#[tokio::test]
async fn output_notifies_nobody_in_mattermost() {
    let output = "@channel _@all_ (@ana) &#64;here\n```\n@timestamp\n```\n@here z@a.org https://a.org/@ana a @ b";
    let extra = json!({"attachments": [{"text": "@channel"}]});
    let posted = answer(ServiceKind::Mattermost, output, extra).await.remove(0);
    let shown = "@zoe: ＠channel _＠all_ (＠ana) ＠here\n```\n@timestamp\n```\n＠here z@a.org https://a.org/@ana a @ b";
    assert_eq!(posted.text, shown);
    assert_eq!(posted.request["props"]["attachments"][0]["text"], "＠channel");

    // The second part begins inside of the code block.
    let long = format!("log:\n```\n{}```\n@channel", "@here and so on\n".repeat(1_100));
    let posted = answer(ServiceKind::Mattermost, &long, json!({})).await;
    let notified: Vec<String> = posted.iter().flat_map(|part| part.notified.clone()).collect();
    assert_eq!((posted.len(), notified), (2, vec!["@zoe".to_owned()]));
}

#[tokio::test]
async fn output_notifies_nobody_in_teams() {
    assert!(answer(ServiceKind::Teams, "<at>General</at>", json!({})).await[0].notified.is_empty());
}

#[tokio::test]
async fn authors_can_allow_mentions() {
    let allowed = json!({"mentions": true});
    let posted = answer(ServiceKind::Slack, "<!here> look", allowed.clone()).await.remove(0);
    assert_eq!(posted.notified, ["<@U1>", "<!here>"]);
    assert!(posted.request["attachments"].is_null(), "{posted:?}");
    assert_eq!(answer(ServiceKind::Mattermost, "@here look", allowed.clone()).await[0].notified, ["@zoe", "@here"]);
    for (extra, can_mention) in [(allowed, true), (json!({}), false)] {
        assert_eq!(answer(ServiceKind::Webhook, "@here look", extra).await[0].request["mentions"], can_mention);
    }
}

#[tokio::test]
async fn attachments_are_formatted_in_slack() {
    for (extra, is_formatted) in [
        (json!({"color": "good"}), true),
        (json!({"attachments": [{"text": "*done*"}]}), true),
        (json!({"color": "good", "mrkdwn_in": []}), false),
    ] {
        assert_eq!(answer(ServiceKind::Slack, "*done*", extra.clone()).await[0].is_formatted, is_formatted, "{extra}");
    }
}

#[tokio::test]
async fn lines_stay_lines_in_teams() {
    let posted = answer(ServiceKind::Teams, "done\r\nstatus : succeeded\n\n- a\n- b\nend", json!({})).await.remove(0);
    assert_eq!(posted.text, "zoe: done\nstatus : succeeded\n- a\n- b\nend");
    assert!(posted.request.to_string().contains(r"- a\n- b"), "{posted:?}");

    let posted = answer(ServiceKind::Teams, &"🙂\n".repeat(5_000), json!({})).await;
    assert_eq!(posted.iter().map(|part| part.text.lines().count()).sum::<usize>(), 5_000);
}
