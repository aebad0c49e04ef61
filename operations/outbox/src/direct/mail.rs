//! Turns a notification into a mail.

use std::collections::BTreeSet;

use domain::executions::record::files::content::read_piece;
use domain::{DomainError, Services};
use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::message::{Attachment, Body, Mailbox, Mailboxes, MessageBuilder, MultiPart, SinglePart};
use model::outbox::{MailDestination, Notification};
use model::{FileRef, Id, OutboxMessage};
use tokio::sync::{OnceCell, Semaphore};

use super::blocking;
use super::smtp::Session;
use crate::{SendError, formats};

/// Number of mails whose attachments are in memory at a time.
const MAX_MAILS_WITH_FILES: usize = 2;
const MAX_RECIPIENTS: usize = 100;
const MAX_TEXT_BYTES: usize = 1 << 20;

#[derive(Debug)]
pub struct Mailer {
    hostname: String,
    full_name: OnceCell<String>,
    attachments: Semaphore,
}

impl Mailer {
    pub fn new(hostname: String) -> Self {
        Self { hostname, full_name: OnceCell::new(), attachments: Semaphore::new(MAX_MAILS_WITH_FILES) }
    }

    /// Sends the mail to the recipients who don't have it yet, and adds them to the message's `sent_to`.
    pub async fn send(
        &self,
        services: &Services,
        mail: &MailDestination,
        message: &mut OutboxMessage,
        only_to: Option<&BTreeSet<String>>,
        notification: Notification,
    ) -> Result<(), SendError> {
        domain::outbox::check_files(&notification.files).map_err(|error| SendError::Permanent(error.to_string()))?;
        let host = self.full_name.get_or_init(|| super::mail_name::qualify(&self.hostname)).await;
        // Strict servers refuse a sender without a full domain.
        let from = mail.from.strip_suffix("@localhost").filter(|_| host.contains('.')).unwrap_or(&mail.from);
        let [from] = <[Mailbox; 1]>::try_from(mailboxes(host, "from", from)?)
            .map_err(|_| SendError::unavailable("`from` must be one address."))?;
        let to = mailboxes(host, "to", &mail.to.join("\n"))?;
        if !(1..=MAX_RECIPIENTS).contains(&to.len()) {
            return Err(SendError::Unavailable(format!("`to` must have 1 to {MAX_RECIPIENTS} addresses.")));
        }
        let mut recipients = BTreeSet::from_iter(to.iter().map(|mailbox| mailbox.email.clone()));
        recipients.retain(|address| !message.sent_to.contains(&address.to_string()));
        let count = recipients.len();
        recipients.retain(|address| only_to.is_none_or(|only| only.contains(&address.to_string())));
        let rest = match recipients.len() < count {
            true => Err(SendError::Deferred(
                "Some recipients must first get an earlier mail about this job. The others got the mail.".to_owned(),
            )),
            false => Ok(()),
        };
        if recipients.is_empty() {
            return rest;
        }
        // Before the files are read, so that attempts are cheap during an outage.
        let session = Session::open(mail, host, message.failure.as_ref()).await?;
        let _permit = self.attachments.acquire_many(u32::from(!notification.files.is_empty())).await;
        let mut contents = Vec::new();
        for file in &notification.files {
            contents.push(read_file(services, file).await?);
        }
        let headers = to.into_iter().fold(headers(message, &notification, &from), MessageBuilder::to);
        let content = blocking(move || encode(headers, &notification, contents)).await?;
        session.send(from.email, recipients, &content, &mut message.sent_to).await.and(rest)
    }
}

async fn read_file(services: &Services, file: &FileRef) -> Result<Vec<u8>, SendError> {
    let mut content = Vec::new();
    for (piece, _) in file.pieces() {
        content.extend(read_piece(services, piece).await.map_err(|error| match error {
            DomainError::Store(error) => SendError::unavailable(error),
            _ => SendError::Permanent(format!("The file \"{}\" was deleted with its execution.", file.name)),
        })?);
    }
    Ok(content)
}

fn headers(message: &OutboxMessage, notification: &Notification, from: &Mailbox) -> MessageBuilder {
    let message_id = |id: Id| format!("<{id}@{}>", from.email.domain());
    let header =
        |name: &'static str, value: &str| HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned());
    let headers = MessageBuilder::new()
        .from(from.clone())
        // Mail programs would decode the text after `=?`.
        .subject(formats::subject(notification).replace("=?", "= ?"))
        .date(message.created_at.to_datetime().into())
        .message_id(Some(message_id(message.id)))
        .raw_header(header("Auto-Submitted", "auto-generated"))
        .raw_header(header("X-Squall-Event", notification.kind.as_str()));
    match &notification.incident {
        Some(incident) => headers.references(message_id(Id::of_content(incident.as_bytes()))),
        None => headers,
    }
}

fn encode(headers: MessageBuilder, notification: &Notification, contents: Vec<Vec<u8>>) -> Result<Vec<u8>, SendError> {
    let link = notification.link.as_deref().unwrap_or_default();
    let text = SinglePart::plain(formats::paragraphs(&[&formats::plain_text(notification, MAX_TEXT_BYTES), link]));
    let mail = if contents.is_empty() {
        headers.singlepart(text)
    } else {
        let mut parts = MultiPart::mixed().singlepart(text);
        for (file, content) in notification.files.iter().zip(contents) {
            parts = parts.singlepart(attachment(&file.name, content)?);
        }
        headers.multipart(parts)
    };
    Ok(mail.map_err(SendError::transient)?.formatted())
}

fn attachment(name: &str, content: Vec<u8>) -> Result<SinglePart, SendError> {
    // MIME forbids base64 for these types, and only base64 keeps every byte.
    let is_simple = |kind: &&str| !kind.starts_with("message/") && !kind.starts_with("multipart/");
    let kind = mime_guess::from_path(name).first_raw().filter(is_simple).unwrap_or("application/octet-stream");
    let charset = if kind.starts_with("text/") && str::from_utf8(&content).is_ok() { "; charset=utf-8" } else { "" };
    let kind = ContentType::parse(&format!("{kind}{charset}")).map_err(SendError::transient)?;
    let body = Body::new_with_encoding(content, ContentTransferEncoding::Base64).unwrap_or_else(Body::new);
    Ok(Attachment::new(name.to_owned()).body(body, kind))
}

/// Parses addresses that are separated by commas or line breaks. As in cron, a bare name is a user of this host.
fn mailboxes(host: &str, key: &str, list: &str) -> Result<Vec<Mailbox>, SendError> {
    let mut found = Vec::new();
    for line in list.lines() {
        // A quoted name may contain a comma.
        if let Ok(mailboxes) = line.trim().parse::<Mailboxes>() {
            found.extend(mailboxes);
            continue;
        }
        for entry in line.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            let address = if entry.contains('@') { entry.to_owned() } else { format!("{entry}@{host}") };
            let invalid = |_| SendError::Unavailable(format!("\"{entry}\" in `{key}` isn't a mail address."));
            found.push(address.parse::<Mailbox>().map_err(invalid)?);
        }
    }
    Ok(found)
}
