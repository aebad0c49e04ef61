//! The parameters that widen what an action can reach, for those who share or offer it.
//!
//! A caller's text is followed by name through defaults, the variables of workflows and their tasks. Results aren't followed.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use domain::{Result, Services};
use futures::future::BoxFuture;
use model::runner::{Control, has_listed_values};
use model::{Action, Teams};
use serde_json::Value;
use workflow::steps::{Body, Step, Steps};

use super::code::{self, Notation};
use super::shell::{Taint, accepts_text};
use super::workflows::{self, Workflow};

/// Maximum number of parameters into which one parameter is followed.
const MAX_FLOWS: usize = 1_000;

const UNQUOTED: &str = "put unquoted text into a command";

/// Returns a warning for each thing that a parameter lets a caller do who may only run the action. `callers` names them.
pub fn reach_warnings<'a>(
    services: &'a Services,
    action: &'a Action,
    callers: &'a str,
) -> BoxFuture<'a, Result<Vec<String>>> {
    Box::pin(async move {
        let (mut search, mut warnings) = (Search { services, workflows: HashMap::new() }, Vec::new());
        let action = Arc::new(action.clone());
        for (name, _) in
            action.parameters.iter().filter(|(name, schema)| action.opens(name) && schema["immutable"] != true)
        {
            let effects = search.effects(action.clone(), name).await?;
            warnings.extend(effects.iter().map(|effect| format!("The parameter {name} lets {callers} {effect}.")));
        }
        Ok(warnings)
    })
}

/// Returns the warnings for the offers that are new, or have other teams than before.
pub async fn offer_warnings(services: &Services, before: &Teams, after: &Teams) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for team in after.iter() {
        for (reference, teams) in &team.offers {
            if before.get(&team.name).and_then(|former| former.offers.get(reference)) != Some(teams)
                && let Some(action) = services.catalog.action(reference).await?
            {
                warnings.extend(reach_warnings(services, &action, &format!("the callers of {reference}")).await?);
            }
        }
    }
    Ok(warnings)
}

struct Search<'a> {
    services: &'a Services,
    /// The definitions that were read, by the ref of their action.
    workflows: HashMap<String, Option<Workflow>>,
}

/// A parameter that gets a caller's text.
struct Flow {
    action: Arc<Action>,
    parameter: String,
    /// `false` if the author has put the text inside a longer text, a list or a mapping.
    is_whole: bool,
}

impl Search<'_> {
    async fn effects(&mut self, action: Arc<Action>, parameter: &str) -> Result<BTreeSet<&'static str>> {
        let is_text = action.parameters.get(parameter).is_none_or(accepts_text);
        let mut flows = vec![Flow { action, parameter: parameter.to_owned(), is_whole: true }];
        let (mut effects, mut seen) = (BTreeSet::new(), BTreeSet::new());
        while let Some(flow) = flows.pop().filter(|_| seen.len() < MAX_FLOWS) {
            if flow.action.parameters.get(&flow.parameter).is_some_and(has_listed_values)
                || !seen.insert((flow.action.reference.clone(), flow.parameter.clone(), flow.is_whole))
            {
                continue;
            }
            effects.extend(match flow.action.control(&flow.parameter) {
                Control::Command(_) if !flow.is_whole => is_text.then_some(UNQUOTED),
                Control::Environment | Control::Address if !flow.is_whole => None,
                control => control.reach(),
            });
            if !flow.action.is_bundled() {
                flows.extend(self.next_flows(&flow, &mut effects).await?);
            }
        }
        Ok(effects)
    }

    /// Returns the flows into the action's defaults and into the inputs of its tasks.
    /// Adds the effects on the scripts of its steps.
    async fn next_flows(&mut self, flow: &Flow, effects: &mut BTreeSet<&'static str>) -> Result<Vec<Flow>> {
        let Flow { action, parameter, .. } = flow;
        let into = |action: &Arc<Action>, name: &String, value: &Value| Flow {
            action: action.clone(),
            parameter: name.clone(),
            is_whole: flow.is_whole && value.as_str().is_some_and(is_one_expression),
        };
        let taint = Taint::of_variable(parameter, Notation::Plain);
        let defaults = action.parameters.iter().filter(|(_, schema)| taint.reaches(&schema["default"]));
        let mut flows = Vec::from_iter(defaults.map(|(name, schema)| into(action, name, &schema["default"])));
        if !self.workflows.contains_key(&action.reference) {
            self.workflows.insert(action.reference.clone(), workflows::of_action(self.services, action).await?);
        }
        let Some(Some(workflow)) = self.workflows.get(&action.reference) else { return Ok(flows) };
        let mut taint = Taint::of_variable(parameter, workflow.notation);
        taint.spread(&workflow.assignments);
        if workflow.steps.iter().flat_map(Steps::lists).any(|(_, steps)| reaches_host(steps, &taint)) {
            effects.extend(Control::Hosts.reach());
        }
        for call in &workflow.calls {
            let Some(called) = self.services.catalog.action(&call.action).await? else { continue };
            let mut taint = taint.clone();
            taint.spread(&call.locals);
            let inputs = call.input.as_object().into_iter().flatten().filter(|(_, value)| taint.reaches(value));
            flows.extend(inputs.map(|(name, value)| into(&called, name, value)));
        }
        Ok(flows)
    }
}

fn reaches_host(steps: &[Step], outer: &Taint) -> bool {
    steps.iter().any(|step| {
        let mut taint = outer.clone();
        taint.spread(&Vec::from_iter(step.for_each.clone().map(|items| ("item".to_owned(), items))));
        match &step.body {
            Body::Run { fields, .. } => fields.get("host").is_some_and(|host| taint.reaches(host)),
            _ => step.lists().any(|(_, nested)| reaches_host(nested, &taint)),
        }
    })
}

fn is_one_expression(text: &str) -> bool {
    code::tags(text).next().is_some_and(|tag| tag.as_str() == text.trim())
}
