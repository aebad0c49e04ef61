//! Selection of the mock for each execution.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use api::test_files::MockExecution;
use model::{Json, Status};

use super::TestedWorkflow;
use crate::rules::events::duration;
use crate::{Result, TestedPack};

#[derive(Debug, Clone)]
pub(super) struct Mock<'a> {
    /// Position in the test.
    pub index: usize,
    pub given: &'a MockExecution,
    pub result: Option<Json>,
    pub duration: Option<Duration>,
    remaining: u32,
}

/// The mocks of a test, by task and item.
#[derive(Debug)]
pub(super) struct Mocks<'a>(HashMap<(Arc<str>, Option<u32>), Vec<Mock<'a>>>);

impl<'a> Mocks<'a> {
    pub fn new(pack: &TestedPack, workflow: &TestedWorkflow, mocks: &'a [MockExecution]) -> Result<Self> {
        let mut all = Self(HashMap::new());
        for (index, given) in mocks.iter().enumerate() {
            let with_place = |error: String| format!("mock_action_executions[{index}]: {error}");
            check(workflow, given).map_err(with_place)?;
            let read = given.result_path.as_deref().map(|file| pack.read_value(file)).transpose();
            let result = read.map_err(with_place)?.or_else(|| given.result.clone()).map(Json::from);
            let duration = duration("duration", given.duration.as_ref()).map_err(with_place)?;
            let mock = Mock { index, given, result, duration, remaining: given.num_iter.unwrap_or(1) };
            all.0.entry((given.task_id.as_str().into(), given.item_id)).or_default().push(mock);
        }
        Ok(all)
    }

    /// Returns `true` if a mock is left for a task or for its item.
    pub fn has(&self, task: &Arc<str>, item: Option<u32>) -> bool {
        self.0.get(&(task.clone(), item)).is_some_and(|mocks| mocks.iter().any(|mock| mock.remaining > 0))
    }

    /// Uses the first mock that applies. One for this position of the task sequence takes precedence.
    pub fn take(&mut self, task: &Arc<str>, route: u32, item: Option<u32>, seq: u32) -> Option<Mock<'a>> {
        let mocks = self.0.get_mut(&(task.clone(), item))?;
        let applies = |mock: &Mock<'_>| mock.remaining > 0 && mock.given.route.is_none_or(|only| only == route);
        let first = |seq: Option<u32>| mocks.iter().position(|mock| applies(mock) && mock.given.seq_id == seq);
        let at = first(Some(seq)).or_else(|| first(None))?;
        mocks[at].remaining -= 1;
        Some(mocks[at].clone())
    }
}

fn check(workflow: &TestedWorkflow, mock: &MockExecution) -> Result<()> {
    let name = &mock.task_id;
    match (workflow.has_items(name)?, mock.item_id) {
        (true, None) => return Err(format!("the task \"{name}\" has items, so its mocks require item_id")),
        (false, Some(_)) => return Err(format!("the task \"{name}\" has no items, so item_id doesn't apply")),
        _ => {}
    }
    let results = [mock.result.is_some(), mock.result_path.is_some(), mock.response.is_some()];
    if results.into_iter().filter(|is_given| *is_given).count() > 1 {
        return Err("specify only one of result, result_path and response".to_owned());
    }
    if mock.response.is_some() && mock.status.is_some_and(|status| status != Status::Succeeded) {
        return Err("the response decides the status: remove one of them".to_owned());
    }
    if mock.response.is_none() && mock.responded_by.is_some() {
        return Err("responded_by requires response".to_owned());
    }
    Ok(())
}
