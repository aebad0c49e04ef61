//! Changes of packs' configurations, in their files and in the store. On a cluster, each node updates its file when a
//! pack's stored configuration changes. Otherwise a node with an older file would bring back old values when it
//! registers the pack.
//!
//! A file that was edited and not yet registered is left alone.

use std::path::Path;

use domain::{DomainError, Feature, Missing, Result, Services};
use model::pack::apply::ApplyStatus;
use model::{ApplyRun, Config, Id, Object, PackOverrides, Versioned};
use pycompat::yaml;
use serde_json::Value;
use store::{Query, StoreExt};
use tokio::sync::Mutex;

use super::overrides;
use super::synced_file::{Mark, SyncedFile};
use super::upsert::upsert;
use crate::error::{InstallError, blocking};
use crate::pack_dir::{config_file, is_pack_ref};

fn hash(values: &Object) -> Id {
    Id::of_content(Value::Object(values.clone()).to_string().as_bytes())
}

fn synced_file(base_path: &Path, pack: &str) -> SyncedFile {
    SyncedFile::new(&base_path.join("configs"), pack)
}

/// Records that the stored values and this node's file match. Without this record, the store no longer updates it.
pub(crate) async fn mark_synced(services: &Services, config: &Config) {
    let (base_path, config) = (services.settings.base_path.clone(), config.clone());
    let pack = config.pack.clone();
    let marked = blocking(move || write_mark(&base_path, &config).map_err(InstallError::disk("configs/.synced")));
    if let Err(error) = marked.await {
        tracing::debug!(pack, %error, "can't write the configuration marker");
    }
}

fn write_mark(base_path: &Path, config: &Config) -> std::io::Result<()> {
    let synced = synced_file(base_path, &config.pack);
    let Some(file) = synced.hash()? else { return Ok(()) };
    synced.set_mark(Some(Mark { values: hash(&config.values), file }))
}

/// Returns `true` while a node of release 0.2.0 applies a manifest: it stores settings that it may still roll back.
pub(crate) async fn has_uncommitted_changes(services: &Services) -> Result<bool> {
    Ok(services.store.count_all::<ApplyRun>(&Query::eq("status", ApplyStatus::Applying.as_str())).await? > 0)
}

/// Updates this node's configuration and override files from the store, except for those that were edited.
pub(crate) async fn write_changed_files(services: &Services) -> Result<(), InstallError> {
    static WRITE_LOCK: Mutex<()> = Mutex::const_new(());
    let _alone = WRITE_LOCK.lock().await;
    // A file would outlast the rollback of values that aren't committed. A run may start or end during the reads.
    if has_uncommitted_changes(services).await? {
        return Ok(());
    }
    let configs = services.store.find_all::<Config>(&Query::all()).await?;
    let all_overrides = services.store.find_all::<PackOverrides>(&Query::all()).await?;
    if has_uncommitted_changes(services).await? {
        return Ok(());
    }
    let base_path = services.settings.base_path.clone();
    blocking(move || {
        for row in configs.iter().filter(|row| is_pack_ref(&row.doc.pack)) {
            if let Err(error) = one(&base_path, &row.doc) {
                tracing::warn!(pack = row.doc.pack, %error, "can't write the pack's configuration file");
            }
        }
        for row in all_overrides.iter().filter(|row| is_pack_ref(&row.doc.pack)) {
            if let Err(error) = overrides::write_file(&base_path, &row.doc) {
                tracing::warn!(pack = row.doc.pack, %error, "can't write the pack's override file");
            }
        }
        Ok(())
    })
    .await
}

fn one(base_path: &Path, config: &Config) -> std::io::Result<()> {
    let synced = synced_file(base_path, &config.pack);
    let (values, known) = (hash(&config.values), synced.mark());
    if known.is_some_and(|known| known.values == values) {
        return Ok(());
    }
    if synced.hash()?.is_some_and(|file| known.is_none_or(|known| known.file != file)) {
        // Edited, and not registered since.
        return Ok(());
    }
    synced.write(&yaml::dump_unicode(&Value::Object(config.values.clone())), values, 0o600)
}

/// Replaces the values of a pack's configuration. The caller has checked them with [`crate::checks::config_values`].
///
/// The file is written first, so that registering the pack again later gives the same values. If `expected` is given
/// and the store has another revision, the call fails, and the file gets the stored values again.
pub async fn configure(
    services: &Services,
    pack: &str,
    values: Object,
    expected: Option<u64>,
) -> Result<Versioned<Config>> {
    if !is_pack_ref(pack) {
        return Err(DomainError::Invalid(format!("\"{pack}\" is not a valid pack name")));
    }
    if values.values().any(domain::secrets::external_secrets::has_reference) {
        services.require(Feature::SECRET_REFERENCES)?;
    }
    let query = Query::eq("pack", pack);
    write_values(services, pack, &values).await?;
    let config = Config { id: Id::fresh(services.now()), pack: pack.to_owned(), values };
    if let Err(error) = store(services, &query, config.clone(), expected).await {
        // Another change came first: the file gets its values.
        if let Some(stored) = services.store.find_first::<Config>(&query).await? {
            write_values(services, pack, &stored.values).await?;
        }
        return Err(error);
    }
    mark_synced(services, &config).await;
    let stored = services.store.find_first::<Config>(&query).await?;
    stored.ok_or_else(|| Missing::Config { pack: pack.to_owned() }.into())
}

async fn store(services: &Services, query: &Query, config: Config, expected: Option<u64>) -> Result<()> {
    let Some(rev) = expected else { return upsert(services, query, config).await };
    let old = services.store.find_first::<Config>(query).await?.filter(|old| old.rev == rev);
    let lost = || DomainError::Superseded("The configuration was changed by another request.".to_owned());
    let id = old.ok_or_else(lost)?.id;
    services.store.update(Versioned { rev, doc: Config { id, ..config } }).await?;
    services.publish_change::<Config>(id);
    Ok(())
}

async fn write_values(services: &Services, pack: &str, values: &Object) -> Result<()> {
    let path = config_file(&services.settings.base_path, pack);
    let text = yaml::dump_unicode(&Value::Object(values.clone()));
    let what = format!("configs/{pack}.yaml can't be written");
    Ok(blocking(move || files::replace(&path, text.as_bytes(), 0o600).map_err(InstallError::disk(what))).await?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn config(value: i64) -> Config {
        let values = json!({"a": value}).as_object().unwrap().clone();
        Config { id: Id::of_content(b"p"), pack: "p".to_owned(), values }
    }

    #[test]
    fn files_follow_unless_somebody_edited_them() {
        let dir = tempfile::tempdir().unwrap();
        let file = config_file(dir.path(), "p");
        let text = || std::fs::read_to_string(&file).unwrap();
        one(dir.path(), &config(1)).unwrap();
        assert_eq!(text(), "a: 1\n");
        one(dir.path(), &config(2)).unwrap();
        assert_eq!(text(), "a: 2\n");
        std::fs::write(&file, "a: 3 # mine\n").unwrap();
        one(dir.path(), &config(4)).unwrap();
        assert_eq!(text(), "a: 3 # mine\n");
        // After the edit is registered, the file is updated again.
        write_mark(dir.path(), &config(3)).unwrap();
        one(dir.path(), &config(3)).unwrap();
        assert_eq!(text(), "a: 3 # mine\n");
        one(dir.path(), &config(5)).unwrap();
        assert_eq!(text(), "a: 5\n");
    }
}
