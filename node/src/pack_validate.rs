//! `squall pack validate` and `validate-config`: check the files of a pack as registration does, without a node.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, ensure};
use content::{BootstrapOptions, PackDir, bootstrap, checks, pack_dir, register};
use domain::{Parts, Rbac, Services, Settings};
use model::WorkflowLanguage;
use serde_json::Value;
use store::{SqliteOptions, SqliteStore};
use workflow::orquesta::InspectionFault;
use workflow::{chain, orquesta};

use crate::command::print;
use crate::system_packs;

/// Prints the invalid files of the pack in `directory`, and fails if there are any. Also warns about actions that can
/// be registered, but will fail, and about timers that will fire at another time than they say. The system packs are
/// registered in a new store first, because a pack may use their trigger types.
pub async fn run(directory: &Path) -> Result<()> {
    let path = directory.canonicalize().with_context(|| format!("can't read {}", directory.display()))?;
    let scratch = tempfile::Builder::new().prefix("squall-validate-").tempdir()?;
    let data_dir = scratch.path().to_owned();
    let system_packs_dir = system_packs::unpack(&data_dir).context("can't unpack the system packs")?;
    let settings = Settings {
        pack_dirs: system_packs::directories(&system_packs_dir, []),
        base_path: data_dir.clone(),
        runner_types: crate::run::runner_types(),
        ..Settings::default()
    };
    let services = Services::new(Parts::single_node(
        Arc::new(SqliteStore::open(SqliteOptions::new(data_dir.join("store.db"))).await?),
        settings,
        Rbac::Off,
    ));
    bootstrap(&services, &BootstrapOptions { system_packs_dir, data_dir }).await?;
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let dir = PackDir { name, path };
    let (pack, errors) = register::check_with_rules(&services, dir.clone()).await?;
    for error in &errors {
        print(error)?;
    }
    for fault in tokio::task::spawn_blocking(move || [action_faults(&dir), rule_faults(&dir)].concat()).await? {
        print(&format!("Warning: {fault}"))?;
    }
    ensure!(errors.is_empty(), "{} invalid files in the pack {}", errors.len(), pack.name);
    print(&format!("The pack {} is valid", pack.name))
}

/// Returns the faults in the files that actions run: those that are missing, and invalid workflows.
fn action_faults(pack: &PackDir) -> Vec<String> {
    let mut faults = Vec::new();
    for metadata in pack.metadata_files("actions") {
        let Ok(action) = pack_dir::read_object(&metadata) else { continue };
        let field = |name: &str| action.get(name).and_then(Value::as_str).unwrap_or_default();
        let (runner, entry_point) = (field("runner_type"), field("entry_point"));
        let language = WorkflowLanguage::from_current_runner_type(runner);
        let is_workflow = matches!(language, Some(WorkflowLanguage::Orquesta | WorkflowLanguage::ActionChain));
        if entry_point.is_empty() || !(is_workflow || runner.ends_with("-script")) {
            continue;
        }
        let path = pack.path.join("actions").join(entry_point);
        let found = match std::fs::read(&path) {
            Ok(bytes) if is_workflow => workflow_faults(runner, bytes),
            Ok(_) => Vec::new(),
            Err(error) => vec![error.to_string()],
        };
        let shown = pack.relative(&path);
        faults.extend(found.into_iter().map(|fault| format!("{shown}: {fault}")));
    }
    faults
}

/// Returns the warnings about the timers of valid rules.
fn rule_faults(pack: &PackDir) -> Vec<String> {
    let warning = |file: &Path| {
        let rule = checks::rule(&pack_dir::read_object(file).ok()?, &pack.name).ok()?;
        let warning = model::timer::warning(&rule.trigger_type, &rule.trigger_parameters)?;
        Some(format!("{}: {warning}", pack.relative(file)))
    };
    pack.metadata_files("rules").into_iter().filter_map(|file| warning(&file)).collect()
}

fn workflow_faults(runner: &str, bytes: Vec<u8>) -> Vec<String> {
    let text = match model::text::decode(bytes) {
        Ok(text) => text,
        Err(error) => return vec![error],
    };
    if runner == WorkflowLanguage::ActionChain.runner_type() {
        let document = pycompat::yaml::load(&text).map_err(|error| error.to_string());
        return document.and_then(chain::Definition::read).err().into_iter().collect();
    }
    let with_place = |fault: InspectionFault| match fault.spec_path {
        Some(place) => format!("{place}: {}", fault.message),
        None => fault.message,
    };
    match orquesta::Document::load(&text) {
        Ok(document) => orquesta::inspect(&document, &["st2", "parent"]).into_iter().map(with_place).collect(),
        Err(error) => vec![error.to_string()],
    }
}

/// Checks the values of a pack's configuration, and fails if one is invalid. The file has the pack's name.
pub fn check_config(schema: &Path, config: &Path) -> Result<()> {
    let read = |path: &Path| pack_dir::read_object(path).map_err(|error| anyhow!("{}: {error}", path.display()));
    let pack = config.file_stem().unwrap_or_default().to_string_lossy();
    checks::config_values(&read(schema)?, &read(config)?, &pack, &config.display().to_string())?;
    print(&format!("The configuration {} is valid", config.display()))
}
