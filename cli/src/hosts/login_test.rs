//! `st2 host test`: prints each step of a login.

use api::hosts::{CheckState, HostTestQuery, LoginTest, TestHost};
use api_client::IntoRequest;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::control::escape;
use crate::terminal::print_line;

pub async fn test(context: &Context) -> Result<()> {
    let query = HostTestQuery { pool: context.matches.text("pool") };
    let outcome = context.client.call(TestHost { name: super::name(context)? }.query(&query)).await?;
    print_line(&context.style.format.data(&serde_json::json!(outcome)).unwrap_or_else(|| describe(&outcome)));
    if outcome.succeeded { Ok(()) } else { Err(Error::Exit(1)) }
}

fn describe(outcome: &LoginTest) -> String {
    let mut lines = vec![format!("Tested from node {}.", outcome.node)];
    for check in &outcome.checks {
        let label = match check.state {
            CheckState::Ok => "ok",
            CheckState::Warning => "WARN",
            CheckState::Failed => "FAIL",
        };
        lines.push(format!("{label:<5} {}: {}", check.step.label(), check.message));
        lines.extend(check.advice.iter().map(|advice| format!("      {advice}")));
    }
    lines.push(if outcome.succeeded { "The login works." } else { "The login failed." }.to_owned());
    escape(&lines.join("\n")).into_owned()
}
