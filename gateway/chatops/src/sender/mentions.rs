//! Keeps the mentions that an author wrote while a service disables all others.

use std::collections::BTreeSet;

use model::Object;
use serde_json::Value;

use crate::service::ChatService;

/// The signs of mentions, each with the private-use character that hides it from the service.
const SIGNS: [(&str, &str); 3] = [("<", "\u{f8f5}"), (">", "\u{f8f6}"), ("@", "\u{f8f7}")];
/// Every way to write a mention has one of these.
const TRACES: [&str; 4] = ["@", "<!", "&#", "&commat;"];

#[derive(Clone, Copy)]
pub struct AllowedMentions<'a>(pub &'a BTreeSet<String>);

impl AllowedMentions<'_> {
    /// Returns `true` if some mentions are allowed, and a message has no others.
    pub fn cover(self, text: &str, extra: &Object) -> bool {
        let has_other = |text: &str| TRACES.iter().any(|trace| text.contains(trace));
        !self.0.is_empty()
            && !has_other(&self.hide(text))
            && !extra.values().cloned().any(|mut field| {
                change_texts(&mut field, &|text| self.hide(text));
                has_other(&field.to_string())
            })
    }

    pub fn disable_others(self, service: &dyn ChatService, text: &str) -> String {
        reveal(&service.disable_mentions(&self.hide(text)))
    }

    pub fn disable_others_in(self, service: &dyn ChatService, extra: &mut Object) {
        extra.values_mut().for_each(|field| change_texts(field, &|text| self.hide(text)));
        service.disable_mentions_in(extra);
        extra.values_mut().for_each(|field| change_texts(field, &reveal));
    }

    fn hide(self, text: &str) -> String {
        let text = SIGNS.iter().fold(text.to_owned(), |text, (_, hidden)| text.replace(hidden, "\u{fffd}"));
        let (mut result, mut end) = (String::new(), 0);
        for (at, mention) in model::chat::mentions::find(&text).into_iter().filter(|(_, found)| self.0.contains(*found))
        {
            result.push_str(&text[end..at]);
            result.push_str(&SIGNS.iter().fold(mention.to_owned(), |text, (sign, hidden)| text.replace(sign, hidden)));
            end = at + mention.len();
        }
        result + &text[end..]
    }
}

fn reveal(text: &str) -> String {
    SIGNS.iter().fold(text.to_owned(), |text, (sign, hidden)| text.replace(hidden, sign))
}

fn change_texts(value: &mut Value, change: &dyn Fn(&str) -> String) {
    match value {
        Value::String(text) => *text = change(text),
        Value::Array(items) => items.iter_mut().for_each(|item| change_texts(item, change)),
        Value::Object(fields) => fields.values_mut().for_each(|field| change_texts(field, change)),
        _ => {}
    }
}
