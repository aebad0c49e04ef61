//! Templates that a limited token has sent. They read keys only if the token itself may.

use expr::{Context, DecryptError, KeyLookup, KeyRequest, KeySource};

/// Wraps a source, and refuses the keys that exist in it. A missing key is still reported as missing, because templates
/// may refer to optional keys.
#[derive(Debug)]
struct RefusedKeys<'a>(&'a dyn KeySource);

impl KeySource for RefusedKeys<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        match self.0.get(request) {
            KeyLookup::Value { .. } => KeyLookup::Refused(format!(
                "The token that sent this template needs the permission \"key_value_pair_view\" to read key \"{}\"",
                request.name
            )),
            other => other,
        }
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NotViewed)
    }

    fn requires_keys(&self) -> bool {
        self.0.requires_keys()
    }
}

/// Calls `render` with the context, whose keys are refused unless `can_view_keys` is set.
pub(crate) fn with_token_keys<R>(
    context: &Context<'_>,
    can_view_keys: bool,
    render: impl FnOnce(&Context<'_>) -> R,
) -> R {
    match can_view_keys {
        true => render(context),
        false => render(&Context { vars: context.vars, keys: &RefusedKeys(context.keys) }),
    }
}
