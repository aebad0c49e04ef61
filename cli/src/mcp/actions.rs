//! The tools that find, describe and run actions.

use api::actions::{ActionListQuery, GetAction, GetActionParameters, ListActions};
use api::executions::{CreateExecution, GetExecution, NewExecution};
use api::users::GetUserOverview;
use api_client::IntoRequest;
use model::access::audit::Via;
use model::{Id, Object};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::executions::ExplainExecution;
use super::{Session, ToolCall};
use crate::error::{Error, Result};
use crate::output::value;

const MAX_FOUND: usize = 50;
/// Seconds for which a run is awaited before its id is returned.
const RUN_WAIT: u64 = 10;

/// Finds actions and workflows by words in their names and descriptions.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FindActions {
    /// Words to look for. Leave it out to list all actions.
    #[serde(default)]
    query: String,
}

impl ToolCall for FindActions {
    const NAME: &str = "find_actions";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let (query, mut found) = (self.query.to_lowercase(), Vec::new());
        let actions = match list_all(session).await {
            // A share gives no right to list actions.
            Err(Error::Http { status: 403, .. }) => {
                session.client.call(GetUserOverview).await?.actions.iter().map(|action| json!(action)).collect()
            }
            listed => listed?,
        };
        for action in actions.iter().filter(|action| action["enabled"] != false && action["internal"] != true) {
            let [reference, title, description] =
                ["ref", "title", "description"].map(|field| value::text(action, field));
            let text = format!("{reference} {title} {description}").to_lowercase();
            let matches = query.split_whitespace().filter(|word| text.contains(word)).count();
            if matches > 0 || query.trim().is_empty() {
                let can_run = session.allows(reference);
                found.push((
                    (matches, can_run),
                    json!({"action": reference, "description": description, "can_run": can_run}),
                ));
            }
        }
        found.sort_by_key(|(rank, _)| std::cmp::Reverse(*rank));
        Ok(
            json!({"total": found.len(), "actions": Value::from_iter(found.into_iter().take(MAX_FOUND).map(|(_, action)| action))}),
        )
    }
}

async fn list_all(session: &Session<'_>) -> Result<Vec<Value>> {
    let (mut actions, mut query) = (Vec::new(), ActionListQuery::default());
    loop {
        query.list.page.offset = i64::try_from(actions.len()).ok();
        let response = session.client.send(ListActions.query(&query)).await?;
        let (before, total) = (actions.len(), response.total());
        actions.extend(response.documents());
        if actions.len() == before || total.is_none_or(|total| actions.len() >= total) {
            return Ok(actions);
        }
    }
}

/// Describes an action, with the parameters that run_action can set.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DescribeAction {
    /// The action's full name, such as ops.restart.
    action: String,
}

impl ToolCall for DescribeAction {
    const NAME: &str = "describe_action";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let action = session.client.call(GetAction { reference: self.action.clone() }).await?;
        let mut parameters = model::resource::to_object(
            &session.client.document(GetActionParameters { reference: self.action }).await?["parameters"],
        );
        parameters.retain(|name, schema| schema["immutable"] != true && name != "notify" && action.opens(name));
        for schema in parameters.values_mut().filter(|schema| schema["secret"] == true).filter_map(Value::as_object_mut)
        {
            schema.remove("default");
        }
        let can_run = action.enabled && session.allows(&action.reference);
        Ok(
            json!({"action": action.reference, "description": action.description, "can_run": can_run, "parameters": parameters}),
        )
    }
}

/// Asks to run an action, and waits a few seconds for its result. For one day, the same call returns the same execution,
/// and starts nothing.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunAction {
    /// The action's full name, such as ops.restart.
    action: String,
    /// Plain values for the parameters that describe_action lists.
    #[serde(default)]
    parameters: Object,
    /// To run the same call once more on purpose, the id of the execution that it returned last.
    again_after: Option<Id>,
}

impl ToolCall for RunAction {
    const NAME: &str = "run_action";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let Self { action, parameters, again_after } = self;
        if !session.allows(&action) {
            return Err(Error::failed(format!(
                "You may not run \"{action}\". find_actions shows those that you can run, and a person can add others with st2 mcp --allow."
            )));
        }
        if session.client.call(GetUserOverview).await?.supports_via != Some(true) {
            return Err(Error::failed("An assistant can run actions once all nodes have Squall 0.5.0 or later."));
        }
        if let Some(id) = again_after {
            let former = crate::error::if_found(session.client.document(GetExecution { id: id.to_string() }).await)?;
            if former
                .is_none_or(|former| former["action"]["ref"] != action.as_str() || former["end_timestamp"].is_null())
            {
                return Err(Error::failed("again_after must be the id of an execution of this action that has ended."));
            }
        }
        let mut parameters = Value::from(parameters);
        parameters.sort_all_objects();
        let key = format!("mcp-{}", Id::of_content(json!([action, parameters, again_after]).to_string().as_bytes()));
        let body = NewExecution {
            action,
            parameters: parameters.as_object().cloned(),
            via: Some(Via::Mcp),
            ..NewExecution::default()
        };
        let started = session.client.document(CreateExecution.body(&body).idempotency_key(key)).await?;
        let id = value::text(&started, "id").parse().map_err(|_| Error::failed("The node's response has no id."))?;
        let explained = ExplainExecution { id, wait_seconds: RUN_WAIT }.answer(session).await;
        let mut answer = explained.unwrap_or_else(
            |error| json!({"id": id, "next": format!("It was requested, but can't be read: {}", error.fault())}),
        );
        answer["note"] =
            "If start_timestamp is old, an earlier call started this. To run it again, pass its id as again_after."
                .into();
        Ok(answer)
    }
}
