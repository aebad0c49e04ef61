//! Steps of an installation before anything is activated: packs are fetched, read and checked.

use std::collections::BTreeSet;
use std::path::Path;

use api::packs::PackPlan;
use domain::services::catalog::registered_revision;
use domain::{Feature, Services};
use model::{Id, Object, Pack, PackDeployment, PythonSettings, RevisionCause, RevisionOrigin};
use store::{Query, StoreExt};

use super::drift;
use crate::error::{InstallError, Result, blocking};
use crate::install::audit::AuditedPack;
use crate::install::source::fetch::fetch;
use crate::install::source::index::Indexes;
use crate::install::source::resolution::{FileSource, ResolvedSource, resolve};
use crate::install::source::{Source, SourceLocation};
use crate::install::{InstallContext, InstallRequest, SYSTEM_PACKS, packs_root};
use crate::pack_dir::{PackDir, is_pack_ref, read_object};
use crate::registration::pack_registration::PackRegistration;
use crate::revisions::draft::Draft;
use crate::revisions::{bundle, validation};

/// Version of StackStorm with which Squall is compatible, for comparison with the `stackstorm_version` of packs.
pub const STACKSTORM_VERSION: semver::Version = semver::Version::new(3, 9, 0);

/// Maximum number of invalid files that an error lists.
const MAX_LISTED_FILES: usize = 10;

/// Pack that was fetched and checked, but isn't active yet.
#[derive(Debug)]
pub struct StagedPack {
    pub pack: Pack,
    /// The source as it was requested, which may contain secrets.
    pub requested: String,
    pub source: String,
    pub origin: RevisionOrigin,
    pub plan: PackPlan,
    /// Those of the plan's warnings that validation counts as errors.
    pub errors: Vec<String>,
    /// Locations under which the pack was requested, in the form of [`Source::place_of`].
    pub places: BTreeSet<String>,
    pub directory: Draft,
    pub bundle: Vec<u8>,
    /// The bundle as its source has it, if files of the installed pack were added to it.
    pub published: Option<Vec<u8>>,
    /// The desired revision when the pack was staged.
    pub replaces: Option<Id>,
    /// The registered revision at that time. It differs while a change is incomplete.
    pub registered: Option<Id>,
    /// The requested version, if the source is a plain directory with another one.
    ignored_version: Option<String>,
}

impl StagedPack {
    /// Explains why the pack isn't at the requested version; `None` if it is.
    pub fn describe_ignored_version(&self) -> Option<String> {
        Some(format!(
            "{} isn't a Git repository, so version \"{}\" can't be checked out. The directory has version {}.",
            self.source,
            self.ignored_version.as_ref()?,
            self.pack.version
        ))
    }

    pub fn to_pack_dir(&self) -> PackDir {
        PackDir { name: self.pack.reference.clone(), path: self.directory.path().to_owned() }
    }
}

