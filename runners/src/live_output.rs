//! Live output of a running action. A task sends it to the store and the stream in batches. The action waits only if
//! much of its output has not been stored yet. Output is stored in whole lines, because clients print stdout, stderr and
//! the output of parallel tasks as one text.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::Services;
use domain::executions::run::output;
use domain::executions::{self, OutputPosition};
use domain::secrets::masking::{Masker, SecretTexts};
use model::{Execution, OutputChunk, OutputType, Versioned};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use crate::line_stream::LineStream;
use crate::stop::{StopReason, StopReceiver};
use crate::stored_log::StoredLog;

/// Delay before output is stored, to collect more of it.
pub(crate) const FLUSH_DELAY: Duration = Duration::from_millis(100);

/// Time after which a line is stored without its end, so that prompts and progress are shown.
const MAX_LINE_WAIT: Duration = Duration::from_secs(1);

/// Size from which a piece takes no more output, and from which output is stored without delay.
const PIECE_BYTES: usize = 32 * 1024;

/// Unstored bytes at which an action's output is no longer read.
const MAX_PENDING_BYTES: u64 = 512 * 1024;

/// Maximum number of chunks that are stored together.
const MAX_BATCH_CHUNKS: usize = 64;

/// Maximum bytes of one execution that are streamed. Of further output, only the end is.
pub const STREAM_LIMIT: u64 = 8 * 1024 * 1024;

/// Maximum size of the last output that the commit of the result stores.
const MAX_LAST_BYTES: usize = PIECE_BYTES;

const MAX_TAIL_BYTES: usize = 128 << 10;

/// Timeout for storing the remaining output at the end.
const FINAL_FLUSH_TIMEOUT: Duration = Duration::from_secs(10);

pub struct LiveOutput {
    pending: Arc<Mutex<Pending>>,
    secrets: Arc<Mutex<SecretTexts>>,
    /// Wakes the task; `None` if there is none, so that output is discarded.
    wake: Option<mpsc::Sender<()>>,
    /// Number of bytes that the task has stored. Closed if there is none.
    stored: watch::Receiver<u64>,
    /// Parts of the task until it starts with the first output. Many actions have none.
    waiting: Mutex<Option<Box<WaitingWriter>>>,
    /// The task that stores the output; aborted on drop.
    task: Mutex<JoinSet<LastOutput>>,
    /// Set if the output goes to a [`StoredLog`], which must get all of it.
    is_shared: AtomicBool,
}

/// Writer, the queue that wakes it, and where it reports the number of bytes that it has stored.
type WaitingWriter = (OutputWriter, mpsc::Receiver<()>, watch::Sender<u64>);

/// The end of an attempt's output, which isn't stored yet. Storing it in the commit of the result saves a commit.
#[derive(Debug, Default)]
#[must_use]
pub struct LastOutput(Vec<OutputChunk>);

impl LastOutput {
    pub(crate) fn chunks(&self) -> &[OutputChunk] {
        &self.0
    }

    /// Stores it in a commit of its own, or gives up with a warning.
    pub async fn store(self, services: &Services) {
        if !self.0.is_empty()
            && !matches!(timeout(FINAL_FLUSH_TIMEOUT, output::store_output(services, &self.0)).await, Ok(Ok(())))
        {
            tracing::warn!("the last of the output could not be stored; it is in the result");
        }
    }
}

/// Output that waits for the store.
#[derive(Debug, Default)]
struct Pending {
    pieces: Vec<(OutputType, Vec<u8>)>,
    /// The end of stdout and of stderr beyond the limit.
    tails: [VecDeque<u8>; 2],
    /// Number of all bytes so far.
    streamed: u64,
    /// Number of bytes that the task has taken.
    taken: u64,
}

