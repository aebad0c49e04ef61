//! `squall reset-password`: lets a user back in when no administrator can sign in.

use std::io::{BufRead, Read};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use api::accounts::{
    AccountUpdate, Confidential, CreatePasswordLink, GetAccount, NewPassword, SetPassword, UpdateAccount, UserSource,
    UserStatus,
};
use api_client::IntoRequest;
use clap::Args;

use super::{LocalAccess, LocalNode};
use crate::command::print;

const TOKEN_TTL: Duration = Duration::from_secs(60);
/// More than any valid password has.
const MAX_INPUT_BYTES: u64 = 4096;

#[derive(Debug, Args)]
pub struct ResetArguments {
    /// A user who was added in Squall or is in the password file, such as st2admin.
    user: String,
    /// Set the password to the first line of standard input, instead of printing a link.
    #[arg(long)]
    password_stdin: bool,
    #[command(flatten)]
    node: LocalNode,
}

pub async fn run(arguments: &ResetArguments) -> Result<()> {
    let name = &arguments.user;
    let password = match arguments.password_stdin {
        true => Some(tokio::task::spawn_blocking(read_password).await??),
        false => None,
    };
    let api = LocalAccess::open(&arguments.node, TOKEN_TTL)?.client()?;
    let account = api.call(GetAccount { name: name.clone() }).await?;
    ensure!(account.source != UserSource::Other, "{name} wasn't added in Squall and isn't in the password file");
    if let Some(password) = password {
        api.send(SetPassword { name: name.clone() }.body(&NewPassword { password })).await?;
        print(&format!("Changed the password of {name}."))?;
    }
    if account.status == UserStatus::Disabled {
        api.send(UpdateAccount { name: name.clone() }.body(&AccountUpdate { enabled: true })).await?;
        print(&format!("Enabled {name}."))?;
    }
    if !arguments.password_stdin {
        let link = api.call(CreatePasswordLink { name: name.clone() }).await?;
        let until = link.expires_at.to_datetime().format("%Y-%m-%d %H:%M UTC");
        print(&format!("This link sets the password of {name}. It works once, until {until}:\n{}", link.url.0))?;
    }
    Ok(())
}

fn read_password() -> Result<Confidential> {
    let mut line = String::new();
    std::io::stdin().lock().take(MAX_INPUT_BYTES).read_line(&mut line).context("can't read the password")?;
    Ok(Confidential(line.trim_end_matches(['\n', '\r']).to_owned()))
}
