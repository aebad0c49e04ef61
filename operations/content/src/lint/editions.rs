//! The places in a pack that would behave differently in another edition.

use std::collections::BTreeMap;

use api::file_schemas::FileKind;
use domain::secrets::http_credentials;
use model::{PackBehavior, WorkflowLanguage};
use serde_json::Value;
use workflow::orquesta::{Definition, Document};

use super::findings::{Findings, Place};
use super::known::Known;
use super::report::{Code, Severity};
use super::source::{Metadata, PackSource};
use super::workflows::Workflow;
use super::{code, layout};

const MASKED: &str = "Any Authorization header or OAuth token in this request or its response would be masked. Later tasks can still use them.";

struct Review<'a> {
    current: PackBehavior,
    target: PackBehavior,
    known: &'a Known,
    findings: &'a mut Findings,
}

/// Reports what `target` would change. Blocks.
pub fn check(
    source: &mut PackSource,
    workflows: &BTreeMap<String, Workflow>,
    target: PackBehavior,
    known: &Known,
    findings: &mut Findings,
) {
    let mut review = Review { current: source.behavior, target, known, findings };
    if source.of_kind(FileKind::Action).next().is_some() {
        let message =
            "The results of the pack's actions and tasks would stay text: expressions in them wouldn't be evaluated.";
        review.report(|new| new.has_untrusted_results, Place::file("pack.yaml"), message);
    }
    if !source.metadata.is_empty() {
        let message = "Rules and other resources that an operator disables would stay disabled after a registration.";
        review.report(|new| new.keeps_disabled, Place::file("pack.yaml"), message);
    }
    if source.files.resolve("config.schema.yaml").is_ok() {
        let message = "A setting that reads a missing key would be an error, and templates would treat a null setting as missing.";
        review.report(|new| new.requires_keys, Place::file("config.schema.yaml"), message);
    }
    review.check_keys(&source.pool, &Place::file("pack.yaml").at("pool"));
    for file in &source.metadata {
        budget::Budget::within(|| review.check_metadata(file));
        let Some((path, workflow)) = layout::entry_point(file).and_then(|path| workflows.get_key_value(&path)) else {
            continue;
        };
        for call in &workflow.calls {
            review.check_call(&call.action, call.action_place.clone());
            review.check_login(&call.action, call.action_place.clone());
        }
        let written = source.files.mapping(path, Severity::Warning, &mut Findings::default()).unwrap_or_default();
        budget::Budget::within(|| match WorkflowLanguage::from_runner_type(layout::runner(file)) {
            Some(WorkflowLanguage::Orquesta) => review.check_orquesta(written, &Place::file(path)),
            _ => review.check_keys(&written, &Place::file(path)),
        });
    }
}

impl Review<'_> {
    fn report(&mut self, setting: fn(PackBehavior) -> bool, place: Place, message: &str) {
        if setting(self.target) && !setting(self.current) {
            self.findings.warning(Code::EditionChange, place, message);
        }
    }

    fn check_metadata(&mut self, file: &Metadata) {
        for field in ["parameters", "action", "criteria", "cancel_when", "immutable_parameters", "pool"] {
            self.check_keys(&file.content[field], &file.place.at(field));
        }
        self.check_call(file.text("/action/ref"), file.place.at("action.ref"));
        if file.kind != FileKind::Action {
            return;
        }
        if layout::runner(file) == http_credentials::RUNNER {
            self.report(|new| new.masks_http_credentials, file.place.at("runner_type"), MASKED);
        }
        for (name, schema) in file.content["parameters"].as_object().into_iter().flatten() {
            if let Some(format @ ("date" | "date-time")) = schema["format"].as_str() {
                let message = format!("A value of \"{name}\" that isn't a valid {format} would be refused.");
                self.report(|new| new.checks_formats, file.place.at("parameters").at(name).at("format"), &message);
            }
        }
    }

    fn check_call(&mut self, action: &str, place: Place) {
        let action = self.known.resolve_action(action, &place, &mut Findings::default());
        if action.is_some_and(|action| action.runner_type == http_credentials::RUNNER) {
            self.report(|new| new.masks_http_credentials, place, MASKED);
        } else if action.is_some_and(|action| action.runner_type == domain::executions::wait::inquiry::RUNNER) {
            let message = "If a setting or an action changed after this question, later tasks would ask for approval.";
            self.report(|new| new.renews_inquiries, place, message);
        }
    }

    fn check_login(&mut self, action: &str, place: Place) {
        let action = self.known.resolve_action(action, &place, &mut Findings::default());
        if action.is_some_and(|action| action.capabilities().control("reuse_connection").is_some()) {
            let message = "This task could reuse the SSH login of an earlier one. If it must see changed groups or \
                           limits, pass reuse_connection: false.";
            self.report(|new| new.reuses_connections, place, message);
        }
    }

    fn check_keys(&mut self, value: &Value, place: &Place) {
        code::each_template(value, place, &mut |text, place| {
            let Ok(names) = expr::template_names(text) else { return };
            for key in names.required_keys {
                let message = format!(
                    "If the key {key} is missing, this would be an error instead of an empty text. Add | default('') if \
                     the key is optional."
                );
                self.report(|new| new.requires_keys, place.word("st2kv"), &message);
            }
            for setting in code::tags(text).flat_map(|tag| code::keys(tag.as_str(), "config_context")) {
                let message = format!("If this pack's setting \"{}\" is null, it would count as missing.", setting.key);
                self.report(|new| new.requires_keys, place.word(setting.key), &message);
            }
            for key in names.optional_keys {
                let message = format!(
                    "If the key {key} is missing, it would be undefined instead of an empty text, so a default would apply."
                );
                self.report(|new| new.requires_keys, place.word("st2kv"), &message);
            }
        });
    }

    fn check_orquesta(&mut self, written: Value, file: &Place) {
        let Ok(document) = Document::from_value(written) else { return };
        for (name, task) in Definition::read(&document).tasks {
            let place = file.at("tasks").at(&name);
            // A task without an action can't fail.
            for (at, _) in task.next.iter().enumerate().filter(|(_, next)| next.when.is_none() && task.action.is_some())
            {
                let advice = match task.action.as_deref() {
                    Some("core.approve") => "A rejection would no longer lead here.",
                    _ => "To take it after a failure too, add \"when: <% completed() %>\".",
                };
                let message = format!("This transition would be taken only if \"{name}\" succeeds. {advice}");
                self.report(|new| new.continues_only_on_success, place.at(format_args!("next[{at}]")), &message);
            }
            let mut targets = task.next.iter().flat_map(|next| &next.targets);
            if task.with.is_some() && (task.retry.is_some() || targets.any(|target| target == "retry")) {
                let message = format!("A retry of \"{name}\" would no longer repeat the items that have succeeded.");
                self.report(|new| new.retries_only_failed_items, place.at("with"), &message);
            }
        }
    }
}
