//! `st2 auth`, `st2 login`, `st2 logout` and `st2 whoami`.

use api::root::{AuthenticationMethod, CurrentUser, GetCurrentUser};
use api::tokens::{RevokeUserTokens, Token};
use api_client::Response;
use clap::Arg;

use crate::args::{argument, duration, flag, option};
use crate::auth;
use crate::command::{Command, formats};
use crate::config;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::value;
use crate::terminal::{self, print_line, print_line_to_stderr};

pub fn auth_command() -> Command {
    let args = token_args(flag("-t --only-token", "Print only the token"));
    Command::without_credential("auth", "Request an access token", args, auth)
}

pub fn login_command() -> Command {
    let args = token_args(flag("-w --write-password", "Store the password in the configuration file, too"));
    Command::without_credential("login", "Log in and store the token", args, login)
}

pub fn logout_command() -> Command {
    let user =
        option("-u --user", "End all sessions of this user on all machines; administrators can specify any user");
    Command::new("logout", "End your login, or all sessions of a user", [user], logout)
}

pub fn whoami_command() -> Command {
    Command::new("whoami", "Show who is logged in", [], whoami)
}

fn token_args(own: Arg) -> impl Iterator<Item = Arg> {
    let common = [
        option("-p --password", "Password; prompted for if omitted"),
        option("-l --ttl", "Lifetime of the token in seconds, or a time such as 8h").value_parser(duration),
        own,
        argument("username", "Name of the user"),
    ];
    formats().into_iter().chain(common)
}

/// Requests a token, and returns the user, the password and the response.
async fn token(context: &Context) -> Result<(String, String, Response)> {
    let user = context.argument("username")?.to_owned();
    let password = match context.matches.one("password") {
        Some(password) => password.to_owned(),
        None => {
            terminal::print_to_stderr("Password: ");
            terminal::read_hidden()?
        }
    };
    let ttl = context
        .matches
        .duration("ttl", model::ConfigDuration::secs(1))
        .map(|ttl| u64::try_from(ttl).unwrap_or_default());
    let response = auth::request_token(&context.client, &user, &password, ttl).await?;
    Ok((user, password, response))
}

async fn auth(context: &Context) -> Result<()> {
    let answer = token(context).await?.2.document();
    if context.matches.has("only-token") {
        print_line(value::text(&answer, "token"));
    } else {
        context.show(&answer, &["user", "token", "expiry"], true);
    }
    Ok(())
}

/// Stores the user in the configuration, and the token in the cache.
async fn login(context: &Context) -> Result<()> {
    let settings = &context.client.settings;
    // the existing settings are kept, even if this command was told to ignore them
    let mut file = settings.stored()?;
    let issued = token(context).await;
    let issued = issued.and_then(|(user, password, response)| Ok((user, password, response.decode::<Token>()?)));
    let (user, password, issued) = issued.map_err(|error| match error {
        Error::Unreachable(text) => Error::Unreachable(text),
        other => Error::failed(format!("Failed to log in: {other}")),
    })?;
    file.set("credentials", "api_key", None);
    file.set("credentials", "password", None);
    let mut keep = context.matches.has("write-password");
    if keep && password.trim() != password {
        crate::terminal::print_warning("The password isn't saved, because the file can't keep the spaces at its ends.");
        keep = false;
    }
    if keep {
        file.set("credentials", "password", Some(&password));
    }
    file.set("credentials", "username", Some(&user));
    auth::write_private(&settings.file_path, &file.text())?;
    if settings.cache_token {
        match auth::cache(&user, &settings.auth_url, &issued) {
            // later commands request their own tokens
            Err(error) if keep => print_line_to_stderr(&format!("warning: {error}")),
            cached => cached?,
        }
    } else {
        auth::forget(&user);
    }
    print_line(&format!("Logged in as {user}"));
    for name in ["ST2_AUTH_TOKEN", "ST2_API_KEY"].into_iter().filter(|name| config::variable(name).is_some()) {
        print_line_to_stderr(&format!("warning: {name} overrides this login. To act as {user}, run: unset {name}"));
    }
    if !keep {
        print_line(&format!(
            "\nNote: the password wasn't stored (--write-password stores it in {} in plaintext), so this login \
             expires with its token, in 24 hours unless a TTL was given.",
            settings.file_path.display()
        ));
    }
    Ok(())
}

/// Ends the token at the server, and deletes it here together with a stored password.
async fn logout(context: &Context) -> Result<()> {
    if let Some(user) = context.matches.one("user") {
        let ended = context.client.call(RevokeUserTokens { name: user.to_owned() }).await?.ended;
        print_line(&format!("Ended {ended} sessions of {user}"));
        return Ok(());
    }
    if !auth::revoke_token(&context.client).await? {
        return Err(Error::failed("You aren't logged in. An API key is valid until it is deleted or disabled."));
    }
    let settings = &context.client.settings;
    if let Some(user) = &settings.username {
        auth::forget(user);
    }
    if settings.password.is_some() {
        let mut file = settings.stored()?;
        file.set("credentials", "password", None);
        auth::write_private(&settings.file_path, &file.text())?;
    }
    print_line("Logged out");
    Ok(())
}

async fn whoami(context: &Context) -> Result<()> {
    match context.client.call(GetCurrentUser).await {
        Ok(user) => print_line(&identity(&user)),
        Err(Error::Http { status: 401, .. }) => print_line("Not authenticated"),
        Err(Error::Unreachable(text)) => return Err(Error::Unreachable(text)),
        Err(_) => print_line("Unable to retrieve currently logged-in user"),
    }
    Ok(())
}

fn identity(user: &CurrentUser) -> String {
    let method = match user.authentication.method {
        AuthenticationMethod::Token => "authentication token",
        AuthenticationMethod::ApiKey => "API key",
        AuthenticationMethod::None => "none",
    };
    let expiry = user.authentication.token_expire.as_ref();
    let expiry = expiry.map(|expiry| format!("\nAuthentication token expire time: {expiry}")).unwrap_or_default();
    let enabled = if user.rbac.enabled { "True" } else { "False" };
    format!(
        "Currently logged in as \"{}\".\n\nAuthentication method: {method}{expiry}\n\n\
         RBAC:\n - Enabled: {enabled}\n - Roles: {}",
        user.username,
        user.rbac.roles.join(", ")
    )
}
