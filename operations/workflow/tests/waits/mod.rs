//! Tasks that wait, together with items, pauses and re-runs, in Orquesta and Mistral.

mod graphs;
mod random;
mod scenarios;
mod world;
