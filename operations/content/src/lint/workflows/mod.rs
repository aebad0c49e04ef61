//! Checks of workflow definitions. Each language reports its own faults, and yields a [`Workflow`] for the checks that
//! all have in common.

mod actions;
mod after_fail;
mod chain;
mod config_keys;
mod failures;
mod fixed_tests;
mod group_tests;
mod host_items;
mod inquiries;
mod jinja_names;
mod loops;
mod mistral;
mod orquesta;
mod pack_files;
mod shared_paths;
mod steps;
mod text_tests;
mod values;
mod waits;

use std::collections::BTreeMap;

use api::file_schemas::FileKind;
use api::workflows::{WorkflowFault, WorkflowFaultKind, WorkflowFaultSeverity};
use budget::Budget;
use domain::{Result, Services};
use model::{Action, PackBehavior, WorkflowLanguage, suggest};
use pycompat::yaml::Outline;
use serde_json::Value;
use workflow::orquesta::{Definition, FaultCause, InspectionFault};
use workflow::source::Source;
use workflow::steps::{Body, Steps};

pub use self::pack_files::find_step_file;
use super::calls::Call;
use super::code::Notation;
use super::files::PackFiles;
use super::findings::{Findings, Place};
use super::known::Known;
use super::report::{Code, Severity};
use super::source::{Metadata, PackSource};
use super::{layout, shell, templates};
use crate::PackDir;
use crate::error::blocking;
use crate::revisions::activation;

#[derive(Debug)]
pub struct Workflow {
    pub notation: Notation,
    /// Inputs of an Orquesta workflow, with their defaults.
    pub inputs: Vec<(String, Value)>,
    /// Variables, with each value that is assigned to them.
    pub assignments: Vec<(String, Value)>,
    pub calls: Vec<Call>,
    config_reads: Vec<config_keys::ConfigRead>,
    pub steps: Option<Steps>,
    orquesta: Option<Definition>,
}

/// Reads and inspects the definitions that the pack's actions run. Returns them by file. Blocks.
pub fn read(source: &mut PackSource, findings: &mut Findings) -> BTreeMap<String, Workflow> {
    let definition = |action: &Metadata| {
        let language = WorkflowLanguage::from_runner_type(layout::runner(action))?;
        Some((layout::entry_point(action).filter(|file| source.files.resolve(file).is_ok())?, language))
    };
    let files: BTreeMap<String, WorkflowLanguage> = source.of_kind(FileKind::Action).filter_map(definition).collect();
    let mut workflows = BTreeMap::new();
    for (file, language) in files {
        let duplicates = if language == WorkflowLanguage::Orquesta { Severity::Error } else { Severity::Warning };
        let Some(document) = source.files.mapping(&file, duplicates, findings) else { continue };
        let place = Place::file(&file);
        let actions =
            source.of_kind(FileKind::Action).filter(|action| layout::entry_point(action) == Some(file.clone()));
        // Steps have their parameters in the same file, and check their own templates.
        let parameters = actions.filter(|_| document.get("steps").is_none());
        let parameters = parameters.filter_map(|action| action.content["parameters"].as_object()).flatten();
        let parameters = parameters.map(|(name, schema)| (name.clone(), schema.clone())).collect();
        let workflow = findings.bounded(&place, |findings| {
            group_tests::check_definition(&document, &parameters, &place, findings);
            inspect(language, document, source.behavior, &place, findings)
        });
        workflows.extend(workflow.map(|workflow| (file, workflow)));
    }
    workflows
}

fn inspect(
    language: WorkflowLanguage,
    document: Value,
    behavior: PackBehavior,
    place: &Place,
    findings: &mut Findings,
) -> Option<Workflow> {
    match Source::read(document, Some(language)) {
        Source::Steps(file) => Some(steps::read(*file, place, findings)),
        Source::Orquesta(document) => orquesta::read(document, behavior, place, findings),
        Source::Chain(document) => chain::read(document, place, findings),
        Source::Mistral(document) => mistral::read(&document, place, findings),
    }
}

