//! A power failure of all servers, and their return.

use anyhow::Result;
use servers::{Mongo, Postgres, Rabbit, Redis, ZooKeeper};

use super::TestCluster;

impl TestCluster {
    /// Kills every server that holds data. The routers and the config server of a sharded MongoDB keep running.
    pub fn kill_servers(&mut self) -> Result<()> {
        self.postgres.process.kill()?;
        self.standbys.servers().iter_mut().try_for_each(|standby| standby.process.kill())?;
        self.mongo_sets().iter_mut().flat_map(|set| &mut set.members).try_for_each(|member| member.process.kill())?;
        self.rabbit.brokers.iter_mut().try_for_each(|broker| broker.process.kill())?;
        self.redis.iter_mut().try_for_each(|redis| redis.process.kill())?;
        self.zookeeper.iter_mut().try_for_each(|keeper| keeper.process.kill())
    }

    /// Starts the servers that are down. With a `missing` host, these stay down: a member of each replicated MongoDB, one
    /// of several standbys of PostgreSQL, and all brokers, which would wait for that host.
    pub fn start_servers(&mut self, missing: Option<usize>) -> Result<()> {
        for set in self.mongo_sets() {
            let size = set.members.len();
            let missing = missing.filter(|_| size >= 3).map(|host| host % size);
            let returning = set.members.iter_mut().enumerate().filter(|(at, _)| Some(*at) != missing);
            returning.map(|(_, member)| member).try_for_each(Mongo::start)?;
        }
        self.postgres.start()?;
        let standbys = self.standbys.servers();
        let skipped = usize::from(missing.is_some() && standbys.len() > 1);
        standbys.iter_mut().skip(skipped).try_for_each(Postgres::start)?;
        self.redis.iter_mut().try_for_each(Redis::start)?;
        self.zookeeper.iter_mut().try_for_each(ZooKeeper::start)?;
        if missing.is_some() { Ok(()) } else { Rabbit::start_together(&mut self.rabbit.brokers) }
    }
}
