//! Resources of the API, and how the command line shows them. Each [`Resource`] defines a family of commands.

mod access;
mod content;
mod events;
mod history;

use api::list::ListQuery;
use api_client::AnyRequest;

pub use self::access::KEY;
pub use self::content::{ACTION, PACK};
pub use self::events::WEBHOOK_SETTINGS;
pub use self::history::{EXECUTION, TRACE};
use crate::args::Matches;
use crate::error::{Error, Result};

pub static RESOURCES: &[&Resource] = &[
    &content::ACTION,
    &content::ACTION_ALIAS,
    &access::API_KEY,
    &history::AUDIT,
    &history::EXECUTION,
    &history::INQUIRY,
    &access::KEY,
    &content::PACK,
    &content::POLICY,
    &content::POLICY_TYPE,
    &events::RULE,
    &events::ROUTE,
    &events::WEBHOOK,
    &events::TIMER,
    &content::RUNNER,
    &events::SENSOR,
    &history::TRACE,
    &events::TRIGGER,
    &history::TRIGGER_INSTANCE,
    &history::RULE_ENFORCEMENT,
    &access::ROLE,
    &access::ROLE_ASSIGNMENT,
];

pub fn find(name: &str) -> Option<&'static Resource> {
    RESOURCES.iter().copied().find(|resource| resource.name == name)
}

/// Command that many resources have. The commands that only one resource has are in a file for that resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verb {
    List,
    Get,
    Create,
    Update,
    Delete,
    Enable,
    Disable,
    /// Reports that the resource can't be cloned. StackStorm's client has this command, too.
    Clone,
}

pub struct Resource {
    /// Name in commands.
    pub name: &'static str,
    /// Name at the beginning of a sentence.
    pub title: &'static str,
    /// Singular and plural, for notes about long lists.
    pub nouns: [&'static str; 2],
    pub about: &'static str,
    /// Name of the argument that identifies a resource.
    pub id: &'static str,
    pub verbs: &'static [Verb],
    /// Default columns of a list.
    pub columns: &'static [&'static str],
    /// Attributes that `get` shows first.
    pub order: &'static [&'static str],
    /// `get` shows only the attributes of `order`.
    pub exact: bool,
    pub listing: Listing,
    pub endpoints: Endpoints,
}

/// Requests about one resource, from its reference, name or id.
pub struct Endpoints {
    pub get: fn(String) -> AnyRequest,
    pub create: Option<fn() -> AnyRequest>,
    pub update: Option<fn(String) -> AnyRequest>,
    pub delete: Option<fn(String, &Matches) -> AnyRequest>,
}

impl Endpoints {
    const fn new(get: fn(String) -> AnyRequest) -> Endpoints {
        Endpoints { get, create: None, update: None, delete: None }
    }
}

/// The command `list`.
pub struct Listing {
    pub request: fn(ListArguments) -> Result<AnyRequest>,
    /// Whole resources are requested, not only the attributes of the columns.
    pub whole: bool,
    /// There is the option `-n`, whose default is 50.
    pub last: bool,
    /// The order of the server is reversed, so that the newest entry comes last.
    pub reversed: bool,
    /// The order of the server is reversed with `-j` and `-y`.
    pub reversed_data: bool,
    /// The path ends in a slash, which is visible in error texts.
    pub slash: bool,
    pub options: &'static [ListOption],
    /// Options of which only one may be given.
    pub exclusive: &'static [&'static str],
}

impl Listing {
    const fn new(request: fn(ListArguments) -> Result<AnyRequest>) -> Listing {
        Listing {
            request,
            whole: false,
            last: false,
            reversed: false,
            reversed_data: false,
            slash: false,
            options: &[],
            exclusive: &[],
        }
    }
}

pub struct ListArguments<'a> {
    /// The limit and the attributes that the command asks for.
    pub list: ListQuery,
    pub matches: &'a Matches,
}

pub struct ListOption {
    pub names: &'static str,
    pub help: &'static str,
    pub is_flag: bool,
}

impl ListOption {
    const fn value(names: &'static str, help: &'static str) -> ListOption {
        ListOption { names, help, is_flag: false }
    }

    const fn flag(names: &'static str, help: &'static str) -> ListOption {
        ListOption { names, help, is_flag: true }
    }
}

const OF_PACK: ListOption = ListOption::value("-p --pack", "Filter by pack");
const AFTER: ListOption =
    ListOption::value("-tg --timestamp-gt", "List only those after this time, such as 2000-01-01T12:00:00.000Z");
const BEFORE: ListOption =
    ListOption::value("-tl --timestamp-lt", "List only those before this time, such as 2000-01-01T12:00:00.000Z");
const SORT: ListOption = ListOption::value("-s --sort", "Sort by start time: asc or desc [default: desc]");

/// Splits the query into the page and the attributes. Error texts contain the URL, so lists that have both send them in
/// the order of StackStorm's client.
fn split(list: ListQuery) -> (ListQuery, ListQuery) {
    let page = ListQuery { page: list.page, ..ListQuery::default() };
    (page, ListQuery { attributes: list.attributes, ..ListQuery::default() })
}

/// Returns the values of `sort_asc` and `sort_desc` for the option [`SORT`].
fn sort_order(matches: &Matches) -> Result<(Option<String>, Option<String>)> {
    let chosen = Some("True".to_owned());
    match matches.one("sort").unwrap_or("descending") {
        "asc" | "ascending" => Ok((chosen, None)),
        "desc" | "descending" => Ok((None, chosen)),
        other => Err(Error::failed(format!("unknown sort order \"{other}\": use asc or desc"))),
    }
}
