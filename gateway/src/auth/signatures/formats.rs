//! The headers in which each sender puts its signatures, timestamps and ids.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::{HeaderMap, HeaderValue};
use model::WebhookSettings;
use model::trigger::webhook::{SignatureAlgorithm, SignatureEncoding, SignatureOptions, WebhookSender};

use super::claim::{Claim, SignatureError};

const STANDARD_ID: &str = "Webhook-Id";

pub fn signature_header(settings: &WebhookSettings) -> &str {
    let configured = settings.signature.as_ref().and_then(|options| options.header.as_deref());
    match settings.sender {
        WebhookSender::GitHub => "X-Hub-Signature-256",
        WebhookSender::GitLab | WebhookSender::Standard => "Webhook-Signature",
        WebhookSender::Slack => "X-Slack-Signature",
        WebhookSender::Stripe => "Stripe-Signature",
        WebhookSender::Grafana => configured.unwrap_or("X-Grafana-Alerting-Signature"),
        WebhookSender::Hmac | WebhookSender::Any => configured.unwrap_or_default(),
    }
}

/// Returns the secret itself, which GitLab may send instead of a signature, or beside one.
pub fn plain_token<'a>(settings: &WebhookSettings, headers: &'a HeaderMap) -> Option<&'a [u8]> {
    headers.get("x-gitlab-token").filter(|_| settings.sender == WebhookSender::GitLab).map(HeaderValue::as_bytes)
}

/// Returns `true` if the request has a signature or token of the sender, whether right or wrong.
pub fn is_signed(settings: &WebhookSettings, headers: &HeaderMap) -> bool {
    headers.contains_key(signature_header(settings)) || plain_token(settings, headers).is_some()
}

/// Returns the id of a delivery, if a header has one.
pub fn delivery_id<'a>(settings: &WebhookSettings, headers: &'a HeaderMap) -> Option<&'a str> {
    let own = match settings.sender {
        WebhookSender::GitHub => Some("X-GitHub-Delivery"),
        WebhookSender::GitLab | WebhookSender::Standard => Some(STANDARD_ID),
        WebhookSender::Hmac => settings.signature.as_ref().and_then(|options| options.id_header.as_deref()),
        WebhookSender::Slack | WebhookSender::Stripe | WebhookSender::Grafana | WebhookSender::Any => return None,
    };
    [own, Some("Idempotency-Key")].into_iter().find_map(|name| header(headers, name?).ok())
}

/// Returns the HMAC key for a secret; `None` if the sender can't sign with it.
pub fn signing_key(settings: &WebhookSettings, secret: &str) -> Option<Vec<u8>> {
    let key = match settings.sender {
        WebhookSender::GitLab | WebhookSender::Standard => {
            decode(SignatureEncoding::Base64, secret.strip_prefix("whsec_").unwrap_or(secret))?
        }
        _ => match settings.signature.as_ref().and_then(|options| options.key_encoding) {
            Some(encoding) => decode(encoding, secret.trim())?,
            None => secret.into(),
        },
    };
    (!key.is_empty()).then_some(key)
}

pub fn read_claim<'a>(settings: &WebhookSettings, headers: &'a HeaderMap) -> Result<Claim<'a>, SignatureError> {
    use SignatureEncoding::{Base64, Hex};

    let options = settings.signature.clone().unwrap_or_default();
    let name = signature_header(settings);
    let malformed = || SignatureError::Header(name.to_owned());
    let value = header(headers, name)?;
    let configured_time = options.timestamp_header.map(|name| header(headers, &name)).transpose()?;
    let (signatures, timestamp, preamble) = match settings.sender {
        WebhookSender::GitHub => (decode_all([value], "sha256=", Hex), None, String::new()),
        WebhookSender::GitLab | WebhookSender::Standard => {
            let (id, time) = (header(headers, STANDARD_ID)?, header(headers, "Webhook-Timestamp")?);
            (decode_all(value.split(' '), "v1,", Base64), Some(time), format!("{id}.{time}."))
        }
        WebhookSender::Slack => {
            let time = header(headers, "X-Slack-Request-Timestamp")?;
            (decode_all([value], "v0=", Hex), Some(time), format!("v0:{time}:"))
        }
        WebhookSender::Stripe => {
            let time = value.split(',').find_map(|part| part.trim().strip_prefix("t=")).ok_or_else(malformed)?;
            (decode_all(value.split(','), "v1=", Hex), Some(time), format!("{time}."))
        }
        WebhookSender::Grafana => {
            let preamble = configured_time.map(|time| format!("{time}:")).unwrap_or_default();
            (decode_all([value], "", Hex), configured_time, preamble)
        }
        WebhookSender::Any => return Err(malformed()),
        WebhookSender::Hmac => {
            let template = options.signed_text.unwrap_or_default();
            let template = template.trim_end_matches(SignatureOptions::BODY);
            let preamble = template.replace(SignatureOptions::TIMESTAMP, configured_time.unwrap_or_default());
            // A comma is either part of the prefix, or separates several signatures.
            let parts = std::iter::once(value).chain(value.split(','));
            let signatures = decode_all(parts, &options.prefix.unwrap_or_default(), options.encoding.unwrap_or(Hex));
            (signatures, configured_time, preamble)
        }
    };
    if signatures.is_empty() {
        return Err(malformed());
    }
    Ok(Claim { algorithm: options.algorithm.unwrap_or(SignatureAlgorithm::Sha256), preamble, timestamp, signatures })
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Result<&'a str, SignatureError> {
    let text = headers.get(name).and_then(|value| value.to_str().ok());
    text.filter(|text| !text.is_empty()).ok_or_else(|| SignatureError::Header(name.to_owned()))
}

/// Decodes the parts that have the prefix. The others belong to other versions of the format.
fn decode_all<'a>(parts: impl IntoIterator<Item = &'a str>, prefix: &str, encoding: SignatureEncoding) -> Vec<Vec<u8>> {
    parts.into_iter().filter_map(|part| decode(encoding, part.trim().strip_prefix(prefix)?)).collect()
}

fn decode(encoding: SignatureEncoding, text: &str) -> Option<Vec<u8>> {
    match encoding {
        SignatureEncoding::Hex => hex::decode(text).ok(),
        SignatureEncoding::Base64 => STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok(),
    }
}
