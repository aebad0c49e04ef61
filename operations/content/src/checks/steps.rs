//! Files with steps, as the metadata of actions.

use domain::{Result, Services};
use model::{Edition, Object};
pub use workflow::source::action_metadata;

use super::invalid;
pub use crate::read::steps as read;

pub fn check_edition(pack: &str, manifest: &Object) -> Result<()> {
    if Edition::from_manifest(manifest) == Ok(Some(Edition::Second)) {
        return Ok(());
    }
    Err(invalid(format!(
        "Steps need a pack of edition 2. Use a new pack, or add \"edition: 2\" to the pack.yaml of \"{pack}\"."
    )))
}

/// Like [`check_edition`], for a registered pack.
pub async fn require_edition(services: &Services, pack: &str) -> Result<()> {
    services.catalog.pack(pack).await?.map_or(Ok(()), |found| check_edition(pack, &found.rest))
}

/// Returns the text of a file with steps for an action of another name, in any pack.
pub fn renamed(text: &str, name: &str) -> Result<String> {
    let mut expected = pycompat::yaml::load(text).map_err(|error| invalid(error.to_string()))?;
    let Some(fields) = expected.as_object_mut() else {
        return Err(invalid("The workflow's file isn't a mapping.".to_owned()));
    };
    fields.insert("name".to_owned(), name.into());
    fields.shift_remove("pack");
    let lines = text.split_inclusive('\n').filter(|line| !line.starts_with("pack:"));
    let name_line = pycompat::yaml::dump(&serde_json::json!({ "name": name }));
    let edited: String = lines.map(|line| if line.starts_with("name:") { name_line.as_str() } else { line }).collect();
    // Editing keeps the comments, but not every layout allows it.
    Ok(if pycompat::yaml::load(&edited).is_ok_and(|file| file == expected) {
        edited
    } else {
        pycompat::yaml::dump(&expected)
    })
}
