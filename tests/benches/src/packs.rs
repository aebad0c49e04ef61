//! Packs for the measurements. Their files are in `tests/benches/packs`.

use std::path::Path;

use anyhow::Result;
use e2e::repo;

/// Name, definition and parameters of each workflow in the pack `flows`.
const FLOWS: [(&str, &str, &str); 5] = [
    ("one", include_str!("../packs/flows/one.yaml"), "{}"),
    ("ten", include_str!("../packs/flows/ten.yaml"), "{}"),
    ("commands", include_str!("../packs/flows/commands.yaml"), "{}"),
    ("waiting", include_str!("../packs/flows/waiting.yaml"), "{}"),
    ("items", include_str!("../packs/flows/items.yaml"), "{count: {type: integer}}"),
];

/// Writes a pack with these files, each a path and a text, into a directory of packs.
pub fn write(packs: &Path, name: &str, files: &[(impl AsRef<str>, impl AsRef<str>)]) -> Result<()> {
    let pack = packs.join(name);
    repo::write(&pack, "pack.yaml", &repo::manifest(name, "1.0.0", ""))?;
    files.iter().try_for_each(|(path, text)| repo::write(&pack, path.as_ref(), text.as_ref()))
}

pub fn write_flows(packs: &Path) -> Result<()> {
    let files = FLOWS.into_iter().flat_map(|(name, text, parameters)| {
        let entry_point = format!("workflows/{name}.yaml");
        let meta =
            format!("name: {name}\nrunner_type: orquesta\nentry_point: {entry_point}\nparameters: {parameters}\n");
        [(format!("actions/{entry_point}"), text.to_owned()), (format!("actions/{name}.yaml"), meta)]
    });
    write(packs, "flows", &files.collect::<Vec<_>>())
}
