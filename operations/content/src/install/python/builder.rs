//! Builds virtualenvs and installs packages in them: with uv, with `venv` and pip, or with `virtualenv`.
//!
//! The installation of a package can run code of it. [`InstallContext::user`] keeps such code from the node's secrets. The
//! finished virtualenv belongs to the node's own user, so that no action can change it.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use model::PythonSettings;
use tokio::io::{AsyncRead, BufReader};
use tokio::process::Command;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::requirement_filter::RequirementsFile;
use super::virtualenv::{OWN_BASE_PACKAGES, Requester};
use super::{base_modules, base_packages, build_failure, uv};
use crate::error::{InstallError, Result, blocking};
use crate::install::{InstallContext, bounded_reader};
use crate::revisions::ownership;
use crate::system_user::{CONFIGURATION, SystemUser};

/// Maximum number of lines of each stream that are kept to explain a failure.
const KEPT_LINES: usize = 100;

const MAX_LINE_BYTES: u64 = 4000;

/// Starts of the lines by which pip and uv show that the package index has answered.
const ANSWERS: [&str; 5] = ["Building ", "Collecting ", "Downloading ", "Processing ", "Resolved "];
/// Time that pip or uv gets for such a line, even if the deadline has passed.
const MIN_INDEX_TIMEOUT: Duration = Duration::from_secs(5);

/// Requirement that is installed first, as in StackStorm's virtualenvs. Packs import `pkg_resources`, which later
/// versions don't have, and `distutils`, which Python itself doesn't have since 3.12.
pub(crate) const SETUPTOOLS_REQUIREMENT: &str = "setuptools<81";

/// The purpose of a virtualenv.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Subject<'a> {
    BasePackages,
    Pack {
        pack: &'a str,
        requester: Requester<'a>,
    },
    /// The script of an action, whose execution waits for the build.
    Script {
        /// Ref of the action.
        action: &'a str,
        /// Time by which the package index must have answered.
        index_deadline: Instant,
    },
}

impl<'a> Subject<'a> {
    pub const fn name(self) -> &'a str {
        match self {
            Self::BasePackages => base_packages::NAME,
            Self::Pack { pack, .. } => pack,
            Self::Script { action, .. } => action,
        }
    }

    pub const fn index_deadline(self) -> Option<Instant> {
        if let Self::Script { index_deadline, .. } = self { Some(index_deadline) } else { None }
    }
}

pub(crate) struct Requirements<'a> {
    pub subject: Subject<'a>,
    pub settings: &'a PythonSettings,
    /// The pack whose `requirements.txt` is installed.
    pub pack_directory: Option<&'a Path>,
    /// Further arguments for pip.
    pub packages: &'a [String],
    /// Packages for [`OWN_BASE_PACKAGES`].
    pub base: &'a [String],
    /// The requirements before `settings` apply: another text needs another virtualenv.
    pub text: &'a str,
}

pub(crate) struct Build<'a> {
    pub context: &'a InstallContext,
    pub wanted: &'a Requirements<'a>,
    /// Final location: a virtualenv can't be moved.
    pub directory: &'a Path,
    pub python: &'a Path,
    /// Version of `python`.
    pub version: &'a str,
    /// Installs newer versions of packages that the interpreter already has.
    pub upgrade: bool,
}

