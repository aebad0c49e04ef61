//! Limits on the number of connections, in all and from one address.
//!
//! At a limit, the oldest connection that is idle and has never had a login is closed to make room, so such connections
//! can't lock anybody out. If there is none, the new connection is only served to be told which limit it exceeds.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::activity::Activity;
use crate::auth::address_range::AddressRange;
use crate::auth::trusted_proxies::network;

/// Number of connections over a limit that are served all the same: health checks tell a busy node from a dead one.
pub const RESERVED_CONNECTIONS: usize = 64;

#[derive(Debug, Clone)]
pub struct ConnectionLimits {
    pub total: usize,
    pub per_address: usize,
    /// Addresses to which `per_address` doesn't apply.
    pub proxies: Vec<AddressRange>,
}

/// The limit that a connection exceeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ConnectionLimitError {
    #[error("The node has reached its connection limit. Try again later.")]
    Total,
    #[error("This address already has {0} connections (api.max_connections_per_address): close some, and try again.")]
    PerAddress(usize),
}

/// Extension of a response: the request has shown who uses the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownPeer {
    User,
    TrustedProxy,
}

/// The open connections of a server.
#[derive(Debug)]
pub struct Connections {
    limits: ConnectionLimits,
    table: Mutex<Table>,
}

#[derive(Debug, Default)]
struct Table {
    next_number: u64,
    /// Connections by their numbers, so the oldest comes first.
    entries: BTreeMap<u64, Entry>,
    /// Number of entries that exceed a limit.
    reserved: usize,
    by_address: HashMap<IpAddr, usize>,
}

#[derive(Debug)]
struct Entry {
    /// Address whose limit the connection counts against.
    address: Option<IpAddr>,
    is_reserved: bool,
    is_anonymous: bool,
    activity: Activity,
    evicted: CancellationToken,
}

/// Entry of a connection, which is removed when this is dropped.
#[derive(Debug)]
pub struct ConnectionGuard {
    connections: Arc<Connections>,
    number: u64,
    pub excess: Option<ConnectionLimitError>,
    pub activity: Activity,
    /// Cancelled when the connection has to make room for another.
    pub evicted: CancellationToken,
}

impl Connections {
    pub fn new(limits: ConnectionLimits) -> Arc<Self> {
        Arc::new(Self { limits, table: Mutex::default() })
    }

    /// Adds a connection. One without a peer, from the local socket, is never closed for another.
    pub fn add(self: &Arc<Self>, peer: Option<SocketAddr>) -> ConnectionGuard {
        let address = peer.map(|peer| peer.ip().to_canonical());
        let address =
            address.filter(|address| !self.limits.proxies.iter().any(|range| range.contains(*address))).map(network);
        let mut table = self.table.lock();
        let excess = table.make_room(address, &self.limits).err();
        if excess.is_some() && table.reserved >= RESERVED_CONNECTIONS {
            table.evict(|entry| entry.is_reserved);
        }
        let (activity, evicted) = (Activity::begin(), CancellationToken::new());
        let number = table.insert(Entry {
            address: address.filter(|_| excess.is_none()),
            is_reserved: excess.is_some(),
            is_anonymous: peer.is_some(),
            activity: activity.clone(),
            evicted: evicted.clone(),
        });
        ConnectionGuard { connections: self.clone(), number, excess, activity, evicted }
    }
}

impl Table {
    fn make_room(&mut self, address: Option<IpAddr>, limits: &ConnectionLimits) -> Result<(), ConnectionLimitError> {
        let of_address = address.and_then(|address| self.by_address.get(&address));
        if of_address.is_some_and(|count| *count >= limits.per_address) && !self.evict(|entry| entry.address == address)
        {
            return Err(ConnectionLimitError::PerAddress(limits.per_address));
        }
        if self.entries.len() - self.reserved >= limits.total && !self.evict(|entry| !entry.is_reserved) {
            return Err(ConnectionLimitError::Total);
        }
        Ok(())
    }

    /// Closes the oldest of these connections that is anonymous and idle. Returns `false` if there is none.
    fn evict(&mut self, is_candidate: impl Fn(&Entry) -> bool) -> bool {
        let can_close = |entry: &Entry| entry.is_anonymous && is_candidate(entry) && entry.activity.is_idle();
        let Some((&number, entry)) = self.entries.iter().find(|(_, entry)| can_close(entry)) else { return false };
        entry.evicted.cancel();
        self.remove(number);
        true
    }

    fn insert(&mut self, entry: Entry) -> u64 {
        self.reserved += usize::from(entry.is_reserved);
        if let Some(address) = entry.address {
            *self.by_address.entry(address).or_default() += 1;
        }
        self.next_number += 1;
        self.entries.insert(self.next_number, entry);
        self.next_number
    }

    fn remove(&mut self, number: u64) {
        let Some(entry) = self.entries.remove(&number) else { return };
        self.reserved -= usize::from(entry.is_reserved);
        self.release(entry.address);
    }

    fn release(&mut self, address: Option<IpAddr>) {
        let Some(address) = address else { return };
        match self.by_address.get_mut(&address) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_address.remove(&address)),
        }
    }
}

impl ConnectionGuard {
    /// Keeps the connection from being closed for another. That of a proxy, which may be known by its secret only, no
    /// longer counts against its address.
    pub fn note_peer(&self, peer: KnownPeer) {
        let mut table = self.connections.table.lock();
        let Some(entry) = table.entries.get_mut(&self.number) else { return };
        entry.is_anonymous = false;
        let address = entry.address.take_if(|_| peer == KnownPeer::TrustedProxy);
        table.release(address);
    }
}

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.connections.table.lock().remove(self.number);
    }
}
