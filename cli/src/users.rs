//! `st2 user`: manages users and their passwords.

use api::accounts::{
    AccountUpdate, AddUser, AddedUser, ChangeOwnPassword, Confidential, CreatePasswordLink, NewPassword, NewUser,
    PasswordChange, PasswordLink, RemoveUser, SetPassword, UpdateAccount,
};
use api::root::GetCurrentUser;
use api::users::ListUsers;
use api_client::{IntoRequest, Response};
use serde_json::Value;

use crate::args::{argument, flag, resource_name};
use crate::auth;
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::{self, print_line, print_line_to_stderr, print_warning};

const ATTRIBUTES: [&str; 5] = ["name", "status", "source", "roles", "last_sign_in"];

pub fn commands() -> Vec<Command> {
    let name = || argument("name", "Name of the user").value_parser(resource_name);
    let first = flag("--password-stdin", "Read the password from standard input, instead of printing a link");
    let next = flag(
        "--password-stdin",
        "Read the password from standard input; without a name, your current and new passwords on two lines",
    );
    let other = name().required(false).help("User whose password an administrator resets");
    vec![
        Command::new("add", "Add a user, and print a link that sets their password", [first, name()], add),
        Command::new("list", "List users with their status and roles", [columns(), width()], list),
        Command::new("passwd", "Change your password, or reset a user's", [next, other], passwd),
        Command::new("disable", "End a user's sessions, and reject their logins and API keys", [name()], disable),
        Command::new("enable", "Let a disabled user log in again", [name()], enable),
        Command::new("remove", "Remove a user permanently; the name can't be used again", [name()], remove),
    ]
}

fn piped_password(context: &Context) -> Result<Option<Confidential>> {
    context.matches.has("password-stdin").then(|| terminal::read_hidden().map(Confidential)).transpose()
}

fn ask(prompt: &str) -> Result<Confidential> {
    terminal::print_to_stderr(prompt);
    terminal::read_hidden().map(Confidential)
}

/// Prints the response as JSON or YAML if that was requested, and otherwise the text.
fn report(context: &Context, response: &Response, text: &str) {
    print_line(context.style.format.data(&response.document()).as_deref().unwrap_or(text));
    response.warnings().iter().for_each(|warning| print_warning(warning));
}

/// Prints only the link to standard output, so that scripts can pass it on.
fn report_link(context: &Context, response: &Response, name: &str, link: &PasswordLink) {
    let until = link.expires_at.to_datetime().format("%Y-%m-%d %H:%M UTC");
    print_line_to_stderr(&format!("Send this link to {name} to set a password. It works once, until {until}."));
    report(context, response, &link.url.0);
}

async fn add(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    let user = NewUser { name: name.to_owned(), password: piped_password(context)? };
    let response = context.client.send_confidential(AddUser.body(&user)).await?;
    match response.decode::<AddedUser>()?.link {
        Some(link) => report_link(context, &response, name, &link),
        None => report(context, &response, &format!("Added {name}.")),
    }
    crate::rbac::offer(context, name).await
}

async fn list(context: &Context) -> Result<()> {
    let mut users = context.client.send(ListUsers).await?.documents();
    for user in users.iter_mut().filter_map(Value::as_object_mut) {
        if let Some(Value::Object(account)) = user.remove("account") {
            user.extend(account);
        }
    }
    context.show_list(&users, &context.columns(&users, &ATTRIBUTES));
    Ok(())
}

async fn passwd(context: &Context) -> Result<()> {
    let Some(name) = context.matches.one("name") else { return change_own_password(context).await };
    if let Some(password) = piped_password(context)? {
        context.client.send_confidential(SetPassword { name: name.to_owned() }.body(&NewPassword { password })).await?;
        print_line(&format!("Changed the password of {name}."));
    } else if context.client.call(GetCurrentUser).await?.username == name {
        change_own_password(context).await?;
    } else {
        let response = context.client.send_confidential(CreatePasswordLink { name: name.to_owned() }).await?;
        report_link(context, &response, name, &response.decode::<PasswordLink>()?);
    }
    Ok(())
}

async fn change_own_password(context: &Context) -> Result<()> {
    let name = context.client.call(GetCurrentUser).await?.username;
    let change = match piped_password(context)? {
        Some(current_password) => {
            let missing = |_| Error::failed("Expected two lines: your current password, and the new one.");
            PasswordChange { current_password, password: Confidential(terminal::read_hidden().map_err(missing)?) }
        }
        None => {
            let (current_password, password) = (ask(&format!("Current password of {name}: "))?, ask("New password: ")?);
            if ask("Confirm new password: ")?.0 != password.0 {
                return Err(Error::failed("The passwords don't match. Nothing was changed."));
            }
            PasswordChange { current_password, password }
        }
    };
    context.client.send_confidential(ChangeOwnPassword.body(&change)).await?;
    print_line("Changed your password, and ended your other sessions.");
    let settings = &context.client.settings;
    if settings.username.as_ref() == Some(&name) && settings.password.as_ref() == Some(&change.current_password.0) {
        let mut file = settings.stored()?;
        file.set("credentials", "password", Some(&change.password.0));
        auth::write_private(&settings.file_path, &file.text())?;
        print_line(&format!("Updated the password in {}.", settings.file_path.display()));
    }
    Ok(())
}

async fn disable(context: &Context) -> Result<()> {
    set_enabled(context, false).await
}

async fn enable(context: &Context) -> Result<()> {
    set_enabled(context, true).await
}

async fn set_enabled(context: &Context, enabled: bool) -> Result<()> {
    let name = context.argument("name")?;
    let response =
        context.client.send(UpdateAccount { name: name.to_owned() }.body(&AccountUpdate { enabled })).await?;
    let text = match enabled {
        true => format!("Enabled {name}. Their password and API keys work again."),
        false => format!("Disabled {name}. Their sessions have ended, and their API keys are rejected."),
    };
    report(context, &response, &text);
    Ok(())
}

async fn remove(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    let response = context.client.send(RemoveUser { name: name.to_owned() }).await?;
    print_line(&format!("Removed {name}."));
    response.warnings().iter().for_each(|warning| print_warning(warning));
    Ok(())
}
