//! Workflows: the view with rows of their tasks, drafts, and values of expressions.

use std::sync::{Arc, OnceLock};

use api::workflows::{WorkflowFault, WorkflowView};
use async_trait::async_trait;
use domain::executions::run::workflows::{PastValues, WorkflowService};
use domain::{DomainError, Services};
use model::{Execution, Id, Status, Versioned};
use reqwest::Method;
use serde_json::{Value, json};

use super::stream::run;
use super::support::Server;

/// Engine that knows one workflow, once it is told of it: its execution and its view.
#[derive(Debug, Default)]
pub struct OneWorkflow(OnceLock<(Id, Option<WorkflowView>)>);

impl OneWorkflow {
    fn set(&self, execution: Id, view: Option<WorkflowView>) {
        self.0.set((execution, view)).unwrap();
    }

    fn find(&self, execution: Id) -> Option<&Option<WorkflowView>> {
        self.0.get().filter(|(known, _)| *known == execution).map(|(_, view)| view)
    }
}

pub async fn start_with_engine() -> (Server, Arc<OneWorkflow>) {
    let engine = Arc::new(OneWorkflow::default());
    (Server::start_services(|parts| Services::with_workflows(parts, |_| engine.clone()).0).await, engine)
}

#[async_trait]
impl WorkflowService for OneWorkflow {
    async fn on_child_completed(&self, _: &Versioned<Execution>) -> Result<(), DomainError> {
        Ok(())
    }

    async fn on_control_request(&self, _: &Versioned<Execution>) -> Result<(), DomainError> {
        Ok(())
    }

    async fn has_begun(&self, _: Id) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn delete_state(&self, _: &Execution) -> Result<bool, DomainError> {
        Ok(false)
    }

    async fn inspect(&self, _: &str) -> Result<Vec<WorkflowFault>, DomainError> {
        Ok(Vec::new())
    }

    async fn past_values(
        &self,
        execution: &Execution,
        task: Option<&str>,
        expressions: Vec<String>,
        show_secrets: bool,
    ) -> Result<Option<PastValues>, DomainError> {
        assert!(!show_secrets);
        let answers =
            expressions.into_iter().map(|text| if text == "x" { Err("wrong".to_owned()) } else { Ok(json!(text)) });
        Ok((self.find(execution.id).is_some() && task != Some("other")).then(|| answers.collect()))
    }

    async fn view(&self, execution: Id) -> Result<Option<WorkflowView>, DomainError> {
        Ok(self.find(execution).cloned().flatten())
    }
}

/// Returns the view of a running workflow. Each task has an id, a name, a status, and `true` if it has items.
fn view_of(root: &Execution, engine: &str, tasks: &[(Id, &str, &str, bool)]) -> Value {
    let at = "2020-01-01T00:00:00.000000Z";
    let nodes = tasks.iter().map(
        |(_, name, _, with_items)| json!({"name": name, "kind": "task", "action": null, "with_items": with_items}),
    );
    let instances = tasks.iter().map(|(id, name, status, _)| {
        json!({"id": id, "task": name, "status": status, "updated": at, "started": null, "ended": null})
    });
    json!({
        "id": root.workflow_id(), "engine": engine, "execution": root.id, "status": "running",
        "created": at, "updated": at, "finished": null,
        "graph": {"starts": [], "nodes": nodes.collect::<Value>(), "edges": []},
        "tasks": instances.collect::<Value>(),
        "truncated": false,
    })
}

