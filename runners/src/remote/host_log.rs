//! One host's share of the live output.

use domain::secrets::masking::Masker;
use futures::FutureExt;
use model::OutputType;

use crate::line_stream::LineStream;
use crate::live_output::LiveOutput;

/// Passes on the output of a single host as it is, and that of one among several in whole lines with its name.
pub struct HostLog<'a> {
    live: &'a LiveOutput,
    labeled: Option<Box<LabeledLines<'a>>>,
}

struct LabeledLines<'a> {
    host: &'a str,
    /// Masks before lines are labeled and mixed, which would make a secret of several lines unrecognizable.
    masker: Masker,
    stdout: LineStream,
    stderr: LineStream,
}

impl<'a> HostLog<'a> {
    pub fn new(live: &'a LiveOutput, label: Option<&'a str>) -> Self {
        let stream = LineStream::new;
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
        let stream = if kind == OutputType::Stderr { &mut self.stderr } else { &mut self.stdout };
        let ready = stream.push(bytes, &self.masker, is_last);
        ready.lines().flat_map(|line| ["[", self.host, "] ", line, "\n"]).collect()
    }
}
