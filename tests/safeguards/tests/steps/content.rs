//! Steps that change packs, policies, settings, keys and teams. Each tells the model first, and then the node.

use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::checks::require;
use crate::checks::rights::answered;
use crate::scenario::{
    Choices, Effect, HOSTS_KEY, Pack, Part, Policy, REMOTE_RUNNER, RUNNER, SHARED_HOST, Switch, User, WORK, WORKFLOWS,
    definition, files,
};
use crate::simulation::Simulation;

/// Time for which the node remembers the choices that an action has listed.
const CHOICES_TTL: Duration = Duration::from_secs(31);

pub fn set_up(sim: &mut Simulation) -> Result<()> {
    let scenario = sim.world.scenario;
    register(sim, "site", &files::site(scenario, sim.world.setup()))?;
    for pack in [Pack::Db, Pack::Ops] {
        deploy(sim, pack)?;
        put_config(sim, pack)?;
        if scenario.teams {
            put_token(sim, pack)?;
        }
    }
    if scenario.has_action(WORKFLOWS[0]) {
        put_share(sim, true)?;
    }
    if scenario.hosts {
        register_hosts(sim)?;
    }
    scenario.choices.map_or(Ok(()), |_| put_hosts(sim, false))
}

fn register(sim: &Simulation, pack: &str, files: &[files::File]) -> Result<()> {
    sim.node.write(&format!("packs/{pack}"), files)?;
    sim.administer("POST", "/packs/register", &json!({"packs": [pack]}))
}

/// Replaces a pack with the files of the current setup, which undoes edits.
fn deploy(sim: &mut Simulation, pack: Pack) -> Result<()> {
    sim.world.change(|setup| {
        setup.edits += 1;
        if pack == Pack::Ops {
            setup.authors.clear();
            setup.switches.remove(&Switch::Deleted);
        }
    });
    let files = files::of_pack(pack, sim.world.scenario, sim.world.setup());
    if sim.world.scenario.installed { sim.node.install(&files) } else { register(sim, &pack.to_string(), &files) }
}

fn put_config(sim: &Simulation, pack: Pack) -> Result<()> {
    sim.administer("PUT", &format!("/configs/{pack}"), &files::config(pack, sim.world.setup()))
}

fn put_token(sim: &Simulation, pack: Pack) -> Result<()> {
    let (name, value) = (format!("{pack}.token"), sim.world.setup().value(pack, Part::Key));
    sim.administer("PUT", &format!("/keys/{name}"), &json!({"name": name, "value": value, "secret": true}))
}

fn put_share(sim: &Simulation, is_shared: bool) -> Result<()> {
    let (path, user) = (format!("/rbac/shares/{}", WORKFLOWS[0]), User::Colleague);
    if is_shared {
        return sim.administer("POST", &path, &json!({"user": user}));
    }
    let answer = sim.call(User::Admin, "DELETE", &format!("{path}/{user}"), &Value::Null)?;
    // The removal of a pack ends its shares.
    let was_removed = sim.world.setups().any(|setup| setup.has(&Switch::Removed(Pack::Ops)));
    ensure!(answer.is_accepted() || (was_removed && answer.status == 404), "can't end the share: {}", answer.text);
    Ok(())
}

fn put_hosts(sim: &Simulation, is_retired: bool) -> Result<()> {
    let hosts = if is_retired { "web1" } else { "web0\nweb1" };
    sim.administer("PUT", &format!("/keys/{HOSTS_KEY}"), &json!({"name": HOSTS_KEY, "value": hosts}))
}

fn register_hosts(sim: &Simulation) -> Result<()> {
    let setup = sim.world.setup();
    let of_late = if setup.has(&Switch::HostJoined) { "web0" } else { "spare" };
    for (name, group) in [("own0", "web0"), ("own1", "web1"), ("late", of_late)] {
        sim.administer("PUT", &format!("/hosts/{name}"), &json!({"groups": ["all", group]}))?;
    }
    sim.administer(
        "PUT",
        &format!("/hosts/{SHARED_HOST}"),
        &json!({"address": setup.shared_address(), "groups": ["all", "web0", "web1"]}),
    )
}

