//! Metrics of the Raft group, as this node sees it.

use std::sync::OnceLock;
use std::time::UNIX_EPOCH;

use api::cluster::ClusterMember;
use raft::RaftGroup;

/// The term at the first sample. Elections before it aren't counted: they would look like many at each restart.
static FIRST_TERM: OnceLock<u64> = OnceLock::new();

pub fn sample(group: &RaftGroup) {
    let status = group.status();
    // A follower remembers a leader that it no longer hears.
    let has_leader = status.leader.is_some() && group.has_lease();
    metrics::gauge!("squall_raft_has_leader").set(u8::from(has_leader));
    let first_term = FIRST_TERM.get_or_init(|| status.term);
    metrics::counter!("squall_raft_leader_changes_total").absolute(status.term.saturating_sub(*first_term));
    let lag = status.members.iter().filter(|member| member.reachable).filter_map(|member| member.lag).max();
    metrics::gauge!("squall_raft_lag_entries").set(lag.unwrap_or(0) as f64);
    // Only a leader ends sessions. Without one, the node asks all members for their votes, so it knows who answers.
    let is_down = |member: &&ClusterMember| {
        !status.sessions.iter().any(|session| session.node_id == member.id) || !has_leader && !member.reachable
    };
    metrics::gauge!("squall_raft_members_down").set(status.members.iter().filter(is_down).count() as f64);
    for duty in group.accepted_duties() {
        let is_held = status.leases.iter().any(|lease| lease.name == duty.as_str());
        metrics::gauge!("squall_duty_held", "duty" => duty.as_str()).set(u8::from(is_held));
    }
    let expiry = group.certificate_expiry().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    metrics::gauge!("squall_certificate_expiry_timestamp_seconds").set(expiry.unwrap_or_default().as_secs_f64());
}
