//! Contract suite of [`Coordinator`]: an adapter calls [`coordinator_contract!`](crate::coordinator_contract) with an
//! expression that creates a [`Setup`], which is two or more nodes that share their state with no other test.
//!
//! Nothing fails here: no connection breaks and no data is lost.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::{BTreeSet, HashMap};
use std::fmt::Debug;
use std::hash::BuildHasher;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::grant_broadcast::{Grant, GrantEvent, GrantStream};
use crate::key_state::KeyState;
use crate::port::{AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, MAX_NAME_BYTES, PermitHolder};

/// Longest time that any step takes, even over a network.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Time without an event after which a test assumes that none will come.
const QUIET_PERIOD: Duration = Duration::from_millis(120);

/// Nodes that share their state, and a guard for whatever must outlive them (a server, a directory).
#[derive(Debug)]
pub struct Setup {
    pub nodes: Vec<Arc<dyn Coordinator>>,
    /// Dropped after the test.
    pub guard: Box<dyn Debug + Send + Sync>,
}

impl Setup {
    pub fn new(nodes: Vec<Arc<dyn Coordinator>>, guard: impl Debug + Send + Sync + 'static) -> Self {
        assert!(nodes.len() >= 2, "the contract needs two nodes");
        Self { nodes, guard: Box::new(guard) }
    }
}

fn acquire_request(key: &str, limit: u32, request: impl ToString) -> AcquireRequest {
    AcquireRequest { key: key.to_owned(), limit, request: request.to_string(), wait: true }
}

fn try_acquire_request(key: &str, limit: u32, request: impl ToString) -> AcquireRequest {
    AcquireRequest { wait: false, ..acquire_request(key, limit, request) }
}

async fn acquire(node: &Arc<dyn Coordinator>, acquire_request: AcquireRequest) -> AcquireOutcome {
    timeout(TEST_TIMEOUT, node.acquire(acquire_request)).await.unwrap().unwrap()
}

async fn granted(node: &Arc<dyn Coordinator>, acquire_request: AcquireRequest) -> Grant {
    match acquire(node, acquire_request.clone()).await {
        AcquireOutcome::Granted(grant) => grant,
        other => panic!("{acquire_request:?}: {other:?}"),
    }
}

async fn release(node: &Arc<dyn Coordinator>, key: &str, request: impl ToString) {
    timeout(TEST_TIMEOUT, node.release(key, &request.to_string())).await.unwrap().unwrap();
}

async fn next_grant(grants: &mut GrantStream) -> (String, String, Grant) {
    match timeout(TEST_TIMEOUT, grants.next()).await.unwrap().unwrap() {
        GrantEvent::Granted { key, request, grant } => (key, request, grant),
        GrantEvent::Lost => panic!("grants were lost"),
    }
}

async fn is_silent(grants: &mut GrantStream) -> bool {
    timeout(QUIET_PERIOD, grants.next()).await.is_err()
}

async fn current_holders(node: &Arc<dyn Coordinator>, key: &str) -> Vec<(String, u32)> {
    let holders = timeout(TEST_TIMEOUT, node.holders(key)).await.unwrap().unwrap();
    holders.into_iter().map(|(request, grant)| (request, grant.slot)).collect()
}

fn pairs(pairs: &[(&str, u32)]) -> Vec<(String, u32)> {
    pairs.iter().map(|(request, slot)| ((*request).to_owned(), *slot)).collect()
}

fn holders(pairs: &[(&str, u32)]) -> Vec<PermitHolder> {
    pairs.iter().map(|(request, slot)| PermitHolder { request: (*request).to_owned(), slot: *slot }).collect()
}

