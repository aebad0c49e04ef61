//! Selection of the events that a client receives.

use api::stream::StreamQuery;
use expr::criteria::wildcard_regex;
use model::Id;
use pycompat::regex::{Flags, PyRegex};

use crate::http::{ApiError, Result};

/// Kind of resource that an event is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EventKind {
    Execution,
    /// An execution as a short row, for clients that ask for `view=row`.
    Row,
    Liveaction,
    Output,
    Other,
}

/// Properties of an event that filters use.
#[derive(Debug, Clone)]
pub struct Meta {
    pub name: String,
    pub about: EventKind,
    /// `None` for events without an action.
    pub action: Option<String>,
    /// Actions whose permissions apply to the event; none if it is about no execution, or they are unknown.
    pub governing_actions: Vec<String>,
    /// Id of the execution, also for its output; for a liveaction, its own id.
    pub id: Option<Id>,
    pub completed: bool,
    /// User whose execution the event is about; `None` if it is about none, or the user is unknown.
    pub user: Option<String>,
}

/// Events for clients that don't choose any.
const DEFAULT: [&str; 7] = [
    "st2.announcement__*",
    "st2.execution__create",
    "st2.execution__update",
    "st2.execution__delete",
    "st2.liveaction__create",
    "st2.liveaction__update",
    "st2.liveaction__delete",
];

/// Events that need the [activity](bus::Event::is_activity) of other nodes.
const ACTIVITY: [&str; 6] = [
    "st2.execution__create",
    "st2.execution__update",
    "st2.liveaction__create",
    "st2.liveaction__update",
    super::OUTPUT_CREATED,
    super::events::COLLECTION_CHANGED,
];

const MAX_EVENT_NAMES: usize = 64;
const MAX_EVENT_NAME_BYTES: usize = 256;

/// The query parameters of `GET /stream`.
#[derive(Debug, Clone)]
pub struct Filter {
    events: Vec<PyRegex>,
    actions: Vec<String>,
    /// `None` means all.
    executions: Option<Vec<Id>>,
    /// Name of the event that ends the stream, and its execution.
    end: Option<(String, Id)>,
    /// Shows only this user's executions.
    only_user: Option<String>,
    rows: bool,
}

impl Filter {
    /// Parses the parameters. Under isolation, `only_user` is the user whose executions may be seen.
    pub fn parse(query: &StreamQuery, only_user: Option<&str>) -> Result<Self> {
        let mut events: Vec<&str> = query.events.iter().map(String::as_str).collect();
        if events.is_empty() {
            events = DEFAULT.to_vec();
        }
        // Each event is matched against all of them, for each client.
        if events.len() > MAX_EVENT_NAMES || events.iter().any(|glob| glob.len() > MAX_EVENT_NAME_BYTES) {
            let fault =
                format!("\"events\" accepts up to {MAX_EVENT_NAMES} names of up to {MAX_EVENT_NAME_BYTES} characters");
            return Err(ApiError::bad_request(fault));
        }
        let executions = &query.execution_ids;
        let end_execution = query.end_execution_id.as_ref().and_then(|id| id.parse().ok());
        Ok(Self {
            events: events.into_iter().filter_map(compile).collect(),
            actions: query.action_refs.clone(),
            executions: (!executions.is_empty()).then(|| executions.iter().filter_map(|id| id.parse().ok()).collect()),
            end: query.end_event.clone().zip(end_execution),
            only_user: only_user.map(str::to_owned),
            rows: query.view.as_deref() == Some("row"),
        })
    }

    pub fn wants(&self, event: &Meta) -> bool {
        let other_view = if self.rows { EventKind::Execution } else { EventKind::Row };
        if event.about == other_view {
            return false;
        }
        // Announcements and aliases belong to no execution.
        if event.about != EventKind::Other && self.only_user.is_some() && self.only_user != event.user {
            return false;
        }
        let execution = event.id.filter(|_| event.about != EventKind::Liveaction);
        self.names(&event.name)
            && (self.actions.is_empty() || event.action.as_ref().is_some_and(|action| self.actions.contains(action)))
            && self.executions.as_ref().is_none_or(|wanted| execution.is_some_and(|id| wanted.contains(&id)))
    }

    /// Returns `true` if the client has asked for events with this name.
    pub fn names(&self, event: &str) -> bool {
        self.events.iter().any(|glob| glob.matches_start(event).unwrap_or(false))
    }

    pub fn wants_activity(&self) -> bool {
        ACTIVITY.iter().any(|name| self.names(name))
    }

    /// Returns the execution whose completion ends the stream.
    pub fn last(&self) -> Option<Id> {
        self.end.as_ref().map(|(_, execution)| *execution)
    }

    /// Returns `true` if the stream ends after this event.
    pub fn ends(&self, event: &Meta) -> bool {
        let is_end = |(name, execution): &(String, Id)| event.name == *name && event.id == Some(*execution);
        event.completed && self.end.as_ref().is_some_and(is_end)
    }
}

