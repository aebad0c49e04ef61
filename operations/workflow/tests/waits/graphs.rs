//! Workflows that can be written in both languages.

use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Language {
    Orquesta,
    Mistral,
}

pub const LANGUAGES: [Language; 2] = [Language::Orquesta, Language::Mistral];

/// Behaviour of an execution.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Kind {
    #[default]
    Plain,
    Approval,
    /// A child workflow that pauses for an approval.
    Workflow,
}

/// A task. Its name is `t` and its position.
#[derive(Debug, Clone, Default)]
pub struct Task {
    pub kind: Kind,
    /// Tasks that all have to succeed first.
    pub after: Vec<usize>,
    /// Number of items, and the concurrency.
    pub items: Option<(u32, usize)>,
    pub has_retry: bool,
    /// A failure runs the command `fail`.
    pub is_fatal: bool,
}

pub fn name(task: usize) -> String {
    format!("t{task}")
}

pub fn definition(language: Language, tasks: &[Task]) -> Value {
    let mut written = json!({});
    for (at, task) in tasks.iter().enumerate() {
        let next: Vec<String> = (0..tasks.len()).filter(|next| tasks[*next].after.contains(&at)).map(name).collect();
        let mut entry = match language {
            Language::Orquesta => orquesta_task(task, &next),
            Language::Mistral => mistral_task(task, &next),
        };
        if task.after.len() > 1 {
            entry["join"] = json!("all");
        }
        if task.has_retry {
            entry["retry"] = json!({"count": 1, "delay": 1});
        }
        written[name(at)] = entry;
    }
    match language {
        Language::Orquesta => json!({"version": 1.0, "tasks": written}),
        Language::Mistral => json!({"version": "2.0", "acme.flow": {"tasks": written}}),
    }
}

fn orquesta_task(task: &Task, next: &[String]) -> Value {
    let on_success = next.iter().map(|next| json!({"when": "<% succeeded() %>", "do": next}));
    let on_failure = task.is_fatal.then(|| json!({"when": "<% failed() %>", "do": "fail"}));
    let mut entry = json!({"action": "acme.work", "next": on_success.chain(on_failure).collect::<Value>()});
    if let Some((count, concurrency)) = task.items {
        entry["with"] = json!({"items": format!("<% range({count}).toList() %>"), "concurrency": concurrency});
    }
    entry
}

fn mistral_task(task: &Task, next: &[String]) -> Value {
    let mut entry = json!({"action": "acme.work", "on-success": next});
    if task.is_fatal {
        entry["on-error"] = json!(["fail"]);
    }
    if let Some((count, concurrency)) = task.items {
        entry["with-items"] = json!(format!("n in <% range({count}).toList() %>"));
        entry["concurrency"] = json!(concurrency);
    }
    entry
}
