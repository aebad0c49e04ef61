//! Limits on the requests of one caller, and of all together: rates, and quotas of slots, of which no single holder can
//! take all. Requests over a limit get 429 with `Retry-After`.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::http::{ApiError, Result};
use crate::options::{Limits, RateLimit};

/// Token bucket of a caller.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Bucket {
    left: f64,
    at: Instant,
}

/// Takes one request out of a bucket; the error is the time until there is one.
fn take(bucket: &mut Bucket, rate: RateLimit, now: Instant) -> Result<(), Duration> {
    let since = now.saturating_duration_since(bucket.at).as_secs_f64();
    bucket.left = (bucket.left + since * rate.per_second).min(rate.burst);
    bucket.at = now;
    if bucket.left >= 1.0 {
        bucket.left -= 1.0;
        return Ok(());
    }
    Err(Duration::from_secs_f64(((1.0 - bucket.left) / rate.per_second.max(0.001)).min(3600.0)))
}

/// Maximum number of callers with a bucket. The cache keeps those that ask the most: inventing callers doesn't refill a
/// bucket.
const MAX_CALLERS: usize = 8192;

/// Maximum number of large bodies whose signature isn't verified yet. Anybody can send them, and they take memory.
const MAX_UNVERIFIED_BODIES: usize = 16;

#[derive(Debug)]
pub struct Admission {
    limits: Limits,
    buckets: Cache<String, Arc<Mutex<Bucket>>>,
    in_flight: Arc<Semaphore>,
    /// Requests of users whose bodies are being received, and such requests without a login.
    user_bodies: QuotaPool,
    anonymous_bodies: QuotaPool,
    unverified_bodies: QuotaPool,
    /// Requests without a login that are processed.
    anonymous: QuotaPool,
    /// Requests that wait for their executions.
    waiting: QuotaPool,
}

impl Admission {
    pub fn new(limits: Limits) -> Self {
        Self {
            buckets: Cache::new(MAX_CALLERS),
            in_flight: Arc::new(Semaphore::new(limits.max_in_flight.min(Semaphore::MAX_PERMITS))),
            user_bodies: QuotaPool::default(),
            anonymous_bodies: QuotaPool::default(),
            unverified_bodies: QuotaPool::default(),
            anonymous: QuotaPool::default(),
            waiting: QuotaPool::default(),
            limits,
        }
    }

    /// Takes a slot for a user's request whose body is being received. Such a request doesn't count as processed, so
    /// slow senders keep nobody else waiting. Many callers may share a user, so each address has its own quota.
    pub fn receive(&self, user: &str, address: &str) -> Result<QuotaGuard> {
        let (holder, limits) = (format!("{address} {user}"), &self.limits);
        self.user_bodies.try_acquire(&holder, limits.max_pending, limits.max_in_flight).ok_or_else(too_many_pending)
    }

    /// Like [`Self::receive`], but for a request without a login. These take no slots from users, and there are as many
    /// as connections, so that a few addresses can't take all.
    pub fn receive_anonymous(&self, address: &str) -> Result<QuotaGuard> {
        let (own, all) = (self.limits.max_pending, self.limits.max_connections);
        self.anonymous_bodies.try_acquire(address, own, all).ok_or_else(too_many_pending)
    }

    /// Takes a further slot for a signed body that may be larger than others without a login. One address gets half.
    pub fn receive_unverified(&self, address: &str) -> Result<QuotaGuard> {
        self.unverified_bodies
            .try_acquire(address, MAX_UNVERIFIED_BODIES / 2, MAX_UNVERIFIED_BODIES)
            .ok_or_else(too_many_pending)
    }

    /// Takes the slots of a request that has arrived completely. Requests without a login, of which `anonymous` is the
    /// address, leave half of `max_in_flight` to users, and one address leaves half of the rest to others.
    pub fn process(&self, anonymous: Option<&str>) -> Result<(OwnedSemaphorePermit, Option<QuotaGuard>)> {
        let all = self.limits.max_in_flight.div_ceil(2);
        let acquire = |address| self.anonymous.try_acquire(address, all.div_ceil(2), all).ok_or_else(too_many_pending);
        let anonymous = anonymous.map(acquire).transpose()?;
        let in_flight = self.in_flight.clone().try_acquire_owned().map_err(|_| {
            ApiError::too_many(
                "The server has reached api.max_in_flight concurrent requests: try again, or raise the limit.",
                1,
            )
        })?;
        Ok((in_flight, anonymous))
    }

    /// Takes a slot for a request that waits for its execution. These get a quarter of `max_in_flight`, because their
    /// actions may need the API too. One user gets half of that.
    pub fn wait(&self, user: &str) -> Option<QuotaGuard> {
        let all = self.limits.max_in_flight / 4;
        self.waiting.try_acquire(user, all.div_ceil(2), all)
    }

