//! Rows of workflows: writing the changes of a step, and loading. Bodies that are too large for a row are documents.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use model::Id;
use model::resource::stored_json::{self, Excess, MAX_READABLE_DEPTH};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;
use workflow_state::encrypted::is_encrypted;
use workflow_state::limits::{MAX_BODY_BYTES, MAX_PAGE};
use workflow_state::{Item, OutboxEntry, Prefetched, Reader, StateEntry, StateError, TaskQuery, WorkflowChanges};

use super::{ControlRequest, Effect, EngineError, HostError, Result, StatusReport};
use crate::orquesta::{Identity, Items, Status};

/// Maximum size of a body in a row. Larger ones are documents, which are compressed but take a read of their own.
const MAX_INLINE_BYTES: usize = 16 << 10;
/// The same for an outbox entry, whose row is soon deleted while a document would stay.
const MAX_INLINE_LAUNCH_BYTES: usize = MAX_BODY_BYTES / 4;
/// Bodies up to this size are mostly the engine's own records, which take less memory than JSON values.
const MAX_RECORD_BYTES: usize = 512;
/// Prefix of a body that refers to a document.
const REFERENCE: &str = "\u{1}document:";

/// Kinds of outbox entries.
const ORDER: &str = "order";
const REPORT: &str = "report";
const CONTROL: &str = "signal";
const TIMER: &str = "timer";

/// Returns `true` if an outbox entry requests an execution.
pub fn is_order(launch: &OutboxEntry) -> bool {
    launch.kind == ORDER
}

/// Returns `true` if an outbox entry is a timer, which stays there until it is due.
pub fn is_timer(launch: &OutboxEntry) -> bool {
    launch.kind == TIMER
}

/// Serialises a part of a workflow's state. Fails for one that couldn't be read again.
pub fn to_json(value: &impl Serialize) -> Result<String> {
    // JSON escapes NUL characters, which PostgreSQL can't store in texts.
    let text = serde_json::to_string(value).map_err(|error| HostError(error.to_string()))?;
    check_readable(&text)?;
    Ok(text)
}

/// Fails for a JSON text that couldn't be read again.
pub fn check_readable(text: &str) -> Result<()> {
    let too_large = |Excess { size, limit, unit }| StateError::TooLarge { what: "a value", size, limit, unit };
    Ok(stored_json::check(text, MAX_READABLE_DEPTH).map_err(too_large)?)
}

/// Estimates the memory that a body takes once it is parsed, in bytes.
fn parsed_size(body: &[u8]) -> usize {
    if body.len() <= MAX_RECORD_BYTES { body.len() * 4 } else { budget::json::measure(body).bytes }
}

/// Returns the key of a cell in a numbered list.
pub fn list_key(number: u64) -> String {
    format!("{number:012}")
}

/// Writes the parts of a workflow as rows.
pub(super) trait WriteRows {
    /// Returns the body for a row. A large one is stored as a document with the given name.
    fn body(&mut self, name: &str, body: String) -> String;

    fn cell(&mut self, space: &str, key: &str, value: &impl Serialize) -> Result<()>;

    /// Writes the entries of a numbered list from the number `from` on.
    fn list<T: Serialize>(&mut self, space: &str, entries: &[T], from: usize) -> Result<()>;

    /// Writes an item of a task. `task` is the number that the task's items share.
    fn item(&mut self, task: u32, item: u32, items: &Items) -> Result<()>;

    fn json_document(&mut self, key: &str, value: &impl Serialize) -> Result<()>;

    /// Estimates the memory that these parts of the workflow's state take, in bytes: without events and outbox entries.
    fn state_size(&self) -> usize;

    /// Adds events and outbox entries of the step that leads to `revision`.
    fn effects(&mut self, effects: Vec<Effect>, identity: Identity, revision: u64) -> Result<()>;
}

impl WriteRows for WorkflowChanges {
    fn body(&mut self, name: &str, body: String) -> String {
        if body.len() <= MAX_INLINE_BYTES {
            return body;
        }
        let key = format!("large/{name}");
        self.document(&key, body.into_bytes());
        format!("{REFERENCE}{key}")
    }

    fn cell(&mut self, space: &str, key: &str, value: &impl Serialize) -> Result<()> {
        let body = self.body(&format!("{space}/{key}"), to_json(value)?);
        self.cells.push(StateEntry { space: space.to_owned(), key: key.to_owned(), body });
        Ok(())
    }

    fn list<T: Serialize>(&mut self, space: &str, entries: &[T], from: usize) -> Result<()> {
        for (number, entry) in (0..).zip(entries).skip(from) {
            self.cell(space, &list_key(number), entry)?;
        }
        Ok(())
    }

