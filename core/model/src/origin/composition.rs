//! The marks of a string that is put together from several values.

use std::ops::Range;

use serde_json::Value;

use super::marks::{Extent, Mark};
use super::{Chooser, Form, Marks};

/// A string, with the ranges that users have chosen.
#[derive(Debug, Default)]
pub struct Composition {
    text: String,
    spans: Vec<(Chooser, Form, Range<usize>)>,
}

impl Composition {
    /// Puts a separator between the items of a list.
    pub fn joined(items: &[Value], marks: &Marks, separator: &str, of_separator: &Marks) -> Self {
        let mut joined = Self::default();
        for (index, item) in items.iter().enumerate() {
            if index > 0 {
                joined.push_text(separator, of_separator);
            }
            joined.push(item, &marks.member(&index.to_string()));
        }
        joined
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// Appends a value, as a template prints it.
    pub fn push(&mut self, value: &Value, marks: &Marks) {
        match value {
            Value::String(text) => self.push_text(text, marks),
            other => self.push_text(&pycompat::to_str(other), &marks.clone().changed(Some(other))),
        }
    }

    pub fn push_text(&mut self, text: &str, marks: &Marks) {
        self.push_part(text, 0..text.len(), marks);
    }

    /// Appends a range of a string.
    pub fn push_part(&mut self, text: &str, part: Range<usize>, marks: &Marks) {
        let offset = self.text.len();
        for span in marks.spans(text) {
            let start = span.range.start.max(part.start);
            let end = span.range.end.min(part.end);
            if start < end {
                self.spans.push((span.by.clone(), span.form, offset + start - part.start..offset + end - part.start));
            }
        }
        self.text.push_str(text.get(part).unwrap_or_default());
    }

    /// Returns the marks of `rendered`, or `None` if it differs from the composed string. Trailing line breaks are
    /// ignored, because templates differ in whether they keep them.
    pub fn into_marks(self, rendered: &str) -> Option<Marks> {
        if self.text.trim_end_matches('\n') != rendered.trim_end_matches('\n') {
            return None;
        }
        let length = rendered.len();
        let mark = |(by, form, range): (Chooser, Form, Range<usize>)| {
            let extent = match (range.start, range.end.min(length)) {
                (0, end) if end == length => Extent::Value,
                (start, end) => Extent::Text { start: start.min(end), end, length },
            };
            Mark { by, form, path: Vec::new(), extent }
        };
        Some(Marks(self.spans.into_iter().map(mark).collect()))
    }
}