/// At most `limit` permits are granted, on the lowest free slots and with growing tokens; further requests are queued
/// or rejected.
pub async fn permits_are_limited(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let first = granted(a, acquire_request("k", 3, "1")).await;
    let second = granted(b, acquire_request("k", 3, "2")).await;
    let third = granted(a, try_acquire_request("k", 3, "3")).await;
    assert_eq!([first.slot, second.slot, third.slot], [0, 1, 2]);
    assert!(first.token < second.token && second.token < third.token);
    assert_eq!(acquire(b, try_acquire_request("k", 3, "4")).await, AcquireOutcome::NoneFree);
    assert_eq!(acquire(b, acquire_request("k", 3, "5")).await, AcquireOutcome::Queued);
    // Other keys are independent.
    assert_eq!(granted(b, acquire_request("other", 1, "5")).await.slot, 0);
    assert_eq!(current_holders(b, "k").await, pairs(&[("1", 0), ("2", 1), ("3", 2)]));
    release(a, "k", "5").await;
    release(b, "k", "2").await;
    let again = granted(a, try_acquire_request("k", 3, "6")).await;
    assert_eq!(again.slot, 1);
    assert!(again.token > third.token);
    assert_eq!(current_holders(a, "k").await, pairs(&[("1", 0), ("6", 1), ("3", 2)]));
    assert!(current_holders(a, "unknown").await.is_empty());
}

/// A node's recent holders reflect its own calls, and the grants that it has received.
pub async fn recent_holders_follow_calls_and_grants(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let mut grants = b.grants();
    assert!(a.recent_holders("k").await.unwrap().is_empty());
    let first = granted(a, acquire_request("k", 1, "1")).await;
    assert_eq!(a.recent_holders("k").await.unwrap(), [("1".to_owned(), first)]);
    assert_eq!(acquire(a, acquire_request("k", 1, "2")).await, AcquireOutcome::Queued);
    release(a, "k", "1").await;
    let (_, request, second) = next_grant(&mut grants).await;
    assert_eq!(b.recent_holders("k").await.unwrap(), [(request, second)]);
}

/// Repeating a request takes no second permit, whichever node it is sent to.
pub async fn acquire_is_idempotent(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let grant = granted(a, acquire_request("k", 1, "1")).await;
    for node in &setup.nodes {
        assert_eq!(granted(node, acquire_request("k", 1, "1")).await, grant);
        assert_eq!(granted(node, try_acquire_request("k", 1, "1")).await, grant);
        assert_eq!(acquire(node, acquire_request("k", 1, "2")).await, AcquireOutcome::Queued);
    }
    assert_eq!(acquire(a, acquire_request("k", 1, "3")).await, AcquireOutcome::Queued);
    assert_eq!(acquire(b, acquire_request("k", 1, "2")).await, AcquireOutcome::Queued);
    let mut grants = b.grants();
    release(b, "k", "1").await;
    assert_eq!(next_grant(&mut grants).await.1, "2");
    release(b, "k", "2").await;
    assert_eq!(next_grant(&mut grants).await.1, "3");
    // Releasing twice, or an unknown request, is no error.
    for name in ["3", "3", "never"] {
        release(a, "k", name).await;
    }
    release(a, "never", "never").await;
    assert!(current_holders(b, "k").await.is_empty());
}

/// Waiters are served in order across all nodes, and every node receives every grant.
pub async fn waiters_are_served_in_order(setup: Setup) {
    granted(&setup.nodes[0], acquire_request("k", 1, "first")).await;
    let mut listeners: Vec<GrantStream> = setup.nodes.iter().map(|node| node.grants()).collect();
    for n in 0..20 {
        let node = &setup.nodes[n % setup.nodes.len()];
        assert_eq!(acquire(node, acquire_request("k", 1, n)).await, AcquireOutcome::Queued);
    }
    for listener in &mut listeners {
        assert!(is_silent(listener).await);
    }
    let mut last = "first".to_owned();
    let mut token = 0;
    for n in 0..20 {
        release(&setup.nodes[(n + 1) % setup.nodes.len()], "k", &last).await;
        for listener in &mut listeners {
            let (key, request, grant) = next_grant(listener).await;
            assert_eq!((key.as_str(), request.as_str(), grant.slot), ("k", n.to_string().as_str(), 0));
            assert!(grant.token >= token);
            token = grant.token;
        }
        assert_eq!(current_holders(&setup.nodes[0], "k").await, vec![(n.to_string(), 0)]);
        last = n.to_string();
    }
}

