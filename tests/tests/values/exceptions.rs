//! The values that are deliberately converted or refused, as in `docs/reference/values.md`.

use serde_json::Value;

use super::destination::Destination;
use super::pack::Edition;
use super::source::Source;

/// The place at which a conversion happens.
#[derive(PartialEq)]
enum Place {
    From(&'static [Source]),
    FromWithoutEdition(Source),
    To(Destination),
}

pub struct Conversion {
    place: Place,
    affects: fn(&str) -> bool,
    /// A text, and what it becomes.
    pub example: (&'static str, &'static str),
}

pub const CONVERSIONS: &[Conversion] = &[
    // As in StackStorm, templates in the text of users and operators are evaluated.
    Conversion {
        place: Place::From(&[Source::Cli, Source::Form, Source::Key, Source::Configuration]),
        affects: has_template,
        example: ("a{{ 6 * 7 }}", "a42"),
    },
    // As in StackStorm, results are evaluated again.
    Conversion {
        place: Place::FromWithoutEdition(Source::Result),
        affects: has_template,
        example: ("a{{ 6 * 7 }}", "a42"),
    },
    // The chat's typography is undone.
    Conversion {
        place: Place::From(&[Source::Chat]),
        affects: |text| text.contains(['‘', '’', '“', '”', '\u{a0}', '\u{200b}']),
        example: ("it’s\u{a0}here", "it's here"),
    },
    // Browsers have one kind of line break, and a field of one line drops it at the end.
    Conversion {
        place: Place::From(&[Source::Form]),
        affects: |text| text.contains('\r') || (text.contains('\n') && !text.trim_end().contains('\n')),
        example: ("a\r\nb", "a\nb"),
    },
    // Pages leave out terminal escape sequences, and characters that print nothing.
    Conversion {
        place: Place::To(Destination::Page),
        affects: |text| text.contains(|c: char| c.is_ascii_control() && !matches!(c, '\n' | '\t')),
        example: ("\u{1b}[31mred\r\n", "red\n"),
    },
    // Spreadsheets must not run formulas.
    Conversion { place: Place::To(Destination::Csv), affects: has_formula, example: ("=1+1", "'=1+1") },
];

pub struct Refusal {
    pub source: Source,
    pub destinations: &'static [Destination],
    pub value: &'static str,
    /// A part of the error, in lower case.
    pub reason: &'static str,
}

pub const REFUSALS: &[Refusal] = &[
    Refusal {
        source: Source::Webhook,
        destinations: &[
            Destination::Environment,
            Destination::Arguments,
            Destination::RemoteCommand,
            Destination::RemoteEnvironment,
        ],
        value: "a\0b",
        reason: "nul byte",
    },
    Refusal {
        source: Source::Cli,
        destinations: &[Destination::NestedParameter],
        value: "{{ nobody }}",
        reason: "nobody",
    },
];

impl Conversion {
    pub fn example_route(&self) -> (Source, Edition, Destination) {
        match self.place {
            Place::From(sources) => (sources[0], Edition::Second, Destination::NestedParameter),
            Place::FromWithoutEdition(source) => (source, Edition::Unset, Destination::NestedParameter),
            Place::To(destination) => (Source::Webhook, Edition::Second, destination),
        }
    }
}

/// Returns `true` if the value is converted when it comes from this source.
pub fn converts_from(source: Source, edition: Edition, value: &Value) -> bool {
    find_places(value).any(|place| match place {
        Place::From(sources) => sources.contains(&source),
        Place::FromWithoutEdition(only) => *only == source && edition == Edition::Unset,
        Place::To(_) => false,
    })
}

/// Returns `true` if the value is converted when it reaches this destination.
pub fn converts_to(destination: Destination, value: &Value) -> bool {
    find_places(value).any(|place| *place == Place::To(destination))
}

fn find_places(value: &Value) -> impl Iterator<Item = &'static Place> {
    CONVERSIONS.iter().filter(|one| value.as_str().is_some_and(one.affects)).map(|one| &one.place)
}

fn has_template(text: &str) -> bool {
    ["{{", "{%", "<%", "${secret:"].iter().any(|start| text.contains(start))
}

fn has_formula(text: &str) -> bool {
    let is_formula =
        |cell: &str| cell.trim_start_matches(|c: char| c.is_whitespace() || c == '"').starts_with(['=', '+', '-', '@']);
    text.starts_with(['\t', '\r', '\n']) || text.split([';', '\t', '\r', '\n']).any(is_formula)
}
