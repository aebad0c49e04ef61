//! Writes as commands of a transaction. Consecutive writes to one collection by one method share a command.

use std::collections::HashSet;

use model::Key;
use mongodb::bson::{Document as Fields, doc};
use store::WriteOutcome;
use store::batch::Write;

use super::success;
use crate::documents::{CommitMarker, Operation, object_id};
use crate::schema::ID_INDEX;
use crate::store::Inner;

/// Maximum size of the writes in one command. The driver sends a command as one document, and MongoDB accepts documents
/// of 16 MiB with 16 KiB of framing.
const MAX_COMMAND_BYTES: usize = 15 << 20;
pub(super) const MAX_COMMAND_WRITES: usize = 1_000;
/// Upper bounds of what a write, and each of its keys, takes besides its texts: field names, id, revision and marker.
const WRITE_FRAMING_BYTES: usize = 256;
const KEY_FRAMING_BYTES: usize = 16;

/// The way in which a write is sent. Methods that take unique keys sort before those that free them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Method {
    Insert,
    Upsert,
    Replace,
    DeleteRevision,
    Delete,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Statement<'a> {
    pub(super) write: &'a Write,
    pub(super) method: Method,
}

impl<'a> Statement<'a> {
    pub(super) const fn new(write: &'a Write) -> Self {
        let method = match write {
            Write::Insert { or_ignore: false, .. } => Method::Insert,
            Write::Insert { or_ignore: true, .. } => Method::Upsert,
            Write::Update { .. } => Method::Replace,
            Write::Delete { rev: Some(_), .. } => Method::DeleteRevision,
            Write::Delete { rev: None, .. } => Method::Delete,
        };
        Self { write, method }
    }

    /// Returns what the statements of a command have in common.
    pub(super) const fn kind(&self) -> (Method, &'static str) {
        (self.method, self.write.collection().name)
    }

    /// Returns an upper bound of the statement's size in a command.
    fn size(&self) -> usize {
        let (Write::Insert { body, keys, .. } | Write::Update { body, keys, .. }) = self.write else {
            return WRITE_FRAMING_BYTES;
        };
        let keys = keys.iter().map(|(field, key)| {
            let value = match key {
                Key::Text(text) => text.len(),
                Key::Int(_) => 0,
                Key::List(items) => items.iter().map(|item| item.len() + KEY_FRAMING_BYTES).sum(),
            };
            field.len() + value + KEY_FRAMING_BYTES
        });
        WRITE_FRAMING_BYTES + body.len() + keys.sum::<usize>()
    }

    fn to_fields(self, marker: CommitMarker) -> Fields {
        match Operation::new(self.write, marker) {
            Operation::Insert(document) => document,
            Operation::InsertOrIgnore { filter: mut document, fields } if self.method == Method::Insert => {
                document.extend(fields);
                document
            }
            Operation::InsertOrIgnore { filter, fields } => {
                doc! {"q": filter, "u": {"$setOnInsert": fields}, "upsert": true}
            }
            // Without the hint, the server considers every index for each statement.
            Operation::Replace { filter, document } => doc! {"q": filter, "u": document, "hint": ID_INDEX},
            Operation::Delete(filter) => doc! {"q": filter, "limit": 1},
        }
    }
}

/// Returns the number of statements at the start of the list that fit in one command.
pub(super) fn count_alike(statements: &[Statement<'_>]) -> usize {
    let mut bytes = 0;
    let alike = statements.iter().take(MAX_COMMAND_WRITES).take_while(|statement| {
        bytes += statement.size();
        statement.kind() == statements[0].kind() && bytes <= MAX_COMMAND_BYTES
    });
    alike.count().max(1)
}

/// Builds the command for one or more statements of a kind.
pub(super) fn command(inner: &Inner, statements: &[Statement<'_>], marker: CommitMarker) -> Fields {
    let Statement { write, method } = statements[0];
    let full = inner.full(write.collection().name);
    let ids = || statements.iter().map(|statement| object_id(statement.write.id()));
    let items = || statements.iter().map(|statement| statement.to_fields(marker)).collect::<Vec<_>>();
    // For an ordered command, `mongos` makes a request each time that the shard changes. Sharded collections have no
    // unique keys, so the order matters only among writes to one document.
    let ordered = !inner.is_sharded(write.collection()) || ids().collect::<HashSet<_>>().len() < statements.len();
    match method {
        Method::Insert => doc! {"insert": full, "documents": items(), "ordered": ordered},
        Method::Upsert | Method::Replace => doc! {"update": full, "updates": items(), "ordered": ordered},
        Method::Delete if statements.len() > 1 => {
            let all = doc! {"q": {"_id": {"$in": ids().collect::<Vec<_>>()}}, "limit": 0, "hint": ID_INDEX};
            doc! {"delete": full, "deletes": [all]}
        }
        Method::Delete | Method::DeleteRevision => doc! {"delete": full, "deletes": items(), "ordered": ordered},
    }
}

/// Returns index, code and text of a reply's first write error.
pub(super) fn first_error(reply: &Fields) -> Option<(usize, i32, String)> {
    let error = reply.get_array("writeErrors").ok()?.first()?.as_document()?;
    let at = error.get_i32("index").ok().and_then(|at| usize::try_from(at).ok()).unwrap_or(0);
    Some((at, error.get_i32("code").unwrap_or(0), error.get_str("errmsg").unwrap_or_default().to_owned()))
}

/// Returns the outcome of each statement of a command; `None` if some of them matched no document.
pub(super) fn outcomes(statements: &[Statement<'_>], reply: &Fields) -> Option<Vec<WriteOutcome>> {
    let changed = reply.get_i32("n").ok().and_then(|n| usize::try_from(n).ok()).unwrap_or(0);
    match statements[0].method {
        Method::Upsert => {
            let mut outcomes = vec![WriteOutcome::AlreadyExists; statements.len()];
            for made in reply.get_array("upserted").into_iter().flatten() {
                let at = made.as_document().and_then(|made| made.get_i32("index").ok());
                if let Some(place) = at.and_then(|at| usize::try_from(at).ok()).and_then(|at| outcomes.get_mut(at)) {
                    *place = WriteOutcome::Inserted;
                }
            }
            Some(outcomes)
        }
        _ if changed == statements.len() => Some(statements.iter().map(|statement| success(statement.write)).collect()),
        Method::Delete if changed == 0 => Some(vec![WriteOutcome::NotFound; statements.len()]),
        _ => None,
    }
}
