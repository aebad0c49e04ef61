//! The metadata files of a pack, each checked by itself as registration does.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

use api::definitions;
use api::file_schemas::FileKind;
use budget::Budget;
use domain::DomainError;
use model::schema::{SchemaError, check_parameter_schemas, validate};
use model::{Edition, Object, PackBehavior, Timestamp, suggest};
use serde_json::Value;

use super::files::PackFiles;
use super::findings::{Findings, Place};
use super::known::{PackInterface, Runners};
use super::report::{Code, Severity};
use super::{fields, routes, secret_references};
use crate::pack_dir::{PackDir, is_pack_ref, read_object};
use crate::{Kind, checks, file_schemas};

/// The folders with metadata files.
pub const FOLDERS: [(FileKind, &str); 8] = [
    (FileKind::Trigger, "triggers"),
    (FileKind::Sensor, "sensors"),
    (FileKind::Action, "actions"),
    (FileKind::Rule, "rules"),
    (FileKind::Alias, "aliases"),
    (FileKind::Policy, "policies"),
    (FileKind::Webhook, "webhooks"),
    (FileKind::Route, "routes"),
];

/// A metadata file. Its content is a mapping, but may be invalid: references are checked in any case.
#[derive(Debug)]
pub struct Metadata {
    pub kind: FileKind,
    pub place: Place,
    pub content: Value,
}

impl Metadata {
    /// Returns the text at a JSON pointer; empty if there is none.
    pub fn text(&self, pointer: &str) -> &str {
        self.content.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }
}

/// The checked part of a pack whose other resources are registered.
#[derive(Debug)]
pub enum Part {
    /// Paths in the pack.
    Files(BTreeSet<String>),
    /// A definition that a request has stored. Its findings have no file.
    Definition(FileKind, Object),
}

#[derive(Debug)]
pub struct PackSource {
    pub files: PackFiles,
    /// Sources of the packs that this one depends on, as in `pack.yaml`.
    pub dependencies: Vec<String>,
    /// The field `pool` of `pack.yaml`.
    pub pool: Value,
    pub behavior: PackBehavior,
    pub metadata: Vec<Metadata>,
    pub interface: PackInterface,
}

impl PackSource {
    fn new(dir: PackDir) -> Self {
        // A part of the pack may not include the manifest.
        let manifest = read_object(&dir.path.join("pack.yaml")).unwrap_or_default();
        let behavior = PackBehavior::from_manifest(&manifest).unwrap_or_default();
        let (files, interface) = (PackFiles::new(dir), PackInterface::default());
        Self { files, dependencies: Vec::new(), pool: Value::Null, behavior, metadata: Vec::new(), interface }
    }

    /// Reads a pack. Blocks.
    pub fn read(dir: PackDir, runners: &Runners, findings: &mut Findings) -> Self {
        let mut source = Self::new(dir);
        source.read_manifest(findings);
        source.read_config_schema(findings);
        for (kind, folder) in FOLDERS {
            for path in source.files.dir.metadata_files(folder) {
                source.read_resource(kind, &path, runners, findings);
            }
        }
        source.check_duplicates(findings);
        let routes =
            source.of_kind(FileKind::Route).map(|file| format!("{}.{}", file.text("/pack"), file.text("/name")));
        source.interface.routes = Some(routes.collect());
        source
    }

    /// Like [`Self::read`], for a part of the pack.
    pub fn read_part(dir: PackDir, part: Part, runners: &Runners, findings: &mut Findings) -> Self {
        let mut source = Self::new(dir);
        match part {
            Part::Definition(kind, definition) => {
                let (place, mut content) = (Place::default(), Value::Object(definition));
                content["pack"] = source.files.dir.name.as_str().into();
                Budget::within(|| fields::correct(file_schemas::cached(kind), &mut content, &place, findings));
                source.metadata.push(Metadata { kind, place, content });
            }
            Part::Files(files) => {
                for file in files {
                    let (path, folder) = (source.files.dir.path.join(&file), Kind::of_file(&file).map(Kind::plural));
                    match FOLDERS.iter().find(|(_, name)| Some(*name) == folder) {
                        Some((kind, _)) if path.is_file() => source.read_resource(*kind, &path, runners, findings),
                        None if file == "pack.yaml" => source.read_manifest(findings),
                        None if file == "config.schema.yaml" => source.read_config_schema(findings),
                        _ => {}
                    }
                }
            }
        }
        source
    }