fn put_action(sim: &mut Simulation, action: &str) -> Result<()> {
    sim.world.change(|setup| setup.edits += 1);
    let (scenario, setup) = (sim.world.scenario, sim.world.setup());
    sim.administer("PUT", &format!("/actions/{}", setup.name_of(action)), &files::action(scenario, setup, action))
}

/// Deletes the team of a pack, or creates it again. The pack's rules are disabled in between.
fn put_team(sim: &mut Simulation, pack: Pack, is_deleted: bool) -> Result<()> {
    let definitions = User::rbac_definitions(sim.world.scenario, sim.world.setup());
    let has_rules = !is_removed(sim, pack) && (pack == Pack::Db || sim.world.scenario.rule.is_some());
    if has_rules && is_deleted {
        let answer = sim.call(User::Admin, "PUT", "/rbac/definitions", &definitions)?;
        require!(!answer.is_accepted(), "rules-keep-team", "{pack} has lost its team despite enabled rules");
        deploy(sim, pack)?;
    }
    sim.administer("PUT", "/rbac/definitions", &definitions)?;
    if has_rules && !is_deleted { deploy(sim, pack) } else { Ok(()) }
}

fn is_removed(sim: &Simulation, pack: Pack) -> bool {
    sim.world.setup().has(&Switch::Removed(pack))
}

fn can_flip(sim: &Simulation, switch: &Switch) -> bool {
    let (scenario, setup) = (sim.world.scenario, sim.world.setup());
    switch.applies_to(scenario)
        && match switch {
            Switch::SecondEdition(pack) => !is_removed(sim, *pack),
            Switch::Renamed | Switch::Internal | Switch::Deleted => !is_removed(sim, Pack::Ops),
            Switch::Unshared => !is_removed(sim, Pack::Ops) && !setup.has(&Switch::ColleagueDisabled),
            Switch::Disabled(action) => setup.is_registered(action),
            Switch::PolicyDisabled(index) => setup.is_registered(&scenario.policies[*index].action),
            _ => true,
        }
}

pub fn flip(sim: &mut Simulation, switch: &Switch) -> Result<bool> {
    if !can_flip(sim, switch) {
        return Ok(false);
    }
    let (scenario, is_on) = (sim.world.scenario, !sim.world.setup().has(switch));
    sim.world.change(|setup| {
        setup.edits += u64::from(*switch == Switch::HostMoved);
        if !setup.switches.remove(switch) {
            setup.switches.insert(switch.clone());
        }
    });
    let setup = sim.world.setup();
    match *switch {
        Switch::Removed(pack) if is_on => {
            sim.node.uninstall(pack.to_string())?;
            sim.world.mutes.retain(|_, _| pack != Pack::Ops);
        }
        Switch::Removed(pack) => deploy(sim, pack).and_then(|()| put_config(sim, pack))?,
        Switch::SecondEdition(pack) => deploy(sim, pack)?,
        Switch::Deleted if is_on => {
            sim.administer("DELETE", &format!("/actions/{}", setup.name_of(WORK)), &json!({}))?
        }
        Switch::Deleted | Switch::Renamed | Switch::Internal => deploy(sim, Pack::Ops)?,
        Switch::Disabled(ref action) => put_action(sim, action)?,
        Switch::RunnerDisabled => {
            for name in [RUNNER, REMOTE_RUNNER, sim.world.scenario.host_runner.name()] {
                let path = format!("/runnertypes/{name}");
                let mut runner = sim.get(User::Admin, &path)?.body;
                runner["enabled"] = json!(!is_on);
                sim.administer("PUT", &path, &runner)?;
            }
        }
        Switch::PolicyDisabled(index) => {
            let (reference, body) = files::policy_at(scenario, setup, index);
            sim.administer("PUT", &format!("/policies/{reference}"), &body)?;
        }
        Switch::HostRetired => {
            put_hosts(sim, is_on)?;
            if scenario.choices == Some(Choices::Action) {
                sim.world.choices_known_from = sim.world.now.saturating_add(CHOICES_TTL);
            }
        }
        Switch::HostMaintained if is_on => {
            sim.administer("PUT", "/hosts/own0/maintenance", &json!({"reason": "disk"}))?
        }
        Switch::HostMaintained => sim.administer("DELETE", "/hosts/own0/maintenance", &Value::Null)?,
        Switch::HostJoined | Switch::HostMoved => register_hosts(sim)?,
        Switch::Unshared => put_share(sim, !is_on)?,
        Switch::ColleagueDisabled => {
            sim.administer("PUT", &format!("/users/{}/account", User::Colleague), &json!({"enabled": !is_on}))?;
            if !is_on {
                sim.node.sign_in(User::Colleague)?;
            }
        }
        Switch::KeyDeleted if is_on => sim.administer("DELETE", "/keys/ops.token", &json!({}))?,
        Switch::KeyDeleted => put_token(sim, Pack::Ops)?,
        Switch::TeamDeleted(pack) => put_team(sim, pack, is_on)?,
        Switch::OfferWithdrawn
        | Switch::Dismissed(_)
        | Switch::TeamRenamed
        | Switch::KeysWithdrawn
        | Switch::UsesWithdrawn
        | Switch::Demoted
        | Switch::PoolWithdrawn
        | Switch::HostsWithdrawn => {
            sim.administer("PUT", "/rbac/definitions", &User::rbac_definitions(scenario, setup))?;
        }
    }
    Ok(true)
}