impl LiveOutput {
    /// Creates the output of an attempt, in which `secrets` are masked.
    pub fn new(
        services: &Arc<Services>,
        execution: &Arc<Versioned<Execution>>,
        secrets: &Arc<Mutex<SecretTexts>>,
    ) -> Self {
        let mut live = Self { secrets: secrets.clone(), ..Self::none() };
        if services.settings.stream_output {
            let (wake, woken) = mpsc::channel(1);
            let (progress, stored) = watch::channel(0);
            let (services, execution) = (services.clone(), execution.clone());
            let writer = OutputWriter {
                services,
                execution,
                secrets: secrets.clone(),
                stdout: LineStream::new(),
                stderr: LineStream::new(),
                position: OutputPosition::default(),
                shared: None,
            };
            live.waiting = Mutex::new(Some(Box::new((writer, woken, progress))));
            (live.wake, live.stored) = (Some(wake), stored);
        }
        live
    }

    /// Creates an output that discards everything.
    pub fn none() -> Self {
        Self {
            pending: Arc::default(),
            secrets: Arc::default(),
            wake: None,
            stored: watch::channel(0).1,
            waiting: Mutex::default(),
            task: Mutex::default(),
            is_shared: AtomicBool::new(false),
        }
    }

    /// Waits until there is room for more output. To be called before output is read, so that a slow store slows the
    /// action down and doesn't fill the memory. Cancel safe.
    pub async fn room(&self) {
        let streamed = self.pending.lock().streamed;
        // Without the task, output is discarded.
        let _ = self.stored.clone().wait_for(|stored| streamed.saturating_sub(*stored) < MAX_PENDING_BYTES).await;
    }

    /// Declares, before the first output, that other nodes may store the same output. See [`StoredLog`].
    pub(crate) fn share(&self, has_labels: bool) {
        self.write_to(StoredLog::new(has_labels));
    }

    /// Makes this node's output continue after whatever other nodes have stored for the attempt. Call it before the
    /// first output.
    pub(crate) fn continue_stored(&self) {
        self.write_to(StoredLog::continuing());
    }

    fn write_to(&self, log: StoredLog) {
        if let Some(waiting) = self.waiting.lock().as_mut() {
            waiting.0.shared = Some(log);
            self.is_shared.store(true, Ordering::Relaxed);
        }
    }

    /// Returns a masker of the secrets that are known so far.
    pub(crate) fn masker(&self) -> Masker {
        Masker::new(&self.secrets.lock())
    }

    pub fn push(&self, kind: OutputType, bytes: &[u8]) {
        let Some(wake) = self.wake.as_ref().filter(|_| !bytes.is_empty()) else { return };
        self.pending.lock().push(kind, bytes);
        if let Some(waiting) = self.waiting.lock().take() {
            let (writer, woken, progress) = *waiting;
            self.task.lock().spawn(writer.run(self.pending.clone(), woken, progress));
        }
        // If the queue is full, the task is about to wake up anyway.
        let _ = wake.try_send(());
    }

    /// Stores the remaining output, except for a short end, which it returns. Output that follows is discarded.
    ///
    /// Gives up with a warning after a timeout. A shared log instead waits for the store as long as the result does: until
    /// the session is lost. The node that then takes over stores the rest.
    pub async fn finish(&mut self, stop: &StopReceiver) -> LastOutput {
        self.pending.lock().add_tails();
        self.wake = None;
        if self.pending.lock().streamed == 0 {
            return LastOutput::default();
        }
        loop {
            if let Ok(ended) = timeout(FINAL_FLUSH_TIMEOUT, self.task.get_mut().join_next()).await {
                return ended.and_then(Result::ok).unwrap_or_default();
            }
            if !*self.is_shared.get_mut() || stop.reason() == Some(StopReason::SessionLost) {
                tracing::warn!("the last of the output could not be stored in time; it is in the result");
                return LastOutput::default();
            }
        }
    }
}

