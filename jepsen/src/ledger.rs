//! Ledgers: files to which actions and sensors write what they do. They are outside of Squall and of all faults, so they
//! show what really ran, whatever Squall says.
//!
//! A line is `EVENT SUBJECT TIME`, and the time is that since the machine's start. All nodes have it in common, even if
//! their clocks differ.

use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::history::{Micros, RunClock};

/// Id of the execution in the shell command of an action.
pub const EXECUTION_ID: &str = "$ST2_ACTION_EXECUTION_ID";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub event: String,
    /// Id of an execution, key of its request, or name of a sensor's process.
    pub subject: String,
    /// Hundredths of a second since the machine's start.
    pub at: i64,
}

#[derive(Debug, Clone)]
pub struct Ledger {
    pub path: PathBuf,
}

impl Ledger {
    /// Creates an empty ledger in a directory that all nodes share.
    pub fn create(shared: &Path, name: &str) -> Result<Self> {
        let path = shared.join(format!("{name}.ledger"));
        fs::write(&path, "").with_context(|| format!("can't create {}", path.display()))?;
        // Actions run as another user than this process.
        fs::set_permissions(&path, fs::Permissions::from_mode(0o666))?;
        Ok(Self { path })
    }

    /// Returns a shell command with which an action records an event of this subject.
    pub fn command(&self, event: &str, subject: &str) -> String {
        let path = self.path.display();
        format!("read up idle </proc/uptime; echo \"{event} {subject} $up\" >>{path}")
    }

    /// Records an event that the lab itself has caused.
    pub fn append(&self, event: &str, subject: &str) -> Result<()> {
        let at = now()?;
        let line = format!("{event} {subject} {}.{:02}\n", at / 100, at % 100);
        Ok(fs::File::options().append(true).open(&self.path)?.write_all(line.as_bytes())?)
    }

    pub fn entries(&self) -> Result<Vec<Entry>> {
        let text = fs::read_to_string(&self.path).with_context(|| format!("can't read {}", self.path.display()))?;
        Ok(parse(&text))
    }
}

/// Returns the time that an entry would have now.
pub fn now() -> Result<i64> {
    let uptime = fs::read_to_string("/proc/uptime")?;
    uptime.split(' ').next().and_then(parse_time).context("the machine's uptime can't be read")
}

/// Returns the time of day at which the ledgers' time was 0.
pub fn origin(clock: RunClock) -> Result<Micros> {
    Ok(clock.now() - time_of_day(0, now()?))
}

/// Converts the time of an entry.
pub const fn time_of_day(origin: Micros, at: i64) -> Micros {
    origin + at * 10_000
}

/// Parses a ledger. A line that is still being written is left out.
fn parse(text: &str) -> Vec<Entry> {
    let complete = text.rsplit_once('\n').map_or("", |(complete, _)| complete);
    complete.lines().filter_map(parse_line).collect()
}

fn parse_line(line: &str) -> Option<Entry> {
    let mut words = line.split(' ');
    let (event, subject, time) = (words.next()?, words.next()?, words.next()?);
    Some(Entry { event: event.to_owned(), subject: subject.to_owned(), at: parse_time(time)? })
}

fn parse_time(seconds: &str) -> Option<i64> {
    Some((seconds.parse::<f64>().ok()? * 100.0).round() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_parsed_up_to_the_one_that_is_being_written() {
        let entries = parse("start a 12.34\nend a 12.50\nstart b 1");
        let entry = |event: &str, at| Entry { event: event.to_owned(), subject: "a".to_owned(), at };
        assert_eq!(entries, [entry("start", 1_234), entry("end", 1_250)]);
    }
}
