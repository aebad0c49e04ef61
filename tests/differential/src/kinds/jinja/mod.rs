//! Templates of parameters, rules and notifications, against Jinja2 with StackStorm's options.

mod expressions;
mod statements;

use std::sync::LazyLock;

use expr::{Context, EmptyKeySource, RenderError, is_template, render_text};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::{Kind, Outcome, Random, shrink};

/// The variables that templates can use, on both sides.
static CONTEXT: LazyLock<Map<String, Value>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("../../../oracle/kinds/jinja_context.json")).unwrap_or_default()
});

/// A difference that is kept on purpose: parts of the template and of both outcomes, and the reason.
struct Intended {
    template: &'static str,
    ours: &'static str,
    theirs: &'static str,
    reason: &'static str,
}

const fn intended(template: &'static str, ours: &'static str, theirs: &'static str, reason: &'static str) -> Intended {
    Intended { template, ours, theirs, reason }
}

const UNDEFINED_PRINTED: &str = "an undefined value has no text, with `pprint` neither";

/// All differences that are kept on purpose. Outcomes are `value …` or `error …`.
const INTENDED: &[Intended] = &[
    intended("encode", "error", "", "there are no bytes"),
    intended("range", "value", "range(", "a range shows its items"),
    intended("range", "value", "RANGE(", "a range shows its items"),
    intended("", "value", "<function ", "a function has no address"),
    intended("", "value", "<generator ", "a generator shows its items"),
    intended("", "value", " object at 0x", "an object has no address"),
    intended("", "value", "Markup(", "a text that is marked as safe looks like any other"),
    intended("+", "value", "&", "a text that is marked as safe escapes nothing that is added to it"),
    intended("", "value", "error AttributeError", "filters of texts take other values by their text"),
    intended(" is ", "value", "cannot chain multiple tests", "tests can be chained"),
    intended("", "undefined", "Undefined", "undefined values in lists are shown in the engine's words"),
    intended("", "value", "error TypeError", "operands of other types are taken where they mean something"),
    intended("%r", "error '", "Undefined", "an undefined value has no text, with `%r` neither"),
    intended("raw", "value", "unknown tag 'raw'", "a plus is taken behind `raw`"),
    intended("pprint", "error ", "Undefined", UNDEFINED_PRINTED),
    intended("|", "error '", "<generator ", "a filter reads its list at once"),
    intended("| map(", "is not iterable", "value", "zero isn't an empty list"),
    intended("| select", "is not iterable", "value", "zero isn't an empty list"),
    intended("| reject", "is not iterable", "value", "zero isn't an empty list"),
    intended("macro", "value", "<Macro ", "a macro is shown with its arguments"),
    intended("macro", "value", "<MACRO ", "a macro is shown with its arguments"),
];

/// Maximum number of variants tried in one step, because Python takes about a millisecond to compile a template.
const MAX_SIMPLER: usize = 130;

pub struct Jinja;

#[derive(Debug, Clone, Serialize)]
pub struct Case {
    pub template: String,
}

impl Kind for Jinja {
    const NAME: &'static str = "jinja";
    type Case = Case;

    fn generate(random: &mut Random) -> Case {
        Case { template: statements::template(random) }
    }

    fn answer(case: &Case) -> Outcome {
        if !is_template(&case.template) {
            return Outcome::Unanswered("StackStorm renders no text without tags".to_owned());
        }
        match render_text(&case.template, &Context { vars: &*CONTEXT, keys: &EmptyKeySource }) {
            // Python has no such limits.
            Err(RenderError::Limit(limit)) => Outcome::Unanswered(limit),
            rendered => Outcome::from_result(rendered),
        }
    }

    fn simplify(case: &Case) -> Vec<Case> {
        shrink::text(&case.template).into_iter().take(MAX_SIMPLER).map(|template| Case { template }).collect()
    }

    fn intended(case: &Case, ours: &Outcome, theirs: &Outcome) -> Option<&'static str> {
        let (ours, theirs) = (shown(ours), shown(theirs));
        let fits = |known: &&Intended| {
            case.template.contains(known.template) && ours.contains(known.ours) && theirs.contains(known.theirs)
        };
        let known = INTENDED.iter().find(fits).map(|known| known.reason);
        let known = known.or_else(|| undefined_operand(&case.template, &ours, &theirs));
        known.or_else(|| remainder_of_text(&case.template, &ours, &theirs))
    }
}

/// Ends of the expressions that may be undefined: those that always are, and names that some templates bind to one.
const UNDEFINED: [&str; 5] = ["missing", "[9]", "count", "host", "name"];

/// Returns the reason for a difference between comparisons with an undefined value, as the templates write it.
fn undefined_operand(template: &str, ours: &str, theirs: &str) -> Option<&'static str> {
    let contains_any = |parts: &[&str]| parts.iter().any(|part| template.contains(part));
    let is_before = |after: &str| UNDEFINED.iter().any(|value| template.contains(&format!("{value}{after}")));
    let is_undefined = |error: &str| error.contains("is undefined") || error.contains("has no ");
    let is_value = |outcome: &str| outcome.starts_with("value ");
    if is_value(theirs) && is_undefined(ours) {
        // The template needn't show the text.
        if is_before(" | pprint") {
            return Some(UNDEFINED_PRINTED);
        }
        return (is_before(" in ") || is_before(" not in "))
            .then_some("an undefined value isn't looked for, even in an empty list");
    }
    let is_item = is_before("]") || is_before(",");
    let is_compared = contains_any(&[" in ", "==", "!=", "equalto", "unique", "sort"]);
    (is_value(ours) && theirs.starts_with("error UndefinedError") && is_item && is_compared)
        .then_some("an undefined item of a list may be compared")
}

/// Returns the reason for a difference where Python takes a text as a format, because it writes remainders and formats
/// with the same sign.
fn remainder_of_text(template: &str, ours: &str, theirs: &str) -> Option<&'static str> {
    let is_divided = ["odd", "even", "divisibleby"].iter().any(|test| template.contains(test));
    let is_format = ["incomplete format", "unsupported format character"].iter().any(|error| theirs.contains(error));
    (is_divided && ours.starts_with("value ") && is_format).then_some("a text is neither odd, even nor divisible")
}

fn shown(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Value(value) => format!("value {}", value.as_str().unwrap_or_default()),
        Outcome::Error(error) | Outcome::Unanswered(error) => format!("error {error}"),
    }
}
