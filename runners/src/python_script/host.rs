//! Warm interpreters of a node: one for each [`Interpreter`] in use, within a memory budget, and stopped when idle.
//!
//! Packs without a virtualenv share one, which is safe because no pack code is loaded into it. On a node that runs as
//! root, it does as well, and its forks become the user of actions before they do anything for a pack. The interpreter of
//! a virtualenv runs code of the packages in it as soon as it starts, so it starts as that user. Its forks have one group,
//! and so could read each other's environment; therefore it serves a single pack, whose code sees all of these anyway.

use std::collections::HashMap;
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use content::system_user::UserError;
use domain::Services;
use serde_json::Value;
use tokio::net::UnixStream;
use tokio::sync::{Mutex, OnceCell};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::bytecode::Bytecode;
use super::interpreter::{self, Interpreter};
use super::zygote::{CONTROL_FD, Zygote, command};
use crate::host::PythonOptions;
use crate::process::spawn::{Environment, own_environment};
use crate::process::{Command, Pipes, Process, SystemUser};
use crate::runner::AttemptError;

/// Time before a warm interpreter that could not be started is tried again.
const RETRY_DELAY: std::time::Duration = std::time::Duration::from_secs(10);

/// Starts Python processes.
pub struct PythonHost {
    options: PythonOptions,
    /// User that actions or sensors run as, unless it is the node's own; or the reason why there is none.
    user: Result<Option<SystemUser>, UserError>,
    /// Variables that all processes have. They inherit these from the interpreter, which is faster than setting them.
    common: Environment,
    /// The node's own interpreter, once found.
    own: OnceCell<PathBuf>,
    bytecode: Bytecode,
    slots: parking_lot::Mutex<HashMap<Interpreter, Arc<Mutex<Slot>>>>,
    /// One task per warm interpreter, which reaps it.
    reapers: parking_lot::Mutex<JoinSet<()>>,
}

#[derive(Default)]
struct Slot {
    zygote: Option<Arc<Zygote>>,
    not_before: Option<Instant>,
}

/// Process that waits for its request on the control socket.
pub struct Started {
    pub process: Box<dyn Process>,
    pub pipes: Pipes,
    pub control: UnixStream,
}

impl Started {
    /// Starts a program, which finds the control socket as [`CONTROL_FD`]. It runs or will run as `user`.
    pub fn spawn(mut command: Command, user: Option<&SystemUser>) -> io::Result<Self> {
        let (pipes, control, [stdout, stderr, theirs]) = channels(user)?;
        command.descriptors = vec![(stdout, 1), (stderr, 2), (theirs, CONTROL_FD)];
        Ok(Self { process: Box::new(command.spawn()?), pipes, control })
    }
}

impl PythonHost {
    /// Looks up the user. An error is logged, and returned to all that are to run. All processes have the variables in
    /// `common`.
    pub fn new(options: PythonOptions, common: Environment) -> Self {
        let user = options.user.as_deref().map(|name| SystemUser::find(name, options.isolate)).transpose();
        if let Err(error) = &user {
            tracing::error!(error = error.to_string(), "Python actions and sensors will fail");
        }
        Self {
            options,
            user: user.map(|user| user.filter(|user| !user.is_own())),
            common,
            own: OnceCell::new(),
            bytecode: Bytecode::default(),
            slots: parking_lot::Mutex::default(),
            reapers: parking_lot::Mutex::default(),
        }
    }

    /// Returns the user that actions or sensors run as, unless it is the node's own.
    pub fn user(&self) -> Result<Option<&SystemUser>, AttemptError> {
        self.user.as_ref().map(Option::as_ref).map_err(AttemptError::from)
    }

    /// Like [`user`](Self::user), for the processes of one interpreter.
    pub fn user_of<'a>(&'a self, interpreter: &'a Interpreter) -> Result<Option<&'a SystemUser>, AttemptError> {
        interpreter.team_user.as_ref().map_or_else(|| self.user(), |user| Ok(Some(user)))
    }

    /// Returns the ids for one process, unless it runs as the node's own user.
    pub fn user_for_run(&self, interpreter: &Interpreter) -> Result<Option<SystemUser>, AttemptError> {
        Ok(self.user_of(interpreter)?.map(SystemUser::for_run))
    }

    /// Returns the ids that a process of this interpreter has to take on, unless it has them from its start.
    pub fn user_to_become(&self, interpreter: &Interpreter) -> Result<Option<SystemUser>, AttemptError> {
        Ok(self.user_of(interpreter)?.filter(|_| interpreter.virtualenv.is_none()).map(SystemUser::for_run))
    }

