//! An Adaptive Card for Microsoft Teams. It consists of text runs, because text blocks and fact sets interpret Markdown.

use model::outbox::{Notification, NotificationKind};
use serde_json::{Value, json};

use super::{LINK_LABEL, fact_lines, shorten, subject};

/// Limits for the text, and for the facts, that keep a card below the 28 KB that Teams accepts.
const MAX_TEXT_BYTES: usize = 4_000;
const MAX_BLOCKS: usize = 40;

pub fn body(notification: &Notification) -> Value {
    let color = match notification.kind {
        NotificationKind::Failed => "attention",
        NotificationKind::Late | NotificationKind::Redundancy | NotificationKind::Node => "warning",
        NotificationKind::Recovered if notification.items.is_some() => "warning",
        NotificationKind::Recovered => "good",
        NotificationKind::Approval
        | NotificationKind::Rejected
        | NotificationKind::Message
        | NotificationKind::Test => "default",
    };
    let title = json!({"type": "TextRun", "text": subject(notification), "weight": "bolder", "color": color});
    let mut blocks = vec![json!({"type": "RichTextBlock", "inlines": [title]})];
    for text in [&notification.text, &fact_lines(notification)] {
        let text = shorten(text, MAX_TEXT_BYTES);
        for (number, line) in text.splitn(MAX_BLOCKS, '\n').filter(|line| !line.trim().is_empty()).enumerate() {
            let (run, spacing) =
                (json!({"type": "TextRun", "text": line}), if number == 0 { "default" } else { "none" });
            blocks.push(json!({"type": "RichTextBlock", "spacing": spacing, "inlines": [run]}));
        }
    }
    let open = |link| json!({"type": "Action.OpenUrl", "title": LINK_LABEL, "url": link});
    let actions: Value = notification.link.iter().map(open).collect();
    let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": blocks, "actions": actions});
    let attachment = json!({"contentType": "application/vnd.microsoft.card.adaptive", "content": card});
    json!({"type": "message", "attachments": [attachment]})
}
