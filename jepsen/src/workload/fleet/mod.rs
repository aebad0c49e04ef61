//! Locked rollouts of steps on registered hosts that run OpenSSH. Clients approve or reject them, and some roll back.

mod client;
mod setup;
mod table;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use self::client::Client;
use super::requests::ExecutionClients;
use super::{RunContext, Workload};
use crate::checker::Record;
use crate::checker::fleet::{FleetRecord, Rollout};

const CLIENTS: usize = 3;
/// Time after the end of the run for which clients attend to their last rollouts. An undecided one would keep its locks.
const FINISH_TIMEOUT: Duration = Duration::from_secs(180);

pub struct Fleet {
    clients: ExecutionClients,
    rollouts: Mutex<BTreeMap<String, Rollout>>,
}

impl Fleet {
    pub fn new(shared: &Path) -> Result<Self> {
        Ok(Self { clients: ExecutionClients::new(shared, setup::PACK)?, rollouts: Mutex::default() })
    }

    fn save(&self, rollout: &Rollout) {
        self.rollouts.lock().insert(rollout.key.clone(), rollout.clone());
    }
}

#[async_trait]
impl Workload for Fleet {
    async fn prepare(&self, context: &RunContext) -> Result<()> {
        setup::register_hosts(context).await?;
        setup::register_pack(context).await
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let give_up = &CancellationToken::new();
        let clients = async {
            join_all((0..CLIENTS).map(|number| Client { fleet: self, context, number, stop, give_up }.run())).await;
            give_up.cancel();
        };
        let deadline = async {
            stop.cancelled().await;
            give_up.run_until_cancelled(sleep(FINISH_TIMEOUT)).await;
            give_up.cancel();
        };
        tokio::join!(clients, deadline);
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let requested = self.clients.record(context).await?;
        let mut rollouts = Vec::from_iter(self.rollouts.lock().values().cloned());
        for rollout in rollouts.iter_mut().filter(|rollout| rollout.table.is_none()) {
            let is_completed = |id: &&String| requested.executions.get(*id).is_some_and(|it| it.is_completed());
            if let Some(id) = rollout.id.as_ref().filter(is_completed) {
                rollout.table = Some(table::read(&context.api, id).await?);
                self.save(rollout);
            }
        }
        let ledgers = context.ssh_hosts.iter().map(|host| Ok((host.name.clone(), host.ledger.entries()?)));
        Ok(Record::Fleet(FleetRecord { requested, rollouts, ledgers: ledgers.collect::<Result<_>>()? }))
    }
}
