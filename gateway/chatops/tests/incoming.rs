//! From a message in the chat to the command that the API gets.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chatops::stand_in::{KINDS, StandIn, rendered_by_teams, start_echo_api};
use chatops::{ChatOps, ServiceKind};
use domain::ChatReceiver;
use domain::access::action_token::ActionTokens;
use model::Lease;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::common;

const USAGE: &str = "To run a command, mention me at its beginning or its end. `help` lists the commands.";

/// A node whose API acknowledges each command with the command in square brackets.
struct Bot {
    service: StandIn,
    receiver: Arc<dyn ChatReceiver>,
    written: usize,
    answered: usize,
    _stop: DropGuard,
}

impl Bot {
    async fn start(kind: ServiceKind) -> Self {
        let service = StandIn::start(kind).await;
        let (_, duty) =
            watch::channel(Some(Lease { epoch: 1, valid_until: Instant::now() + Duration::from_secs(600) }));
        let (services, api, tokens) = (common::services().await, start_echo_api().await, ActionTokens::new([0; 32]));
        let chat = ChatOps::new(services, kind, service.options("ana"), api, tokens, duty).unwrap();
        let (receiver, stop) = (chat.receiver(), CancellationToken::new());
        tokio::spawn(chat.run(stop.clone()));
        Self { service, receiver, written: 0, answered: 0, _stop: stop.drop_guard() }
    }

    fn write(&mut self, typed: &str, fields: &Value) -> Option<(String, String)> {
        self.written += 1;
        self.service.write_with(&format!("1.{}", self.written), typed, fields)
    }

    /// Writes a message with these fields, and returns the next answer without the mention of the person.
    async fn ask_with(&mut self, typed: &str, fields: Value) -> String {
        if let Some((signature, body)) = self.write(typed, &fields) {
            let response = self.receiver.clone().receive(&signature, body.as_bytes()).await.unwrap();
            return rendered_by_teams(response["text"].as_str().unwrap());
        }
        self.answered += 1;
        let posted = self.service.posted(self.answered).await;
        posted[self.answered - 1].text.split_once(": ").unwrap().1.to_owned()
    }

    async fn ask(&mut self, typed: &str) -> String {
        self.ask_with(typed, Value::Null).await
    }
}

