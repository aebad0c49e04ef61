//! Finds the mistakes in a pack without registering or running anything.
//!
//! First each file is read and checked by itself (`source`, `layout`, `workflows`, `python`). That tells which other packs
//! it refers to, and only those are loaded (`known`). Then the references are resolved, by one module for each kind of
//! resource. What can't work is an error; what may be wrong is a warning.

mod access;
mod actions;
mod aliases;
mod authors;
mod callers;
mod calls;
mod choices;
pub(crate) mod code;
mod criteria;
mod downloads;
mod editions;
mod fields;
mod files;
mod findings;
pub mod host_policies;
mod host_use;
mod http_bodies;
mod installed;
mod known;
mod layout;
pub(crate) mod needs;
mod plaintext_secrets;
mod policies;
mod pools;
mod python;
mod reach;
mod report;
mod routes;
mod rules;
mod secret_references;
mod shell;
mod source;
mod templates;
mod undecrypted_keys;
mod windows;
pub(crate) mod workflows;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api::file_schemas::FileKind;
use budget::Budget;
use domain::{Result, Services};
use futures::future::BoxFuture;
use model::schema::ChoiceSource;
use model::{PackBehavior, Teams, Timestamp};

use self::access::Reader;
pub use self::authors::{author_warnings, secret_warning};
pub use self::callers::caller_warnings;
pub(crate) use self::criteria::SEARCH_CONDITIONS;
pub use self::downloads::download_warnings;
use self::findings::{Findings, Place};
pub use self::host_use::{task_actions_without_hosts, written_inputs};
pub use self::installed::{Summary, definition_warnings, edit_warnings, install_findings, registration_warnings};
use self::known::{Known, PackInterface};
use self::python::PythonFile;
pub(crate) use self::python::python_syntax_error;
pub use self::reach::{offer_warnings, reach_warnings};
pub use self::report::{Code, Finding, Report, Severity};
use self::source::PackSource;
pub(crate) use self::templates::{EVENT_VARIABLES, PARAMETER_VARIABLES};
use self::workflows::Workflow;
pub use self::workflows::{find_step_file, task_actions, workflow_warnings};
use crate::builtin;
use crate::error::blocking;
use crate::pack_dir::{self, PackDir};

/// The surroundings in which a pack is checked.
#[derive(Debug, Clone, Copy)]
pub struct Environment<'a> {
    /// Declarations of the runner types.
    pub runner_types: &'a [&'static str],
    /// Packs that references can lead to. Of several with one name, the first counts.
    pub packs: &'a [PackDir],
    /// The installation that has all further packs. Without one, references to further packs can't be checked.
    pub installation: Option<&'a Services>,
    /// Interpreter that compiles Python files.
    pub python: &'a Path,
    /// The behavior of another edition. What it would change is reported too.
    pub target: Option<PackBehavior>,
}

/// Returns a pack's directory with the ref under which it would be installed, or else with its own name. Blocks.
pub fn pack_at(path: PathBuf) -> PackDir {
    let manifest = pack_dir::read_yaml(&path.join("pack.yaml")).unwrap_or_default();
    let mut stated = ["ref", "name"].into_iter().filter_map(|field| manifest[field].as_str());
    let name = stated.find(|name| pack_dir::is_pack_ref(name)).map(str::to_owned);
    PackDir { name: name.unwrap_or_else(|| path.file_name().unwrap_or_default().to_string_lossy().into_owned()), path }
}

/// Checks a pack. Mistakes in it are findings, not errors.
pub fn check(dir: PackDir, environment: Environment<'_>) -> BoxFuture<'_, Result<Report>> {
    check_with_teams(dir, environment, None)
}

/// Like [`check`], with teams that are about to replace those of the installation.
fn check_with_teams<'a>(
    dir: PackDir,
    environment: Environment<'a>,
    teams: Option<&'a Teams>,
) -> BoxFuture<'a, Result<Report>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let runners = known::runners(environment.runner_types)?;
        let known = Known { runners, is_installation: environment.installation.is_some(), ..Known::default() };
        let others = environment.packs.to_vec();
        let mut run = blocking(move || Ok(Run::read(dir, &others, known))).await?;
        if let Some(services) = environment.installation {
            run.load_missing_packs(services).await?;
            let current = services.rbac.teams().await?;
            run.check_access(services, teams.unwrap_or(&current), Reader::Installer).await?;
        }
        python::check_syntax(environment.python, &run.python_files, &mut run.findings).await;
        let target = environment.target;
        let resolve = move || {
            if let Some(target) = target {
                editions::check(&mut run.source, &run.workflows, target, &run.known, &mut run.findings);
            }
            Ok(run.resolve())
        };
        Ok(blocking(resolve).await?)
    })
}

/// The state of one check. Its functions block.
struct Run {
    source: PackSource,
    workflows: BTreeMap<String, Workflow>,
    python_files: Vec<PythonFile>,
    known: Known,
    findings: Findings,
}

