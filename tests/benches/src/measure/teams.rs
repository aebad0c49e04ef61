//! The first page of a long history for a member of one of many teams, compared with an administrator's.
//! `SQUALL_BENCH_EXECUTIONS` sets the length of the history.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use e2e::Api;
use http::Method;
use model::{Execution, Id, RoleAssignment, Team, Token, User};
use serde_json::{Value, from_value, json};
use store::StoreExt;

use super::Bench;
use super::history::store_executions;
use crate::client::Client;
use crate::load::one;
use crate::server::{PASSWORD, Server};
use crate::stats::Samples;

const EXECUTIONS: usize = 1_000_000;
const TEAMS: usize = 100;
const ACTIONS_PER_TEAM: usize = 9;
const PAGE_SIZE: usize = 50;
const REPEATS: usize = 50;
const MEMBER: &str = "member0";
const MEMBER_TOKEN: &str = "0123456789abcdef0123456789abcdef";

pub async fn run(bench: &Bench) -> Result<()> {
    let count = std::env::var("SQUALL_BENCH_EXECUTIONS").map_or(Ok(EXECUTIONS), |text| text.parse())?;
    fill(bench, count).await?;
    let settings = [("SQUALL_RBAC__ENABLE", "true"), ("SQUALL_SYSTEM__USER_REQUIRED", "false")];
    let server = Server::start_with(&bench.bin_dir, bench.data.path(), &settings).await?;
    let mut access = Api::login(&format!("http://{}", server.authority), "st2admin", PASSWORD).await?;
    let mut admin = Client::connect(&access).await?;
    MEMBER_TOKEN.clone_into(&mut access.token);
    let mut member = Client::connect(&access).await?;
    for (name, query) in [("rows", "&parent=null&view=row"), ("all attributes", "&parent=null"), ("with tasks", "")] {
        let path = format!("/api/v1/executions?limit={PAGE_SIZE}{query}");
        let (mut of_admin, mut of_member) = (Samples::default(), Samples::default());
        for _ in 0..REPEATS {
            // Both pages have changed, so neither comes from a cache.
            one(&mut member, &json!({"action": "core.noop"}), Duration::ZERO).await?;
            of_admin.add(first_page(&mut admin, &path).await?);
            of_member.add(first_page(&mut member, &path).await?);
        }
        let ratio = of_member.percentile(50.0).div_duration_f64(of_admin.percentile(50.0));
        println!(
            "first page of {count} executions of {TEAMS} teams, {name}: member {}; administrator {}; {ratio:.2} times \
             as long (target: at most 2)",
            of_member.summary(),
            of_admin.summary()
        );
    }
    Ok(())
}

async fn first_page(client: &mut Client, path: &str) -> Result<Duration> {
    let begin = Instant::now();
    let page = client.call(Method::GET, path, "").await?;
    let took = begin.elapsed();
    ensure!(serde_json::from_slice::<Vec<Value>>(&page)?.len() == PAGE_SIZE, "{path}: the page isn't full");
    Ok(took)
}

async fn fill(bench: &Bench, count: usize) -> Result<()> {
    let (store, ids) = store_executions(bench, count, give_to_team).await?;
    for number in 0..TEAMS {
        let (name, member) = (format!("team{number}"), format!("member{number}"));
        let team = json!({"id": Team::derive_id(&name), "name": name, "packs": [name], "operators": [member]});
        store.insert(&from_value::<Team>(team)?).await?;
    }
    let now = ids.first().map(|id| id.time()).unwrap_or_default();
    let (id, expiry) = (Id::fresh(now), now.saturating_add(Duration::from_secs(24 * 3600)));
    let assignment = json!({"id": id, "user": "st2admin", "role": "admin", "source": "bench"});
    store.insert(&from_value::<RoleAssignment>(assignment)?).await?;
    store.insert(&from_value::<User>(json!({"id": id, "name": MEMBER}))?).await?;
    let token = json!({"id": id, "user": MEMBER, "token": Token::hash_of(MEMBER_TOKEN), "expiry": expiry});
    store.insert(&from_value::<Token>(token)?).await?;
    store.close().await;
    Ok(())
}

/// Makes a third of each team's executions tasks. Its rules, its member and an administrator have started them.
fn give_to_team(number: usize, copy: &mut Execution) {
    let (team, turn) = (number % TEAMS, number / TEAMS);
    let action = format!("team{team}.action{}", turn / 3 % ACTIONS_PER_TEAM);
    if turn.is_multiple_of(3) {
        (copy.parent, copy.root_action) = (Some(copy.liveaction_id), Some(action));
    } else {
        copy.action = action;
    }
    match turn % 4 {
        0 | 1 => copy.context.user.set(format!("team:team{team}")),
        2 => copy.context.user.set(format!("member{team}")),
        _ => {}
    }
}
