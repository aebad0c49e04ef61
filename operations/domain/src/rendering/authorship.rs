//! Authors of the actions, files and policies that users save through the API while RBAC is enabled.
//!
//! A record belongs to a content in a place. So it outlasts registrations, applies again when a former revision returns,
//! and doesn't apply to another content that an administrator installs. The author of a team's actions is the team.

use std::path::Path;

use expr::params::has_template;
use model::{Action, Authorship, Id, Object, OwnedPrincipal, Policy, Principal};
use serde_json::{Value, json};
use store::{Batch, StoreExt};

use crate::access::acting::principal_of_pack;
use crate::access::rights::{is_limited, limited};
use crate::secrets::external_secrets::has_reference;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

/// A content in its place: a file of a pack, a policy, or the fields of an action that decide what it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SavedContent(Id);

/// The fields of an action that may contain templates.
#[derive(Debug, Clone, Copy)]
pub struct Templates<'a> {
    pub parameters: &'a Object,
    pub notify: &'a Object,
    pub pool: Option<&'a str>,
}

impl SavedContent {
    fn new(fields: &Value) -> Self {
        Self(Id::of_content(fields.to_string().as_bytes()))
    }

    /// Identifies a file by its real path, relative to the pack.
    pub fn from_file(pack: &str, path: &Path, content: &[u8]) -> Self {
        Self::new(&json!(["file", pack, path.to_string_lossy(), Id::of_content(content)]))
    }

    /// Identifies a rule's file, whatever it contains. Its author doesn't limit the rule, and is only reported.
    pub fn from_rule_file(pack: &str, path: &str) -> Self {
        Self::new(&json!(["rule file", pack, path]))
    }

    pub fn from_metadata(
        pack: &str,
        name: &str,
        runner_type: &str,
        entry_point: &str,
        templates: Templates<'_>,
    ) -> Self {
        // Registration changes the other fields of a notification.
        let texts = |section: &Value| json!([section.get("message"), section.get("data")]);
        let notify = templates.notify.iter().map(|(name, section)| (name.clone(), texts(section)));
        let notify: Object = notify.filter(|(_, texts)| *texts != json!([null, null])).collect();
        let mut fields = json!(["action", pack, name, runner_type, entry_point, templates.parameters, notify]);
        if let Value::Array(fields) = &mut fields {
            fields.extend(templates.pool.map(Value::from));
        }
        fields.sort_all_objects();
        Self::new(&fields)
    }

    pub fn from_action(action: &Action) -> Self {
        let templates =
            Templates { parameters: &action.parameters, notify: &action.notify, pool: action.pool.as_deref() };
        Self::from_metadata(&action.pack, &action.name, &action.runner_type, &action.entry_point, templates)
    }

    /// Identifies a policy by what it enforces.
    pub fn from_policy(policy: &Policy) -> Self {
        let Policy { id, resource_ref, policy_type, parameters, metadata_file, .. } = policy;
        let mut fields = json!(["policy", id, resource_ref, policy_type, parameters, metadata_file]);
        fields.sort_all_objects();
        Self::new(&fields)
    }

    pub async fn author(self, services: &Services) -> Result<Option<OwnedPrincipal>> {
        Ok(services.store.read::<Authorship>(self.0).await?.map(|record| record.doc.author))
    }

    /// Records a user as the author, before the content is saved. What an administrator saves has no author, like the
    /// content of an installed pack.
    pub async fn record_author(self, services: &Services, user: &str) -> Result<()> {
        if !services.rbac.is_on() {
            return Ok(());
        }
        if !is_limited(services, Principal::parse(user)).await? {
            return Ok(services.store.remove::<Authorship>(self.0).await.map(drop)?);
        }
        self.set_author(services, user).await
    }

    /// Like [`record_author`](Self::record_author), but also for administrators and without RBAC.
    pub async fn set_author(self, services: &Services, user: &str) -> Result<()> {
        let (record, mut conflicts) =
            (Authorship { id: self.0, author: OwnedPrincipal::parse(user) }, ConflictRetries::default());
        loop {
            let mut batch = Batch::new();
            batch.put(services.store.read::<Authorship>(self.0).await?.as_ref(), &record);
            if conflicts.commit(&*services.store, batch, is_overtaken).await? {
                return Ok(());
            }
        }
    }
}

/// Returns the authors of a workflow's action and of the file with its definition.
pub async fn authors(services: &Services, action: &Action, file: SavedContent) -> Result<Vec<OwnedPrincipal>> {
    if let Some(team) = principal_of_pack(services, &action.pack).await? {
        return Ok(vec![team]);
    }
    let (of_action, of_file) =
        futures::try_join!(SavedContent::from_action(action).author(services), file.author(services))?;
    let mut authors: Vec<OwnedPrincipal> = of_action.into_iter().chain(of_file).collect();
    authors.dedup();
    Ok(authors)
}

/// Returns the author of an action's defaults, if they have templates or secret references and roles limit that user.
pub(crate) async fn limited_authors_of_defaults(services: &Services, action: &Action) -> Result<Vec<OwnedPrincipal>> {
    let mut defaults = action.parameters.values().filter_map(|schema| schema.get("default"));
    if !services.rbac.is_on() || !defaults.any(|default| has_template(default) || has_reference(default)) {
        return Ok(Vec::new());
    }
    if principal_of_pack(services, &action.pack).await?.is_some() {
        // They are rendered as the team.
        return Ok(Vec::new());
    }
    limited(services, SavedContent::from_action(action).author(services).await?.as_slice()).await
}

/// Returns the author of an action, if it has one.
pub(crate) async fn author_of_action(services: &Services, action: &Action) -> Result<Vec<OwnedPrincipal>> {
    if !services.rbac.is_on() {
        return Ok(Vec::new());
    }
    if let Some(team) = principal_of_pack(services, &action.pack).await? {
        return Ok(vec![team]);
    }
    Ok(Vec::from_iter(SavedContent::from_action(action).author(services).await?))
}
