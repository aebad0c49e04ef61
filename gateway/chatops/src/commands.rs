//! Chat commands: what a message asks for, who may have it, and the reply.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::aliases::{
    AliasCommandInput, AliasExecution, AliasHelp, AliasHelpEntry, AliasHelpQuery, GetAliasHelp, MatchAndExecuteAlias,
};
use api_client::IntoRequest;
use domain::chat::aliases::MAX_COMMAND_BYTES;
use domain::executions::wait::approval;
use domain::{DomainError, Services};
use model::{ActionAlias, Backoff, CHAT_ROUTE, Execution, Id, Object, User};
use serde_json::Value;
use store::{Query, StoreError, StoreExt};

use crate::decision::{self, DecisionCommand};
use crate::options::ChatOptions;
use crate::own_api::Api;
use crate::service::IncomingMessage;
use crate::{second_factor, typing};

/// Tag of actions whose commands need a second factor.
const SECOND_FACTOR_TAG: &str = "second_factor";
/// Reply to a message that addresses the bot without a command.
const USAGE: &str = "To run a command, mention me at its beginning or its end. `help` lists the commands.";
/// Time for which a command is tried again. If a node is lost with a command, the API lets no other node run it for a
/// minute.
const RETRY_TIMEOUT: Duration = Duration::from_secs(75);
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct Commands {
    services: Arc<Services>,
    api: Api,
    options: ChatOptions,
    /// Origin of nicknames: the name of the chat service.
    origin: String,
}

/// Reason why a command has no result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandError {
    /// The text is for the person.
    Rejected(String),
    /// The command may be tried again: it takes effect once.
    Transient(String),
}

impl From<StoreError> for CommandError {
    fn from(error: StoreError) -> Self {
        Self::Transient(error.to_string())
    }
}

impl From<DomainError> for CommandError {
    fn from(error: DomainError) -> Self {
        match error {
            DomainError::Store(error) => error.into(),
            other => Self::Rejected(other.to_string()),
        }
    }
}

/// Reply to a message: a text, and fields for the chat service.
#[derive(Debug, Clone, PartialEq)]
pub struct Reply {
    pub text: String,
    pub extra: Value,
    /// The mentions that the alias's author wrote.
    pub mentions: BTreeSet<String>,
}

impl From<String> for Reply {
    fn from(text: String) -> Self {
        Self { text, extra: Value::Null, mentions: BTreeSet::new() }
    }
}

impl Reply {
    /// Returns the reply in the form of an announcement's parameters.
    pub fn payload(&self, message: &IncomingMessage) -> Object {
        Object::from_iter([
            ("channel".to_owned(), message.channel.as_str().into()),
            ("message".to_owned(), self.text.as_str().into()),
            ("context".to_owned(), message.context()),
            ("extra".to_owned(), self.extra.clone()),
        ])
    }
}

impl Commands {
    pub fn new(services: Arc<Services>, api: Api, options: ChatOptions, service: &str) -> Self {
        Self { services, api, options, origin: service.to_owned() }
    }

