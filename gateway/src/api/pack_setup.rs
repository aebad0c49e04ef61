//! Icons and missing configuration of all packs, in one response.

use std::collections::HashMap;

use api::pack_setup::{ListPackSetups, PackSetup};
use auth::{Permission, Target};
use model::{Config, ConfigSchema, Pack};
use store::Query;

use crate::http::pages::summaries;
use crate::http::{Handler, RequestContext, Response, Result, Route, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListPackSetups]
}

const ICON_FILE: &str = "icon.png";

impl Handler for ListPackSetups {
    const SPEC: Spec = Spec::requires("List the icons and missing configuration of packs.", Permission::PackList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PackSetup>>> {
        let services = ctx.services();
        let required = summaries(services, Query::all(), |schema| Some(required_options(schema))).await?;
        let mut missing: HashMap<String, Vec<String>> = required.into_iter().collect();
        let configured = summaries(services, Query::all(), |config| Some(configured_options(config))).await?;
        for (pack, options) in configured {
            missing.entry(pack).or_default().retain(|name| !options.contains(name));
        }
        let setup = |pack: Pack| {
            let can_view = ctx.identity.grants.can_on(Permission::PackView, &Target::pack(&pack.reference));
            Some(PackSetup {
                has_icon: can_view && pack.files.iter().any(|file| file == ICON_FILE),
                missing_config: missing.remove(&pack.reference).unwrap_or_default(),
                pack: pack.reference,
            })
        };
        Response::json(&summaries(services, ctx.in_visible_packs("ref"), setup).await?)
    }
}

/// Returns the pack, and the names of its required options that have no default.
fn required_options(schema: ConfigSchema) -> (String, Vec<String>) {
    let options = schema.attributes.into_iter();
    let required = options.filter(|(_, option)| option["required"] == true && option.get("default").is_none());
    (schema.pack, required.map(|(name, _)| name).collect())
}

/// Returns the pack, and the names of the options that its configuration sets.
fn configured_options(config: Config) -> (String, Vec<String>) {
    (config.pack, config.values.into_iter().map(|(name, _)| name).collect())
}
