//! Runs a few thousand cases of each kind, always the same ones. `make differential` tries new ones.

use anyhow::Result;
use differential::{Kind, Outcome, compare, kinds};

/// Fails on any unintended difference, and if too few cases test anything.
fn check<K: Kind>(cases: u64) -> Result<()> {
    let Some(report) = compare::<K>(1, cases)? else { return Ok(()) };
    assert!(report.different == 0, "{report}");
    let idle = report.error_count() + report.unanswered;
    assert!(idle * 4 < cases, "more than a quarter of the cases tests nothing: {report}");
    println!("{report}");
    Ok(())
}

#[test]
fn cron_timers_fire_as_apschedulers() -> Result<()> {
    check::<kinds::Cron>(600)
}

#[test]
fn dates_are_read_as_by_dateutil() -> Result<()> {
    check::<kinds::Date>(2000)
}

#[test]
fn intervals_fire_as_apschedulers() -> Result<()> {
    check::<kinds::Interval>(2000)
}

#[test]
fn patterns_match_as_python() -> Result<()> {
    check::<kinds::Pattern>(2000)
}

#[test]
fn parameters_are_checked_as_by_jsonschema() -> Result<()> {
    check::<kinds::Schema>(2000)
}

#[test]
fn yaml_is_read_as_by_pyyaml() -> Result<()> {
    check::<kinds::Yaml>(2000)
}

#[test]
fn yaql_answers_as_the_library() -> Result<()> {
    check::<kinds::Yaql>(3000)
}

#[test]
fn jinja_renders_as_jinja2() -> Result<()> {
    check::<kinds::Jinja>(3000)
}

fn reason(template: &str, ours: Outcome, theirs: Outcome) -> Option<&'static str> {
    type Case = <kinds::Jinja as Kind>::Case;
    kinds::Jinja::intended(&Case { template: template.to_owned() }, &ours, &theirs)
}

#[test]
fn reasons_fit_their_kind_of_difference_only() {
    let value = |text: &str| Outcome::Value(text.into());
    let error = |text: &str| Outcome::Error(text.to_owned());
    let undefined = || error("UndefinedError: 'count' is undefined");
    for (template, ours, theirs, is_intended) in [
        ("{{ '%' is odd }}", value("False"), error("ValueError: incomplete format"), true),
        ("{{ '%' | upper }}", value("%"), error("ValueError: incomplete format"), false),
        ("{{ m(missing) }}{{ count in nobody }}", error("'missing' is undefined"), value("False"), true),
        ("{{ (missing | pprint)[:0] }}", error("'missing' is undefined"), value(""), true),
        ("{{ count }}", error("'count' is undefined"), value("5"), false),
        ("{% set count %}{{ 'a' in [count] }}{% endset %}", value("False"), undefined(), true),
        ("{% set count %}{{ [count] }}{% endset %}", value("[5]"), undefined(), false),
    ] {
        assert_eq!(reason(template, ours, theirs).is_some(), is_intended, "{template}");
    }
}
