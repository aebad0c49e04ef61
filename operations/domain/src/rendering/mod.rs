//! Rendering of templates, with datastore keys that are fetched as needed.

pub mod authorship;
pub mod fixed_settings;
pub mod pack_config;
pub(crate) mod plain_data;
pub(crate) mod token_keys;

use budget::Budget;
use expr::{Context, DecryptError, FetchedKeys, KeyLookup, KeyRequest, KeySource, Variables, ViewedSecrets};
use model::{OwnedPrincipal, Principal, Scope};
use parking_lot::Mutex;

use crate::access::rights::is_limited;
use crate::datastore::{self, DatastoreCaller};
use crate::secrets::crypto::Crypto;
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

/// Maximum number of rounds. A template may look up keys that are named by the values of other keys.
const MAX_LOOKUP_ROUNDS: usize = 50;

/// Keys that were fetched for a rendering.
#[derive(Debug)]
struct Fetched<'a> {
    keys: FetchedKeys,
    crypto: Option<&'a Crypto>,
    decrypted: Mutex<SecretTexts>,
}

impl KeySource for Fetched<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        self.keys.get(request)
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        let crypto = self.crypto.ok_or(DecryptError::NoKey)?;
        let text = crypto.decrypt(ciphertext)?;
        self.decrypted.lock().add(&text);
        Ok(text)
    }
}

/// Calls `render` with `vars`; if it needs datastore keys, fetches them and calls it again. The user scope is that of
/// `user`, and of the system scope only the keys are readable that this user may view. Only an administrator's
/// templates decrypt other texts than those of such keys.
pub async fn render_with_keys<R: Send>(
    services: &Services,
    user: &str,
    vars: &dyn Variables,
    render: impl Fn(&Context<'_>) -> R + Send + Sync,
) -> Result<R> {
    let caller = DatastoreCaller { user: Principal::parse(user), trusted: false };
    render_as(services, caller, vars, render).await.map(|(rendered, _)| rendered)
}

/// Like [`render_with_keys`], for any reader. Also returns the secrets that the templates decrypted. Rendering is
/// deterministic, so each round needs new keys or is the last.
pub async fn render_as<R: Send>(
    services: &Services,
    reader: DatastoreCaller<'_>,
    vars: &dyn Variables,
    render: impl Fn(&Context<'_>) -> R + Send + Sync,
) -> Result<(R, SecretTexts)> {
    // Templates of rules are rendered for the system user, whatever its roles are.
    let is_exempt = reader.trusted || reader.user == services.system_user() || !services.rbac.is_on();
    if !is_exempt {
        let limited = |context: &Context<'_>| with_viewed_secrets(context, &render);
        let ((rendered, has_rejected), secrets) = render_in_rounds(services, reader, &[], vars, limited).await?;
        if !has_rejected || is_limited(services, reader.user).await? {
            return Ok((rendered, secrets));
        }
    }
    render_in_rounds(services, reader, &[], vars, render).await
}

/// Like [`render_as`], for templates of users whom roles limit: they reach only keys that each of `authors` may view
/// too, and decrypt nothing else.
pub async fn render_limited<R: Send>(
    services: &Services,
    reader: DatastoreCaller<'_>,
    authors: &[OwnedPrincipal],
    vars: &dyn Variables,
    render: impl Fn(&Context<'_>) -> R + Send + Sync,
) -> Result<(R, SecretTexts)> {
    render_in_rounds(services, reader, authors, vars, |context| with_viewed_secrets(context, &render).0).await
}

/// Like [`render_limited`] if there are such authors, and like [`render_as`] otherwise.
pub async fn render_for<R: Send>(
    services: &Services,
    reader: DatastoreCaller<'_>,
    authors: &[OwnedPrincipal],
    vars: &dyn Variables,
    render: impl Fn(&Context<'_>) -> R + Send + Sync,
) -> Result<(R, SecretTexts)> {
    match authors {
        [] => render_as(services, reader, vars, render).await,
        _ => render_limited(services, reader, authors, vars, render).await,
    }
}

/// Renders without decrypting other texts than those of keys. Also returns `true` if a template tried to.
fn with_viewed_secrets<R>(context: &Context<'_>, render: &impl Fn(&Context<'_>) -> R) -> (R, bool) {
    let keys = ViewedSecrets::new(context.keys);
    (render(&Context { vars: context.vars, keys: &keys }), keys.has_rejected())
}

/// Looks a key up for a template or expression that `authors` wrote, whom roles limit. Each of them must be permitted to
/// view it, like the reader.
pub async fn lookup(
    services: &Services,
    reader: DatastoreCaller<'_>,
    authors: &[OwnedPrincipal],
    request: &KeyRequest,
) -> Result<KeyLookup> {
    let answer = datastore::lookup(services, reader, request).await?;
    let is_absent_system_key = matches!(answer, KeyLookup::Absent) && request.scope == Scope::System;
    if !matches!(answer, KeyLookup::Value { .. }) && !is_absent_system_key {
        return Ok(answer);
    }
    for author in authors.iter().filter(|author| author.as_principal() != reader.user) {
        if request.scope == Scope::User {
            let user = reader.user;
            return Ok(KeyLookup::Refused(format!(
                "Text written by user \"{author}\" may not read keys of user \"{user}\""
            )));
        }

        let for_author =
            datastore::lookup(services, DatastoreCaller { user: author.as_principal(), trusted: false }, request)
                .await?;
        if matches!(for_author, KeyLookup::Refused(_)) {
            return Ok(for_author);
        }
    }
    Ok(answer)
}

async fn render_in_rounds<R: Send>(
    services: &Services,
    reader: DatastoreCaller<'_>,
    authors: &[OwnedPrincipal],
    vars: &dyn Variables,
    render: impl Fn(&Context<'_>) -> R + Send + Sync,
) -> Result<(R, SecretTexts)> {
    let mut fetched =
        Fetched { keys: FetchedKeys::default(), crypto: services.crypto.as_ref(), decrypted: Mutex::default() };
    let before = Budget::mark();
    for _ in 0..MAX_LOOKUP_ROUNDS {
        before.refund();
        let rendered = budget::wait::compute(|| render(&Context { vars, keys: &fetched })).await;
        let missing = fetched.keys.take_missing();
        if missing.is_empty() {
            return Ok((rendered, fetched.decrypted.into_inner()));
        }
        for request in missing {
            let answer = lookup(services, reader, authors, &request).await?;
            fetched.keys.extend([(request, answer)]);
        }
    }
    Err(DomainError::Invalid(format!(
        "the template reads datastore key names from other keys more than {MAX_LOOKUP_ROUNDS} times: name the keys \
         directly"
    )))
}
