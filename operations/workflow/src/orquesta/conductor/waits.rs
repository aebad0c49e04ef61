//! The end of waits. In Orquesta's state machines, a paused workflow or task ignores most events, and nothing ends a pause
//! whose reason is gone. The caller knows which executions wait, and uses these methods around their events.

use model::Json;

use super::base::Conductor;
use crate::orquesta::Status;

impl Conductor {
    /// Lets a task and the workflow take the next event of the task. A paused workflow still starts nothing.
    pub fn wake(&mut self, task: &str, route: u32) {
        if let Some((seq, _)) = self.find_task(task, route).filter(|(_, task)| task.status.is_held()) {
            self.set_task_status(seq, Status::Running);
        }
        if self.state.status == Status::Paused {
            self.state.status = Status::Pausing;
        }
    }

    /// Lets a pausing or paused workflow run. It completes if nothing is left to do.
    pub fn end_pause(&mut self) {
        if !self.is_finished() {
            self.state.status = Status::Running;
            return;
        }
        self.state.status = Status::Succeeded;
        self.find_unreachable_joins();
        // Without the pause, the last task would have ended the workflow, and given its variables to the output.
        if let Some(last) = self.index.instances().max_by_key(|seq| (self.state.tasks[*seq as usize].ended, *seq)) {
            self.set_term(last, true);
        }
    }

    /// Records the outcome of an item that was waiting when its task ended, so that a re-run or retry knows whether to
    /// repeat it.
    pub fn record_late_item(&mut self, task: &str, route: u32, item: u32, status: Status, result: Json) {
        let Some((seq, of_task)) = self.find_task(task, route).map(|(seq, task)| (seq, task.status)) else { return };
        let spares_retry = of_task == Status::Retrying && status == Status::Succeeded && self.kept_items(seq).is_some();
        if !of_task.is_completed() && !spares_retry {
            return;
        }
        let instance = &mut self.state.tasks[seq as usize];
        if let Some(known) = instance.items.as_mut().and_then(|items| items.get_mut(item as usize)) {
            *known = status;
        }
        if status == Status::Succeeded
            && let Some(mut all) = instance.result.take_if(|all| all.is_array()).and_then(Json::into_items)
        {
            if let Some(known) = all.get_mut(item as usize) {
                *known = result.clone();
            }
            instance.result = Some(all.into());
        }
        self.index.unstored.tasks.insert(seq);
        if let Some((number, _)) = self.items_of_instance(seq)
            && let Some(staged) = self.state.staged.get_mut(&number).filter(|staged| staged.completed || spares_retry)
            && let Some(items) = &mut staged.items
        {
            items.set(item as usize, status);
            items.set_result(item as usize, result);
            self.index.unstored.items.insert((number, item));
        }
    }
}
