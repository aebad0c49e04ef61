//! Registered hosts. Only administrators change them, because a host's groups and address decide who reaches which machine.

mod choices;
mod list;
pub(crate) mod locks;
mod login_test;
mod maintenance;
mod protection;
mod search;

use api::Empty;
use api::hosts::{
    DeleteHost, EndMaintenance, GetHost, Host, HostAccess, HostAccessKind, HostDetails, ListHostChoices, ListHosts,
    ReleaseHostLock, SetHost, StartMaintenance, TestHost, TrustHostKey,
};
use auth::{Permission, Target};
use domain::hosts::last_tests::LastTests;
use domain::hosts::{self, trust};
use domain::{DomainError, Feature, Services};
use http::StatusCode;
use model::execution::hosts::host_key;
use model::{Role, RoleAssignment, SshKey, Versioned};
use store::{Query, StoreExt};

use crate::api::definition_warnings::with_lines;
use crate::api::policies::on_hosts;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, etag};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListHosts,
        TestHost,
        GetHost,
        SetHost,
        DeleteHost,
        TrustHostKey,
        StartMaintenance,
        EndMaintenance,
        ReleaseHostLock,
        ListHostChoices
    ]
}

fn can(ctx: &RequestContext, permission: Permission, host: &Host) -> bool {
    let grants = &ctx.identity.grants;
    ctx.identity.can_use(permission)
        && (grants.can_on_all(permission) || grants.can_on(permission, &Target::host(host)))
}

fn can_test(ctx: &RequestContext, host: &Host) -> bool {
    can(ctx, Permission::HostUse, host) || can(ctx, Permission::HostMaintain, host)
}

/// Leaves out a maintenance that is over.
fn show(ctx: &RequestContext, host: Host) -> Host {
    Host { maintenance: host.maintenance_at(ctx.services().now()).cloned(), ..host }
}

async fn roles(services: &Services) -> Result<Vec<Role>> {
    Ok(services.store.find_all::<Role>(&Query::all()).await?.into_iter().map(|role| role.doc).collect())
}

async fn access(services: &Services, host: &Host) -> Result<Vec<HostAccess>> {
    let teams = services.rbac.teams().await?;
    let mut entries = auth::rbac::hosts::access(host, &teams, &roles(services).await?);
    for entry in &mut entries {
        entry.users = match teams.get(&entry.name).filter(|_| entry.kind == HostAccessKind::Team) {
            Some(team) => [&team.maintainers[..], &team.operators].concat(),
            None => {
                let assignments =
                    services.store.find_all::<RoleAssignment>(&Query::eq("role", entry.name.as_str())).await?;
                assignments.into_iter().map(|assignment| assignment.doc.user).collect()
            }
        };
        entry.users.sort();
        entry.users.dedup();
    }
    Ok(entries)
}

impl Handler for GetHost {
    const SPEC: Spec = Spec::requires("Get a host, and those who may use it.", Permission::HostView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<HostDetails>> {
        let services = ctx.services();
        let host = hosts::read(services, &self.name).await?;
        let tests = LastTests::read(services, std::slice::from_ref(&host.doc)).await?;
        let policies = services.catalog.host_policies().await?;
        let details = HostDetails {
            protection: on_hosts::of_host(policies.iter().map(AsRef::as_ref), &host, services.now()),
            access: if services.rbac.is_on() { Some(access(services, &host).await?) } else { None },
            can_maintain: can(&ctx, Permission::HostMaintain, &host)
                && maintenance::protected(&ctx, &host).await?.is_none(),
            can_test: can_test(&ctx, &host),
            lock: locks::lock(&ctx, &host).await?,
            last_test: login_test::last(&ctx, &host, &tests),
            host: show(&ctx, host.doc.clone()),
        };
        Response::versioned(&details, &host)
    }
}

impl Handler for SetHost {
    const SPEC: Spec =
        Spec::new("Add a host, or replace its settings.", RouteAccess::Admin).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Host>> {
        let (services, settings) = (ctx.services(), Self::body(&ctx)?);
        services.require(Feature::HOSTS)?;
        settings.check(&self.name).map_err(DomainError::from)?;
        if let Some(key) = &settings.key
            && services.store.read::<SshKey>(SshKey::derive_id(key)).await?.is_none()
        {
            let fault = format!("There is no SSH key \"{key}\". To generate it, run: st2 ssh-key create {key}");
            return Err(ApiError::bad_request(fault).field("key"));
        }
        let old = services.store.find_first::<Host>(&Query::eq("name", host_key(&self.name))).await?;
        let saved = match old.clone() {
            Some(old) if old.name != self.name => {
                let fault = format!("Host \"{}\" already exists. Names must differ by more than their case.", old.name);
                return Err(ApiError::new(StatusCode::CONFLICT, fault));
            }
            Some(old) => {
                let Versioned { rev, doc } = ctx.check_preconditions(old)?;
                ctx.update(Versioned { rev, doc: doc.with_settings(settings) }).await?
            }
            None if ctx.header("if-match").is_some() => return Err(etag::precondition_failed()),
            None => {
                let doc = Host::new(&self.name, services.now()).with_settings(settings);
                ctx.insert(&doc).await?;
                Versioned { rev: 1, doc }
            }
        };
        let teams = services.rbac.teams().await?;
        let mut lines = protection::warnings(services, old.as_deref(), Some(&saved)).await?;
        lines.extend(auth::rbac::hosts::gains(old.as_deref(), &saved, &teams, &roles(services).await?));
        lines.extend(
            saved
                .source
                .iter()
                .map(|source| format!("The host comes from \"{source}\", whose next run replaces its settings.")),
        );
        let response = Response::versioned(&show(&ctx, saved.doc.clone()), &saved)?;
        Ok(with_lines(response, lines, |more| format!("Further warnings: {more}.")))
    }
}

impl Handler for DeleteHost {
    const SPEC: Spec = Spec::new("Delete a host.", RouteAccess::Admin).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let host = ctx.check_preconditions(hosts::read(ctx.services(), &self.name).await?)?;
        let lines = protection::warnings(ctx.services(), Some(&host), None).await?;
        Ok(with_lines(ctx.delete(host).await?, lines, |more| format!("Further warnings: {more}.")))
    }
}

impl Handler for TrustHostKey {
    const SPEC: Spec = Spec::new("Replace the trusted key of a host.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Host>> {
        let host = trust::replace(ctx.services(), &self.name, &Self::body(&ctx)?.fingerprint).await?;
        Response::json(&show(&ctx, host))
    }
}
