//! The real servers that a Squall cluster uses, started on private ports for tests and trial clusters.
//!
//! * [`Mongo`], [`Rabbit`], [`Postgres`], [`Redis`], [`ZooKeeper`]: one process each, with its data directory. It can
//!   be stopped, killed, paused and restarted at the same address. Dropping it kills the process and removes its data.
//! * [`Slapd`]: an LDAP server for logins. [`PgBouncer`]: a pooler in front of PostgreSQL. [`Vault`]: a source of secrets.
//! * [`ReplicaSet`], [`MongoShards`], [`RabbitCluster`]: several servers that form a cluster.
//! * [`Relay`]: a slow network in front of a server.
//! * [`shared`]: the servers that a whole test run shares. Environment variables contain their addresses (`make test`
//!   sets them), and every test uses a database, virtual host or prefix of its own.
//! * The binary `servers` keeps such servers running: `servers up --dir D --env-file F`, `servers down --dir D`.
//!
//! A variable such as `SQUALL_TEST_MONGODB_VERSION` chooses another version than the machine's own: `scripts/deps.sh`
//! lists them.
//!
//! Nothing here is part of the product. Calls block; async code should use `spawn_blocking`, though tests needn't.

pub mod binaries;
mod etcd;
mod mongo;
mod mongo_shards;
pub mod pgbouncer;
mod ports;
mod postgres;
mod process;
mod process_table;
mod rabbit;
mod redis;
mod relay;
pub mod shared;
pub mod slapd;
mod vault;
mod zookeeper;

pub use etcd::Etcd;
pub use mongo::{Mongo, ReplicaSet};
pub use mongo_shards::MongoShards;
pub use pgbouncer::PgBouncer;
pub use ports::{free_port, free_ports};
pub use postgres::Postgres;
pub use process::{Process, private_dir, sweep, wait_for};
pub use rabbit::{Rabbit, RabbitCluster};
pub use redis::Redis;
pub use relay::Relay;
pub use slapd::Slapd;
pub use vault::Vault;
pub use zookeeper::ZooKeeper;
