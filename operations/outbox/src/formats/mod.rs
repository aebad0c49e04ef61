//! The forms in which receivers take a notification. Its texts go only where the receiver interprets no markup.

pub mod json;
pub mod pagerduty;
pub mod slack;
pub mod teams;

use domain::executions::show::abridged::without_escapes;
use model::outbox::{Fact, Notification};

const MAX_SUBJECT_BYTES: usize = 800;
const MAX_FACT_BYTES: usize = 1_000;
const ELLIPSIS: &str = "…";
const LINK_LABEL: &str = "Open in Squall";

/// Returns at most `max_bytes` of a text, without colors or control characters other than line feeds and tabs.
pub fn shorten(text: &str, max_bytes: usize) -> String {
    let mut text = without_escapes(text).replace(|c: char| c.is_control() && c != '\n' && c != '\t', "");
    if text.len() > max_bytes {
        text.truncate(text.floor_char_boundary(max_bytes.saturating_sub(ELLIPSIS.len())));
        text.push_str(ELLIPSIS);
    }
    text
}

/// Like [`shorten`], but joins the lines.
pub(crate) fn one_line(text: &str, max_bytes: usize) -> String {
    shorten(&Vec::from_iter(text.split_whitespace()).join(" "), max_bytes)
}

/// Returns the subject as one line. It is never empty, which most receivers would reject.
pub fn subject(notification: &Notification) -> String {
    let subject = one_line(&notification.subject, MAX_SUBJECT_BYTES);
    if subject.trim().is_empty() { "(no subject)".to_owned() } else { subject }
}

/// Returns the facts, and one more with the names of the files.
fn facts(notification: &Notification) -> Vec<Fact> {
    let names = Vec::from_iter(notification.files.iter().map(|file| file.name.as_str()));
    let files = (!names.is_empty()).then(|| Fact::new("Files", names.join(", ")));
    notification.facts.iter().cloned().chain(files).collect()
}

fn fact_lines(notification: &Notification) -> String {
    let line = |Fact { name, value }: Fact| one_line(&format!("{name}: {value}"), MAX_FACT_BYTES);
    Vec::from_iter(facts(notification).into_iter().map(line)).join("\n")
}

/// Returns the text and the facts, each shortened to `max_bytes`.
pub fn plain_text(notification: &Notification, max_bytes: usize) -> String {
    paragraphs(&[&shorten(&notification.text, max_bytes), &shorten(&fact_lines(notification), max_bytes)])
}

/// Joins the texts that aren't blank.
pub fn paragraphs(texts: &[&str]) -> String {
    Vec::from_iter(texts.iter().map(|text| text.trim_end()).filter(|text| !text.is_empty())).join("\n\n")
}