    pub fn of_kind(&self, kind: FileKind) -> impl Iterator<Item = &Metadata> {
        self.metadata.iter().filter(move |file| file.kind == kind)
    }

    fn read_file(&mut self, kind: FileKind, file: &str, findings: &mut Findings) -> Option<Metadata> {
        let (place, mut content) = (Place::file(file), self.files.mapping(file, Severity::Error, findings)?);
        let of_action = content.as_object().filter(|_| kind == FileKind::Action);
        if let Some(mut metadata) = of_action.and_then(|written| checks::steps::action_metadata(written, file)) {
            let manifest = read_object(&self.files.dir.path.join("pack.yaml")).unwrap_or_default();
            if let Err(error) = checks::steps::check_edition(&self.files.dir.name, &manifest) {
                findings.error(Code::InvalidDefinition, place.at("steps"), error.to_string());
            }
            // The check of the workflow reports them.
            metadata.retain(|field, _| definitions::ACTION["properties"].get(field).is_some());
            content = metadata.into();
        }
        Budget::within(|| fields::correct(file_schemas::cached(kind), &mut content, &place, findings));
        Some(Metadata { kind, place, content })
    }

    fn read_manifest(&mut self, findings: &mut Findings) {
        let Some(file) = self.read_file(FileKind::Pack, "pack.yaml", findings) else { return };
        let dependencies = file.content["dependencies"].as_array().into_iter().flatten();
        self.dependencies = dependencies.filter_map(Value::as_str).map(str::to_owned).collect();
        self.pool = file.content["pool"].clone();
        let Some(content) = file.content.as_object() else { return };
        if content.contains_key("edition") && Edition::from_manifest(content) == Ok(None) {
            let message = "The edition is ignored, because it isn't a number. Write \"edition: 2\".";
            findings.warning(Code::IgnoredValue, file.place.at("edition"), message);
        }
        let (name, stated) = (&self.files.dir.name, file.text("/ref"));
        if !stated.is_empty() && !is_pack_ref(stated) {
            let message = format!("\"{stated}\" is not a valid ref: use lowercase letters, digits and underscores.");
            findings.error(Code::InvalidDefinition, file.place.at("ref"), message);
        } else if let Err(error) = checks::pack(content, &self.files.dir, Vec::new(), Timestamp::default()) {
            report(&error, &file, findings);
        } else if stated.is_empty() && file.text("/name") != name.as_str() {
            let message =
                format!("The name isn't a valid ref, so st2 pack install rejects the pack. Add \"ref: {name}\".");
            findings.warning(Code::InvalidDefinition, file.place.at("name"), message);
        }
    }

    fn read_config_schema(&mut self, findings: &mut Findings) {
        const FILE: &str = "config.schema.yaml";
        self.interface.config_keys = Some(Vec::new());
        if self.files.dir.path.join(FILE).is_file() {
            let file = self.read_file(FileKind::ConfigSchema, FILE, findings);
            let schema = file.as_ref().and_then(|file| file.content.as_object());
            let schema = schema.filter(|schema| are_valid_parameters(schema, &Place::file(FILE), findings));
            self.interface.config_keys = schema.map(|schema| schema.keys().cloned().collect());
        }
    }

