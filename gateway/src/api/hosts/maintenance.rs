//! Takes hosts out of service, and puts them back.

use api::hosts::{EndMaintenance, Host, NewMaintenance, StartMaintenance};
use auth::Permission;
use http::StatusCode;
use model::ConfigDuration;
use model::host::Maintenance;

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const MAX_REASON_CHARS: usize = 256;

/// Returns the host's maintenance if the caller may neither end nor replace it, because an administrator has started it.
/// A limited token may change that of its own user, because actions end what other actions have started.
pub(super) async fn protected<'a>(ctx: &RequestContext, host: &'a Host) -> Result<Option<&'a Maintenance>> {
    let current = host.maintenance_at(ctx.services().now());
    let Some(current) = current.filter(|current| !ctx.identity.is_admin() && current.user != ctx.identity.user) else {
        return Ok(None);
    };
    let is_by_admin = ctx.gateway.options.auth.access.grants(&current.user).await?.is_admin();
    Ok(is_by_admin.then_some(current))
}

async fn set(ctx: &RequestContext, name: &str, maintenance: Option<Maintenance>) -> Result<Response<Host>> {
    let checked = domain::hosts::read(ctx.services(), name).await?.doc;
    if let Some(Maintenance { user, .. }) = protected(ctx, &checked).await? {
        return Err(ApiError::forbidden(format!(
            "The administrator \"{user}\" has put host \"{}\" into maintenance. Only an administrator can end or change it.",
            checked.name
        )));
    }
    let is_admin = ctx.identity.is_admin();
    let edit = |host: &mut Host| {
        if is_admin || host.maintenance == checked.maintenance {
            host.maintenance.clone_from(&maintenance);
        }
    };
    let host = domain::hosts::change(ctx.services(), name, &edit).await?;
    if host.maintenance != maintenance {
        let fault = "The host's maintenance was changed by another request at the same time.";
        return Err(ApiError::new(StatusCode::CONFLICT, fault));
    }
    ctx.publish_change::<Host>(host.id);
    Response::json(&host)
}

impl Handler for StartMaintenance {
    const SPEC: Spec = Spec::requires("Put a host into maintenance.", Permission::HostMaintain);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Host>> {
        let NewMaintenance { reason, duration } = Self::body(&ctx)?;
        let (reason, since) = (reason.trim().to_owned(), ctx.services().now());
        if !(1..=MAX_REASON_CHARS).contains(&reason.chars().count()) || reason.contains(char::is_control) {
            let fault = format!("The reason must be one line of 1 to {MAX_REASON_CHARS} characters.");
            return Err(ApiError::bad_request(fault).field("reason"));
        }
        let until = match duration.map(|text| text.parse::<ConfigDuration>()) {
            None => None,
            Some(Ok(length)) if !length.0.is_zero() => Some(since.saturating_add(length.0)),
            Some(_) => {
                return Err(
                    ApiError::bad_request("The duration must be a time such as 30m, 2h or 1d.").field("duration")
                );
            }
        };
        set(&ctx, &self.name, Some(Maintenance { reason, user: ctx.identity.user.clone(), since, until })).await
    }
}

impl Handler for EndMaintenance {
    const SPEC: Spec = Spec::requires("End the maintenance of a host.", Permission::HostMaintain);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Host>> {
        set(&ctx, &self.name, None).await
    }
}
