//! The old installation's database: a server, or a directory with the files that `mongodump` has written.

mod dump_check;
mod old_server;
mod older_rows;

use std::collections::HashMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use futures::TryStreamExt;
use model::{Id, Object};
use mongodb::bson::oid::ObjectId;
use mongodb::bson::{Document, doc};
use mongodb::error::ErrorKind;
use mongodb::options::ClientOptions;
use mongodb::{Client, Collection, Database};

use crate::json::to_object;

/// Number of documents that are read together. Each may have several megabytes.
const PAGE: usize = 50;
/// Longest time that the server may take for a page.
const READ_TIMEOUT: Duration = Duration::from_secs(120);
const SERVER_SELECTION_TIMEOUT: Duration = Duration::from_secs(10);
/// A collection that every installation has.
const PACKS: &str = "pack_d_b";

/// The old installation's database. Nothing is written to it.
#[derive(Debug, Clone)]
pub enum Source {
    Server(Database),
    Dump(PathBuf),
}

impl Source {
    /// Opens the database at a URL, or the dump in a directory. `name` is the database's, unless the URL has one. `password`
    /// is that of a user whom the URL names without one.
    pub async fn open(place: &str, name: &str, password: Option<&str>) -> Result<Self> {
        if !place.starts_with("mongodb://") && !place.starts_with("mongodb+srv://") {
            let directory = PathBuf::from(place);
            let candidates = [directory.clone(), directory.join(name)];
            let has_packs = |suffix: &str, directory: &Path| directory.join(format!("{PACKS}.{suffix}")).is_file();
            let found = candidates.into_iter().find(|one| has_packs("bson", one) || has_packs("bson.gz", one));
            let found = found.with_context(|| {
                format!("{place}: neither a MongoDB URL nor a directory with {PACKS}.bson, as mongodump writes it")
            })?;
            return blocking(move || dump_check::check_files(&found).map(|()| Self::Dump(found))).await;
        }
        let options = client_options(place, password).await?;
        let name = options.default_database.clone().unwrap_or_else(|| name.to_owned());
        let advice = old_server::advice(&options, &name);
        let database = Client::with_options(options)?.database(&name);
        let collections = read(database.list_collection_names().into_future()).await;
        let collections = collections.map_err(|error| match error {
            error if old_server::is_refused(&error) => anyhow!(advice),
            error if is_denied(&error) => anyhow!(
                "MongoDB refused the login, or access to the database {name}. Check the user and its password, and end \
                 the URL with the database that has the user, usually /{name}"
            ),
            error => error,
        })?;
        // A wrong name would look like an empty installation.
        ensure!(
            collections.iter().any(|collection| collection == PACKS),
            "the database {name} isn't StackStorm's: it has no collection {PACKS}"
        );
        Ok(Self::Server(database))
    }

    /// Returns the collections that every installation has, but this dump doesn't.
    pub async fn missing_collections(&self) -> Result<Vec<&'static str>> {
        let Self::Dump(directory) = self.clone() else { return Ok(Vec::new()) };
        blocking(move || Ok(dump_check::missing_collections(&directory))).await
    }

    /// Reads a collection page by page.
    pub fn pages(&self, collection: &str) -> Result<Pages> {
        Ok(match self {
            Self::Server(database) => Pages::Server { collection: database.collection(collection), after: None },
            Self::Dump(directory) => {
                Pages::Dump { name: collection.to_owned(), reader: open(directory, collection)?, page: Vec::new() }
            }
        })
    }

    /// Reads a whole collection, which must be small.
    pub async fn all(&self, collection: &str) -> Result<Vec<Object>> {
        let mut pages = self.pages(collection)?;
        let mut found = Vec::new();
        while let Some(ids) = pages.advance().await? {
            found.extend(pages.read(&ids).await?);
        }
        Ok(found)
    }

    /// Reads the documents of a collection that have none of these texts in a field. They must be few.
    pub async fn all_except(&self, collection: &str, field: &str, texts: &[&str]) -> Result<Vec<Object>> {
        let mut pages = self.pages(collection)?;
        if let Pages::Server { collection, .. } = &pages {
            let documents = collection.find(doc! {field: {"$nin": texts}});
            return Ok(pages.rows(read(async { documents.await?.try_collect().await }).await?));
        }
        let is_wanted = |document: &Document| !document.get_str(field).is_ok_and(|text| texts.contains(&text));
        let mut documents = Vec::new();
        while pages.advance().await?.is_some() {
            if let Pages::Dump { page, .. } = &mut pages {
                documents.extend(page.drain(..).filter(is_wanted));
            }
        }
        Ok(pages.rows(documents))
    }

    /// Prepares searches for the documents with a certain text in a field.
    pub async fn lookup(&self, collection: &str, field: &'static str) -> Result<Lookup> {
        match self {
            Self::Server(database) => Ok(Lookup::Server { collection: database.collection(collection), field }),
            Self::Dump(directory) => {
                let (directory, collection) = (directory.clone(), collection.to_owned());
                blocking(move || Lookup::index(&directory, &collection, field)).await
            }
        }
    }
}

