//! Stored SSH keys.

use api::Empty;
use api::ssh_keys::{CreateSshKey, DeleteSshKey, GetSshKey, ListSshKeys, SshKey};
use domain::hosts::ssh_keys;
use http::StatusCode;
use model::Host;
use store::{Order, Query, StoreExt};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListSshKeys, CreateSshKey, GetSshKey, DeleteSshKey]
}

async fn show(ctx: &RequestContext, key: model::SshKey) -> Result<SshKey> {
    let model::SshKey { name, public_key, fingerprint, created_at, .. } = key;
    let hosts = ctx.services().store.count_all::<Host>(&Query::eq("key", name.as_str())).await?;
    Ok(SshKey { name, public_key, fingerprint, created_at, hosts })
}

impl Handler for ListSshKeys {
    const SPEC: Spec = Spec::new("List the public halves of the stored SSH keys.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<SshKey>>> {
        let mut shown = Vec::new();
        for key in ctx.services().store.find_all(&Query::all().order(Order::Asc("name"))).await? {
            shown.push(show(&ctx, key.doc).await?);
        }
        Response::json(&shown)
    }
}

impl Handler for CreateSshKey {
    const SPEC: Spec = Spec::new("Generate an SSH key.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<SshKey>> {
        let key = ssh_keys::generate(ctx.services(), &Self::body(&ctx)?.name)?;
        ctx.audit.set_resource(&key.name);
        if !ctx.services().store.insert_or_ignore(&key).await? {
            return Err(ApiError::new(StatusCode::CONFLICT, format!("SSH key \"{}\" already exists.", key.name)));
        }
        Response::created(&show(&ctx, key).await?)
    }
}

impl Handler for GetSshKey {
    const SPEC: Spec = Spec::new("Get the public half of an SSH key.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SshKey>> {
        Response::json(&show(&ctx, ssh_keys::read(ctx.services(), &self.name).await?.doc).await?)
    }
}

impl Handler for DeleteSshKey {
    const SPEC: Spec = Spec::new("Delete an SSH key that no host uses.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let (services, name) = (ctx.services(), self.name.as_str());
        let key = ssh_keys::read(services, name).await?;
        if let Some(host) = services.store.find_first::<Host>(&Query::eq("key", name)).await? {
            let fault =
                format!("SSH key \"{name}\" is in use. Give its hosts, such as {}, another key first.", host.name);
            return Err(ApiError::new(StatusCode::CONFLICT, fault));
        }
        ctx.delete(key).await
    }
}