/// Reads the current definition of a registered action. Returns `None` if it has none that can be read.
pub async fn of_action(services: &Services, action: &Action) -> Result<Option<Workflow>> {
    Ok(of_action_with(services, action, |_, _| ()).await?.map(|(workflow, ())| workflow))
}

/// Returns the actions of a workflow's tasks; `None` if they aren't known. Mistral's own actions, such as `std.ssh`, aren't
/// among the calls of its workflows, nor are the scripts of steps.
pub async fn task_actions(services: &Services, action: &Action) -> Result<Option<Vec<String>>> {
    let found = of_action_with(services, action, |language, _| language).await?;
    let has_scripts = |steps: &Steps| steps.all().any(|step| matches!(step.body, Body::Run { .. }));
    let found = found.filter(|(workflow, language)| {
        *language != WorkflowLanguage::Mistral && !workflow.steps.as_ref().is_some_and(has_scripts)
    });
    Ok(found.map(|(workflow, _)| workflow.calls.into_iter().map(|call| call.action).collect()))
}

/// Like [`of_action`], but also returns what `extract` finds in the document.
pub async fn of_action_with<T: Send + 'static>(
    services: &Services,
    action: &Action,
    extract: fn(WorkflowLanguage, &Value) -> T,
) -> Result<Option<(Workflow, T)>> {
    let Some(language) = WorkflowLanguage::from_runner_type(&action.runner_type) else { return Ok(None) };
    let Some(path) = activation::directory(services, &action.pack).await? else { return Ok(None) };
    let (dir, file) = (PackDir { name: action.pack.clone(), path }, format!("actions/{}", action.entry_point));
    let behavior = services.catalog.behavior(&action.pack).await?;
    let read = move || {
        let mut findings = Findings::default();
        let document = PackFiles::new(dir).mapping(&file, Severity::Warning, &mut findings)?;
        let extracted = Budget::within(|| extract(language, &document));
        Some((Budget::within(|| inspect(language, document, behavior, &Place::default(), &mut findings))?, extracted))
    };
    Ok(blocking(move || Ok(read())).await?)
}

/// Checks the references of all workflows.
pub fn check(source: &PackSource, workflows: &BTreeMap<String, Workflow>, known: &Known, findings: &mut Findings) {
    // Several actions may run one definition, each with some of its inputs.
    let mut parameters: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for action in source.of_kind(FileKind::Action) {
        let names = action.content["parameters"].as_object().into_iter().flatten().map(|(name, _)| name);
        parameters.entry(layout::entry_point(action).unwrap_or_default()).or_default().extend(names);
    }
    for (file, workflow) in workflows {
        let parameters = parameters.remove(file).unwrap_or_default();
        Budget::within(|| {
            let is_chain = workflow.notation == Notation::Plain && workflow.steps.is_none();
            if let Some(definition) = &workflow.orquesta {
                actions::check(definition, &Place::file(file), known, findings);
                failures::check_cleanup(definition, &Place::file(file), findings);
                // Packs that were written for StackStorm expect its defaults.
                if source.behavior.continues_only_on_success {
                    failures::check_limits(definition, &Place::file(file), findings);
                }
            }
            if let Some(steps) = &workflow.steps {
                pack_files::check_files(steps, &source.files.dir.path, &Place::file(file), findings);
            }
            workflow.check_inputs(&parameters, &Place::file(file).at("input"), findings);
            if is_chain {
                let runner = known.runners.get(WorkflowLanguage::ActionChain.runner_type());
                let all = runner
                    .into_iter()
                    .flat_map(|runner| runner.runner_parameters.keys())
                    .chain(parameters.iter().copied());
                jinja_names::check_chain(workflow, &Vec::from_iter(all), findings);
            }
            config_keys::check(&workflow.config_reads, &source.files.dir.name, known, findings);
            for call in &workflow.calls {
                call.check(Some(&source.files.dir.name), !is_chain, known, findings);
                if is_chain {
                    templates::check_config(&call.input, &call.input_place, &source.files.dir.name, known, findings);
                }
            }
        });
    }
}

