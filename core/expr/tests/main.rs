//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod changing;
mod expressions;
mod function_names;
mod jinja2;
mod limits;
mod placeholders;
mod rule_index;
mod steps;
mod unparsed;