/// A waiter that releases its request, or repeats it without `wait`, loses its place.
pub async fn released_waiter_loses_its_place(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let mut grants = a.grants();
    granted(a, acquire_request("k", 1, "1")).await;
    for name in ["2", "3", "4", "5"] {
        assert_eq!(acquire(b, acquire_request("k", 1, name)).await, AcquireOutcome::Queued);
    }
    release(a, "k", "3").await;
    assert_eq!(acquire(a, try_acquire_request("k", 1, "4")).await, AcquireOutcome::NoneFree);
    release(b, "k", "1").await;
    assert_eq!(next_grant(&mut grants).await.1, "2");
    release(b, "k", "2").await;
    assert_eq!(next_grant(&mut grants).await.1, "5");
    release(b, "k", "5").await;
    assert!(is_silent(&mut grants).await);
}

/// The limit of the latest request applies.
pub async fn latest_limit_applies(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let mut grants = b.grants();
    // With limit 0 every request waits.
    assert_eq!(acquire(a, try_acquire_request("k", 0, "x")).await, AcquireOutcome::NoneFree);
    for name in ["1", "2", "3", "4"] {
        assert_eq!(acquire(a, acquire_request("k", 0, name)).await, AcquireOutcome::Queued);
    }
    assert!(is_silent(&mut grants).await);
    // A waiter repeats its request with a higher limit: earlier waiters get their permits too, in order.
    assert_eq!(granted(b, acquire_request("k", 3, "3")).await.slot, 2);
    for (name, slot) in [("1", 0), ("2", 1), ("3", 2)] {
        let (_, request, grant) = next_grant(&mut grants).await;
        assert_eq!((request.as_str(), grant.slot), (name, slot));
    }
    // A new request raises the limit: the earlier waiter is served first.
    assert_eq!(granted(a, acquire_request("k", 5, "5")).await.slot, 4);
    let (_, request, grant) = next_grant(&mut grants).await;
    assert_eq!((request.as_str(), grant.slot), ("4", 3));
    // The limit is lowered: permits that are held stay, and no new one is granted until few enough are held.
    assert_eq!(acquire(b, acquire_request("k", 2, "6")).await, AcquireOutcome::Queued);
    for name in ["1", "2", "3"] {
        release(a, "k", name).await;
    }
    assert!(is_silent(&mut grants).await);
    assert_eq!(current_holders(b, "k").await, pairs(&[("4", 3), ("5", 4)]));
    release(b, "k", "4").await;
    let (_, request, grant) = next_grant(&mut grants).await;
    assert_eq!((request.as_str(), grant.slot), ("6", 0));
    // A holder that repeats its request changes the limit as well.
    assert_eq!(acquire(b, acquire_request("k", 2, "7")).await, AcquireOutcome::Queued);
    assert_eq!(granted(a, acquire_request("k", 3, "5")).await.slot, 4);
    let (_, request, grant) = next_grant(&mut grants).await;
    assert_eq!((request.as_str(), grant.slot), ("7", 1));
}

/// `restore` replaces the known holders.
pub async fn restore_replaces_holders(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let mut grants = a.grants();
    let kept = granted(a, acquire_request("k", 2, "kept")).await;
    let dropped = granted(a, acquire_request("k", 2, "dropped")).await;
    for name in ["w1", "w2", "w3"] {
        assert_eq!(acquire(b, acquire_request("k", 2, name)).await, AcquireOutcome::Queued);
    }
    // According to the store, w1 holds a permit, and so does an unknown request; slot 7 is left over from a higher
    // limit.
    timeout(TEST_TIMEOUT, b.restore("k", 4, &holders(&[("kept", 0), ("w1", 2), ("new", 7)]))).await.unwrap().unwrap();
    let (_, request, grant) = next_grant(&mut grants).await;
    assert_eq!((request.as_str(), grant.slot), ("w2", 1));
    assert!(grant.token > dropped.token);
    assert!(is_silent(&mut grants).await);
    assert_eq!(current_holders(a, "k").await, pairs(&[("kept", 0), ("w2", 1), ("w1", 2), ("new", 7)]));
    assert_eq!(granted(a, acquire_request("k", 4, "kept")).await, kept);
    let w1 = granted(b, acquire_request("k", 4, "w1")).await;
    assert!(w1.slot == 2 && w1.token > dropped.token);
    assert_eq!(acquire(a, try_acquire_request("k", 4, "dropped")).await, AcquireOutcome::NoneFree);
    // A holder on another slot gets a new token.
    timeout(TEST_TIMEOUT, a.restore("k", 1, &holders(&[("kept", 3)]))).await.unwrap().unwrap();
    let moved = granted(b, acquire_request("k", 1, "kept")).await;
    assert!(moved.slot == 3 && moved.token > w1.token);
    // Without holders the waiter gets its permit; an unknown key is created.
    timeout(TEST_TIMEOUT, a.restore("k", 1, &[])).await.unwrap().unwrap();
    assert_eq!(next_grant(&mut grants).await.1, "w3");
    timeout(TEST_TIMEOUT, a.restore("fresh", 2, &holders(&[("x", 1)]))).await.unwrap().unwrap();
    assert_eq!(granted(b, acquire_request("fresh", 2, "y")).await.slot, 0);
    assert_eq!(acquire(a, acquire_request("fresh", 2, "z")).await, AcquireOutcome::Queued);
    timeout(TEST_TIMEOUT, a.restore("unknown", 2, &[])).await.unwrap().unwrap();
    assert!(current_holders(b, "unknown").await.is_empty());
}

