//! A node in this process, on one thread with a paused clock. It works only while one of its methods runs.

mod clock;
mod journal;
mod lockstep;
mod roles;
mod stand_in;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use axum::body::{Body, to_bytes};
use content::install::{InstallRequest, install, uninstall};
use domain::Services;
use domain::secrets::crypto::Crypto;
use gateway::Mount;
use model::{Id, Timestamp, Token};
use serde_json::{Value, json};
use store::StoreExt;
use tokio::runtime::{Builder, Runtime};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use workflow_state::WorkflowState;

use crate::scenario::User;
use crate::scenario::files::File;
use journal::Journal;
pub use journal::{Entry, Input};
use roles::Roles;
use stand_in::StandIn;

/// 2030-01-01.
pub const START: Timestamp = Timestamp::from_micros(1_893_456_000_000_000);
const FOREVER: Duration = Duration::from_secs(86_400);
const KEY_FILE: &str = "datastore-key.json";
/// In simulated time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Answer {
    pub status: u16,
    pub text: String,
    /// Null unless the text is JSON.
    pub body: Value,
}

impl Answer {
    /// A cancellation that comes too late gets a fault with the status 200.
    pub fn is_accepted(&self) -> bool {
        self.status < 300 && self.body["faultstring"].is_null()
    }
}

pub struct Node {
    pub journal: Arc<Journal>,
    process: Option<(Runtime, Roles)>,
    starts: u64,
    data: tempfile::TempDir,
}

impl Node {
    pub fn create(core: &[File], definitions: Value) -> Result<Self> {
        let mut node = Self { journal: Arc::default(), process: None, starts: 0, data: tempfile::tempdir()? };
        node.write("system/core", core)?;
        std::fs::write(node.data.path().join(KEY_FILE), Crypto::generate_key_file())?;
        node.start(START)?;
        let (runtime, roles) = node.process()?;
        runtime.block_on(add_users(&roles.services, definitions))?;
        Ok(node)
    }

    /// Replaces the files in a folder of the data directory, and returns its path.
    pub fn write(&self, folder: &str, files: &[File]) -> Result<PathBuf> {
        let folder = self.data.path().join(folder);
        if folder.exists() {
            std::fs::remove_dir_all(&folder)?;
        }
        for file in files {
            let path = folder.join(&file.path);
            path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
            std::fs::write(path, &file.text)?;
        }
        Ok(folder)
    }

    pub fn install(&self, files: &[File]) -> Result<()> {
        let (runtime, roles) = self.process()?;
        let packs = vec![self.write("source", files)?.display().to_string()];
        let request = InstallRequest { packs, ..InstallRequest::default() };
        let installed = runtime.block_on(install(&roles.install_context(), &request, &CancellationToken::new()))?;
        ensure!(installed.failures.is_empty(), "can't install a pack: {:?}", installed.failures);
        Ok(())
    }

    pub fn uninstall(&self, pack: String) -> Result<()> {
        let (runtime, roles) = self.process()?;
        runtime.block_on(uninstall(&roles.install_context(), &[pack]))?;
        Ok(())
    }

    pub fn sign_in(&self, user: User) -> Result<()> {
        let (runtime, roles) = self.process()?;
        runtime.block_on(add_token(&roles.services, user))
    }

    pub fn clear_workflow_state(&self) -> Result<()> {
        let (runtime, roles) = self.process()?;
        Ok(runtime.block_on(roles.workflow_state.clear())?)
    }

    pub fn set_state_down(&self, is_down: bool) -> Result<()> {
        self.process().map(|(_, roles)| roles.store.gate.set_state_down(is_down))
    }

    fn process(&self) -> Result<&(Runtime, Roles)> {
        self.process.as_ref().context("the node is down")
    }

    fn start(&mut self, now: Timestamp) -> Result<()> {
        self.starts += 1;
        let runtime = Builder::new_current_thread().enable_all().start_paused(true).build()?;
        let roles = runtime.block_on(Roles::start(self.data.path(), self.starts, now, self.journal.clone()))?;
        self.process = Some((runtime, roles));
        Ok(())
    }

