//! Decides whether the cluster can lose another machine. Commands, pages, metrics and messages only show the result.

use std::collections::{BTreeMap, BTreeSet};

use model::cluster::members::{Caveat, Member, MemberFault, MemberSet};
use model::cluster::redundancy::{ClusterComponent, ComponentRedundancy, MemberHealth, Redundancy, RedundancyState};

/// The software behind a [`ClusterComponent`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    Nodes,
    MongoDb,
    RabbitMq,
    Postgres,
    Etcd,
    Redis,
    ZooKeeper,
}

impl Service {
    const fn names(self) -> (ClusterComponent, &'static str) {
        match self {
            Self::Nodes => (ClusterComponent::Raft, "Voting nodes"),
            Self::MongoDb => (ClusterComponent::Store, "MongoDB"),
            Self::RabbitMq => (ClusterComponent::Bus, "RabbitMQ"),
            Self::Postgres => (ClusterComponent::Workflow, "PostgreSQL"),
            Self::Etcd => (ClusterComponent::Failover, "PostgreSQL failover"),
            Self::Redis => (ClusterComponent::Coordinator, "Redis"),
            Self::ZooKeeper => (ClusterComponent::Coordinator, "ZooKeeper"),
        }
    }

    const fn program(self) -> &'static str {
        match self {
            Self::Nodes => "Squall",
            Self::Postgres => "Patroni (or PostgreSQL itself, if you don't use Patroni)",
            Self::Etcd => "etcd",
            _ => self.names().1,
        }
    }

    /// Returns the configuration key that can name several members.
    const fn address_key(self) -> Option<&'static str> {
        match self {
            Self::MongoDb => Some("store.url"),
            Self::RabbitMq => Some("bus.urls"),
            Self::Postgres => Some("workflow.url"),
            Self::Etcd => Some("workflow.etcd_urls"),
            Self::ZooKeeper => Some("coordinator.url"),
            Self::Nodes | Self::Redis => None,
        }
    }
}

/// The reason why a component isn't `ok`.
struct Weakness {
    state: RedundancyState,
    text: String,
    advice: String,
}

impl Weakness {
    fn new(state: RedundancyState, text: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { state, text: text.into(), advice: advice.into() }
    }
}

/// Decides whether any one machine may fail. A single node has nothing to observe.
pub fn assess(observed: Vec<(Service, MemberSet)>) -> Redundancy {
    let silent = silent_hosts(&observed).join(", ");
    let components = Vec::from_iter(observed.into_iter().map(|(service, set)| assess_component(service, set)));
    let state = components.iter().map(|component| component.state).max();
    let summary = match state {
        None => "This is a single node.",
        Some(RedundancyState::Ok) => "The cluster can lose any one machine.",
        Some(RedundancyState::Unknown) => "Squall can't tell whether the cluster can lose a machine.",
        Some(RedundancyState::Absent) => "The cluster isn't set up to survive the loss of a machine.",
        Some(RedundancyState::Lost) => "The cluster can't lose another machine.",
    };
    let summary = match silent.is_empty() {
        true => summary.to_owned(),
        false => format!("{summary} Nothing responds on {silent}. If a machine is down, boot or replace it first."),
    };
    Redundancy { state: state.unwrap_or(RedundancyState::Absent), summary, components }
}

fn is_unavailable(member: &Member) -> bool {
    matches!(member.fault, Some(MemberFault::Unavailable(_)))
}

/// Returns `true` if some members respond, and all of those have nothing to replicate from.
fn lacks_primary(set: &MemberSet) -> bool {
    let mut responding = set.members.iter().filter(|member| !is_unavailable(member)).peekable();
    responding.peek().is_some() && responding.all(|member| member.fault == Some(MemberFault::NotReplicating))
}

/// Returns the hosts that have several members, none of which responds.
fn silent_hosts(observed: &[(Service, MemberSet)]) -> Vec<&str> {
    let mut by_host = BTreeMap::<&str, Vec<&Member>>::new();
    for member in observed.iter().flat_map(|(_, set)| &set.members) {
        by_host.entry(&member.host).or_default().push(member);
    }
    by_host.retain(|_, members| members.len() > 1 && members.iter().copied().all(is_unavailable));
    by_host.into_keys().collect()
}

fn assess_component(service: Service, mut set: MemberSet) -> ComponentRedundancy {
    set.members.sort_by(|a, b| a.name.cmp(&b.name));
    let mut sentences = Vec::new();
    let mut steps = Vec::from_iter(restart(service, &set));
    let lacks_primary = lacks_primary(&set);
    if lacks_primary {
        sentences.push("There is no primary.".to_owned());
        steps.push(format!(
            "A failover can take a minute, so don't rebuild a member now. If none is promoted, check the logs of {}.",
            service.program()
        ));
    }
    for member in &set.members {
        if let Some(fault) = &member.fault {
            sentences.push(format!("{} {fault}.", member.name));
            steps.extend(repair(service, member, fault).filter(|_| !lacks_primary));
        }
    }
    let healthy = Vec::from_iter(set.members.iter().filter(|member| member.fault.is_none()));
    if set.members.len() > 1 {
        sentences.push(format!("{} of {} members healthy, {} required.", healthy.len(), set.members.len(), set.needed));
    }
    let weaknesses = [shortage(&set, &healthy), set.caveat.as_ref().map(|caveat| explain(service, caveat))];
    let state = match weaknesses.into_iter().flatten().max_by_key(|weakness| weakness.state) {
        None => RedundancyState::Ok,
        // The unhealthy members are the cause, and their repair is the next step.
        Some(Weakness { state: RedundancyState::Lost, .. }) if !steps.is_empty() => RedundancyState::Lost,
        Some(Weakness { state, text, advice }) => {
            sentences.push(text);
            steps.push(advice);
            state
        }
    };
    steps.dedup();
    let show =
        |member: Member| MemberHealth { name: member.name, problem: member.fault.map(|fault| fault.to_string()) };
    let (component, title) = service.names();
    ComponentRedundancy {
        component,
        title: title.to_owned(),
        state,
        summary: sentences.join(" "),
        advice: (!steps.is_empty()).then(|| steps.join(" ")),
        members: set.members.into_iter().map(show).collect(),
    }
}

