//! Resources of other packs that use a pack, and would fail without it.

use std::collections::HashSet;

use api::packs::{GetPackDependents, PackDependents};
use auth::Permission;
use model::{Action, Pack, Rule, WorkflowLanguage};
use store::{Condition, Query, StoreExt};

use super::files;
use crate::http::{Handler, RequestContext, Response, Result, Spec};

impl Handler for GetPackDependents {
    const SPEC: Spec = Spec::requires("List the resources that depend on a pack.", Permission::PackUninstall);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackDependents>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let store = &ctx.services().store;
        let prefix = format!("{pack}.");
        let of_others = ctx.in_visible_packs("pack").and(Condition::Ne("pack", pack.as_str().into()));

        let rules = store.find_all::<Rule>(&of_others).await?;
        let uses_pack = |rule: &Rule| rule.action.reference.starts_with(&prefix) || rule.trigger.starts_with(&prefix);
        let rules = rules.into_iter().filter(|rule| uses_pack(rule)).map(|rule| rule.doc.reference).collect();

        let own = store.find_all::<Action>(&Query::eq("pack", pack.as_str())).await?;
        let own: HashSet<&str> = own.iter().map(|action| action.reference.as_str()).collect();
        let mut workflows = Vec::new();
        for action in store.find_all::<Action>(&of_others).await? {
            let is_workflow = WorkflowLanguage::from_current_runner_type(&action.runner_type).is_some();
            if is_workflow && names_any(&ctx, &action, &own).await {
                workflows.push(action.doc.reference);
            }
        }

        let packs = store.find_all::<Pack>(&ctx.in_visible_packs("ref")).await?;
        let depends =
            |other: &Pack| other.dependencies.iter().any(|name| name.split('=').next() == Some(pack.as_str()));
        let packs = packs.into_iter().filter(|other| depends(other)).map(|other| other.doc.reference).collect();
        Response::json(&PackDependents { packs, rules, workflows })
    }
}

/// Returns `true` if the file of a workflow names one of these actions. A file that can't be read names none.
async fn names_any(ctx: &RequestContext, workflow: &Action, actions: &HashSet<&str>) -> bool {
    let path = format!("actions/{}", workflow.entry_point);
    let Ok(located) = files::locate(ctx, &workflow.pack, &path).await else { return false };
    let Ok(file) = files::read(&located, &path, files::MAX_SHOWN_BYTES).await else { return false };
    let text = String::from_utf8_lossy(&file.bytes);
    let is_part = |character: char| character.is_alphanumeric() || matches!(character, '.' | '_' | '-');
    text.split(|character| !is_part(character)).any(|word| actions.contains(word))
}