    fn read_resource(&mut self, kind: FileKind, path: &Path, runners: &Runners, findings: &mut Findings) {
        let relative = self.files.dir.relative(path);
        if kind == FileKind::Webhook && !self.defines_webhook(&relative) {
            let message = "The file is ignored: the settings of a webhook have \"sender\" and \"secret_keys\".";
            findings.warning(Code::IgnoredFile, Place::file(&relative), message);
            return;
        }
        if kind == FileKind::Route && routes::is_ignored(self, &relative, findings) {
            return;
        }
        let mut file = self.read_file(kind, &relative, findings);
        let is_valid = file.as_mut().is_some_and(|file| Budget::within(|| self.check(file, runners, findings)));
        if !is_valid {
            // References to what the file was meant to define aren't mistakes.
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            let name = file.as_ref().map(|file| file.text("/name")).filter(|name| !name.is_empty());
            if kind == FileKind::Action {
                self.interface.actions.entry(name.unwrap_or(&stem).to_owned()).or_default();
            }
            self.interface.has_invalid_triggers |= matches!(kind, FileKind::Trigger | FileKind::Sensor);
        }
        self.metadata.extend(file);
    }

    /// Packs written for StackStorm may keep anything in `webhooks/`.
    fn defines_webhook(&mut self, file: &str) -> bool {
        match self.files.mapping(file, Severity::Error, &mut Findings::default()) {
            Some(content) => content.get("secret_keys").is_some() || content["sender"].is_string(),
            None => self.files.text(file).ok().is_none_or(|text| text.contains("secret_keys")),
        }
    }

    /// Returns `true` if the file defines a resource.
    fn check(&mut self, file: &mut Metadata, runners: &Runners, findings: &mut Findings) -> bool {
        let pack = self.files.dir.name.as_str();
        let stated = std::mem::replace(&mut file.content["pack"], pack.into());
        if !stated.is_null() && stated != "" && stated != pack {
            let message = format!("The file is in the pack \"{pack}\", but its field \"pack\" is {stated}.");
            findings.error(Code::InvalidDefinition, file.place.at("pack"), message);
        }
        let Some(content) = file.content.as_object() else { return false };
        let Err(error) = self.add(file.kind, content, runners) else { return true };
        if !explain(file, runners, findings) {
            report(&error, file, findings);
        }
        false
    }

    fn add(&mut self, kind: FileKind, content: &Object, runners: &Runners) -> domain::Result<()> {
        let (PackDir { name: pack, path }, now) = (&self.files.dir, Timestamp::default());
        let mut triggers = Vec::new();
        match kind {
            FileKind::Action => {
                let action = checks::action(content, pack, &|name| runners.get(name).cloned(), now)?;
                self.interface.actions.insert(action.name.clone(), Some(action));
            }
            FileKind::Trigger => triggers.push(checks::trigger_type(content, pack, now)?),
            FileKind::Sensor => triggers = checks::sensor(content, pack, path, now)?.1,
            FileKind::Rule => drop(checks::rule(content, pack)?),
            FileKind::Alias => drop(checks::alias(content, now)?),
            FileKind::Policy => drop(checks::policy(content, pack, now)?),
            FileKind::Webhook => drop(checks::webhook_settings(content, pack, now)?),
            FileKind::Route => drop(checks::route(content, pack, now)?),
            _ => {}
        }
        self.interface.add_triggers(triggers);
        Ok(())
    }

    fn check_duplicates(&self, findings: &mut Findings) {
        let mut first: HashMap<String, &str> = HashMap::new();
        for file in &self.metadata {
            let field = if file.kind == FileKind::Sensor { "class_name" } else { "name" };
            let mut unique = BTreeMap::from([(field, format!("the {} {}", file.kind.as_str(), file.content[field]))]);
            if file.kind == FileKind::Policy && file.text("/policy_type") != model::Policy::WINDOW {
                let (kind, action) = (file.text("/policy_type"), file.text("/resource_ref"));
                unique.insert("policy_type", format!("a policy of the type {kind} for {action}"));
            } else if file.kind == FileKind::Webhook {
                unique.insert("url", format!("the settings of the URL \"{}\"", file.text("/url").trim_matches('/')));
            }
            for (field, what) in unique.into_iter().filter(|(field, _)| file.content[*field].is_string()) {
                if let Some(other) = first.insert(what.clone(), &file.place.file) {
                    let message = format!("{other} also defines {what}. Only one of them can be registered.");
                    findings.error(Code::Duplicate, file.place.at(field), message);
                }
            }
        }
    }
}

