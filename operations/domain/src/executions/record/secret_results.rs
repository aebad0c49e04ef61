//! Results in a run with secret scripts. Like secret parameters, they are stored with masks, and what the masks hide is
//! among the execution's [encrypted secrets](ExecutionSecrets). Everything that reads the stored result therefore gets masks.
//!
//! The output of a secret script is hidden as a whole. In any other result, the run's secrets are hidden by value.

use model::runner::{ReadStreams, StepOptions};
use model::schema::MASK;
use model::{Execution, Json, Object};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::kinds;
use super::secrets::{ExecutionSecrets, add_texts};
use super::update::{set_result, update};
use crate::secrets::hidden_parts::HiddenParts;
use crate::secrets::masking::{MAX_SECRET_BYTES, Masker, SecretTexts};
use crate::{DomainError, Feature, Result, Services};

/// Maximum size of [`WithheldParts`], which are stored in the execution's document.
const MAX_WITHHELD_BYTES: usize = 1 << 20;

const TOO_MANY: &str = "The run has too many secrets to mask more of them. Pass secrets to later steps in files.";
const TOO_LARGE: &str = "The result contains secrets, and is too large to be encrypted.";

/// The parts that turn a stored result into the one that the action has produced.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct WithheldParts {
    passed: HiddenParts,
    /// The last parts of the streams that no template reads. They are restored after `passed`.
    unread: HiddenParts,
}

/// A result in the form in which it is stored.
#[derive(Debug)]
pub(crate) struct Withheld {
    pub result: Json,
    pub parts: Option<WithheldParts>,
    /// Set if the result can't be passed on safely. The execution then fails, and its result says why.
    pub is_refused: bool,
}

/// The reader of a result in plaintext.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reader {
    Workflow,
    /// An administrator who has asked for secrets.
    Administrator,
}

/// Fails unless the nodes can encrypt the output of secret scripts, and the state of their workflows.
pub fn require_encryption(services: &Services) -> Result<()> {
    services.require(Feature::SECRET_SCRIPTS)?;
    let missing = || {
        DomainError::Invalid("A script with secret: true needs the datastore key, and this node has none.".to_owned())
    };
    services.crypto.as_ref().map(drop).ok_or_else(missing)
}

/// Makes a workflow, and the tasks that it starts from now on, encrypt their secret results.
pub async fn prepare_workflow(services: &Services, workflow: &Execution) -> Result<()> {
    require_encryption(services)?;
    let mut texts = SecretTexts::default();
    texts.set_encrypts_results();
    update(services, workflow.id, |execution, _| add_texts(services, execution, &texts)).await.map(drop)
}

/// Returns `true` if the stored result lacks parts that [`restore`] adds.
pub fn has_withheld_parts(services: &Services, execution: &Execution) -> bool {
    ExecutionSecrets::open(services, execution).is_ok_and(|secrets| secrets.result.is_some())
}

/// Returns an execution's `stored` result with the withheld parts that the reader gets.
pub fn restore(services: &Services, execution: &Execution, stored: Json, reader: Reader) -> Result<Json> {
    let parts = match ExecutionSecrets::open(services, execution) {
        Ok(secrets) => secrets.result,
        Err(error) if reader == Reader::Workflow && stored.to_text().contains(MASK) => return Err(error),
        Err(_) => None,
    };
    // A result without masks has replaced the one that the parts belong to.
    let Some(WithheldParts { passed, unread }) = parts.filter(|_| stored.to_text().contains(MASK)) else {
        return Ok(stored);
    };
    let mut restored = passed.restore(budget::uninterruptible(|| stored.into_value()));
    if reader == Reader::Administrator {
        restored = restored.and_then(|result| unread.restore(result));
    }
    let mismatch = || DomainError::Invalid(format!("The secret parts of {} don't match its result.", execution.id));
    restored.map(Json::from).ok_or_else(mismatch)
}

/// Masks the interim result of a running workflow. No other workflow reads that result, so nothing has to be kept for
/// restoring it.
pub fn mask_interim(services: &Services, workflow: &Execution, result: Json) -> Json {
    match ExecutionSecrets::open(services, workflow) {
        Ok(secrets) if secrets.texts.encrypts_results() => Masker::new(&secrets.texts).mask_json(result),
        _ => result,
    }
}

/// Sets the result of a question. In a run with secret scripts, its schema and its response are stored with masks.
pub(crate) fn set_question(services: &Services, question: &mut Execution, clear: &Value) -> Result<()> {
    let texts = ExecutionSecrets::open(services, question).unwrap_or_default().texts;
    let mut stored = clear.clone();
    // The runner of an approval masks its texts itself.
    if texts.encrypts_results() && question.runner_type == kinds::INQUIRY {
        let masker = Masker::new(&texts);
        for name in ["schema", "response"] {
            if let Some(part) = stored.get_mut(name) {
                *part = masker.mask(part.take());
            }
        }
        let parts = WithheldParts { passed: HiddenParts::between(&stored, clear), unread: HiddenParts::default() };
        parts.store_in(services, question)?;
    }
    set_result(question, stored);
    Ok(())
}

impl WithheldParts {
    /// Stores these parts among the encrypted secrets of the execution whose result was masked.
    pub(crate) fn store_in(&self, services: &Services, execution: &mut Execution) -> Result<()> {
        let mut secrets = ExecutionSecrets::open(services, execution)?;
        secrets.texts.set_encrypts_results();
        secrets.result = Some(self.clone());
        execution.secrets = secrets.seal(services)?;
        Ok(())
    }
}

impl Withheld {
    pub(crate) const fn nothing(result: Json) -> Self {
        Self { result, parts: None, is_refused: false }
    }

