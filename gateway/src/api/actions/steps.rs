//! Requests that save a workflow with steps. Its file is the only source of the action's metadata.

use content::checks::steps;
use model::Object;
use serde_json::{Value, json};

use crate::http::{ApiError, Result};

const FILES: &str = "data_files";

/// Replaces the fields of a request with those of the file that it saves. A body that has steps itself is that file.
pub(super) async fn with_metadata(mut body: Object) -> Result<Object> {
    let text_of = |body: &Object, field: &str| body.get(field).and_then(Value::as_str).unwrap_or_default().to_owned();
    let name = format!("{}.yaml", text_of(&body, "name"));
    if let Some(metadata) = steps::action_metadata(&body, &format!("actions/{name}")) {
        let mut file = body.clone();
        file.retain(|field, _| !["id", "uid", "ref", "pack", "metadata_file", FILES].contains(&field.as_str()));
        body.insert(FILES.to_owned(), json!([{"file_path": name, "content": pycompat::yaml::dump(&file.into())}]));
        body.extend(
            metadata.into_iter().filter(|(field, _)| matches!(field.as_str(), "metadata_file" | "entry_point")),
        );
    }
    let (path, entry_point) = (text_of(&body, "metadata_file"), text_of(&body, "entry_point"));
    let mut files = body.get(FILES).and_then(Value::as_array).into_iter().flatten();
    let file = files.rfind(|file| file["file_path"] == path || file["file_path"] == entry_point);
    let is_own = path.strip_prefix("actions/") == Some(&entry_point);
    let Some(text) = file.filter(|_| is_own).and_then(|file| file["content"].as_str()).map(str::to_owned) else {
        return Ok(body);
    };
    let read = tokio::task::spawn_blocking(move || budget::wait::compute_blocking(|| steps::read(&path, &text)));
    let metadata = read.await.map_err(ApiError::internal)??;
    let mut metadata =
        metadata.ok_or_else(|| ApiError::bad_request("The file must be valid YAML, and have \"steps\"."))?;
    for field in ["name", "pack"] {
        if let Some((_, wanted)) = metadata.get(field).zip(body.get(field)).filter(|(stated, wanted)| stated != wanted)
        {
            return Err(ApiError::bad_request(format!(
                "The {field} in the file must be {wanted}. To change it, clone the workflow."
            )));
        }
    }
    for (field, value) in body.into_iter().filter(|(field, _)| ["pack", "enabled", FILES].contains(&field.as_str())) {
        metadata.entry(field).or_insert(value);
    }
    Ok(metadata)
}
