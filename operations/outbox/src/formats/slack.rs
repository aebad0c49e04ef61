//! Slack's blocks.

use model::outbox::Notification;
use serde_json::{Value, json};

use super::{LINK_LABEL, fact_lines, shorten, subject};

const MAX_HEADER_BYTES: usize = 150;
const MAX_SECTION_BYTES: usize = 3_000;

pub fn body(notification: &Notification) -> Value {
    let subject = escape(&subject(notification));
    let mut blocks = vec![block(if subject.len() <= MAX_HEADER_BYTES { "header" } else { "section" }, &subject)];
    for text in [escape(&notification.text), escape(&fact_lines(notification))] {
        // Slack rejects a blank section.
        if !shorten(&text, MAX_SECTION_BYTES).trim().is_empty() {
            blocks.push(block("section", &text));
        }
    }
    if let Some(link) = &notification.link {
        let text = format!("<{}|{LINK_LABEL}>", escape(link).replace('|', "%7C"));
        blocks.push(json!({"type": "section", "text": {"type": "mrkdwn", "text": text, "verbatim": true}}));
    }
    json!({"text": subject, "mrkdwn": false, "unfurl_links": false, "unfurl_media": false, "blocks": blocks})
}

fn block(kind: &str, text: &str) -> Value {
    json!({"type": kind, "text": {"type": "plain_text", "text": shorten(text, MAX_SECTION_BYTES), "emoji": false}})
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