fn is_denied(error: &anyhow::Error) -> bool {
    const UNAUTHORIZED: i32 = 13;
    error.downcast_ref::<mongodb::error::Error>().is_some_and(|error| match &*error.kind {
        ErrorKind::Command(refusal) => refusal.code == UNAUTHORIZED,
        kind => matches!(kind, ErrorKind::Authentication { .. }),
    })
}

async fn client_options(url: &str, password: Option<&str>) -> Result<ClientOptions> {
    // The driver's text may quote the URL with its password.
    let mut options = ClientOptions::parse(url).await.map_err(|_| anyhow!("the MongoDB URL is invalid"))?;
    options.server_selection_timeout = Some(SERVER_SELECTION_TIMEOUT);
    if let Some(credential) = &mut options.credential
        && credential.username.is_some()
        && credential.password.is_none()
    {
        credential.password = password.map(str::to_owned);
    }
    Ok(options)
}

/// A collection, from which one page after the other is read.
pub enum Pages {
    Server { collection: Collection<Document>, after: Option<ObjectId> },
    Dump { name: String, reader: Option<BufReader<File>>, page: Vec<Document> },
}

impl Pages {
    /// Goes to the next page. Returns the ids of its documents; `None` after the last page.
    pub async fn advance(&mut self) -> Result<Option<Vec<Id>>> {
        let found: Result<Vec<Id>> = match self {
            Self::Server { collection, after } => {
                let filter = after.map_or_else(Document::new, |after| doc! {"_id": {"$gt": after}});
                let ids = collection.find(filter).sort(doc! {"_id": 1}).projection(doc! {"_id": 1}).limit(PAGE as i64);
                let ids: Vec<Document> = read(async { ids.await?.try_collect().await }).await?;
                *after = ids.last().and_then(|last| last.get_object_id("_id").ok()).or(*after);
                ids.iter().map(id_of).collect()
            }
            Self::Dump { name, reader, page } => {
                let Some(mut open) = reader.take() else { return Ok(None) };
                let (open, documents) = blocking(move || {
                    let documents = read_page(&mut open)?;
                    Ok((open, documents))
                })
                .await
                .with_context(|| format!("{name}.bson in the dump is damaged"))?;
                *reader = Some(open);
                *page = documents;
                page.iter().map(id_of).collect()
            }
        };
        Ok(Some(found.context("the database has a document without an id")?).filter(|ids| !ids.is_empty()))
    }

    /// Returns the documents of the current page that have these ids.
    pub async fn read(&mut self, ids: &[Id]) -> Result<Vec<Object>> {
        let documents: Vec<Document> = match self {
            _ if ids.is_empty() => Vec::new(),
            Self::Server { collection, .. } => {
                let ids: Vec<ObjectId> = ids.iter().map(|id| ObjectId::from_bytes(*id.as_bytes())).collect();
                let documents = collection.find(doc! {"_id": {"$in": ids}}).sort(doc! {"_id": 1});
                read(async { documents.await?.try_collect().await }).await?
            }
            Self::Dump { page, .. } => {
                let mut page = std::mem::take(page);
                page.retain(|document| id_of(document).is_ok_and(|id| ids.contains(&id)));
                page
            }
        };
        Ok(self.rows(documents))
    }

    fn rows(&self, documents: Vec<Document>) -> Vec<Object> {
        let collection = match self {
            Self::Server { collection, .. } => collection.name(),
            Self::Dump { name, .. } => name,
        };
        let mut rows: Vec<Object> = documents.into_iter().map(to_object).collect();
        rows.iter_mut().for_each(|row| older_rows::update(collection, row));
        rows
    }
}

/// Searches in one field of a collection.
pub enum Lookup {
    Server { collection: Collection<Document>, field: &'static str },
    Dump { directory: PathBuf, collection: String, places: HashMap<String, Vec<u64>> },
}

impl Lookup {
    /// Notes the places of all documents in the file. Blocks.
    fn index(directory: &Path, collection: &str, field: &str) -> Result<Self> {
        let mut places: HashMap<String, Vec<u64>> = HashMap::new();
        if let Some(mut reader) = open(directory, collection)? {
            while !reader.fill_buf()?.is_empty() {
                let place = reader.stream_position()?;
                let document = Document::from_reader(&mut reader)?;
                if let Ok(value) = document.get_str(field) {
                    places.entry(value.to_owned()).or_default().push(place);
                }
            }
        }
        Ok(Self::Dump { directory: directory.to_owned(), collection: collection.to_owned(), places })
    }

