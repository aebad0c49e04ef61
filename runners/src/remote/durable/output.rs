//! The output of a script, as it arrives over any number of connections.

use std::collections::VecDeque;

use model::OutputType;

use super::messages::Message;
use crate::process::{Capture, CaptureBudget};
use crate::remote::exec::ExecLimits;
use crate::remote::greeting::{GreetingFilter, Proof};
use crate::remote::host_log::HostLog;
use crate::remote::outcome::{CommandEnd, HostOutcome};

/// Size of the end of each stream that the host keeps apart, in case it can't keep everything.
pub const END_BYTES: usize = 64 << 10;

const GAP: &[u8] = b"\n[lines are left out here: the host couldn't keep them]";

pub struct ScriptOutput<'a> {
    streams: [Stream<'a>; 2],
    /// The last [`Message::Output`] or [`Message::End`], which says what the following data is.
    heading: Option<Message>,
    /// Size up to which the host keeps each stream.
    limit: u64,
    log: HostLog<'a>,
}

struct Stream<'a> {
    kind: OutputType,
    capture: Capture,
    /// `None` if the line doesn't greet.
    greetings: Option<GreetingFilter<'a>>,
    /// Number of bytes received of the host's file.
    offset: u64,
    /// The last [`END_BYTES`] of these.
    last: VecDeque<u8>,
    /// The last bytes of the stream according to the host.
    end: Vec<u8>,
}

impl<'a> ScriptOutput<'a> {
    /// `proof` is `None` for a line that doesn't greet.
    pub fn new(limits: &ExecLimits, limit: u64, proof: Option<&'a Proof>, log: HostLog<'a>) -> Self {
        let stream = |kind, budget: &CaptureBudget| Stream {
            kind,
            capture: Capture::with_budget(budget.clone()),
            greetings: proof.map(GreetingFilter::new),
            offset: 0,
            last: VecDeque::new(),
            end: Vec::new(),
        };
        let streams = [stream(OutputType::Stdout, &limits.stdout), stream(OutputType::Stderr, &limits.stderr)];
        Self { streams, heading: None, limit, log }
    }

    /// Returns the offsets in stdout and stderr from which a new connection continues.
    pub fn resume(&mut self) -> [u64; 2] {
        self.heading = None;
        self.streams.iter_mut().for_each(|stream| stream.end.clear());
        self.streams.each_ref().map(|stream| stream.offset)
    }

    /// See [`HostLog::room`].
    pub async fn room(&self) {
        self.log.room().await;
    }

    /// Takes a message that belongs to the output, and returns any other.
    pub fn take(&mut self, message: Message) -> Option<Message> {
        match (message, &self.heading) {
            (heading @ (Message::Output(_) | Message::End(_)), _) => self.heading = Some(heading),
            (Message::Data(data), Some(Message::Output(kind))) => self.streams[index(*kind)].push(&data, &mut self.log),
            (Message::Data(data), Some(Message::End(kind))) => {
                let end = &mut self.streams[index(*kind)].end;
                end.extend(data.into_iter().take(END_BYTES - end.len()));
            }
            (Message::Data(_), _) => {}
            (other, _) => return Some(other),
        }
        None
    }

    /// Returns `true` if the login shell has run no part of this line.
    pub fn is_rejection_of(&self, line: &str) -> bool {
        let filters = || self.streams.iter().flat_map(|stream| &stream.greetings);
        filters().all(|filter| filter.greetings() == 0) && filters().any(|filter| filter.is_rejection_of(line))
    }

    pub fn finish(mut self, end: CommandEnd) -> HostOutcome {
        let [stdout, stderr] = self.streams.map(|stream| stream.finish(self.limit, &mut self.log));
        self.log.finish();
        HostOutcome { stdout, stderr, ..HostOutcome::without_output(end) }
    }
}

impl Stream<'_> {
    fn push(&mut self, data: &[u8], log: &mut HostLog<'_>) {
        self.offset += data.len() as u64;
        self.last.extend(&data[data.len().saturating_sub(END_BYTES)..]);
        self.last.drain(..self.last.len().saturating_sub(END_BYTES));
        match self.greetings.as_mut().map(|filter| filter.push(data)) {
            Some(filtered) => self.keep(&filtered, log),
            None => self.keep(data, log),
        }
    }

    fn keep(&mut self, data: &[u8], log: &mut HostLog<'_>) {
        self.capture.push(data);
        log.push(self.kind, data);
    }

    /// Completes the stream with its last bytes. The host's file lacks them if it reached its limit, or if the disk was
    /// full.
    fn finish(mut self, limit: u64, log: &mut HostLog<'_>) -> String {
        let end = std::mem::take(&mut self.end);
        let last = self.last.make_contiguous();
        let is_cut = self.offset >= limit || !last.ends_with(&end);
        // A shorter end is the whole stream.
        let rest = end.strip_prefix(&*last).filter(|_| end.len() < END_BYTES);
        if let Some(rest) = rest {
            self.push(rest, log);
        }
        if let Some(held) = self.greetings.as_mut().map(GreetingFilter::finish) {
            self.keep(&held, log);
        }
        if is_cut && rest.is_none() {
            self.capture.lose_count();
            self.keep(GAP, log);
            // The rest of a line could be the rest of a secret.
            self.keep(&end[end.iter().position(|byte| *byte == b'\n').unwrap_or(end.len())..], log);
        }
        self.capture.into_text()
    }
}

fn index(kind: OutputType) -> usize {
    usize::from(kind == OutputType::Stderr)
}