impl Build<'_> {
    pub async fn run(&self) -> Result<()> {
        let (name, text) = (self.wanted.subject.name(), self.wanted.text);
        let say = |line: String| self.context.progress.report(line);
        let directory = self.directory.to_string_lossy().into_owned();
        let python = self.python.to_string_lossy().into_owned();
        let inner = format!("{directory}/bin/python");
        self.give_directory().await?;
        let not_uv = uv::unsupported_reason(&self.environment(), self.context.user.as_ref(), text).await;
        let uv = not_uv.is_none();
        let with = not_uv.map_or_else(|| "uv".to_owned(), |reason| format!("venv ({reason})"));
        say(format!("creating the virtualenv of {name} with {with}"));
        // The tested set must be complete, whatever the system has.
        let is_tested_set = matches!(self.wanted.subject, Subject::BasePackages)
            && self.wanted.packages == base_modules::default_requirements();
        let target: &[&str] = if is_tested_set { &[&directory] } else { &["--system-site-packages", &directory] };
        let made = if uv {
            self.step("uv", &[&["venv", "--quiet", "--python", &python], target].concat()).await
        } else {
            self.step(&python, &[&["-m", "venv"], target].concat()).await
        };
        if let Err(output) = made {
            // Debian ships `venv` in a separate package.
            let instead = self.step("virtualenv", &[&["-p", &python], target].concat()).await;
            instead.map_err(|_| build_failure::creation(self, &output))?;
        }
        let pip = ["-m", "pip", "install", "--disable-pip-version-check", "--no-input", "--progress-bar", "off"];
        // Unlike pip, uv leaves compiling to the first import, but actions may not write to the virtualenv.
        let uv_pip = ["pip", "install", "--compile-bytecode", "--python", inner.as_str()];
        let (program, install) = if uv { ("uv", &uv_pip[..]) } else { (inner.as_str(), &pip[..]) };
        // Installed separately, because the requirements may want another version. Few packs need it, and not every
        // index has it.
        if let Err(output) = self.install(program, &[install, &[SETUPTOOLS_REQUIREMENT]].concat()).await? {
            tracing::warn!(name, output, "a virtualenv has no setuptools");
            say(format!("could not install {SETUPTOOLS_REQUIREMENT} for {name}"));
        }
        say(format!("installing the requirements of {name}"));
        let mut packages: Vec<&str> = if self.upgrade { vec!["--upgrade"] } else { Vec::new() };
        let file = self.requirements_file().await?;
        packages.extend(file.iter().flat_map(|file| ["-r", file.path.as_str()]));
        packages.extend(self.wanted.packages.iter().map(String::as_str));
        if file.is_some() || !self.wanted.packages.is_empty() {
            let installed = self.install(program, &[install, &packages].concat()).await?;
            installed.map_err(|output| build_failure::requirements(self, &output))?;
        }
        if !self.wanted.base.is_empty() {
            say(format!("installing the base packages for the interpreter of {name}"));
            let target = format!("{directory}/{OWN_BASE_PACKAGES}");
            let base = Vec::from_iter(self.wanted.base.iter().map(String::as_str));
            let installed = self.step(program, &[install, &["--target", target.as_str()], &base].concat()).await;
            installed.map_err(|output| build_failure::base_packages(self, &output))?;
        }
        let (directory, group) = (self.directory.to_owned(), self.context.services.settings.pack_group.clone());
        let (cache, is_given) = (self.cache(), self.context.user.is_some());
        blocking(move || {
            if is_given {
                drop(std::fs::remove_dir_all(cache));
                ownership::take(&directory).map_err(InstallError::disk("can't take ownership of the virtualenv"))?;
            }
            ownership::set_group(&directory, group.as_deref());
            Ok(())
        })
        .await
    }

    async fn requirements_file(&self) -> Result<Option<RequirementsFile>> {
        let Some(pack) = self.wanted.pack_directory.map(Path::to_owned) else { return Ok(None) };
        let (dropped, scratch) = (self.wanted.settings.packages(), self.directory.with_file_name(""));
        let failed = InstallError::disk("can't override the pack's requirements");
        blocking(move || RequirementsFile::without(&dropped, &pack, &scratch).map(Some).map_err(failed)).await
    }

    /// Returns the directory for what pip and uv cache while another user than the node's own builds the virtualenv.
    pub fn cache(&self) -> PathBuf {
        self.directory.with_added_extension("cache")
    }

    /// Creates the directories for the user who installs the packages, if it isn't the node's own.
    async fn give_directory(&self) -> Result<()> {
        let Some(user) = &self.context.user else { return Ok(()) };
        let (directories, uid, name) = ([self.directory.to_owned(), self.cache()], user.uid, user.name.clone());
        blocking(move || {
            if let Some(file) = uv::private_settings() {
                return Err(InstallError::refused(format!(
                    "{} configures package sources, but packages are installed as \"{name}\", who can't read it: \
                     move the settings to /etc/pip.conf or /etc/uv/uv.toml",
                    file.display()
                )));
            }
            let failed = || InstallError::disk("can't create the virtualenv's directory");
            directories.iter().try_for_each(|directory| {
                std::fs::create_dir(directory).map_err(failed())?;
                std::os::unix::fs::chown(directory, Some(uid), None).map_err(failed())
            })
        })
        .await
    }

    /// Returns the variables for the programs that build the virtualenv. Another user than the node's own may lack a home
    /// directory, and what is cached there could come from any action.
    fn environment(&self) -> Vec<(String, String)> {
        let given = self.context.environment.iter().cloned();
        let Some(user) = &self.context.user else { return given.collect() };
        let cache = self.cache().to_string_lossy().into_owned();
        let caches = ["PIP_CACHE_DIR", "UV_CACHE_DIR"].map(|name| (name.to_owned(), cache.clone()));
        user.variables().into_iter().chain(caches).chain(given).collect()
    }

    /// Like [`Self::step`], for pip or uv. The outer error means that the package index hasn't answered in time.
    async fn install(&self, program: &str, args: &[&str]) -> Result<Result<(), String>> {
        let Some(deadline) = self.wanted.subject.index_deadline() else { return Ok(self.step(program, args).await) };
        let answered = CancellationToken::new();
        let mut step = Box::pin(self.watched_step(program, args, &answered));
        match timeout_at(deadline.max(Instant::now() + MIN_INDEX_TIMEOUT), &mut step).await {
            Ok(outcome) => Ok(outcome),
            Err(_) if answered.is_cancelled() => Ok(step.await),
            Err(_) => Err(InstallError::refused(
                "Can't install the script's packages: the package index didn't answer in time.",
            )),
        }
    }

    /// Runs a program and reports its output line by line. The error contains the last lines.
    async fn step(&self, program: &str, args: &[&str]) -> Result<(), String> {
        self.watched_step(program, args, &CancellationToken::new()).await
    }

    /// Like [`Self::step`], but cancels `answered` at the first of the [`ANSWERS`].
    async fn watched_step(&self, program: &str, args: &[&str], answered: &CancellationToken) -> Result<(), String> {
        let mut child = command(program, args, self.context.user.as_ref())
            .env_remove("PYTHONPATH")
            .envs(self.environment())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| format!("{program}: {error}"))?;
        let mut group = ProcessGroupGuard(child.id());
        let (out, err) = (child.stdout.take(), child.stderr.take());
        let (out, err) = tokio::join!(self.lines(out, answered), self.lines(err, answered));
        let status = child.wait().await.map_err(|error| format!("{program}: {error}"))?;
        group.0 = None;
        if status.success() { Ok(()) } else { Err(format!("{out}\n{err}")) }
    }

    /// Reports the lines of a stream, and returns the last ones.
    async fn lines(&self, stream: Option<impl AsyncRead + Unpin>, answered: &CancellationToken) -> String {
        let Some(stream) = stream else { return String::new() };
        let mut last = std::collections::VecDeque::new();
        let mut stream = BufReader::new(stream);
        while let Ok(Some(line)) = bounded_reader::next(&mut stream, b'\n', MAX_LINE_BYTES).await {
            let line = String::from_utf8_lossy(&line).trim_end().to_owned();
            if ANSWERS.iter().any(|start| line.trim_start().starts_with(start)) {
                answered.cancel();
            }
            self.context.progress.report(line.clone());
            // Lets the reader of the progress keep up with a burst of lines.
            tokio::task::yield_now().await;
            if last.len() == KEPT_LINES {
                last.pop_front();
            }
            last.push_back(line);
        }
        last.into_iter().collect::<Vec<_>>().join("\n")
    }
}

/// Returns the command that runs a program as this user, or else as the node's own.
#[allow(unsafe_code)]
pub(crate) fn command(program: &str, args: &[&str], user: Option<&SystemUser>) -> Command {
    let mut command = Command::new(program);
    command.args(args);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with(CONFIGURATION)) {
        command.env_remove(name);
    }
    if let Some(user) = user {
        // SAFETY: the function only makes system calls.
        unsafe { command.pre_exec(user.for_run().switch()) };
    }
    command
}

/// Guard that kills a process group when it is dropped, so that processes started by pip or git end as well.
pub(crate) struct ProcessGroupGuard(pub Option<u32>);

impl Drop for ProcessGroupGuard {
    fn drop(&mut self) {
        if let Some(pid) = self.0.and_then(|pid| i32::try_from(pid).ok()) {
            // The processes may have ended already.
            let _ = nix::sys::signal::killpg(nix::unistd::Pid::from_raw(pid), nix::sys::signal::Signal::SIGKILL);
        }
    }
}