/// Checks that enough healthy members remain without the host that has most of them.
fn shortage(set: &MemberSet, healthy: &[&Member]) -> Option<Weakness> {
    use RedundancyState::{Absent, Lost};
    let sharing = |host: &str| healthy.iter().filter(|member| member.host == host).count();
    let Some(host) = healthy.iter().map(|member| member.host.as_str()).max_by_key(|host| sharing(host)) else {
        let advice = "Start the members, or check this node's network and login.";
        return (set.needed > 0).then(|| Weakness::new(Lost, "No member responds.", advice));
    };
    if healthy.len() - sharing(host) >= set.needed {
        None
    } else if let [only] = &set.members[..] {
        let (text, advice) = (format!("{} is the only member.", only.name), "Add two members on other machines.");
        (set.caveat != Some(Caveat::OneAddress)).then(|| Weakness::new(Absent, text, advice))
    } else if healthy.len() == set.members.len() && healthy.len() > set.needed {
        let text = format!("{} of them share the host {host}.", sharing(host));
        Some(Weakness::new(Absent, text, "Put each member on its own machine."))
    } else {
        // Removing a failed member doesn't end the loss.
        Some(Weakness::new(Lost, "There is no spare member.", "Add a member on another machine."))
    }
}

fn explain(service: Service, caveat: &Caveat) -> Weakness {
    use RedundancyState::{Absent, Unknown};
    const MONITOR: &str = "Monitor its members separately.";
    match caveat {
        Caveat::OneAddress => Weakness::new(
            Unknown,
            "Squall knows only one address, and can't see whether another server would take over.",
            match service.address_key() {
                Some(key) => format!("List every member in {key}. For a managed service, use its own monitoring."),
                None => "Monitor its failover separately, or use the raft backend.".to_owned(),
            },
        ),
        Caveat::Sharded => Weakness::new(Unknown, "Squall can't see the members of a sharded cluster.", MONITOR),
        Caveat::PassiveMembers => {
            Weakness::new(Unknown, "Squall can't see whether members with priority 0 vote.", MONITOR)
        }
        Caveat::Undisclosed => Weakness::new(Unknown, "The members don't report their state to Squall.", MONITOR),
        Caveat::UnknownFailover => Weakness::new(
            Unknown,
            "Squall can't see whether a standby would be promoted.",
            "If you use Patroni with etcd, set workflow.etcd_urls. Otherwise, monitor the failover manager separately.",
        ),
        Caveat::Asynchronous => Weakness::new(
            Absent,
            "Commits don't wait for a standby, so a failover can lose them.",
            "Set synchronous_standby_names. With Patroni, set synchronous_mode and synchronous_mode_strict.",
        ),
        Caveat::ScarceRole(role) => Weakness::new(
            Absent,
            format!("Fewer than two running nodes have the role {role}."),
            "Run a node with that role on another machine.",
        ),
    }
}

/// Returns one step for all members that are unavailable.
fn restart(service: Service, set: &MemberSet) -> Option<String> {
    let down = Vec::from_iter(set.members.iter().filter(|member| is_unavailable(member)));
    let hosts = Vec::from_iter(BTreeSet::from_iter(down.iter().map(|member| member.host.as_str()))).join(", ");
    match down.len() {
        0 => None,
        all @ 2.. if service == Service::RabbitMq && all == set.members.len() => Some(format!(
            "Work continues without brokers, but more slowly. Start RabbitMQ on {hosts}, unless it is already starting: \
             after an outage of all brokers, they wait for each other. If a machine won't be back soon, stop one waiting \
             broker, run `rabbitmqctl force_boot` on its host, and start it again. If the brokers are running, check \
             this node's network and login instead."
        )),
        _ => Some(format!(
            "Start {} on {hosts}, or check its log. If the machine is gone, replace it.",
            service.program()
        )),
    }
}

/// Returns the step for a member that responds.
fn repair(service: Service, Member { host, .. }: &Member, fault: &MemberFault) -> Option<String> {
    let program = service.program();
    Some(match fault {
        MemberFault::Unavailable(_) => return None,
        MemberFault::NotReplicating | MemberFault::Behind => {
            format!("Check the log of {program} on {host}. If it can't catch up, rebuild it from the primary.")
        }
        MemberFault::Separate => format!("Check the network of {host}, and join its {program} to the cluster again."),
        MemberFault::Unmanaged => format!("Start Patroni on {host}."),
    })
}