impl Pending {
    fn push(&mut self, kind: OutputType, bytes: &[u8]) {
        if self.streamed > STREAM_LIMIT {
            let tail = &mut self.tails[usize::from(kind == OutputType::Stderr)];
            tail.extend(bytes);
            tail.drain(..tail.len().saturating_sub(MAX_TAIL_BYTES));
            return;
        }
        self.streamed += bytes.len() as u64;

        match self.pieces.last_mut() {
            Some((last, piece)) if *last == kind && piece.len() < PIECE_BYTES => piece.extend_from_slice(bytes),
            _ => self.pieces.push((kind, bytes.to_vec())),
        }
    }

    fn add_tails(&mut self) {
        for (kind, tail) in [OutputType::Stdout, OutputType::Stderr].into_iter().zip(std::mem::take(&mut self.tails)) {
            // The rest of a line could be the rest of a secret.
            let is_cut = tail.len() == MAX_TAIL_BYTES;
            let tail = Vec::from_iter(tail.into_iter().skip_while(|byte| is_cut && *byte != b'\n'));
            if is_cut {
                self.pieces.push((
                    kind,
                    format!("\n[lines are left out here: the limit of the log is {STREAM_LIMIT} bytes]").into(),
                ));
            }
            self.pieces.extend(tail.chunks(PIECE_BYTES).map(|piece| (kind, piece.to_vec())));
        }
    }

    const fn is_due(&self) -> bool {
        self.streamed - self.taken >= PIECE_BYTES as u64
    }

    /// Returns the pieces, and the number of bytes that are stored with them.
    fn take(&mut self) -> (Vec<(OutputType, Vec<u8>)>, u64) {
        self.taken = self.streamed;
        (std::mem::take(&mut self.pieces), self.taken)
    }
}

struct OutputWriter {
    services: Arc<Services>,
    execution: Arc<Versioned<Execution>>,
    secrets: Arc<Mutex<SecretTexts>>,
    stdout: LineStream,
    stderr: LineStream,
    position: OutputPosition,
    /// Set if other nodes may store the same output.
    shared: Option<StoredLog>,
}

impl OutputWriter {
    /// Stores pending output until `woken` is closed, and then the rest unless it is short.
    async fn run(
        mut self,
        pending: Arc<Mutex<Pending>>,
        mut woken: mpsc::Receiver<()>,
        progress: watch::Sender<u64>,
    ) -> LastOutput {
        let mut is_over = false;
        while !is_over {
            is_over = self.wait(&mut woken).await
                || timeout(FLUSH_DELAY, collect(&pending, &mut woken)).await.unwrap_or_default();
            let (pieces, stored) = pending.lock().take();
            let chunks = self.chunks(pieces, is_over);
            let bytes: usize = chunks.iter().map(|(_, text)| text.len()).sum();
            // Among several nodes, only a commit decides about the place of a chunk.
            if is_over && self.shared.is_none() && bytes <= MAX_LAST_BYTES && chunks.len() <= MAX_BATCH_CHUNKS {
                return LastOutput(output::number(&self.services, &self.execution, &mut self.position, chunks));
            }
            self.store(chunks).await;
            progress.send_replace(stored);
        }
        LastOutput::default()
    }

    /// Waits for output, or until a line has waited long enough for its end. Returns `true` if `woken` is closed.
    async fn wait(&self, woken: &mut mpsc::Receiver<()>) -> bool {
        match [&self.stdout, &self.stderr].into_iter().filter_map(line_deadline).min() {
            Some(deadline) => timeout_at(deadline, woken.recv()).await == Ok(None),
            None => woken.recv().await.is_none(),
        }
    }

