//! The schemas for editors, checked by an independent validator.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use e2e::{binary, repo};

use super::{bundled_packs, fails_on_purpose, run, unpack};

/// Each kind with its files in a pack, and a document that its schema must reject.
const KINDS: [(&str, &[&str], &str); 13] = [
    ("pack", &["pack.yaml"], "{name: a, description: a, author: a, version: one}"),
    ("config-schema", &["config.schema.yaml"], "{a: {secrte: true}}"),
    ("action", &["actions"], "{name: a, runner_type: noop, parameters: {a: {items: {type: text}}}}"),
    ("workflow", &["actions/workflows", "actions/workflows/tests"], "{tasks: {a: {with: text}}}"),
    ("rule", &["rules"], "{name: a, trigger: {type: a}, action: {ref: a}, throttle: {once: 1m}}"),
    ("policy", &["policies"], "{name: a, resource_ref: a, policy_type: action.retry, parameters: {threshold: 1}}"),
    ("sensor", &["sensors"], "{class_name: A, entry_point: a, trigger_types: [{}]}"),
    ("trigger", &["triggers"], "{name: a, payload: {}}"),
    ("alias", &["aliases"], "{name: a}"),
    ("webhook", &["webhooks"], "{name: a, url: a, sender: nobody, secret_keys: [a]}"),
    ("route", &["routes"], "{name: a, chat: {channel: a}, events: [faild]}"),
    ("test", &["tests/workflows", "tests/rules"], "{workflow: a, expected_task_sequence: [], input: {}}"),
    ("squall", &["squall.yaml"], "{packs: [{sorce: a}]}"),
];

/// Returns a file, or the files in a directory, that have a schema. Mistral workflows and action chains have none.
fn files_at(path: &Path) -> Vec<PathBuf> {
    let inside = std::fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    let is_other_language = |line: &str| line == "chain:" || line.replace('"', "'") == "version: '2.0'";
    let has_schema = |file: &PathBuf| {
        file.extension().is_some_and(|extension| extension == "yaml")
            && !fails_on_purpose(&file.to_string_lossy())
            && std::fs::read_to_string(file).is_ok_and(|text| !text.lines().any(is_other_language))
    };
    inside.chain([path.to_owned()]).filter(has_schema).collect()
}

#[test]
fn check_jsonschema_accepts_bundled_packs_and_rejects_mistakes() -> Result<()> {
    let Some(programs) = e2e::programs("check-jsonschema-venv", &["check-jsonschema==0.39.0"])? else { return Ok(()) };
    let dir = tempfile::tempdir()?;
    let shop = dir.path().join("shop");
    unpack("valid.txt", &shop)?;
    repo::write(&shop, "squall.yaml", "packs: [{source: ./shop}, {source: jira, version: v1.2.0}]\n")?;
    let packs = [bundled_packs(), vec![shop]].concat();
    assert!(run(Command::new(binary("squall")).args(["schema", "--out"]).arg(dir.path())).0);
    for (kind, places, mistake) in KINDS {
        let places = packs.iter().flat_map(|pack| places.iter().map(move |place| pack.join(place)));
        let files: Vec<PathBuf> = places.flat_map(|place| files_at(&place)).collect();
        assert!(!files.is_empty(), "{kind}");
        repo::write(dir.path(), "mistake.yaml", mistake)?;
        // The tool first checks the schema against its meta-schema.
        let mut command = Command::new(programs.join("check-jsonschema"));
        command.args(["--output-format", "json", "--schemafile", &format!("{kind}.json"), "mistake.yaml"]);
        let (_, text) = run(command.args(files).current_dir(dir.path()));
        let report: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
        let errors = ["errors", "parse_errors"].into_iter().filter_map(|list| report[list].as_array()).flatten();
        let mut rejected: Vec<_> = errors.filter_map(|error| error["filename"].as_str()).collect();
        rejected.dedup();
        assert_eq!(rejected, ["mistake.yaml"], "{kind}: {text}");
    }
    Ok(())
}
