//! Resolution of a requested source to the place that has the files.

use api::packs::UNPINNED;
use domain::Services;
use model::secrets::url_mask;
use model::{Id, RevisionCause, RevisionOrigin};

use super::index::{self, Indexes};
use super::uploads;
use super::{Source, SourceLocation, UPLOADS, can_fetch};
use crate::error::{InstallError, Result};
use crate::install::planning::drift;
use crate::install::{InstallContext, history};
use crate::revisions::activation;

#[derive(Debug)]
pub enum FileSource {
    Fetched(Source),
    /// A bundle in the store.
    Stored(Id),
}

#[derive(Debug)]
pub struct ResolvedSource {
    pub files: FileSource,
    /// The source to record, without secrets.
    pub shown: String,
    pub origin: RevisionOrigin,
}

/// Resolves a source. The `indexes` are read when a name first needs them.
pub async fn resolve(
    context: &InstallContext,
    indexes: &mut Option<Indexes>,
    source: &Source,
) -> Result<ResolvedSource> {
    let services = &context.services;
    let mut origin = RevisionOrigin { cause: Some(RevisionCause::Install), ..RevisionOrigin::default() };
    let planned = if let SourceLocation::Installed { commit, .. } = &source.place { commit.clone() } else { None };
    let mut source = match &source.place {
        SourceLocation::Upload(_) | SourceLocation::Installed { revision: Some(_), .. } if source.version.is_some() => {
            return Err(InstallError::refused("An upload or a stored revision has no other versions."));
        }
        SourceLocation::Upload(id) => {
            let upload = uploads::find(services, id).await?;
            origin.commit = upload.commit;
            return Ok(ResolvedSource { files: FileSource::Stored(upload.content), shown: UPLOADS.to_owned(), origin });
        }
        SourceLocation::Installed { pack, revision: Some(id), .. } => return former(services, pack, id).await,
        SourceLocation::Installed { pack, revision: None, .. } => {
            recorded(services, pack, source.version.clone()).await?
        }
        _ => source.clone(),
    };
    origin.pin = source.version.clone().filter(|version| version != UNPINNED);
    origin.is_unpinned = origin.pin.is_none();
    if let SourceLocation::Index(name) = source.place.clone() {
        source = from_index(context, indexes, &name, source.version).await?;
        origin.index_name = Some(name);
    }
    source.version.take_if(|version| version == UNPINNED);
    source.version = planned.or(source.version);
    Ok(ResolvedSource { shown: source.to_display(), files: FileSource::Fetched(source), origin })
}

/// Resolves a former revision of a pack, which keeps its source, commit and pin.
pub async fn former(services: &Services, pack: &str, id: &str) -> Result<ResolvedSource> {
    let former = history::of_pack(services, pack).await?;
    let missing = || InstallError::refused(format!("Pack \"{pack}\" has no revision \"{id}\"."));
    let revision = former.iter().find(|revision| revision.content.to_string() == id).ok_or_else(missing)?;
    let published = revision.origin.published.or_else(|| drift::first_of_installation(&former, revision.installed_at));
    let origin = RevisionOrigin { cause: Some(RevisionCause::Rollback), published, ..revision.origin.clone() };
    Ok(ResolvedSource { files: FileSource::Stored(revision.content), shown: revision.source.clone(), origin })
}

/// Returns the source of an installed pack, at `version` or else at its pin.
async fn recorded(services: &Services, pack: &str, version: Option<String>) -> Result<Source> {
    let current = activation::desired_deployment(services, pack).await?.filter(|current| can_fetch(&current.source));
    let Some(current) = current else {
        return Err(InstallError::refused(format!(
            "Pack \"{pack}\" has no source that the node can fetch: install it from its directory or repository."
        )));
    };
    if current.origin.pin.is_none() && !current.origin.is_unpinned && version.is_none() {
        return Err(InstallError::refused(format!(
            "An earlier release installed pack \"{pack}\", and didn't record whether it is pinned: name a version, or \
             ask for the latest one."
        )));
    }
    let version = version.or(current.origin.pin).filter(|version| version != UNPINNED);
    let place = current.origin.index_name.unwrap_or_else(|| {
        // Masked credentials are of no use, but git may have its own.
        let is_masked = current.source.contains(model::schema::MASK);
        if is_masked { url_mask::strip_credentials(&current.source) } else { current.source }
    });
    Ok(Source { version, ..Source::parse(&place) })
}

/// Resolves the name of a pack in the index to its location and version.
async fn from_index(
    context: &InstallContext,
    indexes: &mut Option<Indexes>,
    name: &str,
    version: Option<String>,
) -> Result<Source> {
    let indexes = match indexes {
        Some(indexes) => indexes,
        None => {
            let urls = &context.services.settings.index_urls;
            indexes.insert(index::read(urls, &context.environment).await)
        }
    };
    if let Some(text) = indexes.all_failed() {
        return Err(InstallError::refused(text));
    }
    let missing = || InstallError::refused(format!("No record of the \"{name}\" pack in the index."));
    let entry = indexes.packs.get(name).ok_or_else(missing)?;
    let text = |field: &str| entry.get(field).and_then(serde_json::Value::as_str).map(str::to_owned);
    let address = Source::parse(&text("repo_url").ok_or_else(missing)?);
    Ok(Source { version: version.or_else(|| text("version")), ..address })
}
