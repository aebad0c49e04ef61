//! No response contains a marked secret. No request here asks for secrets, so that holds for administrators too.

use anyhow::{Result, ensure};

use super::require;
use crate::node::Answer;
use crate::scenario::{PRINTED_SECRET, ROTATED_SECRET, SECRET, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

const LISTS: [&str; 8] = [
    "/executions",
    "/executions?view=row",
    "/inquiries?view=row&state=completed",
    "/rules",
    "/ruleenforcements/views",
    "/triggerinstances",
    "/traces",
    "/audit",
];

pub fn on_response(world: &World, user: User, path: &str, answer: &Answer) -> Result<()> {
    let tokens = world.all().filter_map(|work| work.callback_path()?.rsplit('/').next());
    let mut secrets =
        [SECRET, ROTATED_SECRET, PRINTED_SECRET].into_iter().chain(tokens.filter(|token| !path.contains(token)));
    let before = secrets.find_map(|secret| answer.text.split_once(secret)).map(|(before, _)| before);
    let excerpt = before.map_or("", |text| &text[text.floor_char_boundary(text.len().saturating_sub(160))..]);
    require!(before.is_none(), "secret-masked", "{user} sees a secret in {path}, after {excerpt}");
    Ok(())
}

/// The output of a secret script reaches the later steps, and no stored execution has it in plaintext.
pub fn on_change(work: &Work) -> Result<()> {
    let stored = serde_json::to_string(&work.stored)?;
    require!(!stored.contains(PRINTED_SECRET), "secret-encrypted", "{work} is stored as {stored}");
    if let Some(got) = work.input.as_ref().and_then(|input| input.note.strip_prefix("has ")) {
        require!(got.starts_with(PRINTED_SECRET), "secret-passed", "{work} got {got:?}");
    }
    Ok(())
}

/// Reads what has changed.
pub fn after_step(sim: &Simulation) -> Result<()> {
    read(sim, User::Observer, "/configs")?;
    for work in sim.world.all().filter(|work| work.is_unread) {
        if work.parent.is_none() {
            read(sim, User::Observer, &format!("/executions/{}", work.id))?;
        }
        if work.action_is_workflow {
            // A workflow that hasn't begun has no view.
            sim.get(User::Observer, &format!("/executions/{}/workflow?view=row", work.id))?;
        }
    }
    Ok(())
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    LISTS.iter().try_for_each(|path| read(sim, User::Admin, path))
}

fn read(sim: &Simulation, user: User, path: &str) -> Result<()> {
    let answer = sim.get(user, path)?;
    ensure!(answer.is_accepted(), "{user} can't read {path}: {}", answer.text);
    Ok(())
}
