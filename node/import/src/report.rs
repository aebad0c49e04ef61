//! Report of an import: numbers by kind, and what was left out and why.

use std::fmt;

use model::ConfigDuration;

/// Number of names that a note lists.
const MAX_NAMES: usize = 5;

/// Outcome for something that the old installation has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    New,
    Changed,
    /// This installation has it already.
    Present,
}

/// Something that concerns several members of a kind.
#[derive(Debug, PartialEq, Eq)]
struct Note {
    heading: &'static str,
    kind: &'static str,
    text: String,
    count: u64,
    names: Vec<String>,
}

/// Report of an import. Its text is a table and a list of notes.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Numbers by kind and [`Outcome`].
    counts: Vec<(&'static str, [u64; 3])>,
    notes: Vec<Note>,
}

impl Report {
    /// Adds a line for a kind, so that it is also shown if there is nothing of it.
    pub fn begin(&mut self, kind: &'static str) {
        self.counts_of(kind);
    }

    pub fn count(&mut self, kind: &'static str, outcome: Outcome, number: usize) {
        self.counts_of(kind)[outcome as usize] += number as u64;
    }

    /// Notes that something isn't imported, and why.
    pub fn leave_out(&mut self, kind: &'static str, name: impl Into<String>, reason: impl Into<String>) {
        self.note("left out", kind, name.into(), reason.into());
    }

    /// Notes that something will behave differently here.
    pub fn differ(&mut self, kind: &'static str, name: String, difference: &str) {
        self.note("differs", kind, name, difference.to_owned());
    }

    /// Notes that the old installation doesn't have something that is here.
    pub fn name_other(&mut self, kind: &'static str, name: String) {
        self.list("only here", kind, name, "delete them if you have deleted them there".to_owned());
    }

    /// Notes that this installation deletes something as soon as it runs, because of its age.
    pub fn expire(&mut self, kind: &'static str, name: String, setting: &str, ttl: ConfigDuration) {
        let text =
            format!("older than garbage_collector.{setting} = {ttl}: before the start, set a longer time to keep them");
        self.note("will be deleted", kind, name, text);
    }

    /// Adds a name to a note that shows all of its names.
    pub fn list(&mut self, heading: &'static str, kind: &'static str, name: String, text: String) {
        self.count_note(heading, kind, text).names.push(name);
    }

    fn note(&mut self, heading: &'static str, kind: &'static str, name: String, text: String) {
        let note = self.count_note(heading, kind, text);
        if note.names.len() < MAX_NAMES {
            note.names.push(name);
        }
    }

    fn count_note(&mut self, heading: &'static str, kind: &'static str, text: String) -> &mut Note {
        let known = self.notes.iter().position(|note| (note.heading, note.kind, &note.text) == (heading, kind, &text));
        let place = known.unwrap_or_else(|| {
            self.notes.push(Note { heading, kind, text, count: 0, names: Vec::new() });
            self.notes.len() - 1
        });
        let note = &mut self.notes[place];
        note.count += 1;
        note
    }

    fn counts_of(&mut self, kind: &'static str) -> &mut [u64; 3] {
        let place = self.counts.iter().position(|(known, _)| *known == kind).unwrap_or_else(|| {
            self.counts.push((kind, [0; 3]));
            self.counts.len() - 1
        });
        &mut self.counts[place].1
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:<20} {:>9} {:>9} {:>9}", "", "new", "changed", "present")?;
        for (kind, [new, changed, present]) in &self.counts {
            write!(f, "\n{kind:<20} {new:>9} {changed:>9} {present:>9}")?;
        }
        for Note { heading, kind, text, count, names } in &self.notes {
            let more = if *count > names.len() as u64 { ", …" } else { "" };
            write!(f, "\n{heading}: {count} {kind}: {text} ({}{more})", names.join(", "))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_reasons_share_a_line() {
        let mut report = Report::default();
        report.begin("rules");
        report.count("keys", Outcome::New, 2);
        report.count("keys", Outcome::Present, 1);
        for number in 0..7 {
            report.leave_out("keys", format!("k{number}"), "no key");
        }
        report.leave_out("rules", "r", "it is invalid");
        report.name_other("rules", "s".to_owned());
        report.expire("traces", "t".to_owned(), "traces_ttl", ConfigDuration::days(90));
        assert_eq!(
            report.to_string(),
            "                           new   changed   present\n\
             rules                        0         0         0\n\
             keys                         2         0         1\n\
             left out: 7 keys: no key (k0, k1, k2, k3, k4, …)\n\
             left out: 1 rules: it is invalid (r)\n\
             only here: 1 rules: delete them if you have deleted them there (s)\n\
             will be deleted: 1 traces: older than garbage_collector.traces_ttl = 90d: before the start, set a longer \
             time to keep them (t)"
        );
    }
}