impl Run {
    /// Reads a pack, and those of the `others` that it refers to.
    fn read(dir: PackDir, others: &[PackDir], mut known: Known) -> Self {
        let mut findings = Findings::default();
        let mut source = PackSource::read(dir, &known.runners, &mut findings);
        let paths = source.files.dir.files();
        layout::check(&source, &paths, &mut findings);
        let workflows = workflows::read(&mut source, &mut findings);
        let python_files = python::files(&source, &paths);
        python::check_names(&source, &python_files, &mut findings);
        known.packs.insert(source.files.dir.name.clone(), std::mem::take(&mut source.interface));
        let mut run = Self { source, workflows, python_files, known, findings };
        for pack in run.missing_packs() {
            if let Some(dir) = others.iter().find(|dir| dir.name == pack) {
                let other = PackSource::read(dir.clone(), &run.known.runners, &mut Findings::default());
                run.known.packs.insert(pack, other.interface);
            }
        }
        if let Some(core) = run.known.packs.get_mut("core") {
            core.add_triggers(builtin::trigger_types(Timestamp::default()));
        }
        run
    }

    async fn load_missing_packs(&mut self, services: &Services) -> Result<()> {
        for pack in self.missing_packs() {
            if let Some(interface) = PackInterface::from_store(services, &pack).await? {
                self.known.packs.insert(pack, interface);
            }
        }
        Ok(())
    }

    /// Returns the actions and triggers that files refer to.
    fn references(&self) -> BTreeSet<&str> {
        const REFERENCES: [&str; 4] = ["/action/ref", "/trigger/type", "/action_ref", "/resource_ref"];
        let in_metadata = self.source.metadata.iter().flat_map(|file| REFERENCES.map(|pointer| file.text(pointer)));
        let calls = self.workflows.values().flat_map(|workflow| &workflow.calls);
        let listings = choices::sources(&self.source).into_iter().filter_map(|(source, _)| match source {
            ChoiceSource::Action(action) => Some(action),
            ChoiceSource::Key(_) => None,
        });
        let all = in_metadata.chain(calls.map(|call| call.action.as_str())).chain(listings);
        all.filter(|reference| !reference.is_empty() && !policies::names_hosts(reference)).collect()
    }

    /// Returns the packs that files refer to and that aren't loaded. `core` is always needed, for suggestions.
    fn missing_packs(&self) -> BTreeSet<String> {
        let references = self.references().into_iter();
        let packs = references.filter_map(|reference| reference.split_once('.')).map(|(pack, _)| pack).chain(["core"]);
        let packs = packs.chain(self.source.of_kind(FileKind::Route).flat_map(|route| routes::names(route, "packs")));
        packs.filter(|pack| !self.known.packs.contains_key(*pack)).map(str::to_owned).collect()
    }

    fn resolve(mut self) -> Report {
        if !self.known.is_installation {
            // Every installation has the pack `default`, with what its users have put there.
            let dependencies = &self.source.dependencies;
            let is_declared =
                |pack: &String| pack == "default" || dependencies.iter().any(|one| known::provides(one, pack));
            self.known.unchecked = self.missing_packs().into_iter().filter(is_declared).collect();
            Budget::within(|| undecrypted_keys::check(&self.source, &mut self.findings));
        }
        let Self { source, workflows, known, mut findings, .. } = self;
        let pack = &source.files.dir.name;
        // The variables of the pack's pool depend on the action.
        let place = Place::file("pack.yaml").at("pool");
        Budget::within(|| pools::check_template(&source.pool, &place, None, pack, &known, &mut findings));
        for file in &source.metadata {
            Budget::within(|| match file.kind {
                FileKind::Action => actions::check(file, &known, &mut findings),
                FileKind::Rule => rules::check(file, &known, &mut findings),
                FileKind::Alias => aliases::check(file, &known, &mut findings),
                FileKind::Policy => policies::check(file, &known, &mut findings),
                FileKind::Route => routes::check(file, &source, &known, &mut findings),
                FileKind::Webhook => rules::check_webhook(file, &source, &mut findings),
                FileKind::Sensor => {
                    let (place, variables) = (file.place.at("pool"), Some(pools::SENSOR_VARIABLES.to_vec()));
                    pools::check_template(&file.content["pool"], &place, variables, pack, &known, &mut findings);
                }
                _ => {}
            });
        }
        Budget::within(|| choices::check_actions(&source, &known, &mut findings));
        workflows::check(&source, &workflows, &known, &mut findings);
        policies::check_workflows(&source, &workflows, &mut findings);
        Budget::within(|| windows::check(&source, &mut findings));
        shell::check(&source, &workflows, &known, &mut findings);
        let findings = findings.locate(&source.files);
        Report::new(source.files.dir.name, findings, known.unchecked.into_iter().collect())
    }
}
