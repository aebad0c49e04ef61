//! Keeps the tests of logins from getting the node banned.
//!
//! OpenSSH 9.8 and later charge a client's address five seconds for each failed login, and refuse the address once it owes
//! more than fifteen. The node keeps the same account for its tests, which wait while another failure would be too much.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::error::ConnectError;
use super::route::{Route, Via};

const PENALTY: Duration = Duration::from_secs(5);
/// The highest debt at which a test may log in. If that login fails, one failed login of other work still causes no
/// ban.
const MAX_DEBT: Duration = Duration::from_secs(5);
/// Waiting tests poll, because a successful login frees its reservation before the penalty would have expired.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// An SSH server. Those behind different jump hosts can have the same address.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Server {
    /// The addresses and ports of the server, and then of the jump hosts that lead to it.
    hops: Vec<(String, u16)>,
}

/// The time at which each server will have forgotten the failures of tests. Only servers with a debt have an entry.
#[derive(Default)]
pub struct Penalties(Mutex<HashMap<Server, Instant>>);

impl Server {
    /// `address` is the one to which the route's host resolves, since a machine may have several names.
    pub fn new(route: &Route, address: &str) -> Self {
        let mut hops = vec![(address.to_ascii_lowercase(), route.port)];
        let mut hop = route;
        while let Via::JumpHost(previous) = &hop.via {
            hop = previous;
            hops.push((hop.host.to_ascii_lowercase(), hop.port));
        }
        Self { hops }
    }

    fn jump_hosts(&self) -> impl Iterator<Item = Self> {
        (1..self.hops.len()).map(|first| Self { hops: self.hops[first..].to_vec() })
    }
}

impl Penalties {
    /// Waits until the server and its jump hosts can take a failed login, and charges the server for one in advance. Returns
    /// `false` if that takes longer than `limit`.
    pub async fn reserve(&self, server: &Server, limit: Duration) -> bool {
        let deadline = Instant::now() + limit;
        while !self.try_reserve(server) {
            if Instant::now() >= deadline {
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
        true
    }

    fn try_reserve(&self, server: &Server) -> bool {
        let mut debts = self.0.lock();
        let now = Instant::now();
        debts.retain(|_, until| *until > now);
        let has_room = |server: &Server| debts.get(server).is_none_or(|until| *until <= now + MAX_DEBT);
        let is_free = has_room(server) && server.jump_hosts().all(|hop| has_room(&hop));
        if is_free {
            *debts.entry(server.clone()).or_insert(now) += PENALTY;
        }
        is_free
    }

    /// Replaces a reservation with the charge for the login's outcome.
    pub fn settle(&self, server: &Server, error: Option<&ConnectError>) {
        let mut debts = self.0.lock();
        let now = Instant::now();
        if let Some(until) = debts.get_mut(server) {
            *until = until.checked_sub(PENALTY).unwrap_or(now);
        }
        let charged = match error.filter(|error| is_penalized(error)) {
            Some(ConnectError::JumpHost { .. }) => server.jump_hosts().collect(),
            Some(_) => vec![server.clone()],
            None => Vec::new(),
        };
        for server in charged {
            let until = debts.entry(server).or_insert(now);
            *until = now.max(*until) + PENALTY;
        }
    }
}

/// Returns `true` if a server has answered, and the connection has ended without a login.
fn is_penalized(error: &ConnectError) -> bool {
    !matches!(
        error.root(),
        ConnectError::Io(_) | ConnectError::TimedOut(_) | ConnectError::Dropped | ConnectError::Forwarding { .. }
    )
}