    /// Returns the text that is ready with these pieces, with secrets masked; all that is left if they are the last ones.
    fn chunks(&mut self, pieces: Vec<(OutputType, Vec<u8>)>, are_last: bool) -> Vec<(OutputType, String)> {
        let masker = Masker::new(&self.secrets.lock());
        let mut chunks: Vec<(OutputType, String)> = Vec::new();
        let mut add = |kind, text: String| match chunks.last_mut() {
            _ if text.is_empty() => {}
            Some((last, chunk)) if *last == kind && chunk.len() + text.len() <= PIECE_BYTES => chunk.push_str(&text),
            _ => chunks.push((kind, text)),
        };
        for (kind, bytes) in pieces {
            let stream = if kind == OutputType::Stderr { &mut self.stderr } else { &mut self.stdout };
            add(kind, stream.push(&bytes, &masker, false));
        }
        for (kind, stream) in [(OutputType::Stdout, &mut self.stdout), (OutputType::Stderr, &mut self.stderr)] {
            if are_last {
                add(kind, stream.push(&[], &masker, true));
            } else if line_deadline(stream).is_some_and(|deadline| deadline <= Instant::now()) {
                add(kind, stream.take_unfinished());
            }
        }
        chunks
    }

    async fn store(&mut self, mut chunks: Vec<(OutputType, String)>) {
        while !chunks.is_empty() {
            let batch = chunks.drain(..chunks.len().min(MAX_BATCH_CHUNKS)).collect();
            let position = &mut self.position;
            let stored = match &mut self.shared {
                Some(log) => log.append(&self.services, &self.execution, position, batch).await,
                None => executions::append_output(&self.services, &self.execution, position, batch).await.map(drop),
            };
            if let Err(error) = stored {
                tracing::warn!(execution = %self.execution.id, %error, "a piece of live output was not stored");
            }
        }
    }
}

/// Returns the time at which the unfinished line of a stream is stored without its end.
fn line_deadline(stream: &LineStream) -> Option<Instant> {
    stream.held_since().map(|since| since + MAX_LINE_WAIT)
}

/// Waits until output is due. Returns `true` if `woken` is closed before.
async fn collect(pending: &Mutex<Pending>, woken: &mut mpsc::Receiver<()>) -> bool {
    while !pending.lock().is_due() {
        if woken.recv().await.is_none() {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn shared_log_outlasts_an_outage_of_the_store_unless_the_session_is_lost() {
        let outage = FINAL_FLUSH_TIMEOUT * 6;
        for (is_shared, reason, expected) in [
            (true, StopReason::Shutdown, outage),
            (true, StopReason::SessionLost, FINAL_FLUSH_TIMEOUT),
            (false, StopReason::Shutdown, FINAL_FLUSH_TIMEOUT),
        ] {
            let mut live = LiveOutput { is_shared: is_shared.into(), ..LiveOutput::none() };
            live.pending.lock().push(OutputType::Stdout, b"last line\n");
            live.task.lock().spawn(tokio::time::sleep(outage).map(|()| LastOutput::default()));
            let (stopper, stop) = StopReceiver::new();
            stopper.stop(reason);
            let began = Instant::now();
            let _ = live.finish(&stop).await;
            assert_eq!(began.elapsed().as_secs(), expected.as_secs(), "{is_shared}, {reason:?}");
        }
    }

    #[tokio::test]
    async fn an_action_waits_for_a_slow_store() {
        let (progress, stored) = watch::channel(0);
        let (wake, _woken) = mpsc::channel(1);
        let live = LiveOutput { wake: Some(wake), stored, ..LiveOutput::none() };
        let half = vec![b'x'; MAX_PENDING_BYTES as usize / 2];
        live.push(OutputType::Stdout, &half);
        assert!(live.room().now_or_never().is_some());
        live.push(OutputType::Stderr, &half);
        assert!(live.room().now_or_never().is_none());
        progress.send_replace(half.len() as u64);
        assert!(live.room().now_or_never().is_some());
        live.push(OutputType::Stdout, &half);
        assert!(live.room().now_or_never().is_none());
        drop(progress);
        assert!(live.room().now_or_never().is_some(), "nothing waits for a task that has ended");
    }
}
