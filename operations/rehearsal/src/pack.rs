//! The files and actions that the tests of a pack can use. The functions block.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Component, Path};
use std::sync::Arc;

use content::{PackDir, checks, pack_dir};
use domain::services::catalog::Plan;
use model::{Action, Object, PackBehavior, RunnerType, Timestamp};
use serde_json::Value;
use walkdir::{DirEntry, WalkDir};

use crate::Result;
use crate::secret_references::{replace_defaults, with_stand_ins};
use crate::test_file::suggestion;

/// Maximum size of a test, and of each file that it names.
pub(crate) const MAX_FILE_BYTES: usize = 4 << 20;

#[derive(Debug)]
pub struct TestedPack {
    /// Its path is canonical.
    pub(crate) dir: PackDir,
    /// The actions whose parameters are known, of any pack, by ref.
    pub(crate) actions: BTreeMap<String, Arc<Plan>>,
    pub(crate) config_schema: Object,
    pub(crate) behavior: PackBehavior,
}

impl TestedPack {
    /// Reads the manifest and the schema of the configuration.
    pub fn open(path: &Path) -> Result<Self> {
        let path = path.canonicalize().map_err(|error| format!("can't read {}: {error}", path.display()))?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let (dir, actions) = (PackDir { name, path }, BTreeMap::new());
        let mut pack = Self { dir, actions, config_schema: Object::new(), behavior: PackBehavior::default() };
        let manifest = pack.read_optional("pack.yaml")?;
        let mut names = ["ref", "name"].into_iter().filter_map(|field| manifest.get(field)?.as_str());
        if let Some(name) = names.find(|name| pack_dir::is_pack_ref(name)) {
            name.clone_into(&mut pack.dir.name);
        }
        pack.behavior = PackBehavior::from_manifest(&manifest).map_err(|error| format!("pack.yaml: {error}"))?;
        pack.config_schema = pack.read_optional("config.schema.yaml")?;
        replace_defaults(&mut pack.config_schema);
        Ok(pack)
    }

    /// Returns the pack's ref.
    pub fn name(&self) -> &str {
        &self.dir.name
    }

    /// Adds an action of some pack from the text of its metadata.
    pub fn add_action(&mut self, pack: &str, metadata: &str, runners: &[Arc<RunnerType>]) -> Result<()> {
        let source = pycompat::yaml::load(metadata).map_err(|error| error.to_string())?;
        let source = source.as_object().ok_or("the file doesn't contain a mapping")?;
        let runner = |name: &str| runners.iter().find(|runner| runner.name == name).cloned();
        let action = checks::action(source, pack, &|name| runner(name).map(Arc::unwrap_or_clone), Timestamp::default());
        let action = action.map_err(|error| error.to_string())?;
        let runner = runner(&action.runner_type).ok_or("the runner type doesn't exist")?;
        self.actions.insert(action.reference.clone(), with_stand_ins(Arc::new(Plan::new(Arc::new(action), runner))));
        Ok(())
    }

    /// Adds the pack's own actions. Returns the errors of those that are invalid.
    pub fn add_own_actions(&mut self, runners: &[Arc<RunnerType>]) -> Vec<String> {
        let (name, mut errors) = (self.dir.name.clone(), Vec::new());
        for path in self.dir.metadata_files("actions") {
            let file = self.dir.relative(&path);
            let added = self.read_text(&file).and_then(|text| {
                let of_steps = checks::steps::read(&file, &text).map_err(|error| error.to_string())?;
                self.add_action(
                    &name,
                    &of_steps.map_or(text, |metadata| pycompat::yaml::dump(&metadata.into())),
                    runners,
                )
            });
            errors.extend(added.err().map(|error| format!("{file}: {error}")));
        }
        errors
    }

    /// Returns the behavior of an action's pack. Those of other packs aren't known.
    pub(crate) fn behavior_of(&self, plan: Option<&Plan>) -> PackBehavior {
        if plan.is_some_and(|plan| plan.action.pack == self.name()) { self.behavior } else { PackBehavior::default() }
    }

    /// Returns the pack's actions that run a file.
    pub(crate) fn actions_of<'a>(&'a self, file: &'a str) -> impl Iterator<Item = &'a Arc<Plan>> {
        self.actions.values().filter(move |plan| plan.action.pack == self.name() && entry_file(&plan.action) == file)
    }

