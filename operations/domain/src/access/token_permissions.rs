//! Limits of the tokens that actions and sensors get. By default such a token permits whatever its user may do. A pack
//! and a rule may ask for less, with a list of `permissions` in their metadata.

use model::{ExecutionContext, Object, texts};
use store::StoreError;

use crate::Services;

/// Name of the list in `pack.yaml`, in rules, and in the contexts of rules.
pub const PERMISSIONS: &str = "permissions";

/// Returns the permissions that an object lists; `None` if it has no list. Whatever isn't a name permits nothing.
pub fn listed(object: &Object) -> Option<Vec<String>> {
    object.get(PERMISSIONS).map(|names| texts(Some(names)))
}

/// Returns the permissions for an action of a pack; `None` if they aren't limited. The context of its execution has the
/// list of the rule, or of the token with which it was requested.
pub async fn of_execution(
    services: &Services,
    pack: &str,
    context: &ExecutionContext,
) -> Result<Option<Vec<String>>, StoreError> {
    let pack = services.catalog.pack(pack).await?;
    let of_context = context.permissions.is_present().then(|| context.permissions.texts());
    Ok(common(pack.and_then(|pack| listed(&pack.rest)), of_context))
}

/// Returns the permissions that both lists have. A missing list has all.
fn common(a: Option<Vec<String>>, b: Option<Vec<String>>) -> Option<Vec<String>> {
    match (a, b) {
        (Some(a), Some(b)) => Some(a.into_iter().filter(|name| b.contains(name)).collect()),
        (a, b) => a.or(b),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn limits_add_up() {
        let list = |value: Value| listed(value.as_object().unwrap());
        let names = |names: &[&str]| Some(names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
        let ab = || list(json!({"permissions": ["a", "b"]}));
        assert_eq!(list(json!({})), None);
        assert_eq!(list(json!({"permissions": "all"})), names(&[]));
        assert_eq!(common(None, ab()), ab());
        assert_eq!(common(ab(), None), ab());
        assert_eq!(common(ab(), list(json!({"permissions": ["b", "c"]}))), names(&["b"]));
    }
}
