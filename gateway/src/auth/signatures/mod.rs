//! Signatures of webhook requests, which replace the login on URLs that have [`WebhookSettings`].
//!
//! [`formats`] reads a request's claim to know a secret, and [`claim`] checks it. Both are pure.

mod claim;
mod formats;
pub mod secrets;

use std::sync::Arc;

use domain::triggers;
use http::{HeaderMap, StatusCode};
use model::WebhookSettings;
use model::trigger::webhook::WebhookSender;
use sha2::{Digest, Sha256};
use store::StoreExt;
use subtle::ConstantTimeEq;

use self::claim::SignatureError;
use super::Authentication;
use crate::http::{ApiError, Query, RequestContext, Result};
use crate::shared::Shared;

/// A request whose signature is valid.
#[derive(Debug, Clone)]
pub struct SignedDelivery {
    pub sender: WebhookSender,
    /// The delivery's id, if a header has one.
    pub id: Option<String>,
    /// Hash of the signed text, if that includes a timestamp.
    pub fingerprint: Option<String>,
}

/// Authenticates a request to a webhook as far as that is possible without its body. A request without the signature of
/// the URL's sender needs a login.
pub async fn authenticate(
    shared: &Shared,
    hook: &str,
    headers: &mut HeaderMap,
    query: &Query,
) -> Result<Authentication> {
    let (services, url) = (&shared.options.services, hook.trim_matches('/'));
    let cached = services.catalog.webhook_settings(url).await?;
    if let Some(settings) = cached.filter(|settings| formats::is_signed(settings, headers)) {
        return Ok(Authentication::Signature(settings));
    }
    let mut error = match shared.authenticator.identify_sender(headers, query).await {
        Ok((identity, cookie)) => return Ok(Authentication::Login { identity, cookie }),
        Err(error) if error.status == StatusCode::UNAUTHORIZED => error,
        Err(error) => return Err(error),
    };
    // Another node may have stored the settings a moment ago.
    let stored = services.store.find_first::<WebhookSettings>(&store::Query::eq("url", url)).await?;
    if let Some(settings) = stored.filter(|settings| settings.enabled && settings.sender != WebhookSender::Any) {
        if formats::is_signed(&settings, headers) {
            return Ok(Authentication::Signature(Arc::new(settings.doc)));
        }
        let (fault, header) = (error.fault.trim_end_matches('.'), formats::signature_header(&settings));
        error.fault = format!("{fault}. This webhook also accepts a signature in the header {header}.");
    } else if headers.keys().any(|name| name.as_str().contains("signature")) {
        let fault = error.fault.trim_end_matches('.');
        error.fault = format!("{fault}. The signature was ignored, because this URL has no enabled webhook settings.");
    }
    Err(error)
}

/// Verifies the signature of a request; 401 if it is wrong. Removes the headers with signatures and credentials, with
/// which a reader of the event could send it again.
pub async fn verify(ctx: &mut RequestContext, settings: &WebhookSettings) -> Result<()> {
    let secrets = secrets::read(ctx.services(), settings).await?;
    let fingerprint = check(ctx, settings, &secrets).map_err(|error| {
        tracing::warn!(settings = settings.reference, %error, "a signed delivery was rejected");
        let is_complete = secrets.len() == settings.secret_keys.len();
        let hint = if is_complete { "" } else { " One of the secret_keys has no usable value: see the node's log." };
        ApiError::unauthorized(format!("Unauthorized - {error}{hint}"))
    })?;
    let id = formats::delivery_id(settings, &ctx.headers).map(str::to_owned);
    ctx.signed = Some(SignedDelivery { sender: settings.sender, id, fingerprint });
    ctx.audit.set_user(&format!("webhook:{}", settings.reference));

    ctx.headers.remove(formats::signature_header(settings));
    // Headers that begin with `ce-` are the attributes of a CloudEvent.
    let is_secret =
        |name: &str| !name.starts_with("ce-") && (name.contains("signature") || triggers::is_credential_header(name));
    for name in ctx.headers.keys().filter(|name| is_secret(name.as_str())).cloned().collect::<Vec<_>>() {
        ctx.headers.remove(name);
    }
    Ok(())
}

/// Checks that the sender knows one of the secrets. Returns the [fingerprint](SignedDelivery::fingerprint).
fn check(
    ctx: &RequestContext,
    settings: &WebhookSettings,
    secrets: &[String],
) -> Result<Option<String>, SignatureError> {
    if let Some(token) = formats::plain_token(settings, &ctx.headers) {
        // Hashes have the same length, so the time of the comparison doesn't reveal that of the secret.
        if secrets.iter().any(|secret| Sha256::digest(secret).ct_eq(&Sha256::digest(token)).into()) {
            return Ok(None);
        }
        if !ctx.headers.contains_key(formats::signature_header(settings)) {
            return Err(SignatureError::WrongToken);
        }
    }
    let claim = formats::read_claim(settings, &ctx.headers)?;
    let keys = secrets.iter().filter_map(|secret| formats::signing_key(settings, secret));
    claim.verify(keys, &ctx.body, ctx.services().now())?;
    Ok(claim.fingerprint(&ctx.body))
}
