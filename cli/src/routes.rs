//! `st2 route test`.

use api::routes::TestRoute;

use crate::args::{argument, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let route = argument("ref", "Ref of the route, such as ops.oncall").value_parser(resource_name);
    vec![Command::new("test", "Send a sample message, and explain a failure", [route], test)]
}

async fn test(context: &Context) -> Result<()> {
    let route = context.argument("ref")?;
    let outcome = context.client.call(TestRoute { reference: route.to_owned() }).await?;
    if let Some(reason) = &outcome.error {
        return Err(Error::failed(format!("The test failed. {reason}")));
    }
    let data = context.style.format.data(&serde_json::json!(outcome));
    print_line(&data.unwrap_or_else(|| format!("Delivered a test message through {route}.")));
    Ok(())
}