/// Reports why registration rejects a file, more precisely than its error does. Returns `false` if it can't.
fn explain(file: &Metadata, runners: &Runners, findings: &mut Findings) -> bool {
    let Metadata { kind, place, content } = file;
    let schema: &Value = match kind {
        FileKind::Action => &definitions::ACTION,
        FileKind::Rule if content.as_object().is_some_and(has_valid_flow_control) => &definitions::RULE,
        FileKind::Alias => &definitions::ALIAS,
        FileKind::Policy => &definitions::POLICY,
        FileKind::Sensor => &definitions::SENSOR,
        FileKind::Trigger => &definitions::TRIGGER_TYPE,
        FileKind::Webhook => &definitions::WEBHOOK_SETTINGS,
        _ => return false,
    };
    if let Err(error) = validate(schema, content) {
        report_violation(&error, place, findings);
        return true;
    }
    if *kind == FileKind::Policy {
        return super::policies::explain(file, findings);
    }
    if *kind != FileKind::Action {
        return false;
    }
    let runner = file.text("/runner_type");
    let is_unknown = checks::runner_names::current(runner).is_ok_and(|name| !runners.contains_key(name));
    if is_unknown {
        let message = format!("The runner type \"{runner}\" doesn't exist.{}", suggest::hint(runner, runners.keys()));
        findings.error(Code::InvalidDefinition, place.at("runner_type"), message);
    }
    let parameters = content["parameters"].as_object();
    parameters.is_some_and(|schemas| !are_valid_parameters(schemas, &place.at("parameters"), findings)) || is_unknown
}

fn has_valid_flow_control(rule: &Object) -> bool {
    domain::rules::flow_control::settings::parse(rule).is_ok()
}

/// Reports each invalid definition of a parameter or a configuration key.
fn are_valid_parameters(schemas: &Object, place: &Place, findings: &mut Findings) -> bool {
    let Err(first) = check_parameter_schemas(schemas) else {
        return secret_references::are_valid_defaults(schemas, place, findings);
    };
    let alone = |(name, schema): (&String, &Value)| {
        let error = check_parameter_schemas(&Object::from_iter([(name.clone(), schema.clone())])).err()?;
        Some(if error.path.is_empty() { SchemaError { path: name.clone(), ..error } } else { error })
    };
    let errors: Vec<SchemaError> = schemas.iter().filter_map(alone).collect();
    errors.iter().chain(errors.is_empty().then_some(&first)).for_each(|error| report_violation(error, place, findings));
    false
}

/// Reports the violation of a schema by the value at `place`.
pub fn report_violation(error: &SchemaError, place: &Place, findings: &mut Findings) {
    findings.error(Code::InvalidDefinition, place.at(&error.path), suggest::with_hint(&error.to_string()));
}

/// Reports an error of registration at the field that it names, or else at the parameter or field that it mentions.
fn report(error: &DomainError, file: &Metadata, findings: &mut Findings) {
    let message = error.to_string();
    let mentioned = |mapping: &Value| {
        message.split(|c: char| !c.is_alphanumeric() && c != '_').find(|word| mapping.get(*word).is_some())
    };
    let place = match (error, mentioned(&file.content["parameters"]), mentioned(&file.content)) {
        (DomainError::InvalidField { field, .. }, ..) if field == "pool" && file.kind == FileKind::Rule => {
            file.place.at("action.pool")
        }
        (DomainError::InvalidField { field, .. }, ..) => file.place.at(field),
        (_, Some(parameter), _) => file.place.at("parameters").word(parameter),
        (_, _, field) => file.place.at(field.unwrap_or_default()),
    };
    findings.error(Code::InvalidDefinition, place, suggest::with_hint(&message));
}