    fn refused(reason: &str) -> Self {
        Self { result: json!({"error": reason, "traceback": ""}).into(), parts: None, is_refused: true }
    }
}

/// Removes the secrets from a result.
///
/// `found` has the secret texts that occur in it. They are first added to the parent workflow's secrets, so that the
/// parent masks them when it gets the result in plaintext. This function is idempotent.
pub(crate) async fn withhold(
    services: &Services,
    execution: &Execution,
    result: Json,
    found: &SecretTexts,
) -> Result<Withheld> {
    if let Some(read) = read_streams(services, execution).await? {
        return withhold_output(services, execution, result.into_value(), found, read).await;
    }
    if found.is_empty() {
        return Ok(Withheld::nothing(result));
    }
    let Ok(clear) = result.bounded_value().map(std::borrow::Cow::into_owned) else {
        return Ok(Withheld::refused(TOO_LARGE));
    };
    let masker = Masker::new(found);
    let split = tokio::task::spawn_blocking(move || {
        let stored = masker.mask(clear.clone());
        let parts = WithheldParts { passed: HiddenParts::between(&stored, &clear), unread: HiddenParts::default() };
        let fits = serde_json::to_vec(&parts).is_ok_and(|bytes| bytes.len() <= MAX_WITHHELD_BYTES);
        fits.then(|| Withheld { result: stored.into(), parts: Some(parts), is_refused: false })
    });
    let Some(withheld) = split.await.map_err(|error| DomainError::Internal(error.to_string()))? else {
        return Ok(Withheld::refused(TOO_LARGE));
    };
    Ok(if tell_workflow(services, execution, found, &[]).await? { withheld } else { Withheld::refused(TOO_MANY) })
}

/// Returns `None` unless the execution is a secret script.
async fn read_streams(services: &Services, execution: &Execution) -> Result<Option<ReadStreams>> {
    let action = services.catalog.snapshot(execution.action_snapshot).await?;
    let options = action.and_then(|action| StepOptions::deserialize(&action.body[StepOptions::FIELD]).ok());
    Ok(options.and_then(|options| options.secret))
}

async fn withhold_output(
    services: &Services,
    execution: &Execution,
    mut whole: Value,
    found: &SecretTexts,
    read: ReadStreams,
) -> Result<Withheld> {
    let mut outputs = Vec::new();
    let mut refusal = None;
    for_each_stream(&mut whole, read, |text, is_read| {
        if is_read && text.len() > MAX_SECRET_BYTES {
            refusal = Some(format!(
                "Later steps can read at most {} KiB of a secret script's output. Write it to a file in $SQUALL_OUTPUT_DIR.",
                MAX_SECRET_BYTES >> 10
            ));
        }
        text.drain(..text.ceil_char_boundary(text.len().saturating_sub(MAX_SECRET_BYTES)));
        outputs.extend(is_read.then(|| text.clone()));
    });
    if refusal.is_none() && !tell_workflow(services, execution, found, &outputs).await? {
        refusal = Some(TOO_MANY.to_owned());
    }
    if let Some(reason) = &refusal {
        for process in processes(&mut whole) {
            process.entry("error").or_insert_with(|| reason.as_str().into());
            process.insert("succeeded".to_owned(), false.into());
            process.insert("failed".to_owned(), true.into());
        }
    }
    let passed = masked_except(&whole, if refusal.is_some() { ReadStreams::default() } else { read });
    let stored = Masker::new(found).mask(masked_except(&whole, ReadStreams::default()));
    let parts =
        WithheldParts { passed: HiddenParts::between(&stored, &passed), unread: HiddenParts::between(&passed, &whole) };
    Ok(Withheld { result: stored.into(), parts: Some(parts), is_refused: refusal.is_some() })
}

/// Returns the result of a script on the node, or that of its host.
fn processes(result: &mut Value) -> Vec<&mut Object> {
    match result.as_object_mut() {
        Some(own) if own.get("stdout").is_some_and(Value::is_string) => vec![own],
        Some(hosts) => {
            hosts.values_mut().filter_map(Value::as_object_mut).filter(|host| host.contains_key("stdout")).collect()
        }
        None => Vec::new(),
    }
}

/// Visits each stream that isn't empty, and says whether it is among those that are `read`.
fn for_each_stream(result: &mut Value, read: ReadStreams, mut visit: impl FnMut(&mut String, bool)) {
    for process in processes(result) {
        for (name, is_read) in [("stdout", read.stdout), ("stderr", read.stderr)] {
            match process.get_mut(name) {
                Some(Value::String(text)) if !text.is_empty() => visit(text, is_read),
                _ => {}
            }
        }
    }
}

fn masked_except(result: &Value, read: ReadStreams) -> Value {
    let mut masked = result.clone();
    for_each_stream(&mut masked, read, |text, is_read| {
        if !is_read {
            MASK.clone_into(text);
        }
    });
    masked
}

/// Adds secrets to those of the workflow above an execution. Returns `false`, and adds none, if they don't all fit.
async fn tell_workflow(
    services: &Services,
    execution: &Execution,
    found: &SecretTexts,
    outputs: &[String],
) -> Result<bool> {
    let Some(workflow) = execution.parent else { return Ok(true) };
    let mut fit = true;
    let add = |workflow: &mut Execution, _| {
        let mut texts = ExecutionSecrets::open(services, workflow)?.texts;
        fit = texts.add_found_output(found) && outputs.iter().all(|output| texts.add_output(output));
        Ok(fit && add_texts(services, workflow, &texts)?)
    };
    match update(services, workflow, add).await {
        Ok(_) | Err(DomainError::NotFound(_)) => Ok(fit),
        Err(error) => Err(error),
    }
}