    /// Does what a message asks for. Returns `None` if it isn't for the bot, or needs no reply. A message that comes
    /// again takes effect once.
    pub async fn reply(&self, message: &IncomingMessage) -> Option<Reply> {
        let message = &IncomingMessage { text: typing::normalize(&message.text), ..message.clone() };
        let Some(command) = command_of(message, &self.options.prefix) else {
            return message.is_addressed.then(|| USAGE.to_owned().into());
        };
        let (began, mut backoff) = (Instant::now(), Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF));
        loop {
            let error = match self.handle(command, message).await {
                Ok(reply) => return reply,
                Err(CommandError::Rejected(text)) => return Some(text.into()),
                Err(CommandError::Transient(error)) => error,
            };
            if began.elapsed() > RETRY_TIMEOUT {
                tracing::warn!(error, "a chat command can't be run");
                let text = "This can't be done at the moment. Check whether it has started before you try again.";
                return Some(text.to_owned().into());
            }
            tokio::time::sleep(backoff.next_delay()).await;
        }
    }

    async fn handle(&self, command: &str, message: &IncomingMessage) -> Result<Option<Reply>, CommandError> {
        let user = self.user(&message.user, self.options.default_user.as_ref()).await?;
        match command.strip_prefix("help") {
            Some(filter) if filter.is_empty() || filter.starts_with(char::is_whitespace) => {
                self.help(&user, filter.trim()).await
            }
            _ => {
                let command = self.confirmed(&user, command, message).await?;
                match self.find_decision(command).await? {
                    Some(decision) => self.decide(&decision, message).await,
                    None => self.run(&user, command, message).await,
                }
            }
        }
    }

    /// Returns the decision in a command. An alias with the same form keeps the commands that name no approval.
    async fn find_decision(&self, command: &str) -> Result<Option<DecisionCommand>, CommandError> {
        let Some(decision) = DecisionCommand::parse(command) else { return Ok(None) };
        let is_built_in = self.approval_action(command).await?.is_some() || self.needs_code(command).await?.is_none();
        Ok(is_built_in.then_some(decision))
    }

    /// Returns the action of the approval that a command decides, if it does.
    async fn approval_action(&self, command: &str) -> Result<Option<String>, CommandError> {
        let Some(decision) = DecisionCommand::parse(command) else { return Ok(None) };
        let found = self.services.store.read::<Execution>(decision.approval).await?;
        Ok(found.filter(|execution| execution.runner_type == approval::RUNNER).map(|execution| execution.doc.action))
    }

    async fn decide(
        &self,
        decision: &DecisionCommand,
        message: &IncomingMessage,
    ) -> Result<Option<Reply>, CommandError> {
        // The default user could be anybody, including the requester.
        let user = self.user(&message.user, None).await?;
        Ok(Some(decision.run(&self.api, &user, self.services.now(), idempotency_key(message)).await?.into()))
    }

    /// Returns the user whose nickname at the service is this person's id, or else `default`.
    async fn user(&self, person: &str, default: Option<&String>) -> Result<String, CommandError> {
        let users = self.services.store.find_all::<User>(&Query::all()).await?;
        let named = users.iter().find(|user| user.nicknames.get(&self.origin).and_then(Value::as_str) == Some(person));
        let Some(name) = named.map(|user| &user.name).or(default) else {
            let origin = &self.origin;
            let text = "I don't know you. An administrator can give your user the nickname";
            return Err(CommandError::Rejected(format!("{text} `{origin}: {person}`.")));
        };
        if users.iter().any(|user| user.name == *name && user.is_locked_out()) {
            return Err(CommandError::Rejected(format!("The user {name} was removed or disabled.")));
        }
        Ok(name.clone())
    }

    async fn help(&self, user: &str, filter: &str) -> Result<Option<Reply>, CommandError> {
        let request = GetAliasHelp.query(&AliasHelpQuery { filter: Some(filter.to_owned()), ..Default::default() });
        let AliasHelp { available, helpstrings: shown } = self.api.call(user, self.services.now(), request).await?;
        let mut lines: Vec<String> = shown.iter().map(|entry| help_line(&self.options.prefix, entry)).collect();
        let built_in = decision::HELP.iter().filter(|(form, text)| form.contains(filter) || text.contains(filter));
        lines.extend(built_in.map(|(form, text)| format!("`{}{form}` – {text}", self.options.prefix)));
        if available > shown.len() {
            lines.push(format!("… and {} more: `{}help WORD`", available - shown.len(), self.options.prefix));
        } else if lines.is_empty() {
            lines.push("There are no such commands.".to_owned());
        }
        Ok(Some(lines.join("\n").into()))
    }

    /// Returns the command to run: without the code of a second factor, which some need before them.
    async fn confirmed<'a>(
        &self,
        user: &str,
        text: &'a str,
        message: &IncomingMessage,
    ) -> Result<&'a str, CommandError> {
        let needs_code = self.needs_code(text).await?;
        if let Some((code, command)) = second_factor::split_code(text) {
            let is_guarded = self.needs_code(command).await? == Some(true);
            // A number may also belong to the command itself. If it doesn't, the code is used up even if the command is
            // mistyped, because others may have read it.
            if is_guarded || needs_code.is_none() {
                return match second_factor::check(&self.services, user, code, &message.key()).await {
                    Err(CommandError::Rejected(_)) if !is_guarded => Ok(command),
                    checked => checked.map(|()| command),
                };
            }
        }
        if needs_code == Some(true) {
            let prefix = &self.options.prefix;
            let text = format!("This needs your second factor. Send it again with the code: `{prefix}CODE {text}`");
            return Err(CommandError::Rejected(text));
        }
        Ok(text)
    }

    /// Returns `true` if the command's alias or action asks for a second factor, and `None` if no alias matches: then
    /// the API rejects the command.
    async fn needs_code(&self, command: &str) -> Result<Option<bool>, CommandError> {
        if let Some(action) = self.approval_action(command).await? {
            return self.has_second_factor_tag(&action).await.map(Some);
        }
        if command.len() > MAX_COMMAND_BYTES {
            return Ok(None);
        }
        let services = &self.services;
        let aliases = services.aliases.get(services.catalog.aliases().await?).await?;
        let command = command.to_owned();
        // Matching takes bounded, but noticeable time.
        let found = tokio::task::spawn_blocking(move || aliases.find(&command)).await;
        let Ok(found) = found.map_err(|error| CommandError::Rejected(error.to_string()))? else { return Ok(None) };
        if asks_for_code(&found.alias) {
            return Ok(Some(true));
        }
        self.has_second_factor_tag(&found.alias.action_ref).await.map(Some)
    }

    async fn has_second_factor_tag(&self, action: &str) -> Result<bool, CommandError> {
        let action = self.services.catalog.action(action).await?;
        Ok(action.is_some_and(|action| action.tags.iter().any(|tag| tag.name == SECOND_FACTOR_TAG)))
    }

    async fn run(&self, user: &str, command: &str, message: &IncomingMessage) -> Result<Option<Reply>, CommandError> {
        let input = AliasCommandInput {
            command: command.to_owned(),
            user: user.to_owned(),
            source_channel: message.channel.clone(),
            source_context: Some(message.context()),
            notification_channel: None,
            notification_route: Some(CHAT_ROUTE.to_owned()),
        };
        let request = MatchAndExecuteAlias.body(&input).idempotency_key(idempotency_key(message));
        let results = self.api.call(user, self.services.now(), request).await?.results;
        let lines: Vec<String> = results.iter().filter_map(acknowledgement).collect();
        let mentions =
            model::chat::mentions::in_values(results.iter().flat_map(|result| result.actionalias.ack.values()));
        let extra = results.into_iter().next().and_then(|result| result.extra).unwrap_or_default();
        Ok((!lines.is_empty()).then(|| Reply { text: lines.join("\n"), extra, mentions }))
    }
}

