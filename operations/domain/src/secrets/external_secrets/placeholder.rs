//! Random texts that stand for secrets in workflows.
//!
//! Expressions can't inspect such a text ([`expr::placeholder`]), but they can encode it, alone or in a list or mapping.
//! So the text has two random numbers, and between them characters that quoting, escaping and changes of case alter. A
//! number without the rest shows that.

use std::fmt;
use std::sync::LazyLock;

use expr::placeholder::{DIGITS, PREFIX};
use model::{Object, Principal, has_text};
use regex::Regex;
use secret_source::SecretReference;
use serde::{Deserialize, Serialize};

use crate::access::rights::is_limited;
use crate::{Denial, DomainError, Result, Services};

/// It has no `"` or `\`, because nodes up to release 0.3.0 insert it into JSON without escaping it.
const SEPARATOR: &str = "'': ,Ä";

#[expect(clippy::expect_used, reason = "a constant pattern")]
static PATTERN: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(&format!("{PREFIX}[0-9]{{{DIGITS}}}{SEPARATOR}[0-9]{{{DIGITS}}}")).expect("a constant pattern")
});

/// A text that the runner of a task replaces with a secret. It is valid only in the executions that have this record: a
/// workflow, its tasks, and their re-runs. Callers can't guess it, and it is masked like the secret itself.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Placeholder {
    pub(crate) text: String,
    /// The workflow's pack, whose allowed paths apply.
    pub(crate) pack: String,
    pub(crate) reference: String,
}

impl Placeholder {
    pub(crate) fn new(pack: &str, reference: &SecretReference) -> Self {
        Self { text: random_text(), pack: pack.to_owned(), reference: reference.to_string() }
    }

    /// Returns the texts to mask.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        numbers(&self.text).chain([self.text.as_str()])
    }
}

impl fmt::Debug for Placeholder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Placeholder({})", self.reference)
    }
}

pub(crate) fn random_text() -> String {
    format!("{PREFIX}{:0DIGITS$}{SEPARATOR}{:0DIGITS$}", rand::random::<u64>(), rand::random::<u64>())
}

fn numbers(placeholder: &str) -> impl Iterator<Item = &str> {
    placeholder.trim_start_matches(PREFIX).split(SEPARATOR)
}

/// Returns the name of a parameter that contains a placeholder, whole or transformed.
pub(crate) fn find_use<'a>(parameters: &'a Object, placeholder: &str) -> Option<&'a String> {
    let has_number = |text: &str| numbers(placeholder).any(|number| text.contains(number));
    parameters.iter().find(|(_, value)| has_text(value, &has_number)).map(|(name, _)| name)
}

pub(crate) fn placeholders_in(text: &str) -> impl Iterator<Item = &str> {
    PATTERN.find_iter(text).map(|found| found.as_str())
}

pub(crate) fn contains_placeholder(text: &str) -> bool {
    PATTERN.is_match(text)
}

/// Fails with [`DomainError::Forbidden`] if a user whom roles limit changes the parameters of a task that keeps a secret of
/// its workflow. Another command or URL would hand the secret to that user.
pub async fn check_rerun(services: &Services, user: Option<&str>, original: &Object, changes: &Object) -> Result<()> {
    let is_changed = changes.iter().any(|(name, value)| original.get(name) != Some(value));
    let keeps_secret =
        original.iter().any(|(name, value)| has_text(changes.get(name).unwrap_or(value), &contains_placeholder));
    if is_changed
        && keeps_secret
        && is_limited(services, Principal::parse(user.unwrap_or(&services.settings.system_user))).await?
    {
        return Err(DomainError::Forbidden(Denial::ChangedTaskWithSecret));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use expr::{Context, EmptyKeySource, render_text};

    use super::*;

    #[test]
    fn transformed_placeholder_is_recognized() {
        let placeholder = random_text();
        let parameters = |text: &str| Object::from_iter([("p".to_owned(), text.into())]);
        let vars = parameters(&placeholder);
        let is_transformed = |expression: &str| {
            let context = Context { vars: &vars, keys: &EmptyKeySource };
            let text = render_text(&format!("{{{{ {expression} }}}}"), &context).unwrap();
            find_use(&parameters(&text.replace(&placeholder, "")), &placeholder).is_some()
        };
        for filter in ["shell_quote", "to_json_string", "json_escape"] {
            assert!(is_transformed(&format!("p | {filter}")), "{filter}");
        }
        for expression in ["{'a': p} | urlencode", "{'a': p} | to_yaml_string", "[p] | upper"] {
            assert!(is_transformed(expression), "{expression}");
        }
        for expression in ["'Bearer ' ~ p", "[p, p] | join(':')", "p | to_json_string | from_json_string"] {
            assert!(!is_transformed(expression), "{expression}");
        }
        assert!(contains_placeholder(&placeholder));
    }
}
