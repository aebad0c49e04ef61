//! Matching of chat commands to action aliases, and the help that lists the commands.

use std::sync::Arc;

use api::aliases::{AliasHelp, AliasHelpEntry, AliasHelpQuery, AliasMatch, GetAliasHelp, MatchAlias};
use auth::Permission;
use domain::chat::aliases::{self, MAX_COMMAND_BYTES, Match, MatchError};
use model::{ActionAlias, AuditEvent};

use crate::http::{ApiError, Handler, Page, RequestContext, Response, Result, Spec};

/// Returns 400 for a command that is too long to match.
pub(super) fn check_length(command: &str) -> Result<()> {
    if command.len() > MAX_COMMAND_BYTES {
        return Err(ApiError::bad_request(format!(
            "\"command\" is longer than {MAX_COMMAND_BYTES} bytes: shorten it."
        )));
    }
    Ok(())
}

/// Runs `work` off the async threads: matching applies users' regular expressions to users' text, which takes bounded,
/// but noticeable time.
pub(super) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(ApiError::internal)
}

/// Returns the alias that a command matches; 400 if there is none.
pub(super) async fn find_match(ctx: &RequestContext, command: String) -> Result<Match> {
    let services = ctx.services();
    let aliases = services.aliases.get(services.catalog.aliases().await?).await?;
    blocking(move || aliases.find(&command)).await?.map_err(ApiError::bad_request)
}

impl Handler for MatchAlias {
    const SPEC: Spec = Spec::requires("Find the action alias that matches a command.", Permission::ActionAliasMatch)
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<AliasMatch>> {
        let command = Self::body(&ctx)?.command;
        check_length(&command)?;
        let Match { alias, format, .. } = find_match(&ctx, command.clone()).await?;
        if !ctx.shows_command(&alias) {
            return Err(ApiError::bad_request(MatchError::None(command)));
        }
        let actionalias = aliases::masked(ctx.services(), &alias).await?;
        Response::json(&AliasMatch { actionalias, display: format.display, representation: format.representation })
    }
}

impl Handler for GetAliasHelp {
    const SPEC: Spec = Spec::requires("List chat commands with their descriptions.", Permission::ActionAliasHelp);

    async fn handle(self, ctx: RequestContext) -> Result<Response<AliasHelp>> {
        let AliasHelpQuery { page, pack, filter } = Self::query(&ctx)?;
        let page = Page::new(&ctx, page, Some(100))?;
        let aliases = ctx.services().catalog.aliases().await?;
        let aliases: Vec<_> = aliases.iter().filter(|alias| ctx.shows_command(alias)).cloned().collect();
        let shown = blocking(move || helpstrings(&aliases, pack.as_deref(), filter.as_deref())).await??;
        Response::json(&AliasHelp { available: shown.len(), helpstrings: page.cut(shown) })
    }
}

fn helpstrings(aliases: &[Arc<ActionAlias>], pack: Option<&str>, filter: Option<&str>) -> Result<Vec<AliasHelpEntry>> {
    let bad = |error: pycompat::regex::RegexError| ApiError::bad_request(format!("Invalid \"filter\": {error}"));
    let flags = pycompat::regex::Flags { ignore_case: true, ..Default::default() };
    let filter = filter.map(|text| pycompat::regex::PyRegex::new(text, flags)).transpose().map_err(bad)?;
    let mut shown = Vec::new();
    for alias in aliases.iter().filter(|alias| alias.enabled && pack.is_none_or(|pack| alias.pack == pack)) {
        for display in aliases::help_strings(alias) {
            if filter.as_ref().map_or(Ok(true), |filter| filter.search(display)).map_err(bad)? {
                let (pack, description) = (alias.pack.clone(), alias.description.clone());
                shown.push(AliasHelpEntry { pack, display: display.to_owned(), description });
            }
        }
    }
    Ok(shown)
}
