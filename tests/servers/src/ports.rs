//! Free ports below the range that the kernel uses for outgoing connections. Otherwise a client that reconnects to a
//! stopped server could get the server's port, and connect to itself.

use std::collections::VecDeque;
use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::net::{Ipv4Addr, TcpListener};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Mutex, PoisonError};

const FIRST: u16 = 12_000;
const LAST: u16 = 31_999;
/// Each reservation takes a file descriptor, so a long run keeps only its latest ones.
const MAX_RESERVATIONS: usize = 128;
const MAX_ATTEMPTS: usize = 10_000;

static TAKEN: Mutex<Vec<u16>> = Mutex::new(Vec::new());
static RESERVATIONS: Mutex<VecDeque<UnixDatagram>> = Mutex::new(VecDeque::new());

/// Returns a port on which nothing listens, and that no other test has reserved. This process doesn't return it again.
///
/// # Panics
///
/// If it finds none, because no test can go on without its port.
pub fn free_port() -> u16 {
    let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
    for _ in 0..MAX_ATTEMPTS {
        // Every `RandomState` has new random keys.
        let random = RandomState::new().build_hasher().finish();
        let port = FIRST + (random % u64::from(LAST - FIRST)) as u16;
        if !taken.contains(&port) && reserve(port) && TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).is_ok() {
            taken.push(port);
            return port;
        }
    }
    panic!("no port from {FIRST} to {LAST} is free, or this process can't open more sockets");
}

pub fn free_ports<const N: usize>() -> [u16; N] {
    std::array::from_fn(|_| free_port())
}

/// Keeps other processes from choosing a port while its server starts or is stopped. Returns `false` if one has chosen it.
/// The reservation is an abstract socket, which ends with the process and belongs to the same network namespace as the port.
fn reserve(port: u16) -> bool {
    let address = SocketAddr::from_abstract_name(format!("squall-test-port-{port}"));
    let Ok(socket) = address.and_then(|address| UnixDatagram::bind_addr(&address)) else { return false };
    let mut reservations = RESERVATIONS.lock().unwrap_or_else(PoisonError::into_inner);
    reservations.push_front(socket);
    reservations.truncate(MAX_RESERVATIONS);
    true
}
