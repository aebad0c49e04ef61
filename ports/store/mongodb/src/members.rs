//! The members of the replica set. `replSetGetStatus` needs the role `clusterMonitor`, so each member is asked `hello`.

use std::sync::Arc;

use futures::future::join_all;
use model::cluster::members::{Caveat, Member, MemberFault, MemberSet, PROBE_TIMEOUT};
use mongodb::Client;
use mongodb::bson::{Bson, Document as Fields, doc};
use mongodb::error::ErrorKind;
use mongodb::options::{ReadPreference, SelectionCriteria, ServerAddress};
use tokio::time::timeout;

use crate::sharding::Topology;
use crate::store::Inner;

/// Maximum lag of a healthy secondary. An idle primary writes every ten seconds.
const MAX_LAG_MILLIS: i64 = 30_000;

pub(crate) async fn observe(store: &Inner) -> MemberSet {
    if store.topology == Topology::Sharded {
        return MemberSet::hidden(Caveat::Sharded);
    }
    let any = ReadPreference::PrimaryPreferred { options: None };
    let Ok(set) = hello(&store.client, any.into()).await else { return MemberSet::with_majority(Vec::new()) };
    let (voters, passives) = (names(&set, "hosts"), names(&set, "passives"));
    let all = [voters, passives.clone()].concat();
    let answers = join_all(all.iter().map(|name| ask(&store.client, name))).await;
    let mut members = Vec::new();
    for (name, answer) in all.iter().zip(answers) {
        // With `directConnection`, the driver sends everything to one member.
        if answer.as_ref().is_ok_and(|answer| answer.get_str("me").is_ok_and(|me| me != name)) {
            return MemberSet::hidden(Caveat::OneAddress);
        }
        members.push(Member::new(name, answer.map_or_else(Some, |answer| fault(&answer, &set))));
    }
    // Arbiters raise the majority that must confirm a write, but can't confirm one.
    let majority = (members.len() + names(&set, "arbiters").len()) / 2 + 1;
    let caveat = (!passives.is_empty()).then_some(Caveat::PassiveMembers);
    MemberSet { needed: majority.min(members.len()), members, caveat }
}

fn names(hello: &Fields, list: &str) -> Vec<String> {
    hello.get_array(list).into_iter().flatten().filter_map(Bson::as_str).map(str::to_owned).collect()
}

fn fault(member: &Fields, primary: &Fields) -> Option<MemberFault> {
    if !["isWritablePrimary", "secondary"].into_iter().any(|role| member.get_bool(role).unwrap_or(false)) {
        return Some(MemberFault::NotReplicating);
    }
    (last_write(primary)? - last_write(member)? > MAX_LAG_MILLIS).then_some(MemberFault::Behind)
}

fn last_write(hello: &Fields) -> Option<i64> {
    Some(hello.get_document("lastWrite").ok()?.get_datetime("lastWriteDate").ok()?.timestamp_millis())
}

async fn ask(client: &Client, member: &str) -> Result<Fields, MemberFault> {
    let address = ServerAddress::parse(member).map_err(|error| MemberFault::unavailable(error.kind))?;
    hello(client, SelectionCriteria::Predicate(Arc::new(move |server| *server.address() == address))).await
}

async fn hello(client: &Client, member: SelectionCriteria) -> Result<Fields, MemberFault> {
    let admin = client.database("admin");
    let answer = timeout(PROBE_TIMEOUT, admin.run_command(doc! {"hello": 1}).selection_criteria(member)).await;
    answer.map_err(|_| MemberFault::timed_out())?.map_err(|error| match *error.kind {
        // The driver selects only primaries and secondaries.
        ErrorKind::ServerSelection { .. } => MemberFault::unavailable("down, or still synchronizing"),
        other => MemberFault::unavailable(other),
    })
}
