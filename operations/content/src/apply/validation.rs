//! Checks of a manifest that need neither its packs nor the store.

use api::apply::{ApplyInput, Manifest, ManifestRole};
use api::rbac::{Definitions, RoleFile};
use auth::rbac::definitions::DefinitionError;
use model::pack::overrides::GLOBAL;
use model::pack::python_settings::PythonSettingsError;

use crate::install::source::Source;
use crate::pack_dir::is_pack_ref;
use crate::registration::overrides::{KINDS, of_kind};

/// Keeps the changes of a run, and the removal of as many resources, within one batch.
const MAX_RESOURCES: usize = 2_000;
const MAX_PACKS: usize = 200;
const MAX_NAME_BYTES: usize = 255;

/// A mistake in a manifest. The message begins with the key under which it is.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    #[error("Refusing to prune: the manifest is empty, so everything it created would be removed.")]
    PrunesEverything,
    #[error(
        "A manifest can list {MAX_PACKS} packs, and {MAX_RESOURCES} resources in all. Split it into manifests with \
         different names."
    )]
    TooLarge,
    #[error("{key}: a name must have 1 to {MAX_NAME_BYTES} bytes, and no control characters")]
    InvalidName { key: &'static str },
    #[error("packs[{index}]: `source` and `version` must not be empty")]
    EmptySource { index: usize },
    #[error("packs[{index}]: both `source` and `version` name a version")]
    TwoVersions { index: usize },
    #[error("packs[{index}]: {error}")]
    InvalidPythonSettings { index: usize, error: PythonSettingsError },
    #[error("{key}: {pack:?} is not a valid pack ref")]
    InvalidPackRef { key: &'static str, pack: String },
    #[error("overrides.{GLOBAL}: only `defaults` can apply to all packs")]
    GlobalExceptions,
    #[error("roles: {0}")]
    InvalidRoles(DefinitionError),
}

/// Returns the first mistake.
pub fn check(input: &ApplyInput) -> Result<(), ManifestError> {
    let manifest = &input.manifest;
    let count = manifest.resource_count();
    if count == 0 && input.prune {
        return Err(ManifestError::PrunesEverything);
    }
    if count > MAX_RESOURCES || manifest.packs.len() > MAX_PACKS {
        return Err(ManifestError::TooLarge);
    }
    check_name("name", manifest.name())?;
    manifest.keys.keys().try_for_each(|name| check_name("keys", name))?;
    manifest.roles.iter().try_for_each(|role| check_name("roles", &role.name))?;
    manifest.assignments.keys().try_for_each(|name| check_name("assignments", name))?;
    manifest.mappings.keys().try_for_each(|name| check_name("mappings", name))?;
    check_packs(manifest)?;
    let file = |ManifestRole { name, description, permission_grants }| RoleFile {
        name,
        description,
        enabled: true,
        permission_grants,
    };
    let roles = Definitions { roles: manifest.roles.iter().cloned().map(file).collect(), ..Definitions::default() };
    auth::rbac::definitions::check(&roles).map_err(ManifestError::InvalidRoles)
}

fn check_name(key: &'static str, name: &str) -> Result<(), ManifestError> {
    if name.trim().is_empty() || name.len() > MAX_NAME_BYTES || name.contains(char::is_control) {
        return Err(ManifestError::InvalidName { key });
    }
    Ok(())
}

fn check_packs(manifest: &Manifest) -> Result<(), ManifestError> {
    for (index, pack) in manifest.packs.iter().enumerate() {
        if pack.source.trim().is_empty() || pack.version.as_ref().is_some_and(|version| version.trim().is_empty()) {
            return Err(ManifestError::EmptySource { index });
        }
        if pack.version.is_some() && Source::parse(&pack.source).version.is_some() {
            return Err(ManifestError::TwoVersions { index });
        }
        pack.python_settings().check().map_err(|error| ManifestError::InvalidPythonSettings { index, error })?;
    }
    let configs = manifest.configs.keys().map(|pack| ("configs", pack));
    let mut packs = configs.chain(manifest.overrides.keys().map(|pack| ("overrides", pack)));
    if let Some((key, pack)) = packs.find(|(_, pack)| !is_pack_ref(pack)) {
        return Err(ManifestError::InvalidPackRef { key, pack: pack.clone() });
    }
    let mut global = KINDS.into_iter().filter_map(|kind| of_kind(manifest.overrides.get(GLOBAL)?, kind));
    if global.any(|kind| !kind.exceptions.is_empty()) {
        return Err(ManifestError::GlobalExceptions);
    }
    Ok(())
}
