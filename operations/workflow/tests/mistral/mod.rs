//! Mistral workflows without the engine: how they proceed, and their translation to Orquesta.

mod conductor;
mod conversion;
mod equivalence;
mod failures;
mod generator;
mod inline;
pub mod runs;
