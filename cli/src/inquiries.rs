//! `st2 inquiry respond`.

use api::inquiries::{GetInquiry, InquiryResponse, RespondToInquiry};
use api_client::IntoRequest;
use model::Object;
use serde_json::Value;

use crate::args::{argument, option, resource_name};
use crate::command::Command;
use crate::context::{Context, json_object};
use crate::error::{Error, Result, if_found};
use crate::prompt;
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let args = [
        option("-r --response", "Response as a JSON object; without it, each value is prompted for"),
        argument("id", "ID of the inquiry").value_parser(resource_name),
    ];
    vec![Command::new("respond", "Send the response that an inquiry waits for", args, respond)]
}

async fn respond(context: &Context) -> Result<()> {
    let id = context.argument("id")?;
    let unknown = || Error::failed(format!("Resource with id \"{id}\" doesn't exist."));
    let inquiry = if_found(context.client.call(GetInquiry { id: id.to_owned() }).await)?.ok_or_else(unknown)?;
    let response = match context.matches.one("response") {
        Some(text) => json_object("--response", text)?,
        None => {
            let properties = inquiry.schema.get("properties").and_then(Value::as_object);
            prompt::terminal().ask(properties.unwrap_or(&Object::new()))?
        }
    };
    let body = InquiryResponse { id: id.to_owned(), response };
    context.client.send(RespondToInquiry { id: id.to_owned() }.body(&body)).await?;
    print_line(&format!("\nResponse accepted for inquiry {id}."));
    Ok(())
}