/// Fetches and checks one pack. The `indexes` are read when a name first needs them. `audited` gets what becomes known
/// of the pack, even if it is rejected.
pub async fn stage(
    context: &InstallContext,
    indexes: &mut Option<Indexes>,
    requested: &str,
    request: &InstallRequest,
    audited: &mut AuditedPack,
) -> Result<StagedPack> {
    let (services, asked) = (&context.services, Source::parse(requested));
    *audited = AuditedPack { name: asked.to_display(), version: asked.version.clone() };
    request.require_source(requested)?;
    let ResolvedSource { files, shown, mut origin } = resolve(context, indexes, &asked).await?;
    let places = [&asked.to_display(), &shown].map(|shown| Source::place_of(shown)).into();
    let root = packs_root(&services.settings);
    let failed = InstallError::disk("can't create a directory for the download");
    let directory = blocking(move || Draft::new_in(&root).map_err(failed)).await?;
    let path = directory.path().to_owned();
    let mut stored = None;
    match files {
        FileSource::Fetched(source) => {
            origin.commit = Box::pin(fetch(context, &source, &path, request.timeout)).await?
        }
        FileSource::Stored(content) => stored = Some(drift::stored(services, content).await?),
    }
    let reading = blocking(move || {
        stored.iter().try_for_each(|stored| bundle::read(stored, &path))?;
        let (reference, manifest) = manifest(&path)?;
        let bundle = stored.map_or_else(|| bundle::write(&path), Ok)?;
        Ok((PackDir { name: reference, path }, manifest, Id::of_content(&bundle), bundle))
    });
    let (dir, manifest, content, mut bundle) = reading.await?;
    if let SourceLocation::Installed { pack, .. } = &asked.place
        && *pack != dir.name
    {
        return Err(InstallError::refused(format!("The source of pack \"{pack}\" now has the pack \"{}\".", dir.name)));
    }
    audited.name.clone_from(&dir.name);
    request.require_pack(&dir.name)?;
    let mut run = PackRegistration::read(services, dir, None).await?;
    run.assume_teams(request.options.teams.as_ref());
    run.kinds = request.kinds.as_deref();
    let skipped = Box::pin(run.check()).await?;
    let pack = run.pack()?;
    audited.version = Some(pack.version.clone());
    if !request.force {
        fits(&pack, &manifest)?;
        reject_invalid_files(&pack.reference, &skipped)?;
    }
    for bad in skipped {
        context.progress.report(bad);
    }
    let current = crate::revisions::activation::desired_deployment(services, &pack.reference).await?;
    let replaces = current.as_ref().map(|current| current.content);
    let registered = current.as_ref().map(registered_revision);
    let (is_rollback, mut ignored_version) = (origin.cause == Some(RevisionCause::Rollback), None);
    if !is_rollback {
        ignored_version =
            origin.pin.take_if(|pin| origin.commit.is_none() && pin.trim_start_matches('v') != pack.version);
        origin.is_unpinned |= ignored_version.is_some();
        origin.published = Some(content);
        origin.python_settings = current.map(|current| current.origin.python_settings).unwrap_or_default();
    }
    let with_additions = Box::pin(drift::carry_over(&run, &bundle, is_rollback)).await?;
    let published = with_additions.map(|with_additions| std::mem::replace(&mut bundle, with_additions));
    if published.is_some() {
        origin.published.get_or_insert(content);
    }
    origin.version = Some(pack.version.clone());
    if let Some(given) = request.python_settings.get(requested) {
        let kept = if request.reset_python { PythonSettings::default() } else { origin.python_settings };
        origin.python_settings = kept.merge(given);
        check_python_settings(services, &origin.python_settings)?;
    }
    let (requested, plan) = (requested.to_owned(), PackPlan::default());
    Ok(StagedPack {
        pack,
        requested,
        source: shown,
        origin,
        plan,
        places,
        directory,
        bundle,
        published,
        replaces,
        registered,
        ignored_version,
        errors: Vec::new(),
    })
}

/// Fails if the settings are invalid, or if some node would ignore them.
pub fn check_python_settings(services: &Services, settings: &PythonSettings) -> Result<()> {
    if !settings.is_empty() {
        services.require(Feature::PYTHON_SETTINGS)?;
    }
    settings.check().map_err(|error| InstallError::refused(error.to_string()))?;
    settings
        .override_requirements
        .iter()
        .map(String::as_str)
        .try_for_each(crate::install::python::requirements::check_operators)
}

/// Fails if there are `problems` with a pack's files or configuration, and says how to proceed.
fn reject_invalid_files(pack: &str, problems: &[String]) -> Result<()> {
    let config = format!("\"configs/{pack}.yaml\"");
    let advice = match problems {
        [] => return Ok(()),
        [only] if only.contains(&config) => format!(
            "The configuration doesn't match the new schema. Update it first, or run `st2 pack install --force` \
             and then `st2 pack config {pack}`."
        ),
        _ => "Run `squall pack validate` on the pack's directory for details, or `st2 pack install --force` to skip \
              invalid files."
            .to_owned(),
    };
    let mut lines = Vec::from_iter(problems.iter().take(MAX_LISTED_FILES).cloned());
    if problems.len() > lines.len() {
        lines.push(format!("... and {} more", problems.len() - lines.len()));
    }
    Err(InstallError::refused(format!("{}\n{advice}", lines.join("\n"))))
}

/// Returns the pack's ref and manifest.
fn manifest(directory: &Path) -> Result<(String, Object)> {
    // The tree is checked first, because the manifest could be a link that leads elsewhere.
    validation::entries(directory, validation::Limits::default())?;
    let path = directory.join("pack.yaml");
    if !path.is_file() {
        return Err(InstallError::refused("Pack is missing the manifest file \"pack.yaml\""));
    }
    let manifest = read_object(&path).map_err(|error| InstallError::refused(format!("pack.yaml: {error}")))?;
    let text = |field: &str| manifest.get(field).and_then(serde_json::Value::as_str).map(str::to_owned);
    let reference = match (text("ref"), text("name")) {
        (Some(reference), _) => reference,
        (None, Some(name)) => name,
        (None, None) => return Err(InstallError::refused("pack.yaml has neither \"ref\" nor \"name\"")),
    };
    if !is_pack_ref(&reference) || reference == "_global" {
        return Err(InstallError::refused(format!(
            "\"{reference}\" is not a valid pack ref: pack.yaml needs a \"ref\" of lower-case letters, digits and \
             underscores"
        )));
    }
    if SYSTEM_PACKS.contains(&reference.as_str()) {
        return Err(InstallError::refused(format!("\"{reference}\" is a system pack and comes with Squall")));
    }
    Ok((reference, manifest))
}

