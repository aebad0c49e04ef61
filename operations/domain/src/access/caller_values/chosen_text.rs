//! A string with the ranges that callers have chosen.

use std::ops::Range;

use model::origin::{Form, Marks, Signs};

pub(super) struct ChosenText<'a> {
    pub text: &'a str,
    pub parts: Vec<ChosenPart>,
}

pub(super) struct ChosenPart {
    pub range: Range<usize>,
    /// The signs in the range that count as the caller's.
    pub signs: Signs,
    form: Form,
}

impl ChosenPart {
    pub const fn is_permitted(&self) -> bool {
        matches!(self.form, Form::Permitted(_))
    }
}

impl<'a> ChosenText<'a> {
    pub fn new(text: &'a str, marks: &Marks) -> Self {
        let parts = marks.spans(text).into_iter().map(|span| ChosenPart {
            range: span.range,
            signs: span.form.signs(),
            form: span.form,
        });
        Self { text, parts: parts.collect() }
    }

    /// Drops each part that makes up the whole text, if `is_left_out` accepts its form. Surrounding whitespace is
    /// ignored.
    pub fn leave_out_whole(&mut self, is_left_out: impl Fn(Form) -> bool) {
        let is_whole = |range: &Range<usize>| self.text[range.clone()].trim() == self.text.trim();
        self.parts.retain(|part| !(is_left_out(part.form) && is_whole(&part.range)));
    }

    /// Returns `true` if a range has text that no pattern limits.
    pub fn overlaps(&self, range: Range<usize>) -> bool {
        self.parts
            .iter()
            .filter(|part| !part.is_permitted())
            .any(|part| part.range.start < range.end && range.start < part.range.end)
    }

    /// Returns `true` if the sign at this position is a caller's.
    pub fn holds(&self, at: usize) -> bool {
        let sign = self.text.get(at..).and_then(|rest| rest.chars().next());
        sign.is_some_and(|sign| self.parts.iter().any(|part| part.range.contains(&at) && part.signs.contains(sign)))
    }

    /// Returns `true` if a caller has put one of these signs into a range.
    pub fn holds_any(&self, range: Range<usize>, signs: &str) -> bool {
        self.text[range.clone()].match_indices(|sign| signs.contains(sign)).any(|(at, _)| self.holds(range.start + at))
    }

    /// Returns `true` if a caller has contributed to an occurrence of these signs.
    pub fn holds_part(&self, signs: &str) -> bool {
        self.text.match_indices(signs).any(|(at, _)| self.holds_any(at..at + signs.len(), signs))
    }
}
