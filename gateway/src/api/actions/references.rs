//! Warnings about the rules, policies and aliases that refer to an action by its name.

use content::registration::action_shares;
use domain::executions::start::affected::Removal;
use model::{Action, ActionAlias, Policy, RoleAssignment, Rule};
use store::{Batch, Condition, StoreExt};

use crate::http::{RequestContext, Result};

/// Lists the resources that name an action, in the packs that the caller sees.
async fn list(ctx: &RequestContext, action: &str) -> Result<Option<String>> {
    let (store, visible) = (&ctx.services().store, ctx.in_visible_packs("pack"));
    let rules = store.find_all::<Rule>(&visible.clone().and(Condition::Eq("action", action.into()))).await?;
    let policies = store.find_all::<Policy>(&visible).await?;
    let aliases = store.find_all::<ActionAlias>(&visible).await?;
    let mut names = Vec::from_iter(rules.iter().map(|rule| format!("rule {}", rule.reference)));
    names.extend(
        policies.iter().filter(|one| one.resource_ref == action).map(|one| format!("policy {}", one.reference)),
    );
    names.extend(aliases.iter().filter(|one| one.action_ref == action).map(|one| format!("alias {}", one.reference)));
    Ok((!names.is_empty()).then(|| names.join(", ")))
}

/// Warns of the rules that don't fit the parameters of an action.
pub(super) async fn broken_rules(ctx: &RequestContext, action: &Action) -> Result<Vec<String>> {
    Ok(content::lint::caller_warnings(ctx.services(), action, ctx.in_visible_packs("pack")).await?)
}

/// Warns of the resources that a new action takes over with its name.
pub(super) async fn inherited(ctx: &RequestContext, action: &Action) -> Result<Vec<String>> {
    let name = &action.reference;
    let Some(names) = list(ctx, name).await? else { return Ok(Vec::new()) };
    let mut warnings = vec![format!("These already refer to {name}, and now apply to the new action: {names}")];
    warnings.extend(broken_rules(ctx, action).await?);
    Ok(warnings)
}

/// The name of an action that is being deleted or renamed.
pub(super) struct FormerName<'a> {
    action: &'a str,
    shares: Vec<RoleAssignment>,
}

impl<'a> FormerName<'a> {
    /// Adds the deletion of the action's shares to the batch that gives up its name.
    pub(super) async fn release(ctx: &RequestContext, action: &'a str, batch: &mut Batch) -> Result<Self> {
        let shares = action_shares::find(ctx.services(), action).await?;
        for share in &shares {
            batch.delete::<RoleAssignment>(share.id, None);
        }
        Ok(Self { action, shares })
    }

    /// Fails the waiting executions after the commit. Returns warnings that name everything affected.
    pub(super) async fn finish(self, ctx: &RequestContext) -> Result<Vec<String>> {
        let Self { action, shares } = self;
        for share in &shares {
            ctx.gateway.publish_change::<RoleAssignment>(share.id);
        }
        let removal = Removal::DeletedAction(action);
        let mut warnings = Vec::from_iter(removal.warning(ctx.services()).await?);
        removal.end_waiting(ctx.services()).await?;
        if let Some(names) = list(ctx, action).await? {
            warnings
                .push(format!("These still refer to {action}, and apply only to an action with that name: {names}"));
        }
        warnings.extend(action_shares::warning(action, &shares));
        Ok(warnings)
    }
}
