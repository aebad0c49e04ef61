//! Uploads and downloads of the files that executions receive and produce.

use api::Raw;
use api::files::{ExecutionFile, GetExecutionFile, ListExecutionFiles, UploadFile};
use auth::{Permission, Target};
use axum::body::Body;
use domain::DomainError;
use domain::executions::record::files::{content, links};
use domain::executions::show::file_names;
use futures::{StreamExt, stream};
use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_LENGTH};
use model::execution::file::{PIECE_BYTES, check_limits, takes_files};
use model::{FileLink, FileRef, Id};
use percent_encoding::{CONTROLS, utf8_percent_encode};
use store::StoreExt;

use super::executions::find;
use crate::http::route::RouteAccess;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, Spec, body};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![UploadFile, ListExecutionFiles, GetExecutionFile]
}

impl Handler for UploadFile {
    const SPEC: Spec = Spec::new(
        "Upload a file for a parameter of an action.",
        RouteAccess::CheckedByHandler(Permission::ActionExecute),
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<FileRef>> {
        let query = Self::query(&ctx)?;
        let missing =
            |name: &str| ApiError::bad_request(format!("The query parameter \"{name}\" is required.")).field(name);
        let (action, name) =
            (query.action.ok_or_else(|| missing("action"))?, query.name.ok_or_else(|| missing("name"))?);
        ctx.require(Permission::ActionExecute, Target::action(&action))?;
        let found = ctx.services().catalog.action(&action).await?.ok_or_else(|| ApiError::unknown_ref(&action))?;
        if !found.parameters.values().any(takes_files) {
            return Err(ApiError::bad_request(format!("Action \"{action}\" has no parameter of type file.")));
        }
        if ctx.header("content-type").is_some_and(|kind| body::essence(kind) == "multipart/form-data") {
            let fault = "Send the file itself as the body, not a form. With curl, use --data-binary @FILE.";
            return Err(ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, fault));
        }
        let upload = ctx.streamed_body.as_ref().ok_or_else(|| ApiError::internal("the body isn't streamed"))?;
        let size = upload.size()?;
        check_limits([(name.as_str(), size)]).map_err(|error| ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, error))?;
        // A piece, and its compressed copy.
        budget::wait::try_charge(2 * PIECE_BYTES).await.map_err(body::over)?;
        let mut reader = upload.reader(ctx.gateway.options.limits.body_timeout);
        let file = content::write(ctx.services(), &name, size, Some(&ctx.identity.user), &mut reader).await?;
        ctx.audit.set_resource(&file.id.to_string());
        Response::created(&file)
    }
}

/// Returns an execution whose files the caller may read, as a viewer or as an approver.
async fn find_owner(ctx: &RequestContext, id: &str) -> Result<model::Versioned<model::Execution>> {
    let viewed = find(ctx, id, Permission::ExecutionView).await;
    if viewed.as_ref().is_err_and(|error| error.status == StatusCode::FORBIDDEN)
        && let Some(execution) = crate::lookup::by_id::<model::Execution>(ctx.services(), id).await?
        && Box::pin(super::inquiries::is_asked_about(ctx, &execution)).await?
    {
        ctx.note_permitted(Permission::ExecutionView);
        return Ok(execution);
    }
    viewed
}

impl Handler for ListExecutionFiles {
    const SPEC: Spec = Spec::new(
        "List the files of an execution and its tasks.",
        RouteAccess::CheckedByHandler(Permission::ExecutionView),
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ExecutionFile>>> {
        let after = Self::query(&ctx)?.after.map(|id| id.parse::<Id>()).transpose().map_err(DomainError::from)?;
        let execution = find_owner(&ctx, &self.id).await?;
        let show = |link: FileLink| ExecutionFile { file: link.file, kind: link.kind, execution: link.source };
        let mut page = links::page(ctx.services(), execution.id, after).await?;
        file_names::mask(ctx.services(), &execution, &mut page).await?;
        Response::json(&page.into_iter().map(show).collect())
    }
}

impl Handler for GetExecutionFile {
    const SPEC: Spec =
        Spec::new("Download a file of an execution.", RouteAccess::CheckedByHandler(Permission::ExecutionView));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Raw>> {
        let execution = find_owner(&ctx, &self.id).await?;
        let missing = || ApiError::not_found(format!("The execution has no file with the ID \"{}\".", self.file));
        let id = self.file.parse().map_err(|_| missing())?;
        let link = ctx.services().store.read::<FileLink>(FileLink::derive_id(execution.id, id)).await?;
        let mut link = link.ok_or_else(missing)?.doc;
        file_names::mask(ctx.services(), &execution, std::slice::from_mut(&mut link)).await?;
        if link.file.is_secret {
            let fault = format!("The file \"{}\" is secret, so nobody can download it.", link.file.name);
            return Err(ApiError::new(StatusCode::FORBIDDEN, fault));
        }
        let file = FileRef { name: link.file.name.replace('*', "_"), ..link.file };
        let services = ctx.gateway.options.services.clone();
        let pieces = stream::iter(file.pieces()).then(move |(piece, _)| {
            let services = services.clone();
            async move { content::read_piece(&services, piece).await }
        });
        // Names contain no ASCII character that needs escaping.
        let ascii = file.name.replace(|c: char| !c.is_ascii(), "_");
        let encoded = utf8_percent_encode(&file.name, CONTROLS);
        // Whatever the file contains, no browser shows it as a page.
        Ok(Response::raw("application/octet-stream", Body::from_stream(pieces))
            .header(CONTENT_DISPOSITION, &format!("attachment; filename=\"{ascii}\"; filename*=UTF-8''{encoded}"))
            .header(CONTENT_LENGTH, &file.size.to_string())
            .header(CACHE_CONTROL, "no-store"))
    }
}
