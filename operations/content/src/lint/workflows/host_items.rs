//! The loops of steps whose items are hosts.

use expr::workflow::steps::{is_template, single_expression};
use model::host::selector::{HostItem, Selector, has_selector};
use serde_json::Value;
use workflow::steps::Steps;

use super::text_tests::Tokens;

/// The signs and filters that choose and order the elements of lists without changing them.
const KEEPING: [&str; 12] = ["+", "-", ":", "[", "]", "(", ")", "|", "list", "reverse", "sort", "unique"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostItems {
    /// Each has the form `host:NAME`.
    Registered,
    /// The caller chooses them, so they may be plain addresses.
    Chosen,
    /// The file itself names plain addresses beside its selectors.
    Mixed,
}

impl HostItems {
    /// Returns `None` unless the items of this `for_each` are known to be hosts.
    pub fn of(list: &Value, steps: &Steps) -> Option<Self> {
        Self::read(list, steps, &|word| {
            let path = word.strip_prefix("steps.")?;
            let name = path.strip_suffix(".succeeded").or_else(|| path.strip_suffix(".failed"))?;
            Self::read(steps.all().find(|step| step.name == name)?.for_each.as_ref()?, steps, &|_| None)
        })
    }

    /// `of_earlier_loop` knows lists such as `steps.patch.failed`.
    fn read(list: &Value, steps: &Steps, of_earlier_loop: &dyn Fn(&str) -> Option<Self>) -> Option<Self> {
        match list {
            Value::String(text) if is_template(text) => {
                single_expression(text)?;
                let is_list = |word: &&str| !KEEPING.contains(word) && word.parse::<usize>().is_err();
                let kind = |word: &str| {
                    let is_parameter = steps.host_parameters.iter().any(|name| name == word);
                    if is_parameter { Some(Self::Chosen) } else { of_earlier_loop(word) }
                };
                let kinds = Tokens::of(text).words().filter(is_list).map(kind).collect::<Option<Vec<_>>>()?;
                kinds.into_iter().reduce(|first, other| if first == other { first } else { Self::Chosen })
            }
            Value::String(text) if has_selector(text) => {
                let has_address = HostItem::split(text).any(|item| matches!(item, HostItem::Plain(_)));
                Some(if has_address { Self::Mixed } else { Self::Registered })
            }
            Value::Array(items) => {
                let registered = items.iter().filter_map(Value::as_str).filter_map(Selector::host_in).count();
                (registered > 0).then_some(if registered == items.len() { Self::Registered } else { Self::Mixed })
            }
            _ => None,
        }
    }
}