/// Adds an execution of a task: its second, third, … one has a later start.
async fn add(server: &Server, root: &Execution, task: Id, number: u64, status: Status) -> Id {
    let mut execution = root.clone();
    execution.id = Id::derive("test", root.start_timestamp, &[&task.to_string(), &number.to_string()]);
    execution.liveaction_id = Execution::liveaction_of(execution.id);
    execution.start_timestamp = root.start_timestamp.saturating_add(std::time::Duration::from_secs(number));
    (execution.parent, execution.task_execution, execution.status) = (Some(root.id), Some(task), status);
    server.insert(&execution).await;
    execution.id
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_have_rows_of_their_tries_and_counts_of_their_items() {
    let (server, engine) = start_with_engine().await;
    server.action("acme", "say", "noop", json!({})).await;
    let root = run(&server).await;
    let [tried, items] = [b"tried", b"items"].map(|name| Id::of_content(name));
    let first = add(&server, &root, tried, 1, Status::Failed).await;
    let second = add(&server, &root, tried, 2, Status::Succeeded).await;
    for number in 0..5 {
        add(&server, &root, items, number, Status::Running).await;
    }
    let failed = add(&server, &root, items, 5, Status::Timeout).await;
    let view = view_of(&root, "orquesta", &[(tried, "a", "succeeded", false), (items, "b", "running", true)]);
    engine.set(root.id, serde_json::from_value(view.clone()).unwrap());

    let path = format!("/v1/executions/{}/workflow", root.id);
    assert_eq!(server.get(&path).await.json(), view);
    let rows = server.get(&format!("{path}?view=row")).await.json();
    let ids = |task: &Value| -> Vec<Value> {
        task["executions"].as_array().unwrap().iter().map(|row| row["id"].clone()).collect()
    };
    assert_eq!(ids(&rows["tasks"][0]), [json!(first), json!(second)]);
    assert_eq!(ids(&rows["tasks"][1]), [json!(failed)]);
    assert_eq!(rows["tasks"][1]["item_counts"], json!({"running": 5, "timeout": 1}));

    let since = rows["as_of"].as_str().unwrap();
    let changed = server.get(&format!("{path}?view=row&changed_since={since}")).await.json();
    let names: Vec<&Value> = changed["tasks"].as_array().unwrap().iter().map(|task| &task["task"]).collect();
    assert_eq!(names, ["b"]);
    let listed = server.get(&format!("/v1/executions?task_execution={items}&view=row&status=timeout")).await.json();
    assert_eq!(listed[0]["id"], json!(failed));
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_of_a_continued_workflow_have_no_tries_of_the_rerun() {
    let (server, engine) = start_with_engine().await;
    server.action("acme", "say", "noop", json!({})).await;
    let root = run(&server).await;
    let mut rerun = root.doc.clone();
    rerun.id = Id::of_content(b"rerun");
    let task = Id::of_content(b"task");
    let first = add(&server, &root, task, 1, Status::Failed).await;
    add(&server, &rerun, task, 20, Status::Succeeded).await;
    let mut view = view_of(&root, "mistral", &[(task, "a", "failed", false)]);
    view["continued_by"] = json!(rerun.id);
    view["finished"] = json!(root.start_timestamp.saturating_add(std::time::Duration::from_secs(10)));
    engine.set(root.id, serde_json::from_value(view).unwrap());
    let rows = server.get(&format!("/v1/executions/{}/workflow?view=row", root.id)).await.json();
    let tries = rows["tasks"][0]["executions"].as_array().unwrap();
    assert_eq!(tries.iter().map(|row| &row["id"]).collect::<Vec<_>>(), [&json!(first)]);
}

/// Starts a server with a workflow, whose engine answers.
async fn with_workflow() -> (Server, Execution) {
    let (server, engine) = start_with_engine().await;
    server.action("acme", "say", "orquesta", json!({})).await;
    let root = run(&server).await;
    engine.set(root.id, None);
    (server, root.doc)
}

#[tokio::test(flavor = "multi_thread")]
async fn expressions_have_values_or_errors() {
    let (server, root) = with_workflow().await;
    let evaluate = async |body: Value| server.call(Method::POST, "/v1/expressions/evaluate", Some(body)).await;
    let answer = evaluate(json!({"execution": root.id, "task": "a", "expressions": ["<% 1 %>", "x"]})).await;
    assert_eq!(answer.json(), json!([{"value": "<% 1 %>"}, {"error": "wrong"}]));
    let missing = evaluate(json!({"execution": root.id, "task": "other", "expressions": []})).await;
    assert_eq!(missing.status, 404);
    let many = evaluate(json!({"execution": root.id, "expressions": vec!["x"; 101]})).await;
    assert_eq!((many.status, many.json()["field"].clone()), (400, json!("expressions")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_draft_is_part_of_its_execution() {
    let (server, _) = with_workflow().await;
    let body = |action: &str| json!({"action": action, "definition": "tasks: {}", "parameters": {}});
    let tried = server.call(Method::POST, "/v1/workflows/try", Some(body("acme.say"))).await;
    assert_eq!(tried.status, 201, "{}", tried.text);
    let path = format!("/v1/executions/{}/re_run", tried.json()["id"].as_str().unwrap());
    let again = server.call(Method::POST, &path, Some(json!({}))).await;
    for execution in [tried.json(), again.json()] {
        assert_eq!((&execution["action"]["draft"], execution["action"].get("definition")), (&json!(true), None));
        let path = format!("/v1/executions/{}/definition", execution["id"].as_str().unwrap());
        assert_eq!(server.get(&path).await.json()["text"], "tasks: {}");
    }
    server.action("acme", "plain", "noop", json!({})).await;
    let refused = server.call(Method::POST, "/v1/workflows/try", Some(body("acme.plain"))).await;
    assert_eq!((refused.status, refused.fault()), (400, "Action \"acme.plain\" is not a workflow.".to_owned()));
}

impl domain::executions::admit::rerun_planner::RerunPlanner for OneWorkflow {}
