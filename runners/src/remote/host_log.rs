//! One host's share of the live output.

use domain::secrets::masking::Masker;
use futures::FutureExt;
use model::OutputType;

use crate::live_output::{LiveOutput, TextStream};

/// Length at which a line is passed on without waiting for its end.
const MAX_LINE_BYTES: usize = 16 * 1024;

/// Passes on the output of a single host as it is, and that of one among several in whole lines with its name.
pub struct HostLog<'a> {
    live: &'a LiveOutput,
    labeled: Option<Box<LabeledLines<'a>>>,
}

struct LabeledLines<'a> {
    host: &'a str,
    /// Masks before lines are labeled and mixed, which would make a secret of several lines unrecognizable.
    masker: Masker,
    /// The streams, each with its unfinished line.
    stdout: (TextStream, String),
    stderr: (TextStream, String),
}

impl<'a> HostLog<'a> {
    pub fn new(live: &'a LiveOutput, label: Option<&'a str>) -> Self {
        let stream = || (TextStream::new(), String::new());
        let lines = |host| Box::new(LabeledLines { host, masker: live.masker(), stdout: stream(), stderr: stream() });
        Self { live, labeled: label.map(lines) }
    }

    /// See [`LiveOutput::room`].
    pub async fn room(&self) {
        self.live.room().await;
    }

    pub fn has_room(&self) -> bool {
        self.room().now_or_never().is_some()
    }

    pub fn push(&mut self, kind: OutputType, bytes: &[u8]) {
        match &mut self.labeled {
            Some(lines) => self.live.push(kind, lines.complete(kind, bytes, false).as_bytes()),
            None => self.live.push(kind, bytes),
        }
    }

    /// Passes on the last lines, if they have no line end.
    pub fn finish(self) {
        let Some(mut lines) = self.labeled else { return };
        for kind in [OutputType::Stdout, OutputType::Stderr] {
            self.live.push(kind, lines.complete(kind, &[], true).as_bytes());
        }
    }
}

impl LabeledLines<'_> {
    /// Returns the lines that these bytes complete.
    fn complete(&mut self, kind: OutputType, bytes: &[u8], is_last: bool) -> String {
        let (stream, pending) = if kind == OutputType::Stderr { &mut self.stderr } else { &mut self.stdout };
        pending.push_str(&stream.text(bytes, &self.masker, is_last));
        let mut end = pending.rfind('\n').map_or(0, |at| at + 1);
        if is_last || pending.len() - end > MAX_LINE_BYTES {
            end = pending.len();
        }
        let ready: String = pending.drain(..end).collect();
        ready.lines().flat_map(|line| ["[", self.host, "] ", line, "\n"]).collect()
    }
}
