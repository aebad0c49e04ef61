//! The import: its parts in their order, and what they share.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Result;
use domain::Services;
use domain::secrets::crypto::Crypto;
use model::{Collection, Config, ConfigDuration, Id, Key, Object, Resource, Timestamp};
use serde_json::Value;
use store::{Batch, Condition, Query, Store, StoreExt};
use workflow_state::WorkflowState;

use crate::file_copy::{copy_all, is_system_pack};
use crate::{Destination, Installation, Outcome, Report, Settings, Source, Traces};

/// Age at which the new installation deletes the documents of a collection.
#[derive(Debug, Clone, Copy)]
pub struct Retention {
    pub collection: &'static Collection,
    /// Field with the time from which the age counts.
    pub field: &'static str,
    pub ttl: ConfigDuration,
    /// Name of the setting.
    pub setting: &'static str,
}

impl Retention {
    /// Returns `true` if a document is one of this collection, and older than the limit.
    pub(crate) fn is_over<T: Resource>(&self, document: &T, now: Timestamp) -> bool {
        let oldest = Key::from(now.saturating_sub(self.ttl.0));
        let is_old = |(name, key): &(&'static str, Key)| *name == self.field && *key < oldest;
        self.collection == T::COLLECTION && document.keys().iter().any(is_old)
    }
}

/// The installation that takes the old one over. If it is a single node, the node must not run.
#[derive(Debug)]
pub struct Target {
    pub services: Arc<Services>,
    pub workflows: Arc<dyn WorkflowState>,
    pub files: Destination,
    pub retentions: Vec<Retention>,
    /// Writes nothing, and only reports.
    pub dry_run: bool,
    /// Told the name of each part that begins.
    pub progress: fn(&str),
}

/// Takes over everything that is new in the old installation or has changed there.
pub async fn import(target: Target, installation: Installation, source: Source) -> Result<Report> {
    let mut report = Report::default();
    (target.progress)("files");
    let (files, dry_run) = (target.files.clone(), target.dry_run);
    for collection in source.missing_collections().await? {
        report.list("missing", "collections", collection.to_owned(), "the dump has no file for them".to_owned());
    }
    let (installation, crypto, packs, report) = tokio::task::spawn_blocking(move || {
        let crypto = installation.crypto()?;
        let packs = copy_all(&installation, &files, dry_run, &mut report)?;
        crate::differences::in_files(&installation, &mut report);
        Ok::<_, anyhow::Error>((installation, crypto, packs, report))
    })
    .await??;
    let (known, left_out) = (BTreeSet::new(), BTreeSet::new());
    let mut importer = Importer { target, source, crypto, report, known, left_out };
    importer.resources(&packs).await?;
    importer.differences_in_actions().await?;
    importer.keys().await?;
    importer.people().await?;
    importer.roles().await?;
    let traces = Traces::read(&importer.source).await?;
    importer.events(&traces).await?;
    importer.executions(&traces).await?;
    importer.output().await?;
    importer.workflows().await?;
    Settings::of(&installation).report(&mut importer.report);
    Ok(importer.report)
}

pub(crate) struct Importer {
    pub target: Target,
    pub source: Source,
    /// Decrypts the secrets in the old datastore; `None` if it has no key.
    pub crypto: Option<Crypto>,
    pub report: Report,
    /// Documents here that the old installation has too, maybe under another id.
    pub known: BTreeSet<Id>,
    /// Executions that aren't imported.
    pub left_out: BTreeSet<Id>,
}

impl Importer {
    pub fn store(&self) -> &dyn Store {
        &*self.target.services.store
    }

    pub fn begin(&mut self, kind: &'static str) {
        self.report.begin(kind);
        (self.target.progress)(kind);
    }

    /// Writes a batch, unless this is a dry run.
    pub async fn commit(&self, batch: Batch) -> Result<()> {
        if !batch.is_empty() && !self.target.dry_run {
            self.store().commit(batch).await?;
        }
        Ok(())
    }

    /// Converts a document of the old database. If that fails, it is left out.
    pub fn convert<T: Resource>(&mut self, kind: &'static str, row: Object) -> Option<T> {
        let name = ["ref", "name", "id"].into_iter().find_map(|field| row.get(field)?.as_str()).unwrap_or_default();
        let name = name.to_owned();
        match serde_json::from_value(Value::Object(row)) {
            Ok(document) => Some(document),
            Err(error) => {
                self.report.leave_out(kind, name, error.to_string());
                None
            }
        }
    }

    /// Notes that a document won't stay, if it is older than the new installation keeps those of its kind.
    pub fn check_age<T: Resource>(&mut self, kind: &'static str, document: &T) {
        let now = self.target.services.now();
        if let Some(retention) = self.target.retentions.iter().find(|retention| retention.is_over(document, now)) {
            self.report.expire(kind, document.id().to_string(), retention.setting, retention.ttl);
        }
    }

