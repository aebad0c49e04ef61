//! Detection of nulls in an event that a rule's templates have turned into the text `None`, as Jinja does.

use budget::Budget;
use expr::{Context, EmptyKeySource, render_text};
use model::{JsonMap, Object, has_text};

const NONE: &str = "None";

/// Returns a sentence about the parameters to which that has happened. It quotes neither templates nor values.
pub(super) fn describe(templates: &Object, rendered: &Object, vars: &JsonMap) -> Option<String> {
    let context = Context { vars, keys: &EmptyKeySource };
    let has_null = |template: &str| {
        let mut tags = template.split("{{").skip(1).filter_map(|rest| rest.split_once("}}"));
        tags.any(|(expression, _)| prints_null(expression.trim_matches('-'), &context))
    };
    let has_none = |name: &str| rendered.get(name).is_some_and(|value| has_text(value, &|text| text.contains(NONE)));
    let affected = templates.iter().filter(|(name, template)| has_none(name) && has_text(template, &has_null));
    let names: Vec<String> = affected.map(|(name, _)| format!("\"{name}\"")).collect();
    (!names.is_empty()).then(|| {
        format!(
            "A null in the event became the text \"{NONE}\" in {}. Use the filter use_none to pass null, or \
             default('', true) for an empty text.",
            names.join(", ")
        )
    })
}

/// Returns `true` if an expression prints `None`, and an operand of its filters or concatenations is null.
fn prints_null(expression: &str, context: &Context<'_>) -> bool {
    let prints = |code: &str, part: &str| {
        Budget::transient(|| render_text(&format!("{{{{ {code} }}}}"), context).is_ok_and(|text| text.contains(part)))
    };
    let mut operands = expression.split(['|', '~']).chain([expression]);
    prints(expression, NONE) && operands.any(|operand| prints(&format!("({operand}) is none"), "True"))
}
