//! The view of a template without its data, for validation.

use std::collections::BTreeMap;

use super::Syntax;
use super::term::{Kind, Macro, Read, Statement, Template, Term};

const QUOTING: [&str; 2] = ["shell_quote", "shell_words"];
/// Functions that return a number, a truth value or an encoded text.
const HARMLESS: [&str; 9] = ["abs", "bool", "count", "float", "int", "len", "length", "round", "urlencode"];

/// The author's text with all of its branches, and the places where tags insert something.
#[derive(Debug, Default)]
pub struct Outline {
    /// It has one letter for each tag.
    pub text: String,
    pub insertions: Vec<Insertion>,
}

#[derive(Debug)]
pub struct Insertion {
    /// As it is written, with its delimiters.
    pub tag: String,
    /// The position of its letter.
    pub position: usize,
    /// The data whose text it can insert.
    pub reads: Vec<Read>,
    /// Set if it quotes for a shell.
    pub is_quoted: bool,
}

pub fn outline(text: &str, syntax: Syntax) -> Outline {
    let mut walk = Walk::default();
    walk.visit(&Template::parse(text, syntax).statements);
    walk.outline
}

#[derive(Default)]
struct Walk {
    outline: Outline,
    /// The data whose unquoted text the variables of `set` and `for` can have.
    locals: BTreeMap<String, Vec<Read>>,
}

impl Walk {
    fn visit(&mut self, statements: &[Statement]) {
        for statement in statements {
            match statement {
                Statement::Text(text) => self.outline.text.push_str(text),
                Statement::Print { tag, term } => {
                    let position = self.outline.text.len();
                    let insertion =
                        Insertion { tag: tag.clone(), position, reads: self.reads(term), is_quoted: quotes(term) };
                    self.outline.insertions.push(insertion);
                    self.outline.text.push('x');
                }
                Statement::If { then, otherwise, .. } => {
                    self.visit(then);
                    self.visit(otherwise);
                }
                Statement::For { names, items, body } => {
                    names.iter().for_each(|name| self.bind(name, items));
                    self.visit(body);
                }
                Statement::Set { name, value } => self.bind(name, value),
                Statement::Capture { body, .. }
                | Statement::Scope(body)
                | Statement::Macro(Macro { body, .. })
                | Statement::Other { body, .. } => self.visit(body),
            }
        }
    }

    fn bind(&mut self, name: &str, value: &Term) {
        let reads = if quotes(value) { Vec::new() } else { self.reads(value) };
        let known = self.locals.entry(name.to_owned()).or_default();
        for read in reads {
            if !known.contains(&read) {
                known.push(read);
            }
        }
    }

    fn reads(&self, term: &Term) -> Vec<Read> {
        match &term.kind {
            Kind::Read(read) => self.locals.get(&read.name).cloned().unwrap_or_else(|| vec![read.clone()]),
            Kind::Function { name, .. } if HARMLESS.contains(&name.as_str()) => Vec::new(),
            _ => term.operands().into_iter().flat_map(|operand| self.reads(operand)).collect(),
        }
    }
}

/// Returns `true` if a term calls a quoting function, or names one as in `map('shell_quote')`.
fn quotes(term: &Term) -> bool {
    term.descendants(false).any(|term| match &term.kind {
        Kind::Function { name, .. } => QUOTING.contains(&name.as_str()),
        _ => term.as_text().is_some_and(|text| QUOTING.contains(&text)),
    })
}