    fn item(&mut self, task: u32, item: u32, items: &Items) -> Result<()> {
        if let Some(status) = items.statuses().get(item as usize) {
            let result = items.result(item as usize).map(to_json).transpose()?.unwrap_or_default();
            let body = self.body(&format!("item/{task}/{item}"), result);
            self.items.push(Item { task, item, status: status.to_string(), body });
        }
        Ok(())
    }

    fn json_document(&mut self, key: &str, value: &impl Serialize) -> Result<()> {
        self.document(key, to_json(value)?.into_bytes());
        Ok(())
    }

    fn state_size(&self) -> usize {
        let tasks = self.tasks.iter().map(|task| task.body.as_bytes());
        let items = self.items.iter().map(|item| item.body.as_bytes());
        let cells = self.cells.iter().map(|cell| cell.body.as_bytes());
        let documents = self.documents.iter().filter(|document| !document.key.starts_with("large/launch/"));
        tasks.chain(items).chain(cells).chain(documents.map(|document| &document.bytes[..])).map(parsed_size).sum()
    }

    fn effects(&mut self, effects: Vec<Effect>, identity: Identity, revision: u64) -> Result<()> {
        for (number, effect) in (0..).zip(effects) {
            let derived = |kind| identity.derive(kind, &[revision, number]);
            let (kind, id, body) = match effect {
                Effect::Note(kind, details) => {
                    self.event(kind, to_json(&details)?);
                    continue;
                }
                Effect::Timer(timer) => {
                    let entry = OutboxEntry { id: derived(TIMER), kind: TIMER.to_owned(), body: to_json(&timer)? };
                    self.delayed.push((timer.due, entry));
                    continue;
                }
                Effect::Launch(order) => (ORDER, order.id, to_json(&order)?),
                Effect::Report(report) => (REPORT, derived(REPORT), to_json(&StatusReport { revision, ..report })?),
                Effect::Control(request) => {
                    (CONTROL, derived(CONTROL), to_json(&ControlRequest { revision, ..request })?)
                }
            };
            let body =
                if body.len() <= MAX_INLINE_LAUNCH_BYTES { body } else { self.body(&format!("launch/{id}"), body) };
            self.launches.push(OutboxEntry { id, kind: kind.to_owned(), body });
        }
        Ok(())
    }
}

/// Reader of the rows of a workflow.
pub struct Loader<'a> {
    pub state: &'a dyn Reader,
    pub workflow: Id,
    /// Keys and bodies of all cells, by space. They are read at once when the first ones are needed.
    cells: OnceCell<BTreeMap<String, Vec<(String, String)>>>,
    /// Rows that were read ahead and aren't used yet, and the key of their document.
    prefetched: Mutex<(Prefetched, &'static str)>,
    /// Estimated memory of the bodies and documents that were decoded, in bytes.
    size: AtomicUsize,
}

impl<'a> Loader<'a> {
    pub fn new(state: &'a dyn Reader, workflow: Id) -> Self {
        Self { state, workflow, cells: OnceCell::new(), prefetched: Mutex::default(), size: AtomicUsize::new(0) }
    }

    /// Reads a document, the cells and the tasks with one statement, for the calls that follow.
    pub async fn prefetch(&self, document: &'static str) -> Result<()> {
        let rows = self.state.prefetch(self.workflow, document).await?;
        *self.prefetched.lock() = (rows, document);
        Ok(())
    }

    async fn read_cells(&self) -> Result<BTreeMap<String, Vec<(String, String)>>> {
        let mut cells: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
        let mut after = (String::new(), String::new());
        loop {
            let first = self.prefetched.lock().0.cells.take();
            let page = match first {
                Some(first) => first,
                None => self.state.cells(self.workflow, (after.0.as_str(), after.1.as_str()), MAX_PAGE).await?,
            };
            let is_last = page.len() < MAX_PAGE as usize;
            if let Some(last) = page.last() {
                after = (last.space.clone(), last.key.clone());
            }
            for StateEntry { space, key, body } in page {
                cells.entry(space).or_default().push((key, body));
            }
            if is_last {
                return Ok(cells);
            }
        }
    }

    pub fn size(&self) -> usize {
        self.size.load(Ordering::Relaxed)
    }

    /// Counts a body that is about to be parsed. Fails if the body is still encrypted, or if the node has no memory for
    /// it.
    fn count(&self, body: &[u8]) -> Result<()> {
        if is_encrypted(body) {
            return Err(self.corrupt("it is encrypted with a key that this installation doesn't have"));
        }
        let bytes = parsed_size(body);
        self.size.fetch_add(bytes, Ordering::Relaxed);
        Ok(budget::charge_stored(bytes)?)
    }