impl Workflow {
    /// Returns the settings that it reads with `config()` and without a default.
    pub fn required_settings(&self) -> impl Iterator<Item = &str> {
        self.config_reads.iter().filter_map(config_keys::ConfigRead::required_key)
    }

    fn check_inputs(&self, parameters: &[&String], place: &Place, findings: &mut Findings) {
        for (name, _) in self.inputs.iter().filter(|(name, default)| default.is_null() && !parameters.contains(&name)) {
            let hint = suggest::hint(name, parameters);
            let message = format!("The input \"{name}\" is always null: the action has no such parameter.{hint}");
            findings.warning(Code::UnknownParameter, place.word(name), message);
        }
    }

    /// Reports the faults of an inspection. `tasks` are the names that transitions may lead to.
    fn report(&self, faults: Vec<InspectionFault>, tasks: &[&str], file: &Place, findings: &mut Findings) {
        for InspectionFault { kind, message, spec_path, expression, cause, .. } in faults {
            let place = file.at(spec_path.unwrap_or_default());
            let (code, place, message) = match &cause {
                Some(FaultCause::UnavailableVariable(name)) => {
                    let name = name.as_str();
                    let variables: Vec<&str> = self.assignments.iter().map(|(name, _)| name.as_str()).collect();
                    let hint = if variables.contains(&name) { String::new() } else { suggest::hint(name, variables) };
                    (Code::UnknownVariable, place.word(name), format!("{message}{hint}"))
                }
                None if kind == "expression" => {
                    let expression = expression.unwrap_or_default();
                    let hint = pycompat::invisible::first(&expression)
                        .map(|name| format!(". The expression contains {name}."));
                    (Code::InvalidExpression, place.word(&expression), message + &hint.unwrap_or_default())
                }
                Some(FaultCause::MissingValue) => (Code::InvalidDefinition, place, "The value is missing.".to_owned()),
                Some(FaultCause::UnknownTask(name)) => {
                    (Code::UnknownTask, place.word(name), format!("{message}{}", suggest::hint(name, tasks)))
                }
                None => (Code::InvalidDefinition, place, suggest::with_hint(&message)),
            };
            findings.error(code, place, message);
        }
    }
}

/// Returns the likely mistakes in steps or an Orquesta definition that don't keep it from starting. Blocks.
pub fn workflow_warnings(text: &str, behavior: PackBehavior) -> Vec<WorkflowFault> {
    budget::wait::compute_blocking(|| {
        let mut findings = Findings::default();
        findings.bounded(&Place::default(), |findings| {
            match pycompat::yaml::load(text).map(|document| Source::read(document, None)) {
                Ok(Source::Steps(file)) if file.faults.is_empty() => {
                    drop(steps::read(*file, &Place::default(), findings))
                }
                Ok(Source::Orquesta(document)) => {
                    let Some(workflow) = orquesta::review(&document, behavior, findings) else { return };
                    let texts =
                        workflow.inputs.iter().filter(|(_, default)| !default.is_number() && !default.is_boolean());
                    shell::check_inputs(&workflow, texts.map(|(name, _)| name.clone()).collect(), findings);
                }
                Ok(Source::Steps(_) | Source::Chain(_) | Source::Mistral(_)) | Err(_) => {}
            }
        });
        let outline = Outline::new(text);
        // Clients fail on every fault that they get, so hints are left out.
        let entries = findings
            .into_entries()
            .filter(|entry| entry.severity != Severity::Hint && entry.locate(&outline).is_some());
        let faults = entries.map(|entry| WorkflowFault {
            spec_path: Some(entry.place.path),
            severity: Some(WorkflowFaultSeverity::Warning),
            ..WorkflowFault::new(WorkflowFaultKind::Semantic, entry.message)
        });
        faults.collect()
    })
}
