//! Search in the configured pack indexes.

use api::packs::{
    GetPackIndex, GetPackIndexHealth, IndexedPack, PackIndex, PackIndexHealth, PackSearchResult, SearchPackIndex,
};
use auth::Permission;
use content::install::proxies;
use content::install::source::index::{self, Indexes};
use model::AuditEvent;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

async fn read(ctx: &RequestContext) -> Result<Indexes> {
    let environment = proxies::variables(ctx.services(), &ctx.identity.user).await?;
    Ok(index::read(&ctx.services().settings.index_urls, &environment).await)
}

/// Returns the indexes; 400 if all of them failed.
async fn answered(ctx: &RequestContext) -> Result<Indexes> {
    let indexes = read(ctx).await?;
    match indexes.all_failed() {
        Some(fault) => Err(ApiError::bad_request(fault)),
        None => Ok(indexes),
    }
}

impl Handler for GetPackIndex {
    const SPEC: Spec = Spec::requires("Get the contents of the pack indexes.", Permission::PackSearch);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackIndex>> {
        let Indexes { packs, status } = answered(&ctx).await?;
        let index = packs.into_iter().map(|(name, entry)| (name, IndexedPack(entry))).collect();
        Response::json(&PackIndex { status, index })
    }
}

impl Handler for SearchPackIndex {
    const SPEC: Spec = Spec::requires("Search the pack indexes.", Permission::PackSearch).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackSearchResult>> {
        let body = Self::body(&ctx)?;
        let found = match (body.query, body.pack) {
            (Some(query), None) => {
                PackSearchResult::Many(answered(&ctx).await?.search(&query).into_iter().map(IndexedPack).collect())
            }
            (None, Some(pack)) => match answered(&ctx).await?.packs.remove(&pack) {
                Some(entry) => PackSearchResult::One(IndexedPack(entry)),
                None => PackSearchResult::Many(Vec::new()),
            },
            _ => return Err(ApiError::bad_request("Either \"query\" or \"pack\" must be given, not both.")),
        };
        Response::json(&found)
    }
}

impl Handler for GetPackIndexHealth {
    const SPEC: Spec = Spec::requires("Check the health of the pack indexes.", Permission::PackViewsIndexHealth);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackIndexHealth>> {
        Response::json(&read(&ctx).await?.health())
    }
}
