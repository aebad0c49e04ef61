//! The queues of jobs on the broker.

use bus::{Job, Queue};
use model::PoolName;

/// A queue on the broker. Each pool has its own for [`Queue::Run`]. That of the default pool is the only one that releases
/// without pools know.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Destination {
    pub queue: Queue,
    pub pool: PoolName,
}

impl Destination {
    pub fn for_job(queue: Queue, job: &Job) -> Self {
        if queue == Queue::Run { Self::for_pool(&job.route().pool) } else { queue.into() }
    }

    pub fn for_pool(pool: &PoolName) -> Self {
        Self { queue: Queue::Run, pool: pool.clone() }
    }

    pub fn routing_key(&self) -> String {
        let queue = self.queue.as_str();
        self.pool.unless_default().map_or_else(|| queue.to_owned(), |pool| format!("{queue}.{pool}"))
    }
}

impl From<Queue> for Destination {
    fn from(queue: Queue) -> Self {
        Self { queue, pool: PoolName::default() }
    }
}

pub(crate) fn queue_from_routing_key(key: &str) -> Option<Queue> {
    Queue::ALL.into_iter().find(|queue| key.split('.').next() == Some(queue.as_str()))
}
