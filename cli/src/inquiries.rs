//! `st2 inquiry respond`, `approve` and `reject`.

use api::inquiries::{ApproveInquiry, DecisionInput, GetInquiry, InquiryResponse, RejectInquiry, RespondToInquiry};
use api_client::IntoRequest;
use model::Object;
use serde_json::{Value, json};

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
    let decision = || {
        [
            option("--comment", "Reason for the decision"),
            argument("id", "ID of the approval").value_parser(resource_name),
        ]
    };
    vec![
        Command::new("respond", "Send the response that an inquiry waits for", args, respond),
        Command::new(
            "approve",
            "Approve a pending approval, so that its task succeeds",
            decision(),
            async |context: &Context| decide(context, true).await,
        ),
        Command::new(
            "reject",
            "Reject a pending approval, so that its task fails",
            decision(),
            async |context: &Context| decide(context, false).await,
        ),
    ]
}

async fn decide(context: &Context, is_approved: bool) -> Result<()> {
    let id = context.argument("id")?;
    let body = DecisionInput { comment: context.matches.one("comment").map(str::to_owned) };
    let (verb, decided) = match is_approved {
        true => ("Approved", context.client.call(ApproveInquiry { id: id.to_owned() }.body(&body)).await),
        false => ("Rejected", context.client.call(RejectInquiry { id: id.to_owned() }.body(&body)).await),
    };
    let approval = if_found(decided)?.ok_or_else(|| Error::failed(format!("Inquiry \"{id}\" doesn't exist.")))?;
    let data = context.style.format.data(&json!(approval));
    print_line(&data.unwrap_or_else(|| format!("{verb}: {}", approval.title)));
    Ok(())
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
