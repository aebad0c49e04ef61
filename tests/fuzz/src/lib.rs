//! Fuzz targets for the parsers and evaluators of users' input. No input may make one panic, or take more than a bounded
//! amount of memory or time.
//!
//! `make fuzz` runs them with libFuzzer. CI runs them on their seeds, on seeded mutations of these, and on the
//! inputs in `failed/<target>/`, each of which once failed.

mod documents;
mod expressions;
mod resources;

pub struct Target {
    pub name: &'static str,
    run: fn(&str),
    /// Valid inputs from which a fuzzer starts.
    pub seeds: &'static [&'static str],
}

impl Target {
    /// Runs the target as a unit of work. Bytes that aren't UTF-8 are replaced.
    pub fn run(&self, input: &[u8]) {
        budget::Budget::within(|| (self.run)(&String::from_utf8_lossy(input)));
    }
}

pub const TARGETS: [Target; 13] = [
    documents::YAML,
    documents::BODY,
    documents::SENSOR,
    documents::BUNDLE,
    expressions::YAQL,
    expressions::JINJA,
    expressions::PATTERN,
    expressions::JSONPATH,
    resources::SCHEMA,
    resources::CRON,
    resources::DATE,
    resources::ALIAS,
    resources::WORKFLOW,
];

/// Splits an input that has two parts at its first line break.
fn two_parts(input: &str) -> (&str, &str) {
    input.split_once('\n').unwrap_or((input, ""))
}