    /// Returns the YAML files below a folder of the pack at `root`, except for hidden ones and those in `fixtures`.
    pub fn test_files(root: &Path, folder: &str) -> Result<Vec<String>> {
        let start = root.join(folder);
        let unreadable = |error: &dyn std::fmt::Display| format!("can't read {folder}: {error}");
        match start.canonicalize() {
            Ok(real) if root.canonicalize().is_ok_and(|root| real.starts_with(root)) => {}
            Ok(_) => return Err(format!("{folder} is a link that points outside the pack")),
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
                return Ok(Vec::new());
            }
            Err(error) => return Err(unreadable(&error)),
        }
        let is_wanted =
            |entry: &DirEntry| entry.file_name() != "fixtures" && !entry.file_name().to_string_lossy().starts_with('.');
        let mut files = Vec::new();
        for entry in WalkDir::new(start).sort_by_file_name().into_iter().filter_entry(is_wanted) {
            let entry = entry.map_err(|error| unreadable(&error))?;
            let file = entry.path().strip_prefix(root).unwrap_or(entry.path()).to_string_lossy();
            if !entry.file_type().is_dir() && matches!(extension(&file).as_str(), "yaml" | "yml") {
                files.push(file.into_owned());
            }
        }
        Ok(files)
    }

    /// Reads a file by its path in the pack. Paths and links that lead out of the pack are rejected.
    pub(crate) fn read_text(&self, file: &str) -> Result<String> {
        let outside = || format!("\"{file}\" is outside the pack: use a path that is relative to the pack's directory");
        let normal = normalize(file);
        if !Path::new(&normal).components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(outside());
        }
        let unreadable = |error: std::io::Error| match error.kind() {
            ErrorKind::NotFound => self.missing(&normal),
            _ => format!("can't read \"{file}\": {error}"),
        };
        let path = self.dir.path.join(&normal).canonicalize().map_err(unreadable)?;
        if !path.starts_with(&self.dir.path) {
            return Err(outside());
        }
        let metadata = path.metadata().map_err(unreadable)?;
        if !metadata.is_file() {
            return Err(format!("\"{file}\" is not a file"));
        }
        if metadata.len() > MAX_FILE_BYTES as u64 {
            return Err(format!("\"{file}\" is larger than the limit of {} MiB", MAX_FILE_BYTES >> 20));
        }
        budget::charge(metadata.len() as usize).map_err(|limit| limit.to_string())?;
        model::text::decode(std::fs::read(path).map_err(unreadable)?).map_err(|error| format!("{file}: {error}"))
    }

    /// Reads JSON or YAML, by the file's extension. Other files are one string.
    pub(crate) fn read_value(&self, file: &str) -> Result<Value> {
        let text = self.read_text(file)?;
        match extension(file).as_str() {
            "json" => budget::json::parse(&text).map_err(|error| format!("{file}: {error}")),
            "yaml" | "yml" => pycompat::yaml::load(&text).map_err(|error| format!("{file}: {error}")),
            _ => Ok(text.into()),
        }
    }

    /// Like [`Self::read_value`], for a mapping. An empty file is an empty one.
    pub(crate) fn read_object(&self, file: &str) -> Result<Object> {
        match self.read_value(file)? {
            Value::Object(object) => Ok(object),
            Value::Null => Ok(Object::new()),
            _ => Err(format!("\"{file}\" is not a JSON or YAML file that contains a mapping")),
        }
    }

    fn read_optional(&self, file: &str) -> Result<Object> {
        if self.dir.path.join(file).exists() { self.read_object(file) } else { Ok(Object::new()) }
    }

    fn missing(&self, file: &str) -> String {
        let files = self.dir.files();
        // People also write a ref, or an entry point.
        let endings = [format!("/{file}"), format!("/{}.yaml", file.rsplit('.').next().unwrap_or(file))];
        let named = files.iter().filter(|known| !known.starts_with("tests/"));
        let named = named.filter(|known| endings.iter().any(|ending| known.ends_with(ending)));
        let advice = match named.max_by_key(|known| known.len()) {
            Some(known) => format!(" Did you mean \"{known}\"?"),
            None => suggestion(file, files.iter().map(String::as_str)),
        };
        format!("the pack has no file \"{file}\".{advice}")
    }
}

/// Returns the path of an action's entry point in its pack.
pub(crate) fn entry_file(action: &Action) -> String {
    normalize(&format!("actions/{}", action.entry_point))
}

/// Returns the form in which paths are compared: with single forward slashes, and without `./`.
pub(crate) fn normalize(file: &str) -> String {
    let parts: Vec<&str> = file.split(['/', '\\']).filter(|part| !matches!(*part, "" | ".")).collect();
    format!("{}{}", if file.starts_with('/') { "/" } else { "" }, parts.join("/"))
}

fn extension(file: &str) -> String {
    Path::new(file).extension().unwrap_or_default().to_string_lossy().to_lowercase()
}