    /// Drops all tasks wherever they are, and releases the databases.
    fn kill(&mut self) -> Result<()> {
        let Some((runtime, roles)) = self.process.take() else { return Ok(()) };
        drop(runtime);
        Builder::new_current_thread().enable_time().build()?.block_on(async {
            roles.store.inner.close().await;
            roles.workflow_state.close().await;
        });
        Ok(())
    }

    pub fn restart(&mut self) -> Result<()> {
        self.restart_after(Duration::from_secs(1))
    }

    pub fn restart_after(&mut self, downtime: Duration) -> Result<()> {
        let now = self.now()?;
        self.kill()?;
        self.start(now.saturating_add(downtime))
    }

    pub fn freeze_after(&self, writes: u32) -> Result<()> {
        self.process().map(|(_, roles)| roles.store.gate.freeze_after(writes))
    }

    pub fn stand_in(&self) -> Result<Arc<StandIn>> {
        self.process().map(|(_, roles)| roles.stand_in.clone())
    }

    pub fn now(&self) -> Result<Timestamp> {
        let (runtime, roles) = self.process()?;
        let _context = runtime.enter();
        Ok(roles.services.now())
    }

    /// Advances the clock, and returns when the node is at rest. The clock moves only while no task can run.
    pub fn pass(&mut self, time: Duration) -> Result<()> {
        let (runtime, roles) = self.process.as_mut().context("the node is down")?;
        runtime.block_on(async {
            sleep(time).await;
            // Timers that are due at the same instant begin new work.
            loop {
                let calls = roles.store.gate.calls();
                sleep(Duration::from_millis(1)).await;
                tokio::task::yield_now().await;
                if roles.store.gate.calls() == calls {
                    break;
                }
            }
        });
        match roles.tasks.try_join_next() {
            Some(outcome) => bail!("a role has ended: {outcome:?}"),
            None => Ok(()),
        }
    }

    /// Runs each task that is ready up to its next call of a database, so many times.
    pub fn take_turns(&self, turns: u32) -> Result<()> {
        self.process()?.0.block_on(async {
            for _ in 0..turns {
                tokio::task::yield_now().await;
            }
        });
        Ok(())
    }

    pub fn call(&self, user: User, method: &str, path: &str, body: &Value) -> Result<Answer> {
        let (runtime, roles) = self.process()?;
        let request = http::Request::builder()
            .method(method)
            .uri(format!("/v1{path}"))
            .header("host", "localhost")
            .header("content-type", "application/json")
            .header("x-auth-token", token(user))
            .body(if body.is_null() { Body::empty() } else { body.to_string().into() })?;
        runtime.block_on(async {
            let response = timeout(REQUEST_TIMEOUT, Box::pin(roles.gateway.answer(Mount::Api, None, request))).await?;
            let status = response.status().as_u16();
            let bytes = timeout(REQUEST_TIMEOUT, to_bytes(response.into_body(), usize::MAX)).await??;
            let text = String::from_utf8_lossy(&bytes).into_owned();
            Ok(Answer { status, body: serde_json::from_str(&text).unwrap_or_default(), text })
        })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.kill());
    }
}

fn token(user: User) -> String {
    format!("{:032x}", user as u8)
}

/// Stores the users with their roles and tokens.
async fn add_users(services: &Services, definitions: Value) -> Result<()> {
    let store = services.store.as_ref();
    auth::rbac::ensure_system_roles(store).await?;
    auth::rbac::apply(store, &serde_json::from_value(definitions)?).await?;
    for user in User::ALL {
        let id = Id::fresh(START);
        store.insert_or_ignore(&serde_json::from_value::<model::User>(json!({"id": id, "name": user}))?).await?;
        add_token(services, user).await?;
    }
    Ok(())
}

async fn add_token(services: &Services, user: User) -> Result<()> {
    let (id, expiry) = (Id::fresh(START), START.saturating_add(FOREVER));
    let (user, token, metadata) = (user.to_string(), token(user), Default::default());
    let stored = services.store.find_first::<model::User>(&store::Query::eq("name", user.as_str())).await?;
    let mut token = Token { id, user, token, expiry, metadata, service: false };
    token.set_generation(stored.context("the user is missing")?.account.session_generation);
    services.store.insert_or_ignore(&token).await?;
    Ok(())
}