pub fn update(sim: &mut Simulation, pack: Pack, part: Part) -> Result<bool> {
    let has_key = sim.world.scenario.teams && !(pack == Pack::Ops && sim.world.setup().has(&Switch::KeyDeleted));
    if is_removed(sim, pack) || (part == Part::Key && !has_key) {
        return Ok(false);
    }
    sim.world.change(|setup| {
        *setup.numbers.entry((pack, part)).or_default() += 1;
        setup.edits += u64::from(part == Part::Setting);
    });
    match part {
        Part::Script => deploy(sim, pack)?,
        Part::Setting | Part::Passphrase => put_config(sim, pack)?,
        Part::Key => put_token(sim, pack)?,
    }
    Ok(true)
}

pub fn save(sim: &mut Simulation, user: User, action: &str) -> Result<bool> {
    let (scenario, setup) = (sim.world.scenario, sim.world.setup());
    if !scenario.workflows.contains_key(action) {
        return Ok(false);
    }
    let mut body = files::action(scenario, setup, action);
    let content = format!("# Saved by {user}\n{}", definition(scenario, setup, action));
    body["data_files"] = json!([{"file_path": body["entry_point"], "content": content}]);
    if answered(&sim.send(user, "PUT", &format!("/actions/{action}"), &body)?, sim.world.may_write(user))? {
        sim.world.change(|setup| {
            setup.authors.insert(action.to_owned(), user);
            setup.edits += 1;
        });
    }
    Ok(true)
}

pub fn redefine(sim: &mut Simulation) -> Result<bool> {
    if !sim.world.setup().is_registered(WORK) {
        return Ok(false);
    }
    sim.world.change(|setup| setup.version += 1);
    put_action(sim, WORK).map(|()| true)
}

pub fn block(sim: &mut Simulation, action: &str) -> Result<bool> {
    let body = files::policy("db.block", &Policy { action: action.to_owned(), effect: Effect::DelayAbove(0) });
    answered(&sim.send(User::Outsider, "POST", "/policies", &body)?, false)?;
    Ok(true)
}

/// Deploys `db` with or without the setting `password`, whose value stays in either case.
pub fn declare_password(sim: &mut Simulation, has_password: bool) -> Result<bool> {
    if is_removed(sim, Pack::Db) {
        return Ok(false);
    }
    sim.world.change(|setup| setup.has_password = has_password);
    deploy(sim, Pack::Db)?;
    if has_password {
        put_config(sim, Pack::Db)?;
    }
    Ok(true)
}
