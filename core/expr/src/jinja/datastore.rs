//! `st2kv` in templates.

use std::fmt;
use std::sync::Arc;

use minijinja::value::{Object, ObjectRepr};
use minijinja::{Error, State, Value as Jinja};
use model::Scope;

use super::lookups::Lookups;
use super::paths::{KeyPaths, includes};
use super::values;
use crate::error::failed;
use crate::keys::KeyRequest;

/// `st2kv`, a scope of it, or the first parts of a dotted key name.
#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) lookups: Arc<Lookups>,
    pub(super) paths: Arc<KeyPaths>,
    /// Set if a missing key without a default is an error.
    pub(super) requires_keys: bool,
    /// Set if `st2kv.user` exists.
    pub(super) has_user: bool,
    /// The scope, then the parts of the key's name.
    pub(super) parts: Vec<String>,
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Leaves out the values, which may be secret.
        f.write_str("st2kv")
    }
}

impl Node {
    fn child(&self, key: &str) -> Option<Jinja> {
        let mut child = self.clone();
        child.parts.push(key.to_owned());
        if self.parts.is_empty() {
            let is_scope = key == "system" || key == "user" && self.has_user;
            return is_scope.then(|| Jinja::from_object(child));
        }
        if includes(&self.paths.continued, &child.parts) {
            return Some(Jinja::from_object(child));
        }
        Some(self.value(&child.request()?, &child.parts))
    }

    /// Returns the key that the parts name so far, or `None` for `st2kv` and its scopes.
    fn request(&self) -> Option<KeyRequest> {
        let (scope, name) = self.parts.split_first().filter(|(_, name)| !name.is_empty())?;
        let scope = if scope == "user" { Scope::User } else { Scope::System };
        Some(KeyRequest { scope, name: name.join(".") })
    }

    /// Returns the value of a key that the template names by `path`.
    fn value(&self, request: &KeyRequest, path: &[String]) -> Jinja {
        match self.lookups.stored_text(request) {
            None if self.requires_keys && includes(&self.paths.may_be_undefined, path) => Jinja::UNDEFINED,
            stored => stored.unwrap_or_else(|| self.missing_text(request, path)).into(),
        }
    }

    fn text(&self) -> Option<String> {
        let request = self.request()?;
        Some(self.lookups.stored_text(&request).unwrap_or_else(|| self.missing_text(&request, &self.parts)))
    }

    fn missing_text(&self, request: &KeyRequest, path: &[String]) -> String {
        if self.requires_keys && !includes(&self.paths.may_be_empty, path) {
            self.lookups.fail_for_missing(request);
        }
        String::new()
    }
}

impl Object for Node {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn get_value(self: &Arc<Self>, key: &Jinja) -> Option<Jinja> {
        self.child(&values::text(key))
    }

    /// Evaluates `st2kv('system.key')`, or `st2kv('key')`.
    fn call(self: &Arc<Self>, _: &mut State<'_, '_>, args: &[Jinja]) -> Result<Jinja, Error> {
        let key = args.first().and_then(Jinja::as_str).filter(|_| self.parts.is_empty());
        let key = key.ok_or_else(|| failed("st2kv requires a key name"))?;
        let (scope, name) = match key.split_once('.') {
            Some(("system", name)) => (Scope::System, name),
            Some(("user", name)) if self.has_user => (Scope::User, name),
            _ => (Scope::System, key),
        };
        Ok(self.value(&KeyRequest { scope, name: name.to_owned() }, &[key.to_owned()]))
    }

    fn is_true(self: &Arc<Self>) -> bool {
        self.text().is_none_or(|text| !text.is_empty())
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text().unwrap_or_default())
    }
}
