//! Templates that yield the name of a pool. The name is shown to users, so they read no secrets.

use model::{JsonMap, OwnedPrincipal, PoolName};

use super::{invalid, parse};
use crate::datastore::DatastoreCaller;
use crate::rendering::pack_config::limited_config_context;
use crate::{Result, Services, rendering};

pub(super) struct PoolTemplate<'a> {
    pub text: &'a str,
    /// The pack whose configuration it reads.
    pub pack: &'a str,
    pub user: &'a str,
    /// Set if missing keys are errors.
    pub requires_keys: bool,
    /// Its authors whom roles limit.
    pub authors: &'a [OwnedPrincipal],
}

impl PoolTemplate<'_> {
    pub async fn render(self, services: &Services, mut vars: JsonMap) -> Result<PoolName> {
        let Self { text, pack, user, requires_keys, authors } = self;
        if expr::may_read(text, "config_context") {
            let config = limited_config_context(services, pack, user, authors).await?;
            vars.insert("config_context".to_owned(), config.into());
        }
        let reader = DatastoreCaller { user, trusted: false };
        let render = |context: &expr::Context<'_>| {
            context.requiring_keys(requires_keys, |context| expr::render_text(text, context))
        };
        let (rendered, decrypted) = rendering::render_limited(services, reader, authors, &vars, render).await?;
        let failure = |reason: &str| invalid(format!("Failed to render pool \"{text:.200}\": {reason}"));
        match rendered {
            _ if !decrypted.is_empty() => Err(failure("it must not decrypt secrets.")),
            // A missing value must not send the work to nodes that it isn't meant for.
            Ok(name) if name.trim().is_empty() => Err(failure("the result is empty.")),
            Ok(name) => parse(name.trim()),
            Err(error) => Err(failure(&error.to_string())),
        }
    }
}
