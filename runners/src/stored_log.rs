//! A log to which several nodes write in turn, or even at once. Each of them reads the whole output from its beginning.
//!
//! A node appends only to the end that it knows. If another one got there first, it leaves out as much of its own text as
//! that one has stored. So no line is missing or repeated, whichever node holds the attempt.

use std::collections::HashMap;
use std::time::Duration;

use domain::executions::OutputPosition;
use domain::executions::run::output::{append_output_at_end, output_from};
use domain::{DomainError, Services};
use model::{Backoff, Execution, OutputType};

const MIN_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(2);

type Chunk = (OutputType, String);

pub(crate) struct StoredLog {
    /// Set if each line begins with the name of its host. Only the lines of one host keep their order.
    has_labels: bool,
    /// Set if a node that adopts the attempt reads the same output again.
    is_repeated: bool,
    /// By whether the stream is stderr, and by label.
    ahead: HashMap<(bool, String), Lead>,
}

/// The amount of a stream that other nodes have stored beyond this node's text. It counts lines, whose length may differ
/// with the secrets that a node knows.
#[derive(Default)]
struct Lead {
    lines: u64,
    /// Size of the unfinished line after them.
    bytes: usize,
}

impl StoredLog {
    pub fn new(has_labels: bool) -> Self {
        Self { has_labels, is_repeated: true, ahead: HashMap::new() }
    }

    /// Returns a log that appends all of this node's output, because none of it repeats what other nodes have stored.
    pub fn continuing() -> Self {
        Self { is_repeated: false, ..Self::new(false) }
    }

    /// Stores what the log lacks of these chunks. Waits while the store is unavailable.
    pub async fn append(
        &mut self,
        services: &Services,
        execution: &Execution,
        position: &mut OutputPosition,
        mut chunks: Vec<Chunk>,
    ) -> Result<(), DomainError> {
        let mut backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF);
        loop {
            chunks = self.leave_out_stored(chunks);
            let tried = match append_output_at_end(services, execution, position, chunks.clone()).await {
                Ok(true) => return Ok(()),
                Ok(false) => output_from(services, execution.id, position).await,
                Err(error) => Err(error),
            };
            match tried {
                Ok(stored) if stored.is_empty() => return Err(DomainError::Internal("the log has a gap".to_owned())),
                Ok(_) if !self.is_repeated => {}
                Ok(stored) => stored.iter().for_each(|chunk| self.note(chunk.output_type, &chunk.data)),
                Err(DomainError::Store(error)) if error.is_retryable() => {
                    tokio::time::sleep(backoff.next_delay()).await
                }
                Err(error) => return Err(error),
            }
        }
    }

    fn key(&self, kind: OutputType, line: &str) -> (bool, String) {
        let label = line.split_once("] ").filter(|_| self.has_labels).map_or("", |(label, _)| label);
        (kind == OutputType::Stderr, label.to_owned())
    }

    fn note(&mut self, kind: OutputType, stored: &str) {
        for line in stored.split_inclusive('\n') {
            let lead = self.ahead.entry(self.key(kind, line)).or_default();
            *lead = if line.ends_with('\n') {
                Lead { lines: lead.lines + 1, bytes: 0 }
            } else {
                Lead { lines: lead.lines, bytes: lead.bytes + line.len() }
            };
        }
    }

    fn leave_out_stored(&mut self, mut chunks: Vec<Chunk>) -> Vec<Chunk> {
        if !self.ahead.is_empty() {
            for (kind, text) in &mut chunks {
                *text = text.split_inclusive('\n').map(|line| self.new_part(*kind, line)).collect();
            }
            chunks.retain(|(_, text)| !text.is_empty());
        }
        chunks
    }

    /// `line` may lack its beginning and its end.
    fn new_part<'a>(&mut self, kind: OutputType, line: &'a str) -> &'a str {
        let key = self.key(kind, line);
        let Some(lead) = self.ahead.get_mut(&key) else { return line };
        let is_whole = line.ends_with('\n');
        if lead.lines > 0 {
            lead.lines -= u64::from(is_whole);
            return "";
        }
        let stored = line.floor_char_boundary(lead.bytes.min(line.len() - usize::from(is_whole)));
        lead.bytes -= stored;
        if stored < line.len() {
            self.ahead.remove(&key);
        }
        &line[stored..]
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::sample::select;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    fn rest(log: &mut StoredLog, pieces: impl Iterator<Item = String>) -> String {
        let chunks = pieces.flat_map(|piece| log.leave_out_stored(vec![(OutputType::Stdout, piece)]));
        chunks.map(|(_, text)| text).collect()
    }

    #[test]
    fn each_host_and_stream_continues_after_its_own_lines() {
        let mut log = StoredLog::new(true);
        log.note(OutputType::Stdout, "[a] 1\n[b] 1\n[a] 2\n");
        log.note(OutputType::Stderr, "[b] 1\n");
        let read = "[b] 1\n[b] 2\n[c] 1\n[a] 1\n[a] 2\n[a] 3\n".to_owned();
        assert_eq!(rest(&mut log, std::iter::once(read)), "[b] 2\n[c] 1\n[a] 3\n");
    }

    proptest::proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn text_continues_where_another_node_has_stopped(
            words in vec(select(&["a", "é", "] ", "\n"][..]), 0..40),
            stored in 0_usize..40,
            sizes in (1_usize..9, 1_usize..9),
        ) {
            let (before, after) = words.split_at(stored.min(words.len()));
            let mut log = StoredLog::new(false);
            before.chunks(sizes.0).for_each(|piece| log.note(OutputType::Stdout, &piece.concat()));
            proptest::prop_assert_eq!(rest(&mut log, words.chunks(sizes.1).map(<[_]>::concat)), after.concat());
        }
    }
}
