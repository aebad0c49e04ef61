//! Templates that yield the name of a pool. The name is shown to users, so they read no secrets.

use model::{JsonMap, OwnedPrincipal, PoolName, Principal, SensorType};

use super::{invalid, parse};
use crate::access::acting::principal_of_pack;
use crate::datastore::DatastoreCaller;
use crate::rendering::fixed_settings::PackSettings;
use crate::rendering::pack_config::{limited_config_context, remove_dynamic};
use crate::rendering::token_keys::with_token_keys;
use crate::{Denial, Result, Services, rendering};

pub(crate) struct PoolTemplate<'a> {
    pub text: &'a str,
    pub settings: PackSettings<'a>,
    pub user: Principal<'a>,
    /// Set if missing keys are errors.
    pub requires_keys: bool,
    /// Unset if a token that may not read keys has sent it.
    pub can_view_keys: bool,
    /// Its authors whom roles limit.
    pub authors: &'a [OwnedPrincipal],
}

impl PoolTemplate<'_> {
    pub async fn render(self, services: &Services, mut vars: JsonMap) -> Result<PoolName> {
        let Self { text, settings, user, requires_keys, can_view_keys, authors } = self;
        if expr::may_read(text, "config_context") {
            let mut config = limited_config_context(services, settings, user, authors).await?;
            if !can_view_keys {
                remove_dynamic(services, settings, &mut config).await?;
            }
            vars.insert("config_context".to_owned(), config.into());
        }
        let reader = DatastoreCaller { user, trusted: false };
        let render = |context: &expr::Context<'_>| {
            context.requiring_keys(requires_keys, |context| {
                with_token_keys(context, can_view_keys, |context| expr::render_text(text, context))
            })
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

/// Returns the pool of a sensor: its own, else that of its pack.
pub async fn sensor_pool(services: &Services, sensor: &SensorType) -> Result<PoolName> {
    let of_pack = services.catalog.pack_pool(&sensor.pack).await?;
    let Some(text) = sensor.pool.as_ref().or(of_pack.as_ref()) else { return Ok(PoolName::default()) };
    let team = principal_of_pack(services, &sensor.pack).await?;
    let user = team.as_ref().map_or(services.system_user(), OwnedPrincipal::as_principal);
    let requires_keys = services.catalog.behavior(&sensor.pack).await?.requires_keys;
    let template = PoolTemplate {
        text,
        settings: PackSettings::current(&sensor.pack),
        user,
        requires_keys,
        can_view_keys: true,
        authors: &[],
    };
    let pool = Box::pin(template.render(services, JsonMap::new())).await?;
    if let (Some(rights), Some(user)) = (services.rbac.rights(), team)
        && !pool.is_default()
        && !rights.can_use_pool(user.as_principal(), &pool).await?
    {
        return Err(Denial::Pool { user: user.to_string(), pool }.into());
    }
    Ok(pool)
}
