//! Packs: the registered ones, their files, and registration.

mod authors;
pub mod changes;
mod create;
mod dependents;
pub mod files;
mod host_policies;
mod index;
mod install;
mod named_resources;
mod nodes;
mod plan;
pub mod revisions;
mod transfer;
pub mod update;
mod views;

use api::packs::{
    CreatePack, DiffPackRevision, ExportPack, GetPack, GetPackDependents, GetPackDrift, GetPackFile, GetPackIndex,
    GetPackIndexHealth, GetPackNodes, GetPackStates, GetPackTree, InstallPacks, ListPackFiles, ListPackRevisions,
    ListPacks, Pack, PlanPacks, PlanRegistration, RegisterPacks, SearchPackIndex, UninstallPacks, UpdatePackFiles,
    UploadPack,
};
use auth::Permission;
use model::Versioned;
use store::Order;

use crate::http::{Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, Spec, View};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListPacks,
        GetPackIndex,
        SearchPackIndex,
        GetPackIndexHealth,
        GetPackNodes,
        GetPackDependents,
        GetPackTree,
        UpdatePackFiles,
        ListPackRevisions,
        DiffPackRevision,
        GetPackStates,
        ListPackFiles,
        GetPackFile,
        RegisterPacks,
        PlanRegistration,
        CreatePack,
        UploadPack,
        ExportPack,
        GetPackDrift,
        PlanPacks,
        InstallPacks,
        UninstallPacks,
        GetPack,
    ]
}

const LIST: ListSpec = ListSpec {
    sortable: &[("name", "name"), ("ref", "ref")],
    order: &[Order::Asc("ref")],
    attributes: Attributes { accepts_any: true, ..Attributes::DEFAULT },
    ..ListSpec::DEFAULT
};

impl Handler for ListPacks {
    const SPEC: Spec = Spec::requires("List packs.", Permission::PackList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Pack>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("name"), &query.name), (Filter::Text("ref"), &query.reference)];
        let mut list = List::new(&ctx, &query.list, &filters)?;
        list.find.conds.extend(ctx.in_visible_packs("ref").conds);
        list.answer(ctx, View::<Pack, _>::plain()).await
    }
}

impl Handler for GetPack {
    const SPEC: Spec = Spec::requires("Get a pack.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Pack>> {
        Response::json(&ctx.by_field::<Pack>("ref").await?.doc)
    }
}

/// Finds a pack by ref or id.
async fn find(ctx: &RequestContext, text: &str) -> Result<Option<Versioned<Pack>>> {
    Ok(lookup::by_field(ctx.services(), "ref", text).await?)
}
