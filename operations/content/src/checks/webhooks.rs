//! Checks of the settings of webhooks.

use api::definitions;
use domain::secrets::external_secrets::reference;
use domain::{DomainError, Result};
use model::trigger::webhook::{GENERIC_URL, SignatureOptions, WebhookSender};
use model::{Object, Timestamp, WebhookSettings};

use super::resources::{check, to_resource};

/// Checks the settings of a webhook. They belong to `default_pack` unless they name another pack.
pub fn webhook_settings(source: &Object, default_pack: &str, now: Timestamp) -> Result<WebhookSettings> {
    check(&definitions::WEBHOOK_SETTINGS, source)?;
    let mut settings: WebhookSettings = to_resource(source, "webhook", default_pack, now)?;
    settings.url = settings.url.trim_matches('/').to_owned();
    if settings.url.split('/').any(str::is_empty) {
        return Err(invalid("url", "must be the path after /webhooks/, such as ci/deploy"));
    }
    if settings.url == GENERIC_URL {
        return Err(invalid("url", "can't be st2: that webhook dispatches any trigger, and always needs a login"));
    }
    match (settings.sender == WebhookSender::Any, settings.secret_keys.is_empty()) {
        (true, false) => return Err(invalid("secret_keys", "isn't for the sender any, whose requests need a login")),
        (false, true) => {
            return Err(invalid("secret_keys", "is missing or too short: signatures need one or two keys"));
        }
        _ => {}
    }
    for key in &settings.secret_keys {
        reference::parse_whole(key)
            .map_err(|error| invalid("secret_keys", &format!("has an invalid entry. {error}")))?;
    }
    check_signature(settings.sender, &settings.signature.clone().unwrap_or_default())?;
    Ok(settings)
}

fn check_signature(sender: WebhookSender, options: &SignatureOptions) -> Result<()> {
    let none = SignatureOptions::default();
    let problem = match sender {
        WebhookSender::Hmac => hmac_problem(options),
        WebhookSender::Grafana => (SignatureOptions { header: None, timestamp_header: None, ..options.clone() }
            != none)
            .then_some("can only have header and timestamp_header for the sender grafana"),
        _ => (*options != none).then_some("is only for the senders hmac and grafana"),
    };
    problem.map_or(Ok(()), |problem| Err(invalid("signature", problem)))
}

fn hmac_problem(options: &SignatureOptions) -> Option<&'static str> {
    if options.header.is_none() {
        return Some("needs a header for the sender hmac");
    }
    let signed_text = options.signed_text.as_deref().unwrap_or(SignatureOptions::BODY);
    let Some(preamble) = signed_text.strip_suffix(SignatureOptions::BODY) else {
        return Some("needs a signed_text that ends with {body}");
    };
    if preamble.replace(SignatureOptions::TIMESTAMP, "").contains(['{', '}']) {
        return Some("can only have the placeholder {timestamp} before {body} in signed_text");
    }
    (preamble.contains(SignatureOptions::TIMESTAMP) != options.timestamp_header.is_some())
        .then_some("needs both timestamp_header and {timestamp} in signed_text, or neither")
}

pub(super) fn invalid(field: &str, problem: &str) -> DomainError {
    DomainError::InvalidField { field: field.to_owned(), text: format!("\"{field}\" {problem}") }
}
