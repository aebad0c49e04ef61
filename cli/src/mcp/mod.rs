//! `st2 mcp`: a server for the Model Context Protocol, with which an AI assistant investigates and asks to run actions.
//!
//! `server` speaks the protocol, and hands each call to this command's loop, which owns the API's client.

mod actions;
mod arguments;
mod envelope;
mod executions;
mod output;
mod server;
mod transport;

use api::root::GetCurrentUser;
use clap::ArgAction;
use futures::StreamExt;
use model::{NamePattern, Object, shorten};
use rmcp::ServiceExt;
use rmcp::model::{Tool, ToolAnnotations};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

use self::actions::{DescribeAction, FindActions, RunAction};
use self::executions::{ExplainExecution, ListExecutions};
use self::output::ReadOutput;
use self::server::{Call, Server};
use self::transport::Stdio;
use crate::args::option;
use crate::client::Client;
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::print_line_to_stderr;

/// Size in bytes of the largest text or result in an answer.
const MAX_TEXT_BYTES: usize = 16_000;

pub fn command() -> Command {
    let allow =
        option("--allow", "Let the assistant run these actions, such as ops.restart or 'ops.*'; can be repeated");
    Command::new(
        "mcp",
        "Serve an AI assistant over the Model Context Protocol",
        [allow.action(ArgAction::Append)],
        serve,
    )
}

struct Session<'a> {
    client: &'a Client,
    allowed: Vec<NamePattern>,
}

impl Session<'_> {
    fn allows(&self, action: &str) -> bool {
        self.allowed.iter().any(|pattern| pattern.matches(action))
    }
}

/// The arguments of a tool. Their documentation is what the assistant reads.
trait ToolCall: DeserializeOwned + JsonSchema {
    const NAME: &str;

    async fn answer(self, session: &Session<'_>) -> Result<Value>;

    fn tool() -> Tool {
        let mut schema = arguments::schema::<Self>();
        let description = schema.remove("description").unwrap_or_default();
        let annotations = ToolAnnotations::new().read_only(Self::NAME != RunAction::NAME).idempotent(true);
        Tool::new(Self::NAME, description.as_str().unwrap_or_default().to_owned(), schema).with_annotations(annotations)
    }

    async fn call(session: &Session<'_>, arguments: Object) -> Result<Value> {
        arguments::read::<Self>(arguments)?.answer(session).await
    }
}

async fn call(session: &Session<'_>, tool: &str, arguments: Object) -> Result<Value> {
    match tool {
        FindActions::NAME => FindActions::call(session, arguments).await,
        DescribeAction::NAME => DescribeAction::call(session, arguments).await,
        ListExecutions::NAME => ListExecutions::call(session, arguments).await,
        ExplainExecution::NAME => ExplainExecution::call(session, arguments).await,
        ReadOutput::NAME => ReadOutput::call(session, arguments).await,
        RunAction::NAME => RunAction::call(session, arguments).await,
        _ => Err(Error::failed(format!("There is no tool \"{}\".", shorten::name(tool)))),
    }
}

/// Answers a call, or stops its work when it is canceled.
async fn answer(session: &Session<'_>, Call { request, mut reply }: Call) {
    tokio::select! {
        biased;
        () = reply.closed() => {}
        outcome = call(session, &request.name, request.arguments.unwrap_or_default()) => {
            let _ = reply.send(outcome.map_err(|error| explain(&error)));
        }
    }
}

async fn serve(context: &Context) -> Result<()> {
    if context.client.settings.debug {
        return Err(Error::failed("--debug writes to standard output, which st2 mcp needs for the protocol."));
    }
    let allowed = context.matches.all("allow").iter().flat_map(|list| list.split(',')).map(NamePattern::from).collect();
    let session = Session { client: &context.client, allowed };
    let mut tools = vec![
        FindActions::tool(),
        DescribeAction::tool(),
        ListExecutions::tool(),
        ExplainExecution::tool(),
        ReadOutput::tool(),
    ];
    tools.extend((!session.allowed.is_empty()).then(RunAction::tool));
    let (server, mut calls) = Server::new(tools);
    let protocol = async {
        let running = server.serve(Stdio::open()?).await?;
        Ok::<_, Box<dyn std::error::Error>>(running.waiting().await?)
    };
    let answers = async {
        let calls = futures::stream::poll_fn(|waker| calls.poll_recv(waker));
        tokio::join!(warn_of_rights(session.client), calls.for_each_concurrent(None, |call| answer(&session, call)));
        std::future::pending().await
    };
    tokio::select! {
        ended = protocol => ended.map(drop).map_err(|error| {
            print_line_to_stderr(&format!("ERROR: st2 mcp must be started by an MCP client: {error}"));
            Error::Exit(1)
        }),
        never = answers => never,
    }
}

async fn warn_of_rights(client: &Client) {
    match client.document(GetCurrentUser).await {
        Ok(user) if user["rbac"]["is_admin"] == true || user["rbac"]["enabled"] == false => print_line_to_stderr(
            "warning: this credential has an administrator's rights, and an assistant with a shell can use it without \
             st2 mcp. Turn RBAC on, and give the assistant a user of its own with shares.",
        ),
        Ok(_) => {}
        Err(error) => print_line_to_stderr(&format!("warning: {}", explain(&error))),
    }
}

fn explain(error: &Error) -> String {
    match error {
        Error::Http { status: 401, fault, .. } => {
            format!("{fault}\nA person must set a valid ST2_API_KEY for st2 mcp, and restart it.")
        }
        Error::Http { status: 403, fault, .. } => format!("{fault}\nIf you need this, ask an administrator."),
        other => other.fault(),
    }
}
