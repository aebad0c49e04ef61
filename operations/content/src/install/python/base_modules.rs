//! Python packages that packs import without requiring them, and the modules that they provide.

use model::Object;
use model::pack::python_settings::package_name;
use serde_json::Value;

/// Modules in every virtualenv. Python itself has no `distutils` since version 3.12.
const SEED: [&str; 3] = ["distutils", "pkg_resources", "setuptools"];

/// Packages of StackStorm 3.9 that packs import and that Python itself doesn't have. Each has the versions that are tested
/// together, and the modules that it provides, including those of its own requirements. A test checks that the list can be read.
fn packages() -> Object {
    serde_json::from_str(include_str!("base_packages.json")).unwrap_or_default()
}

/// Returns the requirements of a node whose configuration doesn't set any.
pub fn default_requirements() -> Vec<String> {
    packages().into_iter().map(|(name, _)| name).collect()
}

/// Returns the default of the releases up to 0.4.0. Their nodes keep it, because packs may rely on the versions they got.
pub(super) fn unversioned_requirements() -> Vec<String> {
    let names = packages().into_iter().filter_map(|(requirement, _)| package_name(&requirement));
    names.filter(|name| name != "invoke" && name != "pyopenssl").collect()
}

/// Returns the names of the modules that these requirements provide, as far as they are known before the installation.
pub fn modules(requirements: &[String]) -> Vec<String> {
    let packages = packages();
    let mut modules = SEED.map(str::to_owned).to_vec();
    for name in requirements.iter().filter_map(|requirement| package_name(requirement)) {
        let known = packages.iter().find(|(requirement, _)| package_name(requirement).as_ref() == Some(&name));
        match known.and_then(|(_, provided)| provided.as_array()) {
            Some(provided) => modules.extend(provided.iter().filter_map(Value::as_str).map(str::to_owned)),
            None => modules.push(name.replace('-', "_")),
        }
    }
    modules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requirements_bring_their_modules() {
        let modules = modules(&["PyYAML>=5,<7", "python_dateutil", "my.own-thing[extra]==1 ; x"].map(str::to_owned));
        assert_eq!(modules[SEED.len()..], ["yaml", "dateutil", "my_own_thing"]);
        assert!(default_requirements().iter().any(|requirement| requirement.starts_with("packaging>=")));
    }
}
