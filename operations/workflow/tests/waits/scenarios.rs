//! Tasks that have to start, and their order.

use serde_json::json;
use workflow::engine::message::MessageBody;
use workflow::engine::{ControlOperation, WorkflowInstance};
use workflow::orquesta::Status::{Failed, Paused, Pending, Succeeded};

use super::graphs::{Kind, LANGUAGES, Language, Task};
use super::world::World;
use crate::mistral::runs::{ENV, start_mistral};

fn open(world: &World) -> Vec<(usize, u32)> {
    world.children.iter().map(|child| (child.task, child.item)).collect()
}

/// Lets the oldest execution succeed.
fn finish_first(world: &mut World) {
    let first = open(world)[0];
    while open(world).first() == Some(&first) {
        world.advance(0, Succeeded);
    }
}

#[test]
fn waiting_item_keeps_its_slot_until_it_ends() {
    for (language, kind) in LANGUAGES.into_iter().flat_map(|it| [(it, Kind::Approval), (it, Kind::Workflow)]) {
        let mut world = World::start(language, vec![Task { kind, items: Some((8, 2)), ..Task::default() }]);
        (0..2).for_each(|at| world.advance(at, Succeeded));
        assert_eq!((world.shown, open(&world)), (Paused, vec![(0, 0), (0, 1)]));
        finish_first(&mut world);
        assert_eq!(open(&world), [(0, 1), (0, 2)]);
        world.advance(1, Succeeded);
        assert_eq!(world.shown, Paused);

        world.request(ControlOperation::Pause);
        finish_first(&mut world);
        assert_eq!((world.shown, open(&world)), (Paused, vec![(0, 2)]));
        world.request(ControlOperation::Resume);
        assert_eq!(open(&world), [(0, 2), (0, 3)]);
    }
}

#[test]
fn item_of_a_workbook_continues_while_another_waits() {
    let each = json!({"workflow": "host", "with-items": "n in <% [1, 2, 3] %>", "concurrency": 2});
    let host = json!({"ask": {"action": "core.approve", "on-success": ["act"]}, "act": {"action": "acme.work"}});
    let workflows = json!({"acme.flow": {"tasks": {"each": each}}, "host": {"tasks": host}});
    let mut instance = start_mistral(&json!({"version": "2.0", "name": "acme.book", "workflows": workflows}));
    let asked = instance.awaited();
    assert_eq!(asked.len(), 2);
    let mut launches_after = |id, status| {
        instance.effects().take();
        instance.handle_message(
            id,
            MessageBody::Status { status, result: None, has_waited: false, obstacle: None },
            ENV,
        );
        instance.effects().orders().iter().map(|order| (order.id, order.task.clone())).unzip::<_, _, Vec<_>, Vec<_>>()
    };
    assert!(asked.iter().all(|id| launches_after(*id, Pending).0.is_empty()));
    let (ids, tasks) = launches_after(asked[0], Succeeded);
    assert_eq!(tasks, ["act"]);
    assert_eq!(launches_after(ids[0], Succeeded).1, ["ask"]);
}

#[test]
fn rerun_asks_again_for_an_approval_that_the_failure_canceled() {
    let build = Task { is_fatal: true, ..Task::default() };
    let approval = Task { kind: Kind::Approval, ..Task::default() };
    let mut world =
        World::start(Language::Orquesta, vec![build, approval, Task { after: vec![0, 1], ..Task::default() }]);
    world.advance(1, Succeeded);
    world.advance(0, Failed);
    finish_first(&mut world);
    assert!(world.shown == Failed && !world.has_succeeded(1));
    world.rerun(&[0]);
    assert_eq!(open(&world), [(0, 0), (1, 0)]);
    (0..3).for_each(|_| finish_first(&mut world));
    assert_eq!(world.shown, Succeeded);
}

#[test]
fn rerun_starts_with_the_first_of_its_tasks() {
    let line = [vec![], vec![0], vec![1]].map(|after| Task { after, ..Task::default() });
    let mut world = World::start(Language::Orquesta, line.into());
    [Succeeded, Succeeded, Failed].into_iter().for_each(|outcome| world.advance(0, outcome));
    world.rerun(&[0, 2]);
    for task in 0..3 {
        assert_eq!(open(&world), [(task, 0)]);
        finish_first(&mut world);
    }
    assert_eq!(world.shown, Succeeded);
}
