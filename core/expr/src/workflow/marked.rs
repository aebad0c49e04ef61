//! Values that know which of their parts are untrusted.

use std::ops::Range;

use model::Json;
use serde_json::Value;

use super::TemplateFragment;
use crate::error::RawEvalError;

/// Maximum number of untrusted parts in a string. The last one extends over all further ones.
const MAX_PARTS: usize = 256;

/// The value of a text or an expression.
pub(super) struct Marked {
    pub value: Json,
    /// Set if an array is a list for Orquesta.
    pub is_list: bool,
    /// The untrusted parts of a string, in order. Another value is untrusted as a whole if there is any.
    untrusted: Vec<Range<usize>>,
}

impl Marked {
    pub fn new(value: Json, is_list: bool, is_untrusted: bool) -> Self {
        let untrusted =
            Vec::from_iter(is_untrusted.then(|| 0..value.as_parsed().and_then(Value::as_str).map_or(0, str::len)));
        Self { value, is_list, untrusted }
    }

    pub fn into_text(self) -> Result<MarkedText, RawEvalError> {
        Ok(match self.value.charged_value()? {
            Value::String(text) => MarkedText { text, untrusted: self.untrusted },
            other => MarkedText::new(pycompat::to_str(&other), !self.untrusted.is_empty()),
        })
    }

    /// Returns the templates in the trusted parts.
    pub fn fragments(&self) -> Vec<TemplateFragment> {
        match self.value.as_parsed() {
            Some(value) => fragments(value, &self.untrusted),
            None if self.untrusted.is_empty() => fragments_of_parts(&self.value),
            None => Vec::new(),
        }
    }
}

/// Like [`fragments`], for a trusted value. Parses only the parts that have a template.
fn fragments_of_parts(json: &Json) -> Vec<TemplateFragment> {
    let below = |key: &dyn ToString, member: &Json| with_parent(key, fragments_of_parts(member));
    match json {
        Json::List(items) => items.iter().enumerate().flat_map(|(index, item)| below(&index, item)).collect(),
        Json::Object(fields) => fields.iter().flat_map(|(name, field)| below(name, field)).collect(),
        Json::Text(text) if !crate::is_template(text.as_str()) => Vec::new(),
        part => fragments(&part.value(), &[]),
    }
}

fn with_parent(key: &dyn ToString, mut found: Vec<TemplateFragment>) -> Vec<TemplateFragment> {
    found.iter_mut().for_each(|fragment| fragment.path.insert(0, key.to_string()));
    found
}

fn fragments(value: &Value, untrusted: &[Range<usize>]) -> Vec<TemplateFragment> {
    let below = |key: &dyn ToString, member: &Value| with_parent(key, fragments(member, &[]));
    match value {
        Value::String(text) => {
            let starts = std::iter::once(0).chain(untrusted.iter().map(|part| part.end));
            let ends = untrusted.iter().map(|part| part.start).chain([text.len()]);
            let fragment = |(start, end): (usize, usize)| {
                let part = text.get(start..end)?;
                let first = ["{{", "{%"].into_iter().filter_map(|tag| part.find(tag)).min()?;
                let text = part[first..].get(..=part[first..].rfind('}')?)?.to_owned();
                Some(TemplateFragment { path: Vec::new(), offset: start + first, text })
            };
            starts.zip(ends).filter_map(fragment).collect()
        }
        _ if !untrusted.is_empty() => Vec::new(),
        Value::Array(items) => items.iter().enumerate().flat_map(|(index, item)| below(&index, item)).collect(),
        Value::Object(fields) => fields.iter().flat_map(|(name, field)| below(name, field)).collect(),
        _ => Vec::new(),
    }
}

/// A string that is composed of trusted and untrusted parts.
#[derive(Default)]
pub(super) struct MarkedText {
    /// Whatever is appended directly is trusted.
    pub text: String,
    untrusted: Vec<Range<usize>>,
}

impl MarkedText {
    pub fn new(text: String, is_untrusted: bool) -> Self {
        Self { untrusted: Vec::from_iter(is_untrusted.then_some(0..text.len())), text }
    }

    pub fn push(&mut self, other: &Self) {
        let offset = self.text.len();
        for part in &other.untrusted {
            let is_full = self.untrusted.len() == MAX_PARTS;
            match self.untrusted.last_mut() {
                Some(last) if is_full => last.end = offset + part.end,
                _ => self.untrusted.push(offset + part.start..offset + part.end),
            }
        }
        self.text.push_str(&other.text);
    }
}

impl From<MarkedText> for Marked {
    fn from(MarkedText { text, untrusted }: MarkedText) -> Self {
        Self { value: text.into(), is_list: true, untrusted }
    }
}
