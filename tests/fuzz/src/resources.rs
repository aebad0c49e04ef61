//! Parts of the resources that packs define.

use chrono::NaiveDate;
use domain::chat::aliases::{ChatCommand, Pattern};
use model::trigger::timer::Schedule;
use model::{Object, Timestamp};
use serde_json::Value;
use workflow::orquesta::{Document, inspect};

use crate::{Target, two_parts};

const NOW: Timestamp = Timestamp::from_micros(1_800_000_000_000_000);

/// A schema, then a value, both as JSON.
pub const SCHEMA: Target = Target {
    name: "schema",
    run: |input| {
        let (schema, value) = two_parts(input);
        let (Ok(schema), Ok(value)) = (serde_json::from_str::<Value>(schema), serde_json::from_str(value)) else {
            return;
        };
        drop(model::schema::validate(&schema, &value));
        if let (Value::Object(parameters), Value::Object(given)) = (&schema, &value) {
            drop(model::schema::validate_parameters(parameters, given, true));
        }
    },
    seeds: &[
        "{\"a\": {\"type\": \"array\", \"items\": [{\"enum\": [1]}], \"uniqueItems\": true, \"default\": []}}\n{\"a\": [1]}",
        "{\"properties\": {\"a\": {\"$ref\": \"#/definitions/d\"}}, \"definitions\": {\"d\": {\"anyOf\": [{\"pattern\": \"^x\"}, \
         {\"not\": {\"multipleOf\": 0.5}}, {\"$ref\": \"#\"}]}}, \"patternProperties\": {\"b\": {\"required\": true}}}\n{\"a\": 3}",
    ],
};

fn run_timer(type_ref: &str, parameters: &Object) {
    if let Ok(schedule) = Schedule::parse(type_ref, parameters, NOW) {
        let next = schedule.next_after(NOW);
        assert!(next.is_none_or(|next| next > NOW), "{next:?}");
    }
}

/// The fields of a cron timer, one on each line.
pub const CRON: Target = Target {
    name: "cron",
    run: |text| {
        let names = ["second", "minute", "hour", "day_of_week", "week", "day", "month", "year", "timezone"];
        let fields = names.into_iter().zip(text.lines()).filter(|(_, field)| !field.is_empty());
        run_timer("core.st2.CronTimer", &fields.map(|(name, field)| (name.to_owned(), field.into())).collect());
    },
    seeds: &["*/15\n1-30/7,59\n2\nmon-fri\n\n\njan-mar\n2027-2030\nEurope/Berlin", "0\n0\n0\n\n53\nlast,2nd fri\n2"],
};

pub const DATE: Target = Target {
    name: "date",
    run: |text| {
        let _ = pycompat::dates::PartialDate::parse(text).map(|date| date.local(NaiveDate::MIN));
        run_timer("core.st2.DateTimer", &Object::from_iter([("date".to_owned(), text.into())]));
    },
    seeds: &["2027-03-28T02:30:00.5+01:00", "Tue, 5 Jan 2027 3:04 pm UTC", "12/31/99", "20270101T0000Z"],
};

/// The format of an action alias, then a chat command.
pub const ALIAS: Target = Target {
    name: "alias",
    run: |input| {
        let (format, command) = two_parts(input);
        let (pattern, command) = (Pattern::new(format), ChatCommand::new(command));
        drop((pattern.extract(&command), pattern.extract_all(&command)));
    },
    seeds: &[
        "run {{cmd}} on {{ hosts = localhost }}\nrun \"a b\" on c x='1 2' y={\"z\": 1}",
        "^(?P<a>\\d+)( now)?\n12 now",
    ],
};

/// The definition of an Orquesta workflow, which is inspected.
pub const WORKFLOW: Target = Target {
    name: "workflow",
    run: |text| drop(Document::load(text).map(|document| inspect(&document, &[]))),
    seeds: &[
        "version: 1.0\ninput: [a, {b: 1}]\nvars: [{c: '{{ ctx().a }}'}]\ntasks:\n  t:\n    with: x in <% ctx(a) %>\n    \
        action: core.echo message=<% item(x) %>\n    retry: {count: 2}\n    next:\n    - {when: <% succeeded() %>, publish: \
        d=1, do: 'u, fail'}\n  u: {join: all, delay: 1, next: [{do: t}]}\noutput: [{e: <% ctx(d) %>}]\n",
    ],
};
