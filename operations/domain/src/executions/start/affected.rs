//! The unfinished work that a removal or renaming affects.

use model::access::team::GROUP_PREFIX;
use model::{Execution, KeyValue, Resource, Scope, Status, Team, Teams};
use store::{Condition, Query, Store, StoreExt};

use crate::executions::admit::facts;
use crate::executions::basis::Basis;
use crate::executions::basis::decision::decide;
use crate::executions::record::unfinished;
use crate::{Result, Services};

const MAX_NAMED: usize = 10;
const MAX_COUNTED: u64 = 100_000;
const PAGE_SIZE: u64 = 200;

#[derive(Debug, Clone, Copy)]
pub enum Removal<'a> {
    Pack(&'a str),
    /// An action that a new version of its pack no longer has.
    DroppedAction(&'a str),
    /// An action that a user deletes or renames.
    DeletedAction(&'a str),
}

impl Removal<'_> {
    fn narrow(self, query: Query) -> Query {
        match self {
            Self::Pack(pack) => query.and(Condition::Prefix("action", format!("{pack}."))),
            // For a single value, SQLite would search the action's whole history.
            Self::DroppedAction(action) | Self::DeletedAction(action) => {
                query.and(Condition::Ge("action", action.into())).and(Condition::Le("action", action.into()))
            }
        }
    }

    /// Lists the ids of the unfinished executions; `None` if there are none.
    async fn list(self, store: &dyn Store) -> Result<Option<String>> {
        list(store, self.narrow(unfinished::with_status(unfinished::statuses()))).await
    }

    /// Names the unfinished executions, and says what becomes of them.
    pub async fn warning(self, services: &Services) -> Result<Option<String>> {
        let (kind, name, effect) = match self {
            Self::Pack(pack) => (
                "pack",
                pack,
                "Those that haven't started fail. Its workflows can still clean up, but its rules no longer report failures",
            ),
            Self::DroppedAction(action) => {
                ("action", action, "Delayed ones fail, except tasks of workflows, which keep the action's policies")
            }
            Self::DeletedAction(action) => ("action", action, "Those that haven't started fail"),
        };
        let ids = self.list(&*services.store).await?;
        let mut parts = Vec::from_iter(
            ids.map(|ids| format!("The removed {kind} {name} has unfinished executions: {ids}. {effect}.")),
        );
        if let Self::DeletedAction(action) = self
            && let Some((pack, _)) = action.split_once('.')
            && let others = unfinished::workflows().and(Condition::Ne("action", action.into()))
            && let Some(ids) = list(&*services.store, Removal::Pack(pack).narrow(others)).await?
        {
            parts.push(format!(
                "Pack {pack} has unfinished workflows: {ids}. They fail if they call {action}, even to clean up."
            ));
        }
        if let Self::Pack(pack) = self
            && let Some(ids) = list(&*services.store, unfinished::able_to_clean_up()).await?
        {
            parts.push(format!(
                "Unfinished workflows can call {pack} only to clean up. Its configuration is kept until they end: {ids}."
            ));
        }
        Ok((!parts.is_empty()).then(|| parts.join(" ")))
    }

    /// Fails the executions that can't start after the removal. Any that it misses fail when their wait is over.
    pub async fn end_waiting(self, services: &Services) -> Result<()> {
        let (query, mut after) = (self.narrow(unfinished::with_status(Status::NOT_STARTED)).limit(PAGE_SIZE), None);
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                let basis = Basis::of(services, &execution).await?;
                let facts = Box::pin(facts::standing(services, &basis, &execution)).await?;
                super::end_if_refused(services, &execution, decide(&basis, facts)).await?;
            }
        }
        Ok(())
    }
}

/// Lists the ids of some executions; `None` if there are none.
async fn list(store: &dyn Store, query: Query) -> Result<Option<String>> {
    let ids = store.ids(Execution::COLLECTION, &query.limit(MAX_COUNTED)).await?;
    let named = Vec::from_iter(ids.iter().take(MAX_NAMED).map(ToString::to_string)).join(", ");
    Ok(match ids.len() {
        0 => None,
        1..=MAX_NAMED => Some(named),
        count => Some(format!("{named} and {} more", count - MAX_NAMED)),
    })
}

