//! Action aliases: chat commands that run actions.

pub use model::ActionAlias;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::definitions::AliasDefinition;
use crate::endpoint::endpoints;
use crate::executions::Execution;
use crate::list::{ListQuery, PageQuery, SecretsQuery};

endpoints! {
    ListAliases: Api GET "/actionalias", query: AliasListQuery => Vec<ActionAlias>;
    CreateAlias: Api POST "/actionalias", body: AliasDefinition => ActionAlias, status: CREATED;
    GetAlias { reference }: Api GET "/actionalias/{ref}", query: SecretsQuery => ActionAlias;
    UpdateAlias { id }: Api PUT "/actionalias/{id}", body: AliasDefinition => ActionAlias;
    DeleteAlias { reference }: Api DELETE "/actionalias/{ref}" => Empty, status: NO_CONTENT;
    MatchAlias: Api POST "/actionalias/match", body: AliasMatchInput => AliasMatch;
    GetAliasHelp: Api GET "/actionalias/help", query: AliasHelpQuery => AliasHelp;
    ExecuteAlias: Api POST "/aliasexecution", query: SecretsQuery, body: AliasExecutionInput
        => AliasExecution, status: CREATED;
    MatchAndExecuteAlias: Api POST "/aliasexecution/match_and_execute", query: SecretsQuery, body: AliasCommandInput
        => AliasExecutions, status: CREATED;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AliasListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    pub name: Option<String>,
    pub pack: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AliasMatchInput {
    pub command: String,
}

/// The alias and the format that a command matches.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AliasMatch {
    pub actionalias: ActionAlias,
    /// The format as the help shows it; empty if it is hidden there.
    pub display: String,
    /// The pattern that matched.
    pub representation: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AliasHelpQuery {
    #[serde(flatten)]
    pub page: PageQuery,
    pub pack: Option<String>,
    /// Only commands in which this regular expression finds a match, ignoring case.
    pub filter: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AliasHelp {
    /// Number of commands on all pages.
    pub available: usize,
    pub helpstrings: Vec<AliasHelpEntry>,
}

/// A command of an enabled alias.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AliasHelpEntry {
    pub pack: String,
    pub display: String,
    pub description: Option<String>,
}

/// A command for an alias that the client has chosen.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AliasExecutionInput {
    /// Name of the alias, without its pack.
    pub name: String,
    /// One of the alias's formats.
    pub format: String,
    pub command: String,
    /// The command's sender in the chat.
    pub user: Option<String>,
    pub source_channel: String,
    /// Any data, which the notification passes back.
    pub source_context: Option<Value>,
    /// Former name of `notification_route`.
    pub notification_channel: Option<String>,
    /// Route of the notification that is sent when the execution completes.
    pub notification_route: Option<String>,
}

/// A command for whichever alias it matches.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AliasCommandInput {
    pub command: String,
    pub source_channel: String,
    /// The command's sender in the chat.
    pub user: String,
    /// Any data, which the notification passes back.
    pub source_context: Option<Value>,
    /// Former name of `notification_route`.
    pub notification_channel: Option<String>,
    /// Route of the notification that is sent when the execution completes.
    pub notification_route: Option<String>,
}

/// The acknowledgement of a command.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AliasExecution {
    pub execution: Execution,
    pub actionalias: ActionAlias,
    /// The alias's rendered `ack.format`, or the reason why it can't be rendered.
    pub message: Option<String>,
    /// The alias's rendered `ack.extra`, or the reason why it can't be rendered.
    pub extra: Option<Value>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct AliasExecutions {
    /// One for each match in the command.
    pub results: Vec<AliasExecution>,
}