    /// Returns 429 if this caller exceeds the rate.
    pub fn charge(&self, caller: &str, now: Instant) -> Result<()> {
        let Some(rate) = self.limits.rate else { return Ok(()) };
        let full = || Ok::<_, Infallible>(Arc::new(Mutex::new(Bucket { left: rate.burst, at: now })));
        let Ok(bucket) = self.buckets.get_or_insert_with(caller, full);
        take(&mut bucket.lock(), rate, now).map_err(|wait| {
            ApiError::too_many(
                "Too many requests: slow down, or raise api.rate and api.burst.",
                wait.as_secs_f64().ceil() as u64,
            )
        })
    }
}

fn too_many_pending() -> ApiError {
    ApiError::too_many("Too many concurrent requests: wait for some to complete.", 1)
}

/// Slots that are taken, by holder.
#[derive(Debug, Clone, Default)]
pub struct QuotaPool(Arc<Mutex<Taken>>);

#[derive(Debug, Default)]
struct Taken {
    all: usize,
    by: HashMap<String, usize>,
}

/// A taken slot, which is free again when this is dropped.
#[derive(Debug)]
pub struct QuotaGuard {
    shares: QuotaPool,
    holder: String,
}

impl QuotaPool {
    /// Takes a slot for this holder; `None` if the holder has `max_per_holder` already, or all holders together have
    /// `max_total`.
    pub fn try_acquire(&self, holder: &str, max_per_holder: usize, max_total: usize) -> Option<QuotaGuard> {
        let mut taken = self.0.lock();
        let own = taken.by.get(holder).copied().unwrap_or_default();
        if own >= max_per_holder || taken.all >= max_total {
            return None;
        }
        taken.all += 1;
        taken.by.insert(holder.to_owned(), own + 1);
        Some(QuotaGuard { shares: self.clone(), holder: holder.to_owned() })
    }
}

impl Drop for QuotaGuard {
    fn drop(&mut self) {
        let mut taken = self.shares.0.lock();
        taken.all -= 1;
        match taken.by.get_mut(&self.holder) {
            Some(own) if *own > 1 => *own -= 1,
            _ => {
                taken.by.remove(&self.holder);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quota_pool_limits_each_holder() {
        let shares = QuotaPool::default();
        let mut held: Vec<QuotaGuard> = (0..2).map(|_| shares.try_acquire("ana", 2, 3).unwrap()).collect();
        assert!(shares.try_acquire("ana", 2, 3).is_none());
        held.push(shares.try_acquire("bob", 2, 3).unwrap());
        assert!(shares.try_acquire("eve", 2, 3).is_none(), "there are no more");
        held.remove(0);
        held.push(shares.try_acquire("ana", 2, 3).unwrap());
        drop(held);
        assert!(shares.0.lock().by.is_empty() && shares.0.lock().all == 0);
    }

    fn admission(rate: Option<RateLimit>) -> Admission {
        Admission::new(Limits { rate, max_in_flight: 2, ..Limits::default() })
    }

    #[test]
    fn buckets_fill_up_again() {
        let admission = admission(Some(RateLimit { per_second: 2.0, burst: 3.0 }));
        let start = Instant::now();
        for _ in 0..3 {
            admission.charge("ana", start).unwrap();
        }
        let refused = admission.charge("ana", start).unwrap_err();
        assert_eq!((refused.status.as_u16(), refused.retry_after), (429, Some(1)));
        admission.charge("bob", start).unwrap();
        admission.charge("ana", start + Duration::from_millis(500)).unwrap();
        assert!(admission.charge("ana", start + Duration::from_millis(600)).is_err());
        for at in 0..2 * MAX_CALLERS {
            admission.charge(&at.to_string(), start).unwrap();
        }
        assert!(admission.buckets.len() <= MAX_CALLERS);
        assert!(admission.charge("ana", start + Duration::from_millis(600)).is_err(), "it was forgotten who asks much");
    }

    #[test]
    fn slots_are_given_back() {
        let admission = admission(None);
        let slots = [admission.process(None).unwrap(), admission.process(None).unwrap()];
        assert_eq!(admission.process(None).unwrap_err().status.as_u16(), 429);
        drop(slots);
        assert!(admission.process(None).is_ok());
    }

    #[test]
    fn anonymous_bodies_take_no_slots_from_users() {
        let limits = Limits { max_in_flight: 2, max_pending: 1, max_connections: 3, ..Limits::default() };
        let admission = Admission::new(limits);
        let anonymous = ["a", "b", "c"].map(|address| admission.receive_anonymous(address).unwrap());
        assert!(admission.receive_anonymous("d").is_err());
        let users = ["ana", "bob"].map(|user| admission.receive(user, "a").unwrap());
        assert!(admission.receive("eve", "a").is_err());
        drop((anonymous, users));
        admission.receive("eve", "a").unwrap();
    }
}
