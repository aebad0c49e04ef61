//! Contacts of this node with other leaders. They tell for how long before its own election no other leader can have
//! had a quorum.
//!
//! A new leader doesn't know which renewals its predecessor accepted, so it waits for a full lease before it gives
//! duties or sensors to other nodes. Part of that time has already passed at the election, because voters reject
//! candidates for a while after a contact with a leader ([`Options::election_max`](crate::Options), openraft's leader
//! lease). So no quorum confirmed another leader within that time before the election, *provided that*
//!
//! * the election wasn't a transfer, for which voters vote at once ([`LeaderContactLog::record_transfer`]);
//! * every voter has remembered its contacts for that long. They aren't on disk, so a node doesn't vote for the same
//!   time after its start ([`LeaderContactLog::can_vote`], checked by the network service);
//! * voters reject their own leader too ([`LeaderContactLog::can_reelect`], checked by the network service);
//! * this node itself had no contact with a leader meanwhile, because a candidate ignores its own rule once the others
//!   have promised their votes ([`LeaderContactLog::record`]);
//! * there is another voter, because a sole voter needs no other votes.
//!
//! The contacts also tell from when on the other voters accept candidates again, so that a leader whose process has
//! ended is replaced at once ([`LeaderContactLog::begin_campaign`]).

use std::time::{Duration, Instant};

use parking_lot::Mutex;

#[derive(Debug)]
pub struct LeaderContactLog {
    started: Instant,
    vote_refusal_time: Duration,
    contacts: Mutex<Contacts>,
}

#[derive(Debug, Default)]
struct Contacts {
    /// Latest contact, with the leader's term, and the latest one in other terms.
    latest: Option<(u64, Instant)>,
    before: Option<Instant>,
    /// Highest term that a transfer can lead to.
    transfer: Option<u64>,
    /// Start of the last campaign.
    campaign: Option<Instant>,
}

/// Interval between the turns of voters that campaign, so that they don't split the votes. An election takes less.
const TURN_INTERVAL: Duration = Duration::from_millis(100);
/// Shortest time between two campaigns of a node. One may fail because another voter had contact with the leader later.
const CAMPAIGN_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum number of terms by which an election can be ahead of the term in which its transfer was requested.
const MAX_TERMS_AHEAD: u64 = 3;

impl LeaderContactLog {
    /// `vote_refusal_time`: time for which a voter rejects candidates after a contact with a leader.
    pub fn new(started: Instant, vote_refusal_time: Duration) -> Self {
        Self { started, vote_refusal_time, contacts: Mutex::default() }
    }

    /// Records a contact with the leader of `term`: its entries, a heartbeat or a snapshot arrived, or a quorum has
    /// confirmed that this node leads.
    pub fn record(&self, term: u64, now: Instant) {
        let mut contacts = self.contacts.lock();
        // Concurrent calls may come in another order than their times.
        let at = match contacts.latest {
            Some((latest, at)) if latest == term => at.max(now),
            latest => {
                contacts.before = contacts.before.max(latest.map(|(_, at)| at));
                now
            }
        };
        contacts.latest = Some((term, at));
    }

    /// Records that a leader asked this node to take over; `term` is this node's term.
    pub fn record_transfer(&self, term: u64) {
        let mut contacts = self.contacts.lock();
        contacts.transfer = Some(contacts.transfer.unwrap_or(0).max(term + MAX_TERMS_AHEAD));
    }

    /// Returns `true` if this node may vote for another one. Transfers are always allowed, because the leader requested
    /// them.
    pub fn can_vote(&self, now: Instant, transfer: bool) -> bool {
        transfer || now.saturating_duration_since(self.started) > self.vote_refusal_time
    }

    /// Returns `true` if this node may vote for the leader that it follows. openraft would do so at once, and would accept
    /// any other candidate from then on.
    pub fn can_reelect(&self, now: Instant) -> bool {
        self.contacts.lock().latest.is_none_or(|(_, at)| now.saturating_duration_since(at) > self.vote_refusal_time)
    }

