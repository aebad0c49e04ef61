//! Records of the files from which resources were registered. Only a resource with such a record is ever removed
//! because its file is gone.

use std::collections::{BTreeSet, HashMap, HashSet};

use domain::conflict_retries::{ConflictRetries, is_overtaken};
use domain::{Result, Services};
use model::{Action, Id, PackResourceKind, ResourceOrigin};
use store::{Batch, Condition, Query, StoreExt};

use crate::kind::Kind;
use crate::pack_resource::PackResource;

/// Maximum number of records in one query or batch.
const PAGE_SIZE: usize = 500;

/// Returns the record of the pack itself. Its presence means that the pack's other records are complete.
fn of_manifest(pack: &str) -> ResourceOrigin {
    ResourceOrigin {
        id: Id::of_content(format!("pack:{pack}").as_bytes()),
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
    let all = inferred(services, pack).await?.into_iter().chain(stored);
    Ok(all.filter(|origin| origin.kind != PackResourceKind::Pack).map(|origin| (origin.id, origin)).collect())
}

/// Stores the records that a pack lacks because an earlier release or StackStorm registered it.
pub(crate) async fn complete(services: &Services, pack: &str) -> Result<()> {
    write(services, &inferred(services, pack).await?, &[]).await
}

/// Infers the records of a pack that has none from `metadata_file`. Of several resources that name the same file, all
/// but the oldest are taken for copies.
async fn inferred(services: &Services, pack: &str) -> Result<Vec<ResourceOrigin>> {
    let manifest = of_manifest(pack);
    if services.store.read::<ResourceOrigin>(manifest.id).await?.is_some() {
        return Ok(Vec::new());
    }
    let (mut origins, mut seen) = (Vec::new(), HashSet::new());
    for stored in &PackResource::stored(services, pack, None).await? {
        let Some(kind) = Kind::of_file(stored.file()) else { continue };
        let is_of_sensor = kind == Kind::Sensor && stored.kind() == PackResourceKind::Trigger;
        if is_of_sensor || seen.insert(stored.file().to_owned()) {
            origins.push(ResourceOrigin { enabled: true, ..new(pack, stored.id(), stored) });
        }
    }
    origins.push(manifest);
    Ok(origins)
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
