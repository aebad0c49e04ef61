//! `st2 sensor state`.

use api::sensors::{GetSensorState, ListSensorStates};

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::Result;

pub fn commands() -> Vec<Command> {
    let sensor = argument("ref", "Reference of the sensor; without it, all are listed").value_parser(resource_name);
    let about = "Show on which nodes sensors run, and their state";
    let args = [columns(), width(), sensor.required(false)];
    vec![Command::new("state", about, args, state)]
}

/// Shows all attributes of one sensor, or a table of all sensors.
async fn state(context: &Context) -> Result<()> {
    if let Some(reference) = context.matches.text("ref") {
        let found = context.client.document(GetSensorState { reference }).await?;
        context.show(&found, &["ref", "state", "node", "since", "pid", "restarts", "last_error"], false);
        return Ok(());
    }
    let found = context.client.send(ListSensorStates).await?.documents();
    let columns = context.columns(&found, &["ref", "state", "node", "since", "restarts", "last_error"]);
    context.show_list(&found, &columns);
    Ok(())
}