#[tokio::test]
async fn commands_arrive_as_they_were_typed() {
    for kind in KINDS {
        let mut bot = Bot::start(kind).await;
        for (typed, command) in [
            ("!say\u{a0}“a b” ‘c’ „d“ it’s", r#"[say "a b" 'c' "d" it's]"#),
            ("\u{200b}!say\u{202f}x — y", "[say x — y]"),
            ("!run a < b && c > d", "[run a < b && c > d]"),
            ("!get https://example.org/?a=1&b=2", "[get https://example.org/?a=1&b=2]"),
        ] {
            assert_eq!(bot.ask(typed).await, command, "{kind:?}");
        }
    }
}

#[tokio::test]
async fn mention_at_either_end_addresses_the_bot() {
    for kind in [ServiceKind::Slack, ServiceKind::Mattermost, ServiceKind::Teams] {
        let mut bot = Bot::start(kind).await;
        for typed in ["@squall say hello", "@squall: say hello", "@squall\u{a0}say hello", "say hello @squall"] {
            assert_eq!(bot.ask(typed).await, "[say hello]", "{kind:?}: {typed}");
        }
        assert_eq!(bot.ask("@squall").await, USAGE, "{kind:?}");
        let expected = if kind == ServiceKind::Teams { "[say hello]" } else { USAGE };
        assert_eq!(bot.ask("say @squall hello").await, expected, "{kind:?}");
    }
}

#[tokio::test]
async fn other_names_and_arguments_are_no_mention() {
    let mut bot = Bot::start(ServiceKind::Mattermost).await;
    for ignored in ["@squall-dev say no", "@squall.old say no", "write to me@squall"] {
        bot.write(ignored, &Value::Null);
    }
    assert_eq!(bot.ask("!invite @squall").await, "[invite ＠squall]");
    assert_eq!(bot.ask("@Squall say yes").await, "[say yes]");
}

/// The forms are those of Slack's page "Formatting message text", which doesn't describe the shortened labels.
#[tokio::test]
async fn links_of_slack_become_their_targets() {
    let mut bot = Bot::start(ServiceKind::Slack).await;
    for (marked, typed) in [
        ("<https://a.org/long/path?b=1&amp;c=2|https://a.org/long[…]c=2>", "https://a.org/long/path?b=1&c=2"),
        ("<https://a.org/long/path|a.org/lo…>", "https://a.org/long/path"),
        ("<https://a.org/path|a.org/path>", "https://a.org/path"),
        ("<https://a.org/path|the report>", "https://a.org/path"),
        ("<http://a.org|a.org> <http://a.org/x|a.org/x> <mailto:z@a.org|z@a.org>", "a.org a.org/x z@a.org"),
        ("<@U2> <#C2|ops> <#C3|> <!here> <!subteam^S1|@ops>", "@U2 #ops #C3 @here @ops"),
    ] {
        let answer = bot.ask_with("", json!({"text": format!("!get {marked}")})).await;
        assert_eq!(answer, format!("[get {typed}]"));
    }
}

#[tokio::test]
async fn text_of_slack_is_unescaped_once() {
    let mut bot = Bot::start(ServiceKind::Slack).await;
    bot.ask("!say &amp;lt;").await;
    assert_eq!(bot.service.posted(1).await[0].request["text"], "<@U1>: [say &amp;lt;]");
}

/// The subtypes are those of packages/types/src/events/message.ts in Slack's SDK for Node.js.
#[tokio::test]
async fn only_messages_that_people_write_in_slack_are_commands() {
    let mut bot = Bot::start(ServiceKind::Slack).await;
    for ignored in [
        json!({"subtype": "message_changed"}),
        json!({"subtype": "channel_topic"}),
        json!({"subtype": "thread_broadcast", "bot_id": "B1"}),
        json!({"subtype": "file_share", "channel_type": "im", "text": ""}),
        json!({"type": "app_mention"}),
        json!({"text": "<!here> say no"}),
    ] {
        bot.write("!say no", &ignored);
    }
    bot.service.acknowledged().await;
    let broadcast = json!({"subtype": "thread_broadcast", "thread_ts": "0.1"});
    assert_eq!(bot.ask_with("!say one", broadcast).await, "[say one]");
    assert_eq!(bot.ask_with("!say two", json!({"subtype": "file_share", "files": []})).await, "[say two]");
    assert_eq!(bot.ask_with("say three", json!({"channel_type": "im"})).await, "[say three]");
    assert_eq!(bot.service.posted(3).await[0].thread.as_deref(), Some("0.1"));
}

#[tokio::test]
async fn html_of_teams_becomes_what_was_typed() {
    let mut bot = Bot::start(ServiceKind::Teams).await;
    assert_eq!(bot.ask("say one\ntwo").await, "[say one\ntwo]");
    for (html, typed) in [
        ("<p>one</p>\r\n<p>two<br/>\nthree</p><ul><li>four</li></ul><p>five", "\none\ntwo\nthree\nfour\nfive"),
        ("<b>a &lt; b</b> &quot;c&#39; &#x27; &amp;lt; &", "a < b \"c' ' &lt; &"),
        ("a < b <host> c > d", "a < b <host> c > d"),
        (r#"<a href="https://a.org/long?b=1&amp;c=2" title="t">https://a.org/lo…</a>"#, "https://a.org/long?b=1&c=2"),
        (r#"<a href="http://a.org/">a.org</a> <emoji id="smile" alt="🙂"></emoji>"#, "a.org 🙂"),
    ] {
        let answer = bot.ask_with("", json!({"text": format!("<at>Squall</at> say {html}")})).await;
        assert_eq!(answer, format!("[say {typed}]"));
    }
}

/// Teams may split a name of several words into one mention for each word.
#[tokio::test]
async fn bot_is_found_among_the_mentions_of_teams() {
    let mut bot = Bot::start(ServiceKind::Teams).await;
    for (html, ids) in [
        ("greet <at>Larry Brown</at> <at>Squall</at>", vec!["29:2", "28:1"]),
        ("greet <at>Squall</at> <at>Larry Brown</at>", vec!["28:1", "29:2"]),
        ("<at>Ops</at> <at>Bot</at> greet <at>Larry</at> <at>Brown</at>", vec!["28:1", "28:1", "29:2", "29:2"]),
        ("<at>Squall</at> greet <at>Larry Brown</at>", vec![]),
        ("greet <at>Larry Brown</at> <at>Squall</at>\n", vec![]),
    ] {
        let entities: Vec<Value> = ids.iter().map(|id| json!({"type": "mention", "mentioned": {"id": id}})).collect();
        let answer = bot.ask_with("", json!({"text": html, "entities": entities})).await;
        assert_eq!(answer, "[greet Larry Brown]", "{html}");
    }
}