    pub async fn find(&self, value: &str) -> Result<Vec<Object>> {
        let documents: Vec<Document> = match self {
            Self::Server { collection, field } => {
                let field = *field;
                let documents = collection.find(doc! {field: value});
                read(async { documents.await?.try_collect().await }).await?
            }
            Self::Dump { directory, collection, places } => {
                let Some(places) = places.get(value).cloned() else { return Ok(Vec::new()) };
                let (directory, collection) = (directory.clone(), collection.clone());
                blocking(move || read_places(&directory, &collection, &places)).await?
            }
        };
        Ok(documents.into_iter().map(to_object).collect())
    }
}

fn id_of(document: &Document) -> Result<Id> {
    Ok(Id::from_bytes(document.get_object_id("_id")?.bytes()))
}

/// Waits for an answer of the server, for a limited time.
async fn read<T>(answer: impl Future<Output = mongodb::error::Result<T>>) -> Result<T> {
    let answer = tokio::time::timeout(READ_TIMEOUT, answer).await;
    answer.context("the old installation's MongoDB doesn't answer")?.context("can't read from the old installation")
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await?
}

fn file_of(directory: &Path, collection: &str) -> PathBuf {
    directory.join(format!("{collection}.bson"))
}

/// Opens the file of a collection; `None` if the installation doesn't have the collection.
fn open(directory: &Path, collection: &str) -> Result<Option<BufReader<File>>> {
    let path = file_of(directory, collection);
    match File::open(&path) {
        Ok(file) => Ok(Some(BufReader::new(file))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("can't read {}", path.display())),
    }
}

fn read_page(reader: &mut BufReader<File>) -> Result<Vec<Document>> {
    let mut page = Vec::new();
    while page.len() < PAGE && !reader.fill_buf()?.is_empty() {
        page.push(Document::from_reader(&mut *reader)?);
    }
    Ok(page)
}

fn read_places(directory: &Path, collection: &str, places: &[u64]) -> Result<Vec<Document>> {
    let mut reader = open(directory, collection)?.context("a file in the dump has disappeared")?;
    let mut found = Vec::new();
    for place in places {
        reader.seek(SeekFrom::Start(*place))?;
        found.push(Document::from_reader(&mut reader)?);
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(number: u8) -> Document {
        let owner = if number.is_multiple_of(2) { "even" } else { "odd" };
        doc! {"_id": ObjectId::from_bytes([number; 12]), "owner": owner, "number": i32::from(number)}
    }

    /// Reads 120 documents page by page and by a field.
    async fn check(source: &Source) {
        let mut pages = source.pages(PACKS).unwrap();
        let mut sizes = Vec::new();
        while let Some(ids) = pages.advance().await.unwrap() {
            assert_eq!(pages.read(&ids[..1]).await.unwrap().len(), 1);
            sizes.push(ids.len());
        }
        assert_eq!(sizes, [50, 50, 20]);
        assert_eq!(source.all(PACKS).await.unwrap().len(), 120);
        assert!(source.all("rule_d_b").await.unwrap().is_empty(), "the installation has no rules");
        let odd = source.lookup(PACKS, "owner").await.unwrap().find("odd").await.unwrap();
        assert_eq!((odd.len(), odd[0]["number"].as_i64()), (60, Some(1)));
    }

    #[tokio::test]
    async fn password_can_be_left_out_of_the_url() {
        for (url, password) in
            [("mongodb://ana@old/st2", Some("a")), ("mongodb://ana:b@old/st2", Some("b")), ("mongodb://old/st2", None)]
        {
            let credential = client_options(url, Some("a")).await.unwrap().credential;
            assert_eq!(credential.and_then(|credential| credential.password).as_deref(), password, "{url}");
        }
    }

    #[tokio::test]
    async fn server_is_read() {
        let Some(url) = servers::shared::address(servers::shared::MONGODB) else { return };
        let name = format!("squall_test_import_{}", std::process::id());
        let database = Client::with_uri_str(&url).await.unwrap().database(&name);
        let error = Source::open(&url, &name, None).await.unwrap_err();
        assert!(error.to_string().contains("isn't StackStorm's"), "{error}");
        database.collection::<Document>(PACKS).insert_many((0..120).map(document)).await.unwrap();
        check(&Source::open(&url, &name, None).await.unwrap()).await;
        database.drop().await.unwrap();
    }

    #[tokio::test]
    async fn dump_is_read() {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("st2");
        std::fs::create_dir(&database).unwrap();
        let bytes: Vec<u8> = (0..120).flat_map(|number| document(number).to_vec().unwrap()).collect();
        std::fs::write(file_of(&database, PACKS), &bytes).unwrap();

        let place = directory.path().to_str().unwrap();
        assert!(Source::open(place, "other", None).await.is_err());
        check(&Source::open(place, "st2", None).await.unwrap()).await;

        std::fs::rename(file_of(&database, PACKS), database.join("pack_d_b.bson.gz")).unwrap();
        let error = Source::open(place, "st2", None).await.unwrap_err();
        assert!(error.to_string().contains("gunzip"), "mongodump has compressed it: {error}");
    }
}