    /// Stores a resource with its old id, in place of those that have its name here. If it doesn't replace any, it is only
    /// stored if there are none.
    pub async fn put<T: Resource + PartialEq>(
        &mut self,
        kind: &'static str,
        document: T,
        replaces: bool,
    ) -> Result<()> {
        let stored = self.store().read::<T>(document.id()).await?;
        let namesakes = namesakes(self.store(), &document).await?;
        if !self.known.is_disjoint(&namesakes) {
            // Such as a second policy of the same type for an action.
            self.report.leave_out(kind, document.id().to_string(), "another one has the same unique fields");
            return Ok(());
        }
        self.known.insert(document.id());
        self.known.extend(&namesakes);
        let is_kept = !replaces && (stored.is_some() || !namesakes.is_empty());
        if is_kept || stored.as_ref().is_some_and(|stored| stored.doc == document) {
            self.report.count(kind, Outcome::Present, 1);
            return Ok(());
        }
        let mut batch = Batch::new();
        for id in &namesakes {
            batch.delete::<T>(*id, None);
        }
        let is_new = stored.is_none() && namesakes.is_empty();
        batch.put(stored.as_ref(), &document);
        self.commit(batch).await?;
        self.report.count(kind, if is_new { Outcome::New } else { Outcome::Changed }, 1);
        Ok(())
    }

    /// Takes over all documents of a small collection, after `complete` has adapted them. What belongs to Squall's own packs
    /// replaces nothing.
    pub async fn put_all<T: Resource + PartialEq>(
        &mut self,
        kind: &'static str,
        collection: &str,
        complete: impl Fn(&mut Object),
    ) -> Result<()> {
        self.begin(kind);
        for mut row in self.source.all(collection).await? {
            complete(&mut row);
            let pack = row.get("pack").or_else(|| row.get("ref")).and_then(Value::as_str).unwrap_or_default();
            let replaces = !is_system_pack(pack) || T::COLLECTION == Config::COLLECTION;
            if let Some(document) = self.convert::<T>(kind, row) {
                self.put(kind, document, replaces).await?;
            }
        }
        Ok(())
    }

    /// Names the documents that the old installation doesn't have: it may have deleted them since the last import.
    pub async fn name_others<T: Resource>(&mut self, kind: &'static str) -> Result<()> {
        let others = self.store().find_all::<T>(&Query::all()).await?;
        for other in others.iter().filter(|other| !self.known.contains(&other.doc.id())) {
            let keys = other.doc.keys();
            let text = |wanted: &str| {
                keys.iter().find_map(|(field, key)| match key {
                    Key::Text(text) if *field == wanted => Some(text.clone()),
                    _ => None,
                })
            };
            if !text("pack").is_some_and(|pack| is_system_pack(&pack)) {
                let name = text("ref").or_else(|| text("name")).unwrap_or_else(|| other.doc.id().to_string());
                self.report.name_other(kind, name);
            }
        }
        Ok(())
    }

    /// Adds the documents of a large collection that this installation doesn't have. Once processed, they never change.
    pub async fn add_all<T: Resource>(
        &mut self,
        kind: &'static str,
        collection: &str,
        complete: impl Fn(&mut Object),
    ) -> Result<()> {
        self.begin(kind);
        let mut pages = self.source.pages(collection)?;
        while let Some(mut ids) = pages.advance().await? {
            let present = Query::filter(Condition::IdIn(ids.clone()));
            let present = self.store().ids(T::COLLECTION, &present).await?;
            self.report.count(kind, Outcome::Present, present.len());
            ids.retain(|id| !present.contains(id));
            let mut batch = Batch::new();
            for mut row in pages.read(&ids).await? {
                if matches!(row.get("status").and_then(Value::as_str), Some("pending" | "processing")) {
                    let id = row.get("id").and_then(Value::as_str).unwrap_or_default();
                    self.report.leave_out(kind, id, "not processed yet: import again");
                    continue;
                }
                complete(&mut row);
                if let Some(document) = self.convert::<T>(kind, row) {
                    self.check_age(kind, &document);
                    batch.insert_or_ignore(&document);
                }
            }
            self.report.count(kind, Outcome::New, batch.writes.len());
            self.commit(batch).await?;
        }
        Ok(())
    }
}

/// Returns the ids of other documents with which this one would share unique keys.
async fn namesakes<T: Resource>(store: &dyn Store, document: &T) -> Result<BTreeSet<Id>> {
    let keys = document.keys();
    let mut found = BTreeSet::new();
    for index in T::COLLECTION.indexes.iter().filter(|index| index.unique) {
        let condition = |field: &&'static str| {
            let (_, key) = keys.iter().find(|(name, _)| name == field)?;
            Some(Condition::Eq(field, key.clone()))
        };
        // A document that lacks one of the keys can't be a duplicate.
        let Some(conds) = index.fields.iter().map(condition).collect() else { continue };
        found.extend(store.ids(T::COLLECTION, &Query { conds, ..Query::default() }).await?);
    }
    found.remove(&document.id());
    Ok(found)
}
