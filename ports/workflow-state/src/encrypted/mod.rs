//! Encryption of the workflows that have secrets, in front of an adapter.
//!
//! From the first change [with secrets](WorkflowChanges::has_secrets) on, all bodies and documents that a workflow writes
//! are encrypted, because expressions may have put the secrets anywhere. Names, statuses, times and messages aren't.

mod bodies;

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use model::{Id, Timestamp};
use tokio::sync::watch;

pub use self::bodies::is_encrypted;
use self::bodies::{decrypt, decrypt_document, encrypt};
use crate::{
    Deletion, Event, Export, InboxMessage, Item, LeasedOutboxEntry, Message, NewWorkflow, Prefetched, Reader, Result,
    Rows, StateEntry, Stats, Task, TaskQuery, WorkflowChanges, WorkflowRow, WorkflowState, WorkflowTransaction,
};

/// The keys of the state.
#[async_trait]
pub trait Cipher: Send + Sync + Debug {
    /// Returns `false` while there is no key, or while some node can't read encrypted state.
    fn is_usable(&self) -> bool;

    /// Returns a text without NUL characters.
    fn encrypt(&self, plaintext: &[u8]) -> Result<String>;

    /// Returns `None` if no known key fits.
    fn decrypt(&self, ciphertext: &[u8]) -> Option<Vec<u8>>;

    /// Loads the keys that were used earlier, so that [`Self::decrypt`] can try them.
    async fn load_former_keys(&self) -> Result<()>;
}

/// A state that encrypts the workflows with secrets. Exports and imports have the rows as they are stored.
#[derive(Debug)]
pub struct EncryptedState {
    inner: Arc<dyn WorkflowState>,
    cipher: Arc<dyn Cipher>,
}

#[derive(Debug)]
struct EncryptedTransaction {
    inner: Box<dyn WorkflowTransaction>,
    cipher: Arc<dyn Cipher>,
    /// The decrypted head, if the stored one is encrypted.
    head: Option<WorkflowRow>,
}

impl EncryptedState {
    pub fn new(inner: Arc<dyn WorkflowState>, cipher: Arc<dyn Cipher>) -> Self {
        Self { inner, cipher }
    }

    async fn wrap(
        &self,
        claimed: Option<Box<dyn WorkflowTransaction>>,
    ) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        let Some(inner) = claimed else { return Ok(None) };
        let mut head = is_encrypted(inner.state().body.as_bytes()).then(|| inner.state().clone());
        if let Err(error) = decrypt(&self.cipher, head.iter_mut().map(|head| &mut head.body).collect()).await {
            // Dropping it would wake the engine to try again at once.
            inner.release().await;
            return Err(error);
        }
        Ok(Some(Box::new(EncryptedTransaction { inner, cipher: self.cipher.clone(), head })))
    }
}

/// Implements [`Reader`] for a type with the fields `inner` and `cipher`.
macro_rules! decrypting_reader {
    ($reader:ty) => {
        #[async_trait]
        impl Reader for $reader {
            async fn head(&self, workflow: Id) -> Result<Option<WorkflowRow>> {
                let mut head = self.inner.head(workflow).await?;
                decrypt(&self.cipher, head.iter_mut().map(|head| &mut head.body).collect()).await?;
                Ok(head)
            }

            async fn head_of_execution(&self, execution: Id) -> Result<Option<WorkflowRow>> {
                let mut head = self.inner.head_of_execution(execution).await?;
                decrypt(&self.cipher, head.iter_mut().map(|head| &mut head.body).collect()).await?;
                Ok(head)
            }

            async fn tasks(&self, workflow: Id, query: &TaskQuery) -> Result<Vec<Task>> {
                let mut tasks = self.inner.tasks(workflow, query).await?;
                decrypt(&self.cipher, tasks.iter_mut().map(|task| &mut task.body).collect()).await?;
                Ok(tasks)
            }

            async fn items(&self, workflow: Id, task: u32, after: Option<u32>, limit: u32) -> Result<Vec<Item>> {
                let mut items = self.inner.items(workflow, task, after, limit).await?;
                decrypt(&self.cipher, items.iter_mut().map(|item| &mut item.body).collect()).await?;
                Ok(items)
            }

            async fn cells(&self, workflow: Id, after: (&str, &str), limit: u32) -> Result<Vec<StateEntry>> {
                let mut cells = self.inner.cells(workflow, after, limit).await?;
                decrypt(&self.cipher, cells.iter_mut().map(|cell| &mut cell.body).collect()).await?;
                Ok(cells)
            }

            async fn events(&self, workflow: Id, from: u64, limit: u32) -> Result<Vec<Event>> {
                let mut events = self.inner.events(workflow, from, limit).await?;
                decrypt(&self.cipher, events.iter_mut().map(|event| &mut event.body).collect()).await?;
                Ok(events)
            }

            async fn inbox(&self, workflow: Id, limit: u32) -> Result<Vec<InboxMessage>> {
                self.inner.inbox(workflow, limit).await
            }

            async fn outbox(&self, workflow: Id, limit: u32) -> Result<Vec<LeasedOutboxEntry>> {
                let mut entries = self.inner.outbox(workflow, limit).await?;
                decrypt(&self.cipher, entries.iter_mut().map(|entry| &mut entry.launch.body).collect()).await?;
                Ok(entries)
            }

            async fn document(&self, workflow: Id, key: &str) -> Result<Option<Vec<u8>>> {
                decrypt_document(&self.cipher, self.inner.document(workflow, key).await?).await
            }

            async fn prefetch(&self, workflow: Id, document: &str) -> Result<Prefetched> {
                let Prefetched { document, mut cells, mut tasks } = self.inner.prefetch(workflow, document).await?;
                let mut bodies = Vec::from_iter(cells.iter_mut().flatten().map(|cell| &mut cell.body));
                bodies.extend(tasks.iter_mut().flatten().map(|task| &mut task.body));
                decrypt(&self.cipher, bodies).await?;
                Ok(Prefetched { document: decrypt_document(&self.cipher, document).await?, cells, tasks })
            }
        }
    };
}

