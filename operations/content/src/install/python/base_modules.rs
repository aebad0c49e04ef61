//! Python packages that packs import without requiring them, and the modules that they provide.

use model::Object;
use model::pack::python_settings::package_name;
use serde_json::Value;

/// Modules in every virtualenv. Python itself has no `distutils` since version 3.12.
const SEED: [&str; 3] = ["distutils", "pkg_resources", "setuptools"];

/// Packages of StackStorm 3.9 that packs import and that Python itself doesn't have. Each comes with the modules that
/// it provides, including those of its own requirements. A test checks that the list can be read.
fn packages() -> Object {
    serde_json::from_str(include_str!("base_packages.json")).unwrap_or_default()
}

/// Returns the requirements of a node whose configuration doesn't set any.
pub fn default_requirements() -> Vec<String> {
    packages().into_iter().map(|(name, _)| name).collect()
}

/// Returns the names of the modules that these requirements provide, as far as they are known before the installation.
pub fn modules(requirements: &[String]) -> Vec<String> {
    let packages = packages();
    let mut modules = SEED.map(str::to_owned).to_vec();
    for name in requirements.iter().filter_map(|requirement| package_name(requirement)) {
        match packages.get(&name).and_then(Value::as_array) {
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
        assert!(default_requirements().contains(&"packaging".to_owned()));
    }
}
