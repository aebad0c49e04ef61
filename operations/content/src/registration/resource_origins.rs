//! Records of the files from which resources were registered. Only a resource with such a record is ever removed
//! because its file is gone.

use std::collections::{BTreeSet, HashMap, HashSet};

use api::packs::ChangedResource;
use domain::storage::conflict_retries::{ConflictRetries, is_overtaken};
use domain::{Result, Services};
use model::{Action, Id, Pack, PackResourceKind, ResourceOrigin};
use store::{Batch, Condition, Query, StoreExt};

use super::pack_resource::PackResource;
use crate::kind::Kind;

/// Maximum number of records in one query or batch.
const PAGE_SIZE: usize = 500;

/// Marks a pack for which nodes of release 0.2.0 don't guess records from `metadata_file`.
const COMPLETE: &str = "pack";
/// Marks a pack that has no such guesses among its records.
const VERIFIED: &str = "verified pack";

/// Returns a record that marks the pack itself.
fn marker(mark: &str, pack: &str) -> ResourceOrigin {
    ResourceOrigin {
        id: Id::of_content(format!("{mark}:{pack}").as_bytes()),
        pack: pack.to_owned(),
        kind: PackResourceKind::Pack,
        name: pack.to_owned(),
        file: "pack.yaml".to_owned(),
        enabled: true,
    }
}

/// Returns the record that the stored resource `id` comes from this definition.
pub(crate) fn new(pack: &str, id: Id, defined: &PackResource) -> ResourceOrigin {
    let ((kind, name), file) = (defined.key(), defined.file().to_owned());
    ResourceOrigin { id, pack: pack.to_owned(), kind, name, file, enabled: defined.is_enabled() }
}

/// Returns the records of a pack by resource id: at least those of these files, or all.
pub(crate) async fn read(
    services: &Services,
    pack: &str,
    files: Option<&BTreeSet<String>>,
) -> Result<HashMap<Id, ResourceOrigin>> {
    let mut query = Query::eq("pack", pack);
    if let Some(files) = files.filter(|files| files.len() <= PAGE_SIZE) {
        query = query.and(Condition::In("file", files.iter().map(|file| file.as_str().into()).collect()));
    }
    let stored = services.store.find_all::<ResourceOrigin>(&query).await?.into_iter().map(|found| found.doc);
    let guessed = guesses(services, pack).await?.unwrap_or_default();
    let known = stored.filter(|origin| origin.kind != PackResourceKind::Pack && !guessed.contains(&origin.id));
    Ok(known.map(|origin| (origin.id, origin)).collect())
}

/// Returns the files that a pack had when it was last registered.
async fn registered_files(services: &Services, pack: &str) -> Result<HashSet<String>> {
    let registered = services.store.find_first::<Pack>(&Query::eq("ref", pack)).await?;
    Ok(registered.into_iter().flat_map(|pack| pack.doc.files).collect())
}

/// Returns the records that release 0.2.0 may have guessed: the pack lacks their file, or several name the same one.
/// Returns `None` after [`forget_guesses`].
pub(crate) async fn guesses(services: &Services, pack: &str) -> Result<Option<HashSet<Id>>> {
    if services.store.read::<ResourceOrigin>(marker(VERIFIED, pack).id).await?.is_some() {
        return Ok(None);
    }
    let files = registered_files(services, pack).await?;
    let mut claims = HashMap::<String, Vec<Id>>::new();
    let mut guessed = HashSet::new();
    for origin in services.store.find_all::<ResourceOrigin>(&Query::eq("pack", pack)).await? {
        match origin.kind {
            PackResourceKind::Pack => {}
            _ if !files.contains(&origin.file) => guessed.extend([origin.id]),
            // The file of a sensor defines any number of them.
            PackResourceKind::Trigger if Kind::of_file(&origin.file) == Some(Kind::Sensor) => {}
            _ => claims.entry(origin.file.clone()).or_default().push(origin.id),
        }
    }
    guessed.extend(claims.into_values().filter(|ids| ids.len() > 1).flatten());
    Ok(Some(guessed))
}

pub(crate) async fn forget_guesses(services: &Services, pack: &str, guessed: HashSet<Id>) -> Result<()> {
    write(services, &[marker(COMPLETE, pack), marker(VERIFIED, pack)], &Vec::from_iter(guessed)).await
}

/// Returns the resources without a record that name a file which their pack lacks, or which defines another resource.
/// Each is either a copy or a leftover of an earlier version.
pub(crate) async fn unknown(services: &Services, pack: &str) -> Result<Vec<ChangedResource>> {
    let (origins, mut unclaimed) = (read(services, pack, None).await?, registered_files(services, pack).await?);
    for origin in origins.values() {
        unclaimed.remove(&origin.file);
    }
    let mut stored = PackResource::stored(services, pack, None).await?;
    stored.retain(|one| {
        Kind::of_file(one.file()).is_some() && !unclaimed.contains(one.file()) && !origins.contains_key(&one.id())
    });
    Ok(stored.iter().map(PackResource::to_changed).collect())
}

/// Records that an action was saved through the API together with the file that defines it.
pub async fn record_action(services: &Services, pack: &str, name: &str, file: &str) -> Result<()> {
    let query = Query::eq("pack", pack).and(Condition::Eq("name", name.into()));
    let Some(action) = services.store.find_first::<Action>(&query).await? else { return Ok(()) };
    let action = PackResource::Action(Box::new(action.doc));
    write(services, &[ResourceOrigin { file: file.to_owned(), ..new(pack, action.id(), &action) }], &[]).await
}

/// Inserts or replaces some records, and deletes others.
pub(crate) async fn write(services: &Services, origins: &[ResourceOrigin], deleted: &[Id]) -> Result<()> {
    for page in origins.chunks(PAGE_SIZE) {
        let query = Query::filter(Condition::IdIn(page.iter().map(|origin| origin.id).collect()));
        let mut conflicts = ConflictRetries::default();
        loop {
            let stored = services.store.find_all::<ResourceOrigin>(&query).await?;
            let mut batch = Batch::new();
            for origin in page {
                batch.put(stored.iter().find(|old| old.id == origin.id), origin);
            }
            if conflicts.commit(&*services.store, batch, is_overtaken).await? {
                break;
            }
        }
    }
    for page in deleted.chunks(PAGE_SIZE) {
        let mut batch = Batch::new();
        for id in page {
            batch.delete::<ResourceOrigin>(*id, None);
        }
        services.store.commit(batch).await?;
    }
    Ok(())
}
