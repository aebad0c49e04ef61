//! The decision whether a cluster can lose another machine, and the events about it.

use std::collections::BTreeSet;
use std::time::Duration;

use domain::cluster::redundancy::{Service, assess};
use domain::triggers::REDUNDANCY_TRIGGER;
use domain::triggers::redundancy_changes::{RiskTracker, report_change};
use model::TriggerInstance;
use model::cluster::members::{Caveat, Member, MemberFault, MemberSet};
use model::cluster::redundancy::{Redundancy, RedundancyState as State};
use store::{Query, StoreExt};

use crate::common::Bench;

const MINUTE: Duration = Duration::from_secs(60);

/// Each letter is a member on the host of that name. A capital one is down.
fn members(hosts: &str) -> MemberSet {
    let member = |(port, host): (usize, char)| {
        Member::new(format!("{}:{port}", host.to_ascii_lowercase()), host.is_uppercase().then(MemberFault::timed_out))
    };
    MemberSet::with_majority(hosts.chars().enumerate().map(member).collect())
}

/// Assesses `MONGODB` or `MONGODB/RABBITMQ`.
fn cluster(servers: &str) -> Redundancy {
    assess([Service::MongoDb, Service::RabbitMq].into_iter().zip(servers.split('/').map(members)).collect())
}

#[test]
fn answer_is_ok_exactly_if_every_host_may_fail() {
    let letters = Vec::from_iter("abcdeAB".chars());
    for size in 0..=5 {
        for number in 0..letters.len().pow(size) {
            let hosts: String =
                (0..size).map(|place| letters[number / letters.len().pow(place) % letters.len()]).collect();
            let survives =
                |lost| 2 * hosts.chars().filter(|host| host.is_lowercase() && *host != lost).count() > hosts.len();
            let answer = cluster(&hosts);
            assert_eq!(answer.state == State::Ok, "abcde".chars().all(survives), "{hosts}");
            let component = &answer.components[0];
            assert!(answer.state == State::Ok || component.advice.is_some(), "{hosts}");
            assert!(component.unhealthy().all(|member| component.summary.contains(&member.name)), "{hosts}");
        }
    }
}

#[test]
fn a_standby_is_rebuilt_only_while_there_is_a_primary() {
    let advice = |hosts: &str| {
        let mut set = members(hosts);
        set.members[1..].iter_mut().for_each(|standby| standby.fault = Some(MemberFault::NotReplicating));
        assess(vec![(Service::Postgres, set)]).components.remove(0).advice.unwrap()
    };
    assert!(advice("abc").contains("rebuild it from the primary"));
    let during_failover = advice("Abc");
    assert!(during_failover.contains("don't rebuild a member now"), "{during_failover}");
    assert!(!during_failover.contains("from the primary"), "{during_failover}");
}

#[test]
fn damage_design_and_ignorance_are_told_apart() {
    for (hosts, caveat, expected) in [
        ("abC", None, State::Lost),
        ("ab", None, State::Lost),
        ("a", None, State::Absent),
        ("aab", None, State::Absent),
        ("abc", Some(Caveat::Asynchronous), State::Absent),
        ("a", Some(Caveat::OneAddress), State::Unknown),
        ("A", Some(Caveat::OneAddress), State::Lost),
        ("abc", Some(Caveat::PassiveMembers), State::Unknown),
        ("abC", Some(Caveat::PassiveMembers), State::Lost),
    ] {
        let set = MemberSet { caveat, ..members(hosts) };
        assert_eq!(assess(vec![(Service::Nodes, members("abc")), (Service::MongoDb, set)]).state, expected, "{hosts}");
    }
    assert_eq!(assess(vec![(Service::MongoDb, MemberSet::hidden(Caveat::Sharded))]).state, State::Unknown);
}

#[test]
fn a_cold_start_names_the_missing_machine_and_the_waiting_brokers() {
    let answer = cluster("Abc/ABC");
    assert!(answer.summary.contains("Nothing responds on a. "), "{}", answer.summary);
    let advice = answer.components[1].advice.as_deref().unwrap();
    assert!(advice.contains("on a, b, c,") && advice.contains("force_boot"), "{advice}");
    // A node that is cut off from running brokers observes the same.
    assert!(advice.contains("check this node's network"), "{advice}");

    let answer = cluster("abc/ABc");
    assert_eq!(answer.summary, "The cluster can't lose another machine.");
    assert!(!answer.components[1].advice.as_deref().unwrap().contains("force_boot"));
}

#[test]
fn only_lasting_changes_raise_events() {
    // One assessment a minute. `!` marks those that raise an event.
    for (case, history) in [
        ("a restart", "abc Abc Abc abc abc abc Abc Abc abc abc abc"),
        ("a rolling restart", "Abc Abc aBc aBc abC abC abc abc abc"),
        ("a lost host", "Abc/abc Abc/Abc Abc/Abc! Abc/Abc Abc/Abc abc/Abc abc/abc abc/abc abc/abc! abc/abc"),
        ("a second failure", "Abc/abc Abc/abc Abc/abc! Abc/aBc Abc/aBc Abc/aBc! Abc/aBc"),
        ("a crash loop", "Abc Abc abc Abc Abc! abc Abc Abc abc abc abc!"),
        ("a replacement", "abC abC abC! ab ab ab ab abd abd abd!"),
        ("a spare member", "Abcde Abcde Abcde Abcde"),
        ("a single server", "a a a a"),
    ] {
        let (mut tracker, mut reported) = (RiskTracker::new(2 * MINUTE), BTreeSet::new());
        for (minute, step) in history.split(' ').enumerate() {
            tracker.observe(&cluster(step.trim_end_matches('!')), MINUTE);
            let due = tracker.due(&reported);
            assert_eq!(due.is_some(), step.ends_with('!'), "{case}, minute {minute}");
            reported = due.unwrap_or(reported);
        }
    }
}

#[tokio::test]
async fn two_leaders_raise_each_event_once() {
    let bench = Bench::new().await;
    for (servers, expected) in [("abc", 0), ("abC", 1), ("abC", 1), ("abc", 2), ("abC", 3)] {
        let (mut tracker, answer) = (RiskTracker::new(Duration::ZERO), cluster(servers));
        tracker.observe(&answer, MINUTE);
        let report = || report_change(&bench.services, &tracker, &answer);
        let (first, second) = tokio::join!(report(), report());
        first.or(second).unwrap();
        let events = bench.services.store.count_all::<TriggerInstance>(&Query::eq("trigger", REDUNDANCY_TRIGGER)).await;
        assert_eq!(events.unwrap(), expected, "{servers}");
    }
}