/// Fails if the pack requires another version of StackStorm or Python.
fn fits(pack: &Pack, manifest: &Object) -> Result<()> {
    if let Some(wanted) = manifest.get("stackstorm_version").and_then(serde_json::Value::as_str)
        && !satisfies(&STACKSTORM_VERSION, wanted)
    {
        return Err(InstallError::refused(format!(
            "Pack \"{}\" requires StackStorm \"{wanted}\", but current version is \"{STACKSTORM_VERSION}\". You can \
             override this restriction by providing \"force\" flag, but the pack is not guaranteed to work.",
            pack.reference
        )));
    }
    if pack.python_versions.as_deref().is_some_and(|versions| versions == ["2"]) {
        return Err(InstallError::refused(format!(
            "Pack \"{}\" requires Python 2.x, but current Python version is 3. You can override this restriction by \
             providing \"force\" flag, but the pack is not guaranteed to work.",
            pack.reference
        )));
    }
    Ok(())
}

/// Returns `true` if the version meets all parts of a requirement such as `>=3.0.0, <4.0.0`.
fn satisfies(version: &semver::Version, wanted: &str) -> bool {
    wanted.split(',').map(str::trim).filter(|part| !part.is_empty()).all(|part| {
        let operator_ends = part.find(|c: char| c.is_ascii_digit()).unwrap_or(0);
        let (operator, number) = part.split_at(operator_ends);
        let Ok(number) = semver::Version::parse(number.trim()) else { return false };
        match operator.trim() {
            ">" | ">>" => *version > number,
            ">=" => *version >= number,
            "<" | "<<" => *version < number,
            "<=" => *version <= number,
            "=" | "==" | "" => *version == number,
            _ => false,
        }
    })
}

/// Dependencies that have to be fetched, and those that conflict with packs that are there.
#[derive(Debug, Default)]
pub struct MissingDependencies {
    pub sources: Vec<String>,
    pub conflicts: Vec<String>,
}

/// Compares dependencies with the packs that are installed or staged.
pub async fn missing(
    context: &InstallContext,
    staged: &[StagedPack],
    wanted: &[String],
) -> Result<MissingDependencies> {
    let mut answer = MissingDependencies::default();
    let installed = match wanted {
        [] => Vec::new(),
        _ => context.services.store.find_all::<PackDeployment>(&Query::all()).await?,
    };
    for text in wanted {
        let source = Source::parse(text);
        let place = Source::place_of(&source.to_display());
        // A pack from the same location is the right one, whatever its ref is. Others are compared by name.
        let from_there = staged.iter().find(|one| one.places.contains(&place)).map(|one| &one.pack.reference);
        let from_there = from_there
            .or_else(|| installed.iter().find(|one| Source::place_of(&one.source) == place).map(|one| &one.doc.pack));
        let names = from_there.map_or_else(|| source.likely_names(), |reference| vec![reference.clone()]);
        let mut version =
            staged.iter().find(|one| names.contains(&one.pack.reference)).map(|one| one.pack.version.clone());
        if version.is_none() {
            for name in &names {
                let known = context.services.store.find_first::<Pack>(&Query::eq("ref", name.as_str())).await?;
                version = version.or_else(|| known.map(|pack| pack.doc.version));
            }
        }
        let pinned = source.version.as_deref().map(|pinned| pinned.strip_prefix('v').unwrap_or(pinned));
        // The version that a branch or commit contains isn't known before it is fetched.
        let pinned = pinned.filter(|pinned| semver::Version::parse(pinned).is_ok());
        match (version, pinned) {
            (None, _) if !answer.sources.contains(text) => answer.sources.push(text.clone()),
            (Some(version), Some(pinned)) if version != pinned => {
                let shown = source.to_display();
                answer.conflicts.push(format!("{shown}={pinned}: version {version} is installed"));
            }
            _ => {}
        }
    }
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_of_stackstorm() {
        let current = semver::Version::new(3, 9, 0);
        for (wanted, fits) in [
            (">=3.0.0", true),
            (">=3.0.0, <4.0.0", true),
            ("<3.0.0", false),
            (">3.9.0", false),
            ("=3.9.0", true),
            ("nonsense", false),
        ] {
            assert_eq!(satisfies(&current, wanted), fits, "{wanted}");
        }
    }
}
