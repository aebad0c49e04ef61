//! Python's ways with JSON values and texts, which StackStorm's users see in results, messages and files.
//!
//! * [`to_str`] and [`to_repr`] print values, [`json`] and [`yaml`] write documents,
//! * [`yaml::load`] and [`literal::parse`] read them, [`parse_int`] and [`parse_float`] read numbers,
//! * [`dates`] reads dates as people write them, [`ini`] reads and rewrites INI files,
//! * [`regex`] matches patterns of Python's `re`, [`shell`] quotes as `shlex` does,
//! * [`strings`] and [`textwrap`] have methods of `str` and of the module `textwrap`,
//! * [`invisible`] names characters that cause errors in pasted text,
//! * [`TextCache`] keeps patterns and templates in their compiled form.
//!
//! This crate does no I/O.

pub mod dates;
mod escapes;
pub mod ini;
pub mod invisible;
pub mod json;
pub mod literal;
mod numbers;
pub mod regex;
mod repr;
pub mod shell;
pub mod strings;
mod text_cache;
pub mod textwrap;
pub mod yaml;

pub use escapes::escaped_char;
pub use numbers::{FloatError, compare_numbers, integer_to_json, parse_float, parse_int, to_float};
pub use repr::{float_repr, is_truthy, str_repr, to_repr, to_str, type_name, write_str_repr};
pub use text_cache::TextCache;
