//! MongoDB: sharded clusters.

use std::path::Path;

use anyhow::Result;
use mongodb::bson::doc;

use crate::mongo::{Mongo, ReplicaSet, Role, START, addresses};
use crate::process::wait_for;

/// Number of routers. With two, one may not have heard of a write yet.
const ROUTERS: usize = 2;

/// The shards of a cluster, and the `mongos` routers in front of them.
#[derive(Debug)]
pub struct MongoShards {
    pub routers: Vec<Mongo>,
    pub shards: Vec<ReplicaSet>,
}

impl MongoShards {
    /// Starts a config server and `count` shards with `members` each. If `count` is 0, the returned replica set has that
    /// many members and holds the data itself.
    pub fn start(dir: &Path, count: usize, members: usize, host: &str) -> Result<(ReplicaSet, Option<Self>)> {
        if count == 0 {
            return Ok((ReplicaSet::start(dir, members, host)?, None));
        }
        let config = ReplicaSet::start_as(&Role::ConfigServer, &dir.join("config"), 1, host)?;
        let (mut routers, mut shards) = (Vec::new(), Vec::new());
        for number in 0..ROUTERS {
            let mut router = Mongo::new(&dir.join(format!("router{number}")), host, Role::Router(config.seed_list()));
            router.start()?;
            routers.push(router);
        }
        for number in 0..count {
            let shard = ReplicaSet::start_as(&Role::Shard(number), &dir.join(format!("shard{number}")), members, host)?;
            let add = || routers[0].command(doc! {"addShard": shard.seed_list()}).map(|_| true);
            wait_for("the cluster takes a shard", START, add)?;
            shards.push(shard);
        }
        Ok((config, Some(Self { routers, shards })))
    }

    /// Returns the connection string without a database.
    pub fn uri(&self) -> String {
        format!("mongodb://{}/", addresses(&self.routers))
    }

    /// Returns the members of all shards, and the routers.
    pub fn servers(&mut self) -> impl Iterator<Item = &mut Mongo> {
        self.shards.iter_mut().flat_map(|shard| &mut shard.members).chain(&mut self.routers)
    }
}