/// Tokens of a key always grow, even if the key was unused in between.
pub async fn tokens_always_grow(setup: Setup) {
    let mut last = 0;
    for n in 0..40 {
        let node = &setup.nodes[n % setup.nodes.len()];
        let grant = granted(node, acquire_request("k", 2, n)).await;
        assert!(grant.token > last, "{} after {last}", grant.token);
        last = grant.token;
        granted(node, acquire_request("other", 2, n)).await;
        release(&setup.nodes[(n / 2) % setup.nodes.len()], "k", n).await;
        if n % 5 == 0 {
            release(node, "other", n).await;
        }
        if n % 11 == 10 {
            timeout(TEST_TIMEOUT, node.restore("k", 2, &[])).await.unwrap().unwrap();
        }
        if n % 2 == 0 {
            release(node, "other", n).await;
        }
        release(node, "other", n.saturating_sub(1)).await;
    }
}

/// Names may contain any characters.
pub async fn any_name_is_accepted(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    let long = "k".repeat(MAX_NAME_BYTES);
    let names = [
        "a.b:c",
        "{x}",
        "}{",
        "a/b",
        "/",
        "//",
        ".",
        "..",
        "\n\t \u{0}\u{1f}",
        "\u{ff}\u{fffd}\u{1f600}",
        "*",
        "?[a]",
        "\"'\\",
        ":",
        "a b",
        "-1",
        "0",
        "zookeeper",
        long.as_str(),
    ];
    let mut grants = b.grants();
    for name in names {
        assert_eq!(granted(a, acquire_request(name, 1, name)).await.slot, 0, "{name:?}");
        let other = match name.len() < MAX_NAME_BYTES {
            true => format!("{name}!"),
            false => "other".to_owned(),
        };
        assert_eq!(acquire(b, acquire_request(name, 1, &other)).await, AcquireOutcome::Queued, "{name:?}");
        assert_eq!(current_holders(b, name).await, pairs(&[(name, 0)]));
        release(b, name, name).await;
        let (key, request, _) = next_grant(&mut grants).await;
        assert_eq!((key.as_str(), &request), (name, &other));
    }
    let too_long = "k".repeat(MAX_NAME_BYTES + 1);
    for name in ["", &too_long] {
        let misuses = [
            a.acquire(acquire_request(name, 1, "r")).await.map(drop),
            a.acquire(acquire_request("k", 1, name)).await.map(drop),
            a.release(name, "r").await,
            a.release("k", name).await,
            a.restore(name, 1, &[]).await,
            a.restore("k", 1, &holders(&[(name, 0)])).await,
            a.holders(name).await.map(drop),
        ];
        for misuse in misuses {
            assert!(matches!(misuse, Err(CoordinatorError::InvalidArgument(_))), "{misuse:?}");
        }
    }
    for twice in [[("a", 0), ("b", 0)], [("a", 0), ("a", 1)]] {
        let misuse = a.restore("k", 2, &holders(&twice)).await;
        assert!(matches!(misuse, Err(CoordinatorError::InvalidArgument(_))), "{misuse:?}");
    }
}

