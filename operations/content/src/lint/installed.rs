//! Validation of what arrives at a node: whole packs, edited files, and definitions in requests. Findings are lines of
//! text. They stop nothing, because packs that work in part must still install, and what is missing may come later.

use std::collections::BTreeSet;
use std::path::Path;

use api::file_schemas::FileKind;
use domain::{Result, Services};
use futures::future::BoxFuture;
use model::{Action, Object, Teams};
use store::{Query, StoreExt};

use super::access::Reader;
use super::findings::Findings;
use super::known::{self, Known, PackInterface};
use super::report::{Report, Severity};
use super::source::{PackSource, Part};
use super::{Environment, Run, actions, layout, python, workflows};
use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::{self, PackDir};
use crate::revisions::activation;

const MAX_LINES: usize = 100;

/// The first findings of a pack.
#[derive(Debug, Default)]
pub struct Summary {
    pub errors: Vec<String>,
    /// The warnings, followed by the hints.
    pub warnings: Vec<String>,
}

impl Summary {
    fn new(pack: &str, report: Result<Report>) -> Self {
        let mut summary = Self::default();
        let mut findings = report.map(|report| [report.findings, report.hints].concat()).unwrap_or_else(|error| {
            summary.errors.push(format!("The pack {pack} wasn't checked: {error}"));
            Vec::new()
        });
        findings.sort_by_key(|finding| finding.severity);
        for finding in findings.iter().take(MAX_LINES) {
            let lines = if finding.severity == Severity::Error { &mut summary.errors } else { &mut summary.warnings };
            lines.push(match finding.file.as_str() {
                "" => format!("{} [{}]", finding.message, finding.code),
                _ => format!("{pack}: {finding}"),
            });
        }
        if let more @ 1.. = findings.len().saturating_sub(MAX_LINES) {
            summary.warnings.push(format!("{pack}: Run squall pack validate to see {more} more."));
        }
        summary
    }

    /// Returns all lines, errors first.
    pub fn into_lines(self) -> Vec<String> {
        [self.errors, self.warnings].concat()
    }
}

/// Checks a pack that is being installed `together` with others, and with these `teams` if a manifest has them.
pub async fn install_findings(
    services: &Services,
    dir: &PackDir,
    together: &[PackDir],
    teams: Option<&Teams>,
    python: &Path,
) -> Summary {
    let runner_types = &services.settings.runner_types;
    let environment = Environment { runner_types, packs: together, installation: Some(services), python, target: None };
    Summary::new(&dir.name, super::check_with_teams(dir.clone(), environment, teams).await)
}

/// Checks the packs of a registration, except those that come with Squall; `None` means all. Python isn't compiled,
/// because a gateway may have no interpreter.
pub fn registration_warnings<'a>(
    services: &'a Services,
    packs: Option<&'a [String]>,
) -> BoxFuture<'a, Result<Vec<String>>> {
    Box::pin(async move {
        let (roots, shipped) = (services.settings.pack_dirs.clone(), &services.settings.shipped_packs);
        let mut dirs = blocking(move || Ok(pack_dir::all(&roots))).await?;
        dirs.retain(|dir| packs.is_none_or(|packs| packs.contains(&dir.name)));
        dirs.retain(|dir| shipped.as_ref().is_none_or(|shipped| !dir.path.starts_with(shipped)));
        let mut lines = Vec::new();
        for dir in &dirs {
            lines.extend(Summary::new(&dir.name, check_whole(services, dir.clone(), dirs.clone()).await).into_lines());
        }
        Ok(lines)
    })
}

/// Checks the files of a pack that were changed and registered.
pub fn edit_warnings<'a>(services: &'a Services, pack: &'a str, files: BTreeSet<String>) -> BoxFuture<'a, Vec<String>> {
    Box::pin(async move { Summary::new(pack, check_files(services, pack, files).await).into_lines() })
}

/// Checks the definition from which a request has stored a resource. An action is checked with its workflow.
pub fn definition_warnings<'a>(
    services: &'a Services,
    pack: &'a str,
    kind: FileKind,
    definition: Object,
) -> BoxFuture<'a, Vec<String>> {
    let part = Part::Definition(kind, definition);
    Box::pin(async move { Summary::new(pack, check_part(services, pack, part).await).into_lines() })
}

pub(super) fn known_runners(services: &Services) -> Result<Known> {
    Ok(Known { runners: known::runners(&services.settings.runner_types)?, is_installation: true, ..Known::default() })
}

async fn check_whole(services: &Services, dir: PackDir, together: Vec<PackDir>) -> Result<Report> {
    let known = known_runners(services)?;
    let mut run = blocking(move || Ok(Run::read(dir, &together, known))).await?;
    run.load_missing_packs(services).await?;
    run.check_access(services, &*services.rbac.teams().await?, Reader::Installer).await?;
    Ok(blocking(move || Ok(run.resolve())).await?)
}

async fn check_files(services: &Services, pack: &str, mut files: BTreeSet<String>) -> Result<Report> {
    let is_checked = |file: &str| [".yaml", ".yml", ".py"].iter().any(|extension| file.ends_with(extension));
    if files.iter().any(|file| file.starts_with("actions/") && is_checked(file) && Kind::of_file(file).is_none()) {
        // A workflow or Python file is read through its action.
        for action in services.store.find_all::<Action>(&Query::eq("pack", pack)).await? {
            if files.contains(&format!("actions/{}", action.entry_point)) {
                files.insert(action.doc.metadata_file);
            }
        }
    }
    check_part(services, pack, Part::Files(files)).await
}

/// Checks a part of a pack, and takes the rest from the store.
async fn check_part(services: &Services, pack: &str, part: Part) -> Result<Report> {
    let needs_files = matches!(part, Part::Files(_) | Part::Definition(FileKind::Action, _));
    let path = if needs_files { activation::directory(services, pack).await? } else { None };
    if needs_files && path.is_none() {
        return Ok(Report::new(pack.to_owned(), Vec::new(), Vec::new()));
    }
    let (dir, known) = (PackDir { name: pack.to_owned(), path: path.unwrap_or_default() }, known_runners(services)?);
    let read = move || {
        let mut findings = Findings::default();
        let mut source = PackSource::read_part(dir, part, &known.runners, &mut findings);
        source.metadata.iter().for_each(|file| layout::check_entry_point(file, &source, &[], &mut findings));
        python::check_action_classes(&source, &mut findings);
        let workflows = workflows::read(&mut source, &mut findings);
        Ok(Run { source, workflows, python_files: Vec::new(), known, findings })
    };
    let mut run = blocking(read).await?;
    let mut references: Vec<String> = run.references().into_iter().map(str::to_owned).collect();
    references.extend(run.source.of_kind(FileKind::Action).map(actions::reference));
    if let Some(packs) = PackInterface::of_references(services, &references).await? {
        run.known.packs = packs;
    } else {
        // Suggestions need whole packs.
        let own = PackInterface::from_store(services, pack).await?;
        run.known.packs.extend(own.map(|own| (pack.to_owned(), own)));
        run.load_missing_packs(services).await?;
    }
    run.check_access(services, &*services.rbac.teams().await?, Reader::Editor).await?;
    Ok(blocking(move || Ok(run.resolve())).await?)
}
