//! Atomic batches of writes.

use model::{Collection, Id, Keys, Resource, Versioned};

#[derive(Debug, Clone)]
pub enum Write {
    /// Inserts a document with revision 1. If a document with the same **id** exists, the result is
    /// [`WriteOutcome::AlreadyExists`] with `or_ignore`, and [`crate::StoreError::Duplicate`] otherwise. A duplicate
    /// unique key is always an error.
    Insert { collection: &'static Collection, id: Id, body: String, keys: Keys, or_ignore: bool },
    /// Replaces the document if it has revision `rev`, and increments the revision; otherwise fails with `Stale`.
    Update { collection: &'static Collection, id: Id, rev: u64, body: String, keys: Keys },
    /// Deletes the document if it has revision `rev`, or any revision if `rev` is `None`. If it doesn't exist, the
    /// result is `Stale` with a revision and [`WriteOutcome::NotFound`] without.
    Delete { collection: &'static Collection, id: Id, rev: Option<u64> },
}

impl Write {
    pub const fn collection(&self) -> &'static Collection {
        match self {
            Self::Insert { collection, .. } | Self::Update { collection, .. } | Self::Delete { collection, .. } => {
                collection
            }
        }
    }

    pub const fn id(&self) -> Id {
        match self {
            Self::Insert { id, .. } | Self::Update { id, .. } | Self::Delete { id, .. } => *id,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WriteOutcome {
    Inserted,
    /// A document with this id existed already.
    AlreadyExists,
    Updated {
        rev: u64,
    },
    Deleted,
    NotFound,
}

/// Fencing token of a duty. A batch with an older epoch than the store's is rejected, so a former holder can't write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fence {
    pub name: String,
    pub epoch: u64,
}

/// Writes that take effect together or not at all.
#[derive(Debug, Clone, Default)]
pub struct Batch {
    pub writes: Vec<Write>,
    pub fence: Option<Fence>,
    /// A power failure may undo the batch, until one that can't be lost is committed after it. For steps that are repeated
    /// then: SQLite doesn't sync for them, and may collect several for some milliseconds.
    pub can_be_lost: bool,
    /// The documents that it writes will be read again and again. SQLite keeps them in memory until their next change.
    pub is_read_often: bool,
}

/// Fails the build of code that inserts an execution without admission.
const fn forbid_executions<T: Resource>() {
    let is_execution = matches!(T::COLLECTION.name.as_bytes(), b"executions");
    assert!(!is_execution, "executions are created through domain::executions::admit");
}

impl Batch {
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a batch for writes made under a duty, with its fencing token.
    pub fn with_fence(fence: Fence) -> Self {
        Self { fence: Some(fence), ..Self::default() }
    }

    pub fn insert<T: Resource>(&mut self, doc: &T) -> &mut Self {
        const { forbid_executions::<T>() };
        self.push_insert(doc, false)
    }

    /// Inserts a document unless its id exists. With a derived id, the step that inserts it may be repeated.
    pub fn insert_or_ignore<T: Resource>(&mut self, doc: &T) -> &mut Self {
        const { forbid_executions::<T>() };
        self.push_insert(doc, true)
    }

    /// Like [`insert_or_ignore`](Self::insert_or_ignore), but also for executions. It is for admission and for copies of
    /// history, and a lint rejects other calls.
    pub fn insert_admitted<T: Resource>(&mut self, doc: &T) -> &mut Self {
        self.push_insert(doc, true)
    }

    fn push_insert<T: Resource>(&mut self, doc: &T, or_ignore: bool) -> &mut Self {
        self.writes.push(Write::Insert {
            collection: T::COLLECTION,
            id: doc.id(),
            body: body_of(doc),
            keys: doc.keys(),
            or_ignore,
        });
        self
    }

    /// Replaces the document if it still has the revision of `doc`.
    pub fn update<T: Resource>(&mut self, doc: &Versioned<T>) -> &mut Self {
        self.push_update(doc, &doc.doc)
    }

    /// Replaces the stored document if it still has its revision. If there is none, inserts the new one.
    pub fn put<T: Resource>(&mut self, stored: Option<&Versioned<T>>, doc: &T) -> &mut Self {
        match stored {
            Some(stored) => self.push_update(stored, doc),
            None => self.insert(doc),
        }
    }

    fn push_update<T: Resource>(&mut self, stored: &Versioned<T>, doc: &T) -> &mut Self {
        self.writes.push(Write::Update {
            collection: T::COLLECTION,
            id: doc.id(),
            rev: stored.rev,
            body: body_of(doc),
            keys: doc.keys(),
        });
        self
    }

    pub fn delete<T: Resource>(&mut self, id: Id, rev: Option<u64>) -> &mut Self {
        self.writes.push(Write::Delete { collection: T::COLLECTION, id, rev });
        self
    }

    pub fn is_empty(&self) -> bool {
        self.writes.is_empty()
    }
}

/// Serialises a document. This can't fail, because resources are structs whose fields are valid JSON.
fn body_of<T: Resource>(doc: &T) -> String {
    doc.to_stored().unwrap_or_default()
}