/// A stream begins when `grants` is called, dropping the future of `next` loses nothing, and a dropped stream doesn't
/// disturb the others.
pub async fn grants_arrive_from_subscription_on(setup: Setup) {
    let (a, b) = (&setup.nodes[0], &setup.nodes[1]);
    granted(a, acquire_request("k", 1, "0")).await;
    for n in 1..=20 {
        assert_eq!(acquire(a, acquire_request("k", 1, n)).await, AcquireOutcome::Queued);
    }
    drop(a.grants());
    let mut early = b.grants();
    release(a, "k", "0").await;
    assert_eq!(next_grant(&mut early).await.1, "1");
    let mut late = b.grants();
    for n in 1..20 {
        assert!(timeout(Duration::from_micros(50), late.next()).await.is_err());
        release(a, "k", n).await;
        assert_eq!(next_grant(&mut late).await.1, (n + 1).to_string());
        assert_eq!(next_grant(&mut early).await.1, (n + 1).to_string());
    }
    // A grant that is returned by `acquire` is not published.
    release(a, "k", 20).await;
    granted(b, acquire_request("k", 1, "direct")).await;
    assert!(is_silent(&mut late).await);
}

/// Concurrent requests on all nodes never exceed the limit, and each gets a permit.
pub async fn concurrent_requests_respect_the_limit(setup: Setup) {
    const LIMIT: u32 = 3;
    const TASKS: usize = 8;
    const ROUNDS: usize = 12;
    let inside = Arc::new(AtomicUsize::new(0));
    let slots = Arc::new(parking_lot::Mutex::new(BTreeSet::new()));
    let mut tasks = JoinSet::new();
    for task in 0..TASKS {
        let node = setup.nodes[task % setup.nodes.len()].clone();
        let (inside, slots) = (inside.clone(), slots.clone());
        tasks.spawn(async move {
            let mut grants = node.grants();
            for round in 0..ROUNDS {
                let request = format!("{task}-{round}");
                let grant = match acquire(&node, acquire_request("k", LIMIT, &request)).await {
                    AcquireOutcome::Granted(grant) => grant,
                    _ => loop {
                        let (_, name, grant) = next_grant(&mut grants).await;
                        if name == request {
                            break grant;
                        }
                    },
                };
                assert!(inside.fetch_add(1, Ordering::SeqCst) < LIMIT as usize);
                assert!(grant.slot < LIMIT && slots.lock().insert(grant.slot));
                tokio::task::yield_now().await;
                assert!(slots.lock().remove(&grant.slot));
                inside.fetch_sub(1, Ordering::SeqCst);
                release(&node, "k", &request).await;
            }
        });
    }
    while let Some(done) = timeout(TEST_TIMEOUT, tasks.join_next()).await.unwrap() {
        done.unwrap();
    }
    assert!(current_holders(&setup.nodes[0], "k").await.is_empty());
}

/// A long queue of waiters is served in order.
pub async fn many_waiters_are_served_in_order(setup: Setup) {
    const WAITERS: usize = 200;
    let mut grants = setup.nodes[1].grants();
    granted(&setup.nodes[0], acquire_request("k", 1, "first")).await;
    for n in 0..WAITERS {
        assert_eq!(
            acquire(&setup.nodes[n % setup.nodes.len()], acquire_request("k", 1, n)).await,
            AcquireOutcome::Queued
        );
    }
    release(&setup.nodes[0], "k", "first").await;
    for n in 0..WAITERS {
        assert_eq!(next_grant(&mut grants).await.1, n.to_string());
        release(&setup.nodes[n % setup.nodes.len()], "k", n).await;
    }
    assert!(current_holders(&setup.nodes[0], "k").await.is_empty());
}

