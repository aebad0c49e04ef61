//! The messages that a chat service gets for an announcement.

use model::{Object, OutboxMessage};
use serde_json::Value;

use super::mentions::AllowedMentions;
use crate::service::{ChatService, OutgoingMessage};
use crate::text::split;

/// Stands between the two parts of a message for Hubot's adapter for Slack.
const HUBOT_SEPARATOR: &str = "{~}";

/// Returns the messages that the service gets for an announcement: several if it is long, none if it has no text or
/// nowhere to go.
pub fn parts(service: &dyn ChatService, message: &OutboxMessage, payload: &Object) -> Vec<OutgoingMessage> {
    let text = |name: &str| payload.get(name).and_then(Value::as_str).filter(|text| !text.is_empty());
    let context = payload.get("context").cloned().unwrap_or_default();
    let of_context = |name: &str| context[name].as_str().map(str::to_owned);
    let mut extra = payload.get("extra").map_or(&Value::Null, |extra| &extra[service.name()]).clone();
    let mut extra = extra.as_object_mut().map(std::mem::take).unwrap_or_default();
    // Aliases can ask for answers in the thread of the command.
    let wants_thread = extra.remove("thread_response").is_some_and(|wants| wants == true);
    let thread = of_context("thread").or_else(|| of_context("message").filter(|_| wants_thread));
    // A text may contain anything that an action has printed, so it notifies only whom its author names or allows.
    let (allowed, allows_all) =
        (AllowedMentions(&message.mentions), extra.remove("mentions").is_some_and(|allows| allows == true));
    let can_mention = allows_all || allowed.cover(text("message").unwrap_or_default(), &extra);
    if !can_mention {
        allowed.disable_others_in(service, &mut extra);
    }
    // Messages without a command name the person themselves.
    let named = text("user").map(str::to_owned);
    let is_private = payload.get("whisper") == Some(&Value::Bool(true));
    let recipient = of_context("user").or_else(|| named.clone()).filter(|_| is_private);
    let Some(said) = text("message") else { return Vec::new() };
    let channel = Some(&message.channel).filter(|channel| !channel.is_empty()).or(recipient.as_ref());
    let Some(channel) = channel.cloned() else { return Vec::new() };
    let name = of_context("name").or(named).filter(|name| !name.is_empty() && !is_private);
    let greeting = name.map(|name| format!("{}: ", service.mention(&name))).unwrap_or_default();
    let said = format!("{greeting}{}", said.replace(HUBOT_SEPARATOR, "\n"));
    // Each part by itself, because the service reads them so: a code block doesn't continue in the next one.
    let disable_mentions = |number: usize, text: &str| {
        let kept = if number == 0 && text.starts_with(greeting.trim_end()) { greeting.trim_end() } else { "" };
        format!("{kept}{}", allowed.disable_others(service, &text[kept.len()..]))
    };
    let part = |(number, text): (usize, String)| OutgoingMessage {
        id: format!("{}-{number}", message.id),
        channel: channel.clone(),
        thread: thread.clone().filter(|_| !is_private),
        recipient: recipient.clone(),
        text: if allows_all { text } else { disable_mentions(number, &text) },
        extra: extra.clone(),
        can_mention,
        created_at: message.created_at,
    };
    split(&said, service.max_length()).into_iter().enumerate().map(part).collect()
}

#[cfg(test)]
mod tests {
    use async_trait::async_trait;
    use model::Timestamp;
    use serde_json::json;

    use super::*;
    use crate::service::SendError;

    #[derive(Debug)]
    struct Service;

    #[async_trait]
    impl ChatService for Service {
        fn name(&self) -> &'static str {
            "irc"
        }

        fn max_length(&self) -> usize {
            20
        }

        async fn send(&self, _: &OutgoingMessage) -> Result<(), SendError> {
            Ok(())
        }
    }

    fn sent(payload: Value) -> Vec<OutgoingMessage> {
        let payload = model::resource::to_object(&payload);
        let message = OutboxMessage::reply_to("m", payload.clone(), Timestamp::default());
        parts(&Service, &message, &payload)
    }

    #[test]
    fn answers_go_where_the_command_was() {
        let context = json!({"message": "m1", "thread": null, "user": "u1", "name": "zoe"});
        let extra = json!({"irc": {"color": "red"}, "slack": {"color": "blue"}});
        let answer = json!({"channel": "c", "user": "ana", "message": "done", "context": context, "extra": extra});
        let parts = sent(answer.clone());
        let [part] = parts.as_slice() else { panic!("{parts:?}") };
        assert_eq!((part.channel.as_str(), part.text.as_str()), ("c", "@zoe: done"));
        assert_eq!((&part.thread, &part.recipient, &part.extra["color"]), (&None, &None, &json!("red")));

        let mut threaded = answer.clone();
        threaded["extra"]["irc"]["thread_response"] = true.into();
        assert_eq!(sent(threaded.clone())[0].thread.as_deref(), Some("m1"), "in a new thread");
        threaded["context"]["thread"] = "m0".into();
        assert_eq!(sent(threaded.clone())[0].thread.as_deref(), Some("m0"), "in the thread of the command");
        threaded["whisper"] = true.into();
        let parts = sent(threaded);
        let [part] = parts.as_slice() else { panic!("{parts:?}") };
        assert_eq!((part.recipient.as_deref(), &part.thread, part.text.as_str()), (Some("u1"), &None, "done"));
    }

    #[test]
    fn messages_of_rules_need_a_text_and_a_channel() {
        let parts = sent(json!({"channel": "#ops", "message": "title{~}a text of two parts", "user": null}));
        let parts: Vec<(&str, &str)> = parts.iter().map(|part| (&part.id[24..], part.text.as_str())).collect();
        assert_eq!(parts, [("-0", "title\na text of two"), ("-1", "parts")]);
        for payload in [json!({"channel": "c"}), json!({"message": "x"}), json!({"channel": "", "message": ""})] {
            assert!(sent(payload).is_empty());
        }
    }
}