/// Returns the rights that a change of a team withdraws, each with a query for the executions that may depend on it.
fn withdrawn_rights(team: &Team, next: &Team) -> Vec<(String, Query)> {
    let (mut withdrawn, all) = (Vec::new(), || unfinished::with_status(unfinished::statuses()));
    for (action, recipients) in &team.offers {
        for to in recipients.iter().filter(|to| !next.offers_to(to).any(|offered| offered == action)) {
            withdrawn.push((format!("offers {action} to {to}"), Removal::DeletedAction(action).narrow(all())));
        }
    }
    for pack in &team.packs {
        for used in team.uses.iter().filter(|used| !next.uses.iter().any(|kept| kept.matches(used.as_str()))) {
            withdrawn.push((format!("uses {used}"), Removal::Pack(pack).narrow(unfinished::workflows())));
        }
        let members = team.maintainers.iter().chain(&team.operators);
        for member in members.filter(|name| !next.maintainers.contains(name) && !next.operators.contains(name)) {
            let mut waiting = Removal::Pack(pack).narrow(unfinished::with_status(Status::NOT_STARTED));
            if !member.starts_with(GROUP_PREFIX) {
                waiting = waiting.and(Condition::Eq("user", member.as_str().into()));
            }
            withdrawn.push((format!("lets {member} run its actions"), waiting));
        }
    }
    withdrawn
}

/// Returns the actions of other teams that the workflows of a pack may call.
fn offered_to<'a>(teams: &'a Teams, pack: &str) -> Vec<&'a str> {
    let Some(team) = teams.of_pack(pack) else { return Vec::new() };
    teams.iter().flat_map(|other| other.offers_to(&team.name)).collect()
}

/// Names the unfinished workflows of a pack that loses offers, because they are withdrawn or their team is removed.
async fn caller_warning(store: &dyn Store, before: &Teams, after: &Teams, pack: &str) -> Result<Option<String>> {
    let Some(team) = after.of_pack(pack) else { return Ok(None) };
    let (mut lost, kept) = (offered_to(before, pack), offered_to(after, pack));
    lost.retain(|action| !kept.contains(action) && after.of_ref(action) != Some(team));
    if lost.is_empty() {
        return Ok(None);
    }
    let ids = list(store, Removal::Pack(pack).narrow(unfinished::workflows())).await?;
    Ok(ids.map(|ids| {
        format!(
            "Pack {pack} loses the offer of {}, and has unfinished workflows: {ids}. Tasks that need the offer fail, \
             including cleanup tasks.",
            lost.join(", ")
        )
    }))
}

/// Warns of keys in the own scope of a team that is deleted or renamed.
async fn stranded_keys(store: &dyn Store, team: &Team) -> Result<Option<String>> {
    let owner = team.principal().to_string();
    let prefix = KeyValue::stored_name(Scope::User, &owner, "");
    let query = Query::eq("scope", Scope::User.as_str()).and(Condition::Prefix("name", prefix));
    let exists = store.find_first::<KeyValue>(&query).await?.is_some();
    Ok(exists.then(|| format!("The keys in the user scope of team {} stay under that name. To list them, run: st2 key list --scope user --user {owner}", team.name)))
}

/// Names the unfinished executions of the packs that leave their teams, and those that may lose a right.
pub async fn team_warnings(store: &dyn Store, before: &Teams, after: &Teams) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for team in before.iter() {
        if after.get(&team.name).is_none() {
            warnings.extend(stranded_keys(store, team).await?);
        }
        for (right, query) in after.get(&team.name).map(|next| withdrawn_rights(team, next)).unwrap_or_default() {
            if let Some(ids) = list(store, query).await? {
                warnings.push(format!(
                    "Team {} no longer {right}, which may affect unfinished executions: {ids}. Those that have started \
                     continue, and work that needs this right to start fails, including cleanups.",
                    team.name
                ));
            }
        }
        for pack in &team.packs {
            warnings.extend(caller_warning(store, before, after, pack).await?);
            let effect = match after.of_pack(pack) {
                Some(next) if next.name == team.name => continue,
                Some(next) => format!(
                    "They continue as team {}, but approvals that name a role of team {} still require it",
                    next.name, team.name
                ),
                None => "Until the pack has a team again, work that needs the team's rights fails, including cleanups"
                    .to_owned(),
            };
            if let Some(ids) = Removal::Pack(pack).list(store).await? {
                let team = &team.name;
                warnings.push(format!("Pack {pack} leaves team {team} with unfinished executions: {ids}. {effect}."));
            }
        }
    }
    Ok(warnings)
}
