//! Synchronous standbys of PostgreSQL, and the steps of a failover that a manager such as Patroni takes.

use std::path::Path;

use anyhow::{Context, Result};
use servers::Postgres;

pub struct Standbys(Vec<Postgres>);

impl Standbys {
    pub fn start(primary: &Postgres, count: usize, dir: &Path) -> Result<Self> {
        if count > 0 {
            // The standbys copy these settings.
            primary.set("wal_keep_size", "128MB")?;
            primary.set("synchronous_standby_names", "ANY 1 (*)")?;
        }
        let start = |number| primary.start_standby(&dir.join(format!("standby-{number}")));
        (0..count).map(start).collect::<Result<_>>().map(Self)
    }

    pub fn servers(&mut self) -> &mut [Postgres] {
        &mut self.0
    }

    /// Returns the URL of all servers, with the primary last.
    pub fn url(&self, primary: &Postgres) -> String {
        Postgres::url_of(self.0.iter().chain([primary]))
    }

    /// Kills the primary, and puts the standby with the longest log in its place.
    pub fn fail_over(&mut self, primary: &mut Postgres) -> Result<()> {
        const POSITION: &str = "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'";
        primary.process.kill()?;
        let mut positions = Vec::new();
        for (index, standby) in self.0.iter().enumerate() {
            standby.wait_until("NOT EXISTS (SELECT FROM pg_stat_wal_receiver)")?;
            positions.push((standby.query(POSITION)?.trim().parse::<u64>()?, index));
        }
        let (_, longest) = positions.into_iter().max().context("PostgreSQL has no standby")?;
        std::mem::swap(primary, &mut self.0[longest]);
        primary.promote()?;
        let source = format!("host=127.0.0.1 port={} user=squall", primary.port);
        let mut others = self.0.iter().filter(|standby| standby.process.pid().is_some());
        others.try_for_each(|standby| standby.set("primary_conninfo", &source))
    }

    /// Replaces former primaries by new standbys.
    pub fn repair(&mut self, primary: &Postgres) -> Result<()> {
        self.0.iter_mut().filter(|server| server.process.pid().is_none()).try_for_each(|server| server.follow(primary))
    }
}
