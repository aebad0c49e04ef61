//! Awkward values from every source to every destination: each arrives unchanged, or is refused with the reason.
//!
//! A feature that takes values in adds a [`Source`], and one that passes them on adds a [`Destination`].

mod browser;
mod destination;
mod exceptions;
mod lab;
mod pack;
mod receiver;
mod samples;
mod source;
mod trip;

use anyhow::{Result, ensure};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use destination::Destination;
use exceptions::{CONVERSIONS, REFUSALS};
use lab::Lab;
use pack::{Edition, Language};
use source::Source;
use trip::{Expectation, Trip};

/// Returns a trip from each source in each edition, and one for each exception. Without an edition, a quick run
/// has only some of the sources.
fn plan_trips(random: &mut StdRng) -> Vec<Trip> {
    let samples = samples::generate(random);
    let mut trips = Vec::new();
    let mut add = |source: Source, edition, destinations: &[Destination], values: Vec<Value>, expectation| {
        trips.push(Trip {
            pack: format!("{source:?}{}", trips.len()).to_lowercase(),
            edition,
            language: if random.random() { Language::Yaql } else { Language::Jinja },
            source,
            destinations: destinations.to_vec(),
            fields: values.into_iter().enumerate().map(|(index, value)| (format!("v{index}"), value)).collect(),
            expectation,
        });
    };
    let editions =
        [(Edition::Second, Destination::ALL, 1), (Edition::Unset, Destination::NESTED, e2e::quick_or_full(3, 1))];
    for (edition, destinations, step) in editions {
        for &source in Source::ALL.iter().step_by(step) {
            let is_kept = |value: &&Value| source.can_send(value) && !exceptions::converts_from(source, edition, value);
            let values = samples.iter().filter(is_kept).cloned().collect();
            add(source, edition, destinations, values, Expectation::Unchanged);
        }
    }
    // These destinations are slow, so they get the values of one source.
    let values = samples.iter().filter(|value| Source::Webhook.can_send(value)).cloned().collect();
    add(
        Source::Webhook,
        Edition::Second,
        &[Destination::Playbook, Destination::Notification],
        values,
        Expectation::Unchanged,
    );
    for conversion in CONVERSIONS {
        let ((source, edition, destination), (sent, arrived)) = (conversion.example_route(), conversion.example);
        add(source, edition, &[destination], vec![sent.into()], Expectation::Converted(arrived));
    }
    for refusal in REFUSALS {
        let expectation = Expectation::Refused(refusal.reason);
        add(refusal.source, Edition::Second, refusal.destinations, vec![refusal.value.into()], expectation);
    }
    trips
}

#[tokio::test(flavor = "multi_thread")]
async fn values_arrive_unchanged_or_are_refused() -> Result<()> {
    let trips = plan_trips(&mut StdRng::seed_from_u64(e2e::seed()));
    let Some(mut lab) = Lab::start().await? else { return Ok(()) };
    pack::install(&lab, &trips).await?;
    let mut faults = Vec::new();
    for trip in &trips {
        faults.extend(trip.run(&mut lab).await);
    }
    let closed = lab.browser.close().await;
    ensure!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
    closed
}
