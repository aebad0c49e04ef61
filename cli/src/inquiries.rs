//! `st2 inquiry respond`, `approve` and `reject`.

use api::executions::GetExecutionWait;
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
    let decided = name_open_inquiry(context, id, decided).await;
    let approval = if_found(decided)?.ok_or_else(|| Error::failed(format!("Inquiry \"{id}\" doesn't exist.")))?;
    let data = context.style.format.data(&json!(approval));
    print_line(&data.unwrap_or_else(|| format!("{verb}: {}", approval.title)));
    Ok(())
}

/// Adds to a refusal the inquiry that an execution waits for. People often pass the id of the workflow instead.
async fn name_open_inquiry<T>(context: &Context, id: &str, answer: Result<T>) -> Result<T> {
    let Err(Error::Http { status: status @ 400, text, fault }) = answer else { return answer };
    let wait = context.client.call(GetExecutionWait { id: id.to_owned() }).await;
    let open = wait.ok().and_then(|wait| wait.inquiry).filter(|inquiry| inquiry.to_string() != id);
    let advice = open.map(|inquiry| format!("\nThis execution waits for the inquiry {inquiry}. Use that ID instead."));
    Err(Error::Http { status, text: text + &advice.unwrap_or_default(), fault })
}

async fn respond(context: &Context) -> Result<()> {
    let id = context.argument("id")?;
    let unknown = || Error::failed(format!("Resource with id \"{id}\" doesn't exist."));
    let inquiry = context.client.call(GetInquiry { id: id.to_owned() }).await;
    let inquiry = if_found(name_open_inquiry(context, id, inquiry).await)?.ok_or_else(unknown)?;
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
