//! Parts of a value that masking has hidden. With these, the masked value gives back the clear one, so a large value
//! with a few secrets needn't be stored twice.

use model::schema::MASK;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Hidden parts of one value, each with its place as a JSON pointer.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct HiddenParts(Vec<(String, Part)>);

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Part {
    /// Replaces the masked value.
    Value(Value),
    /// Each replaces one mask of the masked text.
    Texts(Vec<String>),
}

impl HiddenParts {
    /// Returns what `masked` lacks of `clear`.
    pub fn between(masked: &Value, clear: &Value) -> Self {
        let mut parts = Self::default();
        parts.add(&mut String::new(), masked, clear);
        parts
    }

    fn add(&mut self, pointer: &mut String, masked: &Value, clear: &Value) {
        let mut add_member = |name: &str, masked: &Value, clear: &Value| {
            let length = pointer.len();
            pointer.push('/');
            pointer.push_str(&name.replace('~', "~0").replace('/', "~1"));
            self.add(pointer, masked, clear);
            pointer.truncate(length);
        };
        match (masked, clear) {
            _ if masked == clear => {}
            (Value::Array(masked), Value::Array(clear)) if masked.len() == clear.len() => {
                for (index, (masked, clear)) in masked.iter().zip(clear).enumerate() {
                    if masked != clear {
                        add_member(&index.to_string(), masked, clear);
                    }
                }
            }
            (Value::Object(masked), Value::Object(clear)) if masked.keys().eq(clear.keys()) => {
                masked.iter().zip(clear.values()).for_each(|((name, masked), clear)| add_member(name, masked, clear));
            }
            _ => {
                let texts = masked.as_str().zip(clear.as_str()).and_then(|(masked, clear)| hidden_texts(masked, clear));
                self.0.push((pointer.clone(), texts.map_or_else(|| Part::Value(clear.clone()), Part::Texts)));
            }
        }
    }

    /// Puts the parts back. Returns `None` if they belong to another value.
    pub fn restore(self, mut masked: Value) -> Option<Value> {
        for (pointer, part) in self.0 {
            let place = masked.pointer_mut(&pointer)?;
            *place = match part {
                Part::Value(clear) => clear,
                Part::Texts(hidden) => {
                    let shown: Vec<&str> = place.as_str()?.split(MASK).collect();
                    let (last, others) = shown.split_last().filter(|(_, others)| others.len() == hidden.len())?;
                    let pairs = others.iter().zip(&hidden).flat_map(|(shown, hidden)| [*shown, hidden.as_str()]);
                    pairs.chain([*last]).collect::<String>().into()
                }
            };
        }
        Some(masked)
    }
}

/// Returns one text for each mask, such that they turn `masked` into `clear`.
fn hidden_texts(masked: &str, clear: &str) -> Option<Vec<String>> {
    let shown: Vec<&str> = masked.split(MASK).collect();
    let [first, between @ .., last] = shown.as_slice() else { return None };
    let mut rest = clear.strip_prefix(first)?.strip_suffix(last)?;
    let mut hidden = Vec::with_capacity(between.len() + 1);
    for shown in between {
        let (text, after) = rest.split_once(shown)?;
        hidden.push(text.to_owned());
        rest = after;
    }
    hidden.push(rest.to_owned());
    Some(hidden)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::secrets::masking::{Masker, SecretTexts};

    fn value() -> impl Strategy<Value = Value> {
        let piece = prop::sample::select(vec!["hunter2", "hunter", "123456", MASK, "*", "/", "~1", "é", "0"]);
        let text = prop::collection::vec(piece, 0..5).prop_map(|pieces| pieces.concat());
        let leaf = prop_oneof![text.clone().prop_map(Value::from), Just(json!(123_456)), Just(Value::Null)];
        leaf.prop_recursive(3, 24, 4, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((text.clone(), inner), 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    proptest! {
        #[test]
        fn parts_restore_any_value(clear in value(), unrelated in value()) {
            let mut secrets = SecretTexts::default();
            ["hunter2", "123456"].into_iter().for_each(|text| secrets.add(text));
            for masked in [Masker::new(&secrets).mask(clear.clone()), unrelated] {
                let stored = serde_json::to_string(&HiddenParts::between(&masked, &clear)).unwrap();
                let restored = serde_json::from_str::<HiddenParts>(&stored).unwrap().restore(masked);
                prop_assert_eq!(restored.as_ref(), Some(&clear));
            }
        }
    }

    #[test]
    fn parts_of_another_value_are_refused() {
        for other in [json!({}), json!({"a": "no mask"}), json!({"a": 1})] {
            let parts = HiddenParts::between(&json!({"a": "is ********"}), &json!({"a": "is hunter2"}));
            assert_eq!(parts.restore(other), None);
        }
    }
}