    pub fn corrupt(&self, reason: impl Into<String>) -> EngineError {
        StateError::Corrupt { workflow: self.workflow, reason: reason.into() }.into()
    }

    pub fn parse<T: DeserializeOwned>(&self, body: &str) -> Result<T> {
        self.count(body.as_bytes())?;
        stored_json::parse(body.as_bytes()).map_err(|error| self.corrupt(error.to_string()))
    }

    pub async fn document<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>> {
        let mut bytes = {
            let (rows, prefetched_key) = &mut *self.prefetched.lock();
            rows.document.take_if(|_| *prefetched_key == key)
        };
        if bytes.is_none() {
            bytes = self.state.document(self.workflow, key).await?;
        }
        let Some(bytes) = bytes else { return Ok(None) };
        self.count(&bytes)?;
        stored_json::parse(&bytes).map(Some).map_err(|error| self.corrupt(error.to_string()))
    }

    pub async fn required_document<T: DeserializeOwned>(&self, key: &str) -> Result<T> {
        self.document(key).await?.ok_or_else(|| self.corrupt(format!("the document {key} is missing")))
    }

    /// Like [`Self::body`], for a type that has only a few small fields of it, and so needs no memory of note.
    pub async fn outline<T: DeserializeOwned + Default>(&self, body: &str) -> Result<T> {
        let document = match body.strip_prefix(REFERENCE) {
            Some(key) => self.state.document(self.workflow, key).await?,
            None => None,
        };
        Ok(stored_json::parse(document.as_deref().unwrap_or(body.as_bytes())).unwrap_or_default())
    }

    /// Decodes the body of a row, from its document if it has one.
    pub async fn body<T: DeserializeOwned>(&self, body: &str) -> Result<T> {
        match body.strip_prefix(REFERENCE) {
            None => self.parse(body),
            Some(key) => self.required_document(key).await,
        }
    }

    pub async fn effect(&self, launch: &OutboxEntry) -> Result<Effect> {
        match launch.kind.as_str() {
            ORDER => self.body(&launch.body).await.map(Effect::Launch),
            REPORT => self.body(&launch.body).await.map(Effect::Report),
            CONTROL => self.body(&launch.body).await.map(Effect::Control),
            TIMER => self.body(&launch.body).await.map(Effect::Timer),
            other => Err(self.corrupt(format!("a launch of the unknown kind '{other}'"))),
        }
    }

    pub async fn cells<T: DeserializeOwned>(&self, space: &str) -> Result<Vec<(String, T)>> {
        let cells = self.cells.get_or_try_init(|| self.read_cells()).await?;
        let mut found = Vec::new();
        for (key, body) in cells.get(space).into_iter().flatten() {
            found.push((key.clone(), self.body(body).await?));
        }
        Ok(found)
    }

    /// Loads a numbered list.
    pub async fn list<T: DeserializeOwned>(&self, space: &str) -> Result<Vec<T>> {
        Ok(self.cells(space).await?.into_iter().map(|(_, entry)| entry).collect())
    }

    /// Loads the items of a task.
    pub async fn items(&self, task: u32, count: usize) -> Result<Items> {
        let mut items = Items::new(count);
        let mut after = None;
        loop {
            let page = self.state.items(self.workflow, task, after, MAX_PAGE).await?;
            after = page.last().map(|item| item.item);
            for item in &page {
                let status = Status::parse(&item.status).ok_or_else(|| self.corrupt("an item's status"))?;
                items.set(item.item as usize, status);
                if !item.body.is_empty() {
                    items.set_result(item.item as usize, self.body(&item.body).await?);
                }
            }
            if page.len() < MAX_PAGE as usize {
                return Ok(items);
            }
        }
    }

    /// Loads the task instances, in order.
    pub async fn tasks<T: DeserializeOwned>(&self) -> Result<Vec<T>> {
        let mut found = Vec::new();
        let mut query = TaskQuery { limit: MAX_PAGE, ..TaskQuery::default() };
        loop {
            let first = self.prefetched.lock().0.tasks.take();
            let page = match first {
                Some(first) => first,
                None => self.state.tasks(self.workflow, &query).await?,
            };
            query.after = page.last().map(|task| task.seq);
            for task in &page {
                found.push(self.body(&task.body).await?);
            }
            if page.len() < MAX_PAGE as usize {
                return Ok(found);
            }
        }
    }
}