fn idempotency_key(message: &IncomingMessage) -> String {
    format!("chat-{}", Id::of_content(message.key().as_bytes()))
}

/// Returns the command in a message: in channels, after the prefix or a mention of the bot.
fn command_of<'a>(message: &'a IncomingMessage, prefix: &str) -> Option<&'a str> {
    let after_prefix = message.text.strip_prefix(prefix).filter(|_| !prefix.is_empty());
    let command = after_prefix.or(message.is_addressed.then_some(message.text.as_str()))?;
    // "!!!" is no command.
    let begins_with_word = command.starts_with(char::is_alphanumeric);
    (begins_with_word || message.is_addressed && !command.is_empty()).then_some(command)
}

/// Returns `true` if the alias asks for a second factor, as it does for Hubot.
fn asks_for_code(alias: &ActionAlias) -> bool {
    alias.extra.get("security").and_then(|security| security.get("twofactor")).is_some_and(|asks| !asks.is_null())
}

fn help_line(prefix: &str, entry: &AliasHelpEntry) -> String {
    let display = &entry.display;
    match entry.description.as_deref().filter(|text| !text.is_empty()) {
        Some(description) => format!("`{prefix}{display}` – {description}"),
        None => format!("`{prefix}{display}`"),
    }
}

/// Returns the acknowledgement of a command that has begun; `None` if its alias wants none.
fn acknowledgement(result: &AliasExecution) -> Option<String> {
    let is_off = |setting: &str| result.actionalias.ack.get(setting) == Some(&Value::Bool(false));
    if is_off("enabled") {
        return None;
    }
    let execution = &result.execution;
    let text = result.message.clone().unwrap_or_else(|| format!("On it: execution {}", execution.id));
    Some(if is_off("append_url") { text } else { format!("{text} (details available at {})", execution.web_url) })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn message(text: &str, is_addressed: bool) -> IncomingMessage {
        IncomingMessage {
            id: "1".to_owned(),
            channel: "c".to_owned(),
            thread: None,
            user: "u".to_owned(),
            name: "u".to_owned(),
            text: text.to_owned(),
            is_addressed,
        }
    }

    #[test]
    fn commands_begin_with_the_prefix_or_a_mention() {
        for (text, is_addressed, command) in [
            ("!run x", false, Some("run x")),
            ("!run x", true, Some("run x")),
            ("run x", true, Some("run x")),
            ("run x", false, None),
            ("!!!", false, None),
            ("! no", false, None),
            ("", true, None),
        ] {
            assert_eq!(command_of(&message(text, is_addressed), "!"), command, "{text}");
        }
        assert_eq!(command_of(&message("run x", false), ""), None, "without a prefix, commands need a mention");
    }

    #[test]
    fn aliases_decide_about_their_acknowledgement() {
        let id = Id::of_content(b"e");
        let liveaction = json!({
            "id": id, "action": "p.a", "action_is_workflow": false, "parameters": {}, "callback": {}, "runner_info": {}
        });
        let at = model::Timestamp::default();
        let execution =
            json!({"id": id, "status": "requested", "start_timestamp": at, "liveaction": liveaction, "web_url": "u"});
        let text = |ack: Value| {
            let alias =
                json!({"id": id, "uid": "", "ref": "p.a", "pack": "p", "name": "a", "action_ref": "p.a", "ack": ack});
            acknowledgement(&serde_json::from_value(json!({"execution": execution, "actionalias": alias})).unwrap())
        };
        assert_eq!(text(json!({})), Some(format!("On it: execution {id} (details available at u)")));
        assert_eq!(text(json!({"append_url": false})), Some(format!("On it: execution {id}")));
        assert_eq!(text(json!({"enabled": false})), None);
    }
}
