//! Limits of the tokens that actions and sensors get. By default such a token permits whatever its user may do. A pack
//! and a rule may ask for less, with a list of `permissions` in their metadata.

use model::origin::{Chooser, MarksByName};
use model::runner::Program;
use model::{Action, Execution, ExecutionContext, Object, Principal, texts};
use serde::{Deserialize, Serialize};
use store::StoreError;

use crate::Services;

/// Name of the list in `pack.yaml`, in rules, and in the contexts of rules.
pub const PERMISSIONS: &str = "permissions";
/// Entry of a pack's list for the keys that its Python actions and sensors store for themselves.
pub const OWN_KEYS: &str = "own_keys";
/// Field of `pack.yaml` that applies the list to the commands of the pack's workflows and rules too.
pub const COVERS_COMMANDS: &str = "permissions_cover_commands";

/// The permission with which a token's own templates read the datastore.
const VIEW_KEYS: &str = "key_value_pair_view";

/// Returns `false` if the context has the permissions of a token that may not read keys.
pub(crate) fn can_view_keys(context: &ExecutionContext) -> bool {
    !context.permissions.is_present() || context.permissions.texts().iter().any(|name| name == VIEW_KEYS)
}

/// Returns the permissions that an object lists; `None` if it has no list. Whatever isn't a name permits nothing.
pub fn listed(object: &Object) -> Option<Vec<String>> {
    object.get(PERMISSIONS).map(|names| texts(Some(names)))
}

/// The part of its user's rights that a token has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenLimits {
    /// The only permissions that it may use; `None` for all.
    #[serde(rename = "p", default, skip_serializing_if = "Option::is_none")]
    pub permissions: Option<Vec<String>>,
    /// The pack whose [own keys](is_own_key) it may use, whatever its user may do.
    #[serde(rename = "k", default, skip_serializing_if = "Option::is_none")]
    pub keys_of: Option<String>,
}

impl TokenLimits {
    /// Returns the limits for a pack with this list.
    pub fn of_pack(pack: &str, permissions: Option<Vec<String>>) -> Self {
        Self { keys_of: has_own_keys(permissions.as_deref()).then(|| pack.to_owned()), permissions }
    }

    /// Returns the limits for an execution. Its context has the list of the rule, or of the token that requested it.
    pub async fn of_execution(services: &Services, action: &Action, execution: &Execution) -> Result<Self, StoreError> {
        let pack = match pack_of_command(action, execution) {
            Some(name) => {
                services.catalog.pack(name).await?.filter(|pack| pack.rest.get(COVERS_COMMANDS) == Some(&true.into()))
            }
            None => services.catalog.pack(&action.pack).await?,
        };
        let of_pack = pack.map(|pack| Self::of_pack(&pack.reference, listed(&pack.rest))).unwrap_or_default();
        let of_context = &execution.context.permissions;
        let permissions = common(of_pack.permissions, of_context.is_present().then(|| of_context.texts()));
        Ok(Self { keys_of: of_pack.keys_of.filter(|_| has_own_keys(permissions.as_deref())), permissions })
    }

    /// Returns the limits of a token for `principal` that is sent to hosts; `None` if they get no token. They get none that
    /// permits nothing there, and nobody else's if a restricted caller may have chosen them.
    pub fn for_hosts(self, action: &Action, marks: &MarksByName, principal: Principal<'_>) -> Option<Self> {
        let of_receiver = marks.iter().filter(|(name, _)| action.control(name).selects_receiver());
        let is_lent = of_receiver
            .flat_map(|(_, marks)| marks.choosers())
            .any(|(by, _)| matches!(by, Chooser::Restricted(caller) if caller.as_principal() != principal));
        let is_useless = self.permissions.as_ref().is_some_and(|names| names.iter().all(|name| name == OWN_KEYS));
        (!is_lent && !is_useless).then_some(Self { keys_of: None, ..self })
    }
}

/// Returns `true` for `PACK.CLASS:NAME`, the name under which the SDK stores a local key.
pub fn is_own_key(pack: &str, key: &str) -> bool {
    let class = key.strip_prefix(pack).and_then(|rest| rest.strip_prefix('.')?.split_once(':'));
    class.is_some_and(|(class, _)| class.chars().all(|c| c.is_alphanumeric() || c == '_'))
}

fn has_own_keys(permissions: Option<&[String]>) -> bool {
    permissions.is_some_and(|names| names.iter().any(|name| name == OWN_KEYS))
}

/// Returns the pack whose workflow or rule runs a command, a script or a playbook through a bundled action.
fn pack_of_command<'a>(action: &Action, execution: &'a Execution) -> Option<&'a str> {
    if !action.is_bundled() || !matches!(action.capabilities().program, Program::Given | Program::Script) {
        return None;
    }
    // Beyond the root, a client has written the contexts.
    let mut workflows =
        execution.context.levels().skip(1).take(execution.depth).filter_map(|level| level.pack.as_deref());
    workflows.find(|pack| *pack != action.pack).or_else(|| execution.cause.as_ref()?.rule_ref.split('.').next())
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
