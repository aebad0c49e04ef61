//! The part of a list that a caller sees who may read it only as a member of teams.

use auth::{Permission, Target, TeamScope};
use model::{ActionAlias, NamePattern};
use store::{Condition, Query as Find};

use super::{List, RequestContext, RouteAccess};

impl RequestContext {
    /// Returns the resources to which the route's permission is limited; `None` if it covers all.
    pub fn scope(&self) -> Option<&TeamScope> {
        let RouteAccess::Permission(permission) = self.route.spec.access else { return None };
        self.identity.grants.scope(permission)
    }

    pub fn shows_pack(&self, pack: &str) -> bool {
        self.scope().is_none_or(|scope| scope.packs.contains(pack))
    }

    /// Like [`shows_pack`](Self::shows_pack), for the ref of a pack's resource.
    pub fn shows_ref(&self, reference: &str) -> bool {
        self.shows_pack(reference.split_once('.').map_or(reference, |(pack, _)| pack))
    }

    /// Returns `true` for the chat commands of the caller's teams, and for those that run an action offered to them.
    pub fn shows_command(&self, alias: &ActionAlias) -> bool {
        let action = Target::action(&alias.action_ref);
        self.shows_pack(&alias.pack)
            || (action.pack == Some(Target::pack(&alias.pack).uid)
                && self.identity.grants.can_on(Permission::ActionExecute, &action))
    }

    /// Returns the query for the visible documents of a collection in which `field` names the pack.
    pub fn in_visible_packs(&self, field: &'static str) -> Find {
        self.scope().map_or_else(Find::all, |scope| Find::filter(Condition::among(field, &scope.packs)))
    }
}

impl List {
    /// Limits a list of resources with the key `pack` to those that the caller sees.
    #[must_use]
    pub fn in_scope(mut self, ctx: &RequestContext) -> Self {
        self.find.conds.extend(ctx.in_visible_packs("pack").conds);
        self
    }
}

/// Returns the conditions of the actions on which the caller has a permission.
pub fn actions_with(ctx: &RequestContext, permission: Permission) -> Vec<Condition> {
    if ctx.identity.grants.can_on_all(permission) {
        return Vec::new();
    }
    let patterns = ctx.identity.grants.actions_with(permission);
    let whole = patterns.iter().filter(|pattern| pattern.prefix().is_none()).map(NamePattern::as_str);
    let (mut packs, mut alternatives) = (Vec::new(), vec![vec![Condition::among("ref", whole)]]);
    for prefix in patterns.iter().filter_map(NamePattern::prefix) {
        match prefix.split_once('.') {
            Some((pack, "")) => packs.push(pack),
            _ => alternatives.push(vec![Condition::Prefix("ref", prefix.to_owned())]),
        }
    }
    alternatives.push(vec![Condition::among("pack", packs)]);
    Condition::any(alternatives)
}