/// Compiles a shell glob: `*`, `?`, `[abc]`, `[!a-z]`. Clients with the same one share it. `None` for one that is
/// invalid, such as `[z-a]`: no event has such a name.
fn compile(glob: &str) -> Option<PyRegex> {
    let flags = Flags { dot_all: true, ..Flags::default() };
    PyRegex::new(&wildcard_regex(glob), flags).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parse(query: Value, only_user: Option<&str>) -> Result<Filter> {
        Filter::parse(&serde_json::from_value(query).unwrap(), only_user)
    }

    #[test]
    fn globs() {
        for (glob, text, expected) in [
            ("st2.announcement__*", "st2.announcement__chatops", true),
            ("*", "anything", true),
            ("st2.execution__?reate", "st2.execution__create", true),
            ("st2.execution__[cu]*", "st2.execution__update", true),
            ("st2.execution__[!c]*", "st2.execution__create", false),
            ("st2.execution__[a-d]reate", "st2.execution__create", true),
            ("st2.execution", "st2.execution__create", false),
            ("[", "[", true),
            ("[]a]*", "]x", true),
            ("a*b*c", "a-b-b-c", true),
            ("a*b*c", "a-c-b", false),
            ("**", "", true),
            ("a?", "a", false),
        ] {
            assert_eq!(compile(glob).unwrap().matches_start(text).unwrap(), expected, "{glob} {text}");
        }
    }

    #[test]
    fn no_glob_takes_long() {
        let (glob, text) = (compile(&format!("{}b", "*a".repeat(127))).unwrap(), "a".repeat(100_000));
        let start = std::time::Instant::now();
        assert!(!glob.matches_start(&text).unwrap_or(false));
        // Trying all ways to divide the text among the stars would take exponential time.
        assert!(start.elapsed() < std::time::Duration::from_secs(20));
        assert!(parse(json!({"events": vec!["a"; MAX_EVENT_NAMES + 1]}), None).is_err());
    }

    fn event(name: &str, about: EventKind, action: Option<&str>, id: Option<&str>) -> Meta {
        Meta {
            name: name.to_owned(),
            about,
            action: action.map(str::to_owned),
            governing_actions: Vec::new(),
            id: id.map(|id| id.parse().unwrap()),
            completed: true,
            user: Some("ana".to_owned()),
        }
    }

    #[test]
    fn parameters() {
        let id = "6553f1000000000000000000";
        let execution = event("st2.execution__update", EventKind::Execution, Some("core.noop"), Some(id));
        let live = event("st2.liveaction__update", EventKind::Liveaction, Some("core.noop"), Some(id));
        let announcement = event("st2.announcement__x", EventKind::Other, None, None);
        let output = event("st2.execution.output__create", EventKind::Output, Some("core.noop"), Some(id));
        let wanted = |query: Value| {
            let filter = parse(query, None).unwrap();
            [&execution, &live, &announcement, &output].map(|event| filter.wants(event))
        };
        assert_eq!(wanted(json!({})), [true, true, true, false]);
        assert_eq!(wanted(json!({"events": ["st2.execution.output__create"]})), [false, false, false, true]);
        assert_eq!(wanted(json!({"events": ["[z-a]", "st2.announcement__*"]})), [false, false, true, false]);
        assert_eq!(wanted(json!({"events": ["[z-a]"]})), [false; 4]);
        assert_eq!(wanted(json!({"view": "row"})), [false, true, true, false]);
        let row = Meta { about: EventKind::Row, ..execution.clone() };
        let wants_row = |query: Value| parse(query, None).unwrap().wants(&row);
        assert_eq!((wants_row(json!({"view": "row"})), wants_row(json!({}))), (true, false));
        assert_eq!(wanted(json!({"action_refs": ["core.noop", "a.b"]})), [true, true, false, false]);
        assert_eq!(wanted(json!({"action_refs": ["a.b"]})), [false; 4]);
        assert_eq!(wanted(json!({"execution_ids": [id]})), [true, false, false, false]);
        let wants_activity = |glob: &str| parse(json!({"events": [glob]}), None).unwrap().wants_activity();
        assert_eq!(["st2.announcement__*", "*.output__*", "st2.live*"].map(wants_activity), [false, true, true]);
        let ending = json!({"end_event": "st2.execution__update", "end_execution_id": id});
        let filter = parse(ending, None).unwrap();
        assert!(filter.ends(&execution) && !filter.ends(&live));
        assert_eq!(filter.last(), execution.id);
        let seen_by = |user: &str| {
            let filter = parse(json!({"events": ["*"]}), Some(user)).unwrap();
            let unknown = Meta { user: None, ..output.clone() };
            [&execution, &live, &output, &announcement, &unknown].map(|event| filter.wants(event))
        };
        assert_eq!(seen_by("ana"), [true, true, true, true, false]);
        assert_eq!(seen_by("bob"), [false, false, false, true, false]);
    }
}
