//! The unfinished work that a removal or renaming affects.

use model::{Execution, Resource, Status, Teams};
use store::{Condition, Query, Store, StoreExt};

use crate::executions::admit::recheck;
use crate::executions::record::unfinished;
use crate::{DomainError, Result, Services};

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
        let query = self.narrow(unfinished::with_status(unfinished::statuses())).limit(MAX_COUNTED);
        let ids = store.ids(Execution::COLLECTION, &query).await?;
        let named = Vec::from_iter(ids.iter().take(MAX_NAMED).map(ToString::to_string)).join(", ");
        Ok(match ids.len() {
            0 => None,
            1..=MAX_NAMED => Some(named),
            count => Some(format!("{named} and {} more", count - MAX_NAMED)),
        })
    }

    /// Names the unfinished executions, and says what becomes of them.
    pub async fn warning(self, services: &Services) -> Result<Option<String>> {
        let (kind, name, effect) = match self {
            Self::Pack(pack) => ("pack", pack, "Those that haven't started fail. Its workflows can still clean up"),
            Self::DroppedAction(action) => {
                ("action", action, "Delayed ones fail, except tasks of workflows, which keep the action's policies")
            }
            Self::DeletedAction(action) => ("action", action, "Those that haven't started fail"),
        };
        let ids = self.list(&*services.store).await?;
        Ok(ids.map(|ids| format!("The removed {kind} {name} has unfinished executions: {ids}. {effect}.")))
    }

    /// Fails the executions that can't start after the removal. Any that it misses fail when their wait is over.
    pub async fn end_waiting(self, services: &Services) -> Result<()> {
        let (query, mut after) = (self.narrow(unfinished::with_status(Status::NOT_STARTED)).limit(PAGE_SIZE), None);
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                let Some(reason) = Box::pin(recheck::find_refusal(services, &execution)).await? else { continue };
                match Box::pin(recheck::refuse(services, execution.id, &reason)).await {
                    Err(DomainError::NotFound(_)) => {}
                    refused => refused?,
                }
            }
        }
        Ok(())
    }
}

/// Names the unfinished executions of the packs that leave their teams.
pub async fn team_warnings(store: &dyn Store, before: &Teams, after: &Teams) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for team in before.iter() {
        for pack in &team.packs {
            let effect = match after.of_pack(pack) {
                Some(next) if next.name == team.name => continue,
                Some(next) => format!("They continue as team {}", next.name),
                None => "Work that needs the team's rights fails, except for cleanups".to_owned(),
            };
            if let Some(ids) = Removal::Pack(pack).list(store).await? {
                let team = &team.name;
                warnings.push(format!("Pack {pack} leaves team {team} with unfinished executions: {ids}. {effect}."));
            }
        }
    }
    Ok(warnings)
}