    /// Returns `true` if processes have this variable without being told.
    pub fn has_variable(&self, name: &str, value: &str) -> bool {
        self.common.get(name).is_some_and(|common| common == value)
    }

    /// Builds the command that starts the SDK's host in `mode`. That of a virtualenv starts with the ids of `user`.
    fn command(&self, interpreter: &Interpreter, mode: &str, user: Option<SystemUser>) -> Command {
        let mut environment = own_environment();
        environment.extend(self.common.clone());
        let mut command = command(interpreter, &self.options.sdk_path, mode, environment);
        let Some(user) = user.filter(|_| interpreter.virtualenv.is_some()) else { return command };
        // Packages in the user's home directory could come from any action.
        command.args.insert(1, "-s".to_owned());
        command.run_as(user)
    }

    /// Returns the interpreter of a pack. `environment` is a virtualenv to use instead of the active one.
    pub async fn interpreter(
        &self,
        services: &Services,
        pack: &str,
        pack_directory: &Path,
        environment: Option<model::Id>,
        team_user: Option<SystemUser>,
    ) -> Result<Interpreter, AttemptError> {
        let virtualenv =
            interpreter::virtualenv(&services.settings.base_path, pack, pack_directory, environment).await?;
        let interpreter = match virtualenv {
            Some(interpreter) => {
                let is_switching = team_user.is_some() || self.user()?.is_some();
                Interpreter { pack: is_switching.then(|| pack.to_owned()), team_user, ..interpreter }
            }
            None => Interpreter { team_user, ..Interpreter::plain(self.own().await?) },
        };
        // System packs don't need the base packages, but may share an interpreter with packs that do.
        if !interpreter::is_system(pack) {
            self.options.base_packages.request_build();
        }
        Ok(interpreter.with(self.options.base_packages.ready()))
    }

    /// Describes the base packages that are still being installed, for an action that starts without them.
    pub fn awaited_packages(&self, pack: &str, interpreter: &Interpreter) -> Option<Value> {
        let has_all = interpreter.base_packages.is_some() || interpreter::is_system(pack);
        if has_all { None } else { self.options.base_packages.awaited() }
    }

    /// Returns the node's own interpreter. The search is repeated on each call until it succeeds.
    pub async fn own(&self) -> Result<PathBuf, AttemptError> {
        let configured = self.options.interpreter.as_deref();
        self.own.get_or_try_init(|| interpreter::resolve(configured)).await.cloned()
    }

    /// Writes the bytecode of the SDK and of a pack's actions, if these run as a user who may not be able to.
    pub async fn compile(&self, interpreter: &Interpreter, pack_directory: &Path) {
        if !matches!(self.user_of(interpreter), Ok(Some(_))) {
            return;
        }
        // Never the interpreter of a virtualenv, which the installation of a package may have replaced.
        let Ok(python) = self.own().await else { return };
        let sdk = &self.options.sdk_path;
        let common = self.options.enable_common_libs.then(|| pack_directory.join("lib"));
        for tree in [sdk.clone(), pack_directory.join("actions")].into_iter().chain(common) {
            self.bytecode.refresh(&python, sdk, tree).await;
        }
    }

    /// Forks the warm interpreter, or starts a fresh one if that fails.
    pub async fn start(&self, interpreter: &Interpreter) -> Result<Started, AttemptError> {
        if self.options.warm
            && let Some(started) = self.start_warm(interpreter).await?
        {
            metrics::counter!("squall_python_starts_total", "kind" => "warm").increment(1);
            return Ok(started);
        }
        metrics::counter!("squall_python_starts_total", "kind" => "fresh").increment(1);
        self.start_fresh(interpreter, self.user_for_run(interpreter)?)
    }

    /// Starts an interpreter. `user` comes from [`user_for_run`](Self::user_for_run).
    pub fn start_fresh(&self, interpreter: &Interpreter, user: Option<SystemUser>) -> Result<Started, AttemptError> {
        Started::spawn(self.command(interpreter, "once", user), self.user_of(interpreter)?).map_err(|error| {
            AttemptError(format!(
                "the Python interpreter {} can't be started: {error}",
                interpreter.executable.display()
            ))
        })
    }

    /// Forks the warm interpreter. Tries twice, so that a crash of the interpreter has no visible effect.
    async fn start_warm(&self, interpreter: &Interpreter) -> Result<Option<Started>, AttemptError> {
        for _ in 0..2 {
            let Some(zygote) = self.zygote(interpreter).await? else { return Ok(None) };
            let (pipes, control, theirs) = channels(self.user_of(interpreter)?)?;
            match zygote.fork(theirs).await {
                Ok(process) => return Ok(Some(Started { process: Box::new(process), pipes, control })),
                Err(error) => {
                    tracing::warn!(pid = zygote.pid(), %error, "a warm Python interpreter failed");
                    if error.kind() == io::ErrorKind::BrokenPipe {
                        self.replace(interpreter, &zygote).await;
                    }
                }
            }
        }
        Ok(None)
    }