decrypting_reader!(EncryptedState);
decrypting_reader!(EncryptedTransaction);

#[async_trait]
impl WorkflowState for EncryptedState {
    async fn create(&self, mut workflow: NewWorkflow, hold: Duration) -> Result<bool> {
        if workflow.changes.has_secrets && self.cipher.is_usable() {
            workflow.changes = encrypt(&self.cipher, workflow.changes).await?;
        }
        self.inner.create(workflow, hold).await
    }

    async fn deliver(&self, workflow: Id, message: &Message) -> Result<bool> {
        self.inner.deliver(workflow, message).await
    }

    async fn deliver_quietly(&self, workflow: Id, message: &Message) -> Result<bool> {
        self.inner.deliver_quietly(workflow, message).await
    }

    async fn claim(&self, workflow: Option<Id>, max_messages: u32) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        self.wrap(self.inner.claim(workflow, max_messages).await?).await
    }

    async fn claim_with(&self, workflow: Id, message: &Message) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        self.wrap(self.inner.claim_with(workflow, message).await?).await
    }

    async fn lease_outbox(&self, now: Timestamp, hold: Duration, limit: u32) -> Result<Vec<LeasedOutboxEntry>> {
        let mut entries = self.inner.lease_outbox(now, hold, limit).await?;
        decrypt(&self.cipher, entries.iter_mut().map(|entry| &mut entry.launch.body).collect()).await?;
        Ok(entries)
    }

    async fn ack_outbox(&self, workflow: Id, launches: &[Id]) -> Result<()> {
        self.inner.ack_outbox(workflow, launches).await
    }

    async fn ack_outboxes(&self, launches: &[(Id, Id)]) -> Result<()> {
        self.inner.ack_outboxes(launches).await
    }

    async fn delete(&self, workflow: Id, rows: u32) -> Result<Deletion> {
        self.inner.delete(workflow, rows).await
    }

    async fn export(&self) -> Result<Box<dyn Export>> {
        self.inner.export().await
    }

    async fn import(&self, rows: &Rows) -> Result<()> {
        self.inner.import(rows).await
    }

    async fn clear(&self) -> Result<()> {
        self.inner.clear().await
    }

    fn wake_receiver(&self) -> watch::Receiver<()> {
        self.inner.wake_receiver()
    }

    async fn health_check(&self) -> Result<()> {
        self.inner.health_check().await
    }

    fn stats(&self) -> Stats {
        self.inner.stats()
    }

    async fn close(&self) {
        self.inner.close().await;
    }
}

#[async_trait]
impl WorkflowTransaction for EncryptedTransaction {
    fn state(&self) -> &WorkflowRow {
        self.head.as_ref().unwrap_or(self.inner.state())
    }

    fn messages(&self) -> &[InboxMessage] {
        self.inner.messages()
    }

    async fn commit(self: Box<Self>, mut changes: WorkflowChanges, hold: Duration) -> Result<bool> {
        if self.head.is_some() || (changes.has_secrets && self.cipher.is_usable()) {
            changes = encrypt(&self.cipher, changes).await?;
        }
        self.inner.commit(changes, hold).await
    }

    async fn release(self: Box<Self>) {
        self.inner.release().await;
    }
}