/// Random calls on random nodes give the same results as [`KeyState`]. `CONTRACT_SEED` repeats a run.
pub async fn random_calls_match_key_state(setup: Setup) {
    let mut rng = Rng::seeded("random_calls_match_key_state");
    let mut model: HashMap<String, KeyState> = HashMap::new();
    let mut grants = setup.nodes[0].grants();
    let mut tokens: HashMap<String, u64> = HashMap::new();
    let mut ignored = 0;
    for step in 0..250 {
        let key = format!("k{}", rng.below(3));
        let node = &setup.nodes[rng.below(setup.nodes.len() as u64) as usize];
        let state = model.entry(key.clone()).or_default();
        let request = format!("r{}", rng.below(9));
        let limit = if rng.below(4) == 0 { rng.below(4) as u32 } else { 2 };
        let waiter_grants = match rng.below(20) {
            0..11 => {
                let wait = rng.below(5) > 0;
                let (expected, waiter_grants) = state.acquire(limit, &request, wait, &mut ignored).unwrap();
                let known = current_holders(node, &key).await.iter().any(|(name, _)| *name == request);
                let answer = acquire(node, AcquireRequest { wait, ..acquire_request(&key, limit, &request) }).await;
                match (expected, answer) {
                    (AcquireOutcome::Granted(expected), AcquireOutcome::Granted(grant)) => {
                        assert_eq!(expected.slot, grant.slot, "step {step}");
                        let last = tokens.entry(key.clone()).or_default();
                        assert!(known || waiter_grants.iter().any(|(name, _)| *name == request) || grant.token > *last);
                        *last = (*last).max(grant.token);
                    }
                    (expected, answer) => assert_eq!(expected, answer, "step {step}"),
                }
                waiter_grants
            }
            11..19 => {
                let waiter_grants = state.release(&request, &mut ignored);
                release(node, &key, &request).await;
                waiter_grants
            }
            _ => {
                let held = [(request.as_str(), rng.below(4) as u32), ("extra", 5)];
                let held = holders(&held[..rng.below(3) as usize]);
                let waiter_grants = state.restore(limit, &held, &mut ignored);
                timeout(TEST_TIMEOUT, node.restore(&key, limit, &held)).await.unwrap().unwrap();
                waiter_grants
            }
        };
        for (request, grant) in waiter_grants {
            let (heard_key, heard_request, heard_grant) = next_grant(&mut grants).await;
            assert_eq!((heard_key, heard_request, heard_grant.slot), (key.clone(), request, grant.slot), "step {step}");
        }
        let expected: Vec<(String, u32)> =
            state.holders().into_iter().map(|(name, grant)| (name, grant.slot)).collect();
        assert_eq!(current_holders(node, &key).await, expected, "step {step}");
    }
    assert!(is_silent(&mut grants).await);
}

/// No node reports a loss while no data is lost, and the health check succeeds.
pub async fn nothing_is_reported_lost(setup: Setup) {
    let losses = || setup.nodes.iter().map(|node| node.grants().losses()).collect::<Vec<u64>>();
    let before = losses();
    for node in &setup.nodes {
        granted(node, acquire_request("k", 5, "1")).await;
        timeout(TEST_TIMEOUT, node.health_check()).await.unwrap().unwrap();
    }
    release(&setup.nodes[0], "k", "1").await;
    assert_eq!(losses(), before);
}

/// Random number generator (xorshift*) that gives the same numbers for a seed on every platform.
struct Rng(u64);

impl Rng {
    fn seeded(name: &str) -> Self {
        let given = std::env::var("CONTRACT_SEED").ok().and_then(|seed| seed.parse().ok());
        let seed: u64 = given.unwrap_or_else(|| std::collections::hash_map::RandomState::new().hash_one(name));
        println!("{name}: CONTRACT_SEED={seed}");
        Self(seed | 1)
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) % bound
    }
}

/// Generates the contract tests: `coordinator_contract!(async { Setup::new(nodes, guard) })`, evaluated for each test.
/// The expression may yield an `Option<Setup>`; `None` skips the test (its server isn't available).
#[macro_export]
macro_rules! coordinator_contract {
    ($setup:expr) => {
        $crate::coordinator_contract!(@each $setup, [
            permits_are_limited, acquire_is_idempotent, waiters_are_served_in_order, released_waiter_loses_its_place,
            latest_limit_applies, restore_replaces_holders, tokens_always_grow, any_name_is_accepted,
            grants_arrive_from_subscription_on, concurrent_requests_respect_the_limit,
            many_waiters_are_served_in_order, random_calls_match_key_state, nothing_is_reported_lost,
            recent_holders_follow_calls_and_grants,
        ]);
    };
    (@each $setup:expr, [$($name:ident),* $(,)?]) => {
        $(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $name() {
                let setup: Option<$crate::contract::Setup> = $setup.await.into();
                if let Some(setup) = setup {
                    $crate::contract::$name(setup).await;
                }
            }
        )*
    };
}