    /// Begins a campaign to replace a leader that rejects connections; returns `false` if it isn't the time for one.
    /// `turn` is this node's place among the voters without the leader.
    ///
    /// The time begins when the other voters no longer reject candidates, if they had no later contact with the leader.
    /// It ends when openraft has begun to campaign by itself.
    pub fn begin_campaign(&self, now: Instant, turn: usize) -> bool {
        let mut contacts = self.contacts.lock();
        let last_contact = contacts.latest.map_or(self.started, |(_, at)| at);
        let begin = last_contact + self.vote_refusal_time + TURN_INTERVAL * u32::try_from(turn).unwrap_or(u32::MAX);
        let has_just_begun = contacts.campaign.is_some_and(|last| now < last + CAMPAIGN_INTERVAL);
        if has_just_begun || now <= begin || now > begin + self.vote_refusal_time {
            return false;
        }
        contacts.campaign = Some(now);
        true
    }

    /// Returns for how long before `now` no other leader can have had a quorum, for the leader of `term` among this
    /// many voters.
    pub fn time_without_other_leader(&self, now: Instant, term: u64, voters: usize) -> Duration {
        let contacts = self.contacts.lock();
        if voters < 2 || contacts.transfer.is_some_and(|reach| term <= reach) {
            return Duration::ZERO;
        }
        let latest = contacts.latest.filter(|&(other, _)| other != term).map(|(_, at)| at);
        let last = contacts.before.max(latest).map_or(self.started, |last| last.max(self.started));
        let quiet_time = now.saturating_duration_since(last);
        // Allows for clocks that run at different rates; one percent is far more than real clocks differ.
        quiet_time.min(self.vote_refusal_time) * 99 / 100
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOTE_REFUSAL_TIME: Duration = Duration::from_millis(500);

    #[test]
    fn time_without_leader_ends_at_last_contact() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let contact_log = LeaderContactLog::new(start, VOTE_REFUSAL_TIME);
        assert_eq!(contact_log.time_without_other_leader(at(100), 1, 3), Duration::from_millis(99), "just started");
        assert_eq!(contact_log.time_without_other_leader(at(9_000), 1, 3), Duration::from_millis(495));
        assert_eq!(contact_log.time_without_other_leader(at(9_000), 1, 1), Duration::ZERO, "a sole voter");
        contact_log.record(0, at(8_900));
        assert_eq!(contact_log.time_without_other_leader(at(9_000), 1, 3), Duration::from_millis(99));
        contact_log.record(1, at(8_990));
        assert_eq!(
            contact_log.time_without_other_leader(at(9_000), 1, 3),
            Duration::from_millis(99),
            "its own, of this term"
        );
        assert_eq!(contact_log.time_without_other_leader(at(9_000), 2, 3), Duration::from_micros(9_900));
        contact_log.record(2, at(9_100));
        assert_eq!(contact_log.time_without_other_leader(at(9_190), 2, 3), Duration::from_millis(198));
        contact_log.record_transfer(1);
        assert_eq!(contact_log.time_without_other_leader(at(20_000), 2, 3), Duration::ZERO);
        assert_eq!(contact_log.time_without_other_leader(at(20_000), 5, 3), Duration::from_millis(495));
        assert!(
            !contact_log.can_vote(at(500), false)
                && contact_log.can_vote(at(500), true)
                && contact_log.can_vote(at(501), false)
        );
    }

    #[test]
    fn leader_is_reelected_only_after_its_lease() {
        let start = Instant::now();
        let contact_log = LeaderContactLog::new(start, VOTE_REFUSAL_TIME);
        contact_log.record(1, start + Duration::from_secs(1));
        assert!(!contact_log.can_reelect(start + Duration::from_millis(1_500)));
        assert!(contact_log.can_reelect(start + Duration::from_millis(1_501)));
    }

    #[test]
    fn voters_campaign_in_turn_once_the_others_can_vote() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let contact_log = LeaderContactLog::new(start, VOTE_REFUSAL_TIME);
        contact_log.record(1, at(1_000));
        assert!(!contact_log.begin_campaign(at(1_500), 0), "the others reject candidates");
        assert!(!contact_log.begin_campaign(at(1_600), 1), "the turn of another voter");
        assert!(contact_log.begin_campaign(at(1_601), 1));
        assert!(!contact_log.begin_campaign(at(1_650), 1), "it has just begun");
        assert!(contact_log.begin_campaign(at(1_651), 1));
        assert!(!contact_log.begin_campaign(at(2_101), 1), "left to openraft");
        contact_log.record(1, at(3_000));
        assert!(!contact_log.begin_campaign(at(3_400), 0), "the leader is back");
    }
}