    /// Removes an interpreter that has ended.
    async fn replace(&self, interpreter: &Interpreter, gone: &Arc<Zygote>) {
        let Some(slot) = self.slots.lock().get(interpreter).cloned() else { return };
        slot.lock().await.zygote.take_if(|zygote| Arc::ptr_eq(zygote, gone));
    }

    async fn zygote(&self, interpreter: &Interpreter) -> Result<Option<Arc<Zygote>>, AttemptError> {
        let slot = self.slots.lock().entry(interpreter.clone()).or_default().clone();
        let mut slot = slot.lock().await;
        if let Some(zygote) = &slot.zygote {
            return Ok(Some(zygote.clone()));
        }
        if slot.not_before.is_some_and(|at| Instant::now() < at) {
            return Ok(None);
        }
        match Zygote::start(self.command(interpreter, "zygote", self.user_for_run(interpreter)?), &self.options.preload)
            .await
        {
            Ok((zygote, reaper)) => {
                slot.zygote = Some(zygote.clone());
                slot.not_before = None;
                drop(slot);
                self.enforce_memory_budget();
                let mut reapers = self.reapers.lock();
                while reapers.try_join_next().is_some() {}
                reapers.spawn(reaper);
                Ok(Some(zygote))
            }
            Err(error) => {
                tracing::warn!(python = %interpreter.executable.display(), %error, "no warm interpreter; using fresh ones");
                slot.not_before = Some(Instant::now() + RETRY_DELAY);
                Ok(None)
            }
        }
    }

    /// Stops the interpreters that have been idle longest while all together hold too much memory.
    fn enforce_memory_budget(&self) {
        let mut slots = self.slots.lock();
        let mut used = total_memory(slots.values());
        while used > self.options.zygote_memory {
            let idlest = slots
                .iter()
                .filter_map(|(interpreter, slot)| Some((idle(slot)?, memory(slot)?, interpreter)))
                .max_by_key(|(idle, ..)| *idle)
                .map(|(_, bytes, interpreter)| (bytes, interpreter.clone()));
            let Some((bytes, interpreter)) = idlest else { return };
            tracing::debug!(python = %interpreter.executable.display(), bytes, "runners.python_warm_memory is used up");
            slots.remove(&interpreter);
            used = used.saturating_sub(bytes);
        }
    }

    /// Stops interpreters that have been idle for too long, or no longer fit into the memory budget because of
    /// preloaded modules. The pool calls this regularly.
    pub fn retire_idle(&self) {
        let limit = self.options.zygote_idle;
        self.slots.lock().retain(|_, slot| idle(slot).is_none_or(|idle| idle < limit));
        self.enforce_memory_budget();
    }

    /// Returns the bytes of memory that the warm interpreters hold, for tests and diagnosis.
    pub fn memory(&self) -> u64 {
        total_memory(self.slots.lock().values())
    }

    /// Returns the process ids of the warm interpreters, for tests and diagnosis.
    pub fn pids(&self) -> Vec<i32> {
        let slots = self.slots.lock();
        slots.values().filter_map(|slot| Some(slot.try_lock().ok()?.zygote.as_ref()?.pid())).collect()
    }
}

/// Returns the time since the interpreter was last used; `None` if it is in use.
fn idle(slot: &Arc<Mutex<Slot>>) -> Option<std::time::Duration> {
    let slot = slot.try_lock().ok()?;
    match &slot.zygote {
        Some(zygote) => zygote.idle_for(),
        None => Some(std::time::Duration::MAX),
    }
}

fn memory(slot: &Arc<Mutex<Slot>>) -> Option<u64> {
    Some(slot.try_lock().ok()?.zygote.as_ref()?.memory())
}

fn total_memory<'a>(slots: impl Iterator<Item = &'a Arc<Mutex<Slot>>>) -> u64 {
    slots.filter_map(memory).fold(0, u64::saturating_add)
}

fn channels(user: Option<&SystemUser>) -> io::Result<(Pipes, UnixStream, [OwnedFd; 3])> {
    let (pipes, stdout, stderr) = Pipes::open(user)?;
    let (control, theirs) = std::os::unix::net::UnixStream::pair()?;
    control.set_nonblocking(true)?;
    Ok((pipes, UnixStream::from_std(control)?, [stdout, stderr, theirs.into()]))
}
