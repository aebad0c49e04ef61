//! The table of functions.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::call::Call;
use super::functions;
use super::signature::Signature;
use super::value::YaqlResult;

pub(super) type Body = fn(&mut Call<'_, '_>) -> YaqlResult;

/// The declaration of a function, and its body. A declaration has the call style (`function` for `f(x)`, `method` for
/// `x.f()`, or `both`), the names with commas between them, and the signature.
pub(super) type Entry = (&'static str, Body);

pub(super) struct Definition {
    pub name: &'static str,
    pub signature: Signature,
    pub body: Body,
}

/// All definitions by their name, separately for functions and methods.
static DEFINITIONS: LazyLock<[HashMap<&'static str, Vec<Definition>>; 2]> = LazyLock::new(|| {
    ["function", "method"].map(|wanted| {
        let mut definitions: HashMap<_, Vec<_>> = HashMap::new();
        for (declaration, body) in functions::tables() {
            let (style, names, signature) = parts(declaration);
            for name in names.split(',').filter(|_| style == wanted || style == "both") {
                let definition = Definition { name, signature: Signature::parse(signature), body: *body };
                definitions.entry(name).or_default().push(definition);
            }
        }
        definitions
    })
});

/// Splits a declaration into the call style, the names and the signature.
pub(super) fn parts(declaration: &str) -> (&str, &str, &str) {
    let (style, rest) = declaration.split_once(' ').unwrap_or_default();
    let (names, signature) = rest.split_once(' ').unwrap_or((rest, ""));
    (style, names, signature)
}

/// Returns all definitions of a function or method. Underscores at the end of its name are ignored.
pub(super) fn find(is_method: bool, name: &str) -> Option<&'static [Definition]> {
    let definitions = &DEFINITIONS[usize::from(is_method)];
    definitions.get(name).or_else(|| definitions.get(name.trim_end_matches('_'))).map(Vec::as_slice)
}

/// Returns the names that can be called without a receiver.
pub(crate) fn function_names() -> impl Iterator<Item = &'static str> {
    DEFINITIONS[0].keys().copied()
}
