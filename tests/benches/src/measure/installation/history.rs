//! Fills the installation's store. Its history consists of copies of one real alert for each pack.

use std::time::Duration;

use anyhow::{Context, Result};
use model::{
    Execution, Id, InstanceStatus, RoleAssignment, RuleEnforcement, Teams, Timestamp, Token, TriggerInstance, User,
};
use serde_json::{from_value, json};
use store::{Batch, Query, SqliteStore, Store, StoreExt};

use super::targets::Targets;
use super::workload::{send_alert, wait_until_done};
use super::{PACKS, Size, TEAMS, content};
use crate::measure::Bench;
use crate::measure::history::copy_executions;

const EVENTS_PER_COMMIT: usize = 250;
const TOKEN_TTL: Duration = Duration::from_secs(24 * 3600);

pub fn member_token(team: usize) -> String {
    format!("{team:032}")
}

pub async fn create(bench: &Bench, targets: &Targets, size: Size) -> Result<()> {
    let (server, mut admin) = bench.start().await?;
    let packs = Vec::from_iter((0..PACKS).map(content::pack));
    admin.post("/api/v1/packs/register", &json!({"packs": packs})).await?;
    content::create_rules(&admin.access, size.rules, content::alert_rule).await?;
    for rule in 0..PACKS {
        send_alert(&mut admin, targets, rule).await?;
    }
    wait_until_done(&mut admin).await?;
    drop((admin, server));

    let teams: Teams = (0..TEAMS).map(content::team).collect::<Result<_>>()?;
    let give_to_team = |_: usize, copy: &mut Execution| {
        copy.postrun_pending = false;
        if let Some(team) = teams.of_ref(&copy.action) {
            copy.context.user.set(team.principal().to_string());
        }
    };
    let (store, executions) = copy_executions(bench.data.path(), size.executions, give_to_team).await?;
    copy_events(&store, &executions).await?;
    add_teams(&store, &teams, executions.first().context("an execution")?.time()).await?;
    store.close().await;
    Ok(())
}

/// Adds an event and a rule enforcement for each execution.
async fn copy_events(store: &SqliteStore, executions: &[Id]) -> Result<()> {
    let mut originals = Vec::new();
    for enforcement in store.find_all::<RuleEnforcement>(&Query::all()).await? {
        let event = store.read::<TriggerInstance>(enforcement.trigger_instance_id).await?.context("an event")?;
        originals.push((event.doc, enforcement.doc));
    }
    originals.sort_by_key(|(_, enforcement)| enforcement.enforced_at);
    let mut copies = originals.into_iter().cycle();
    for executions in executions.chunks(EVENTS_PER_COMMIT) {
        let mut batch = Batch::new();
        for (&execution, (mut event, mut enforcement)) in executions.iter().zip(&mut copies) {
            let at = execution.time();
            (event.id, event.occurrence_time) = (Id::fresh(at), at);
            (event.status, event.check_at) = (InstanceStatus::Processed, None);
            (enforcement.id, enforcement.enforced_at) = (Id::fresh(at), at);
            (enforcement.trigger_instance_id, enforcement.execution_id) = (event.id, Some(execution));
            batch.insert(&event).insert(&enforcement);
        }
        store.commit(batch).await?;
    }
    Ok(())
}

async fn add_teams(store: &SqliteStore, teams: &Teams, now: Timestamp) -> Result<()> {
    let assignment = json!({"id": Id::fresh(now), "user": "st2admin", "role": "admin", "source": "bench"});
    store.insert(&from_value::<RoleAssignment>(assignment)?).await?;
    for (number, team) in teams.iter().enumerate() {
        let (id, member, hash) = (Id::fresh(now), &team.operators[0], Token::hash_of(&member_token(number)));
        let token = json!({"id": id, "user": member, "token": hash, "expiry": now.saturating_add(TOKEN_TTL)});
        store.insert(team).await?;
        store.insert(&from_value::<User>(json!({"id": id, "name": member}))?).await?;
        store.insert(&from_value::<Token>(token)?).await?;
    }
    Ok(())
}
