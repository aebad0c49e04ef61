//! Parses templates for following values, and caches them.

use std::sync::{Arc, LazyLock};

use pycompat::TextCache;

use super::term::{Statement, Template, Term};
use super::{from_jinja, from_yaql};
use crate::workflow::text::{self, Language};

/// The way in which a text has its expressions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    /// One Jinja template, as in parameters, action chains and steps.
    Jinja,
    /// Expressions of either language, as in Orquesta and Mistral.
    Workflow,
    /// The inside of one tag.
    Expression(Language),
}

impl Template {
    /// Returns the form of a text. One that is invalid may read anything.
    pub(crate) fn parse(text: &str, syntax: Syntax) -> Arc<Self> {
        static CACHES: LazyLock<[TextCache<Arc<Template>>; 4]> = LazyLock::new(Default::default);
        let cache = match syntax {
            Syntax::Jinja => &CACHES[0],
            Syntax::Workflow => &CACHES[1],
            Syntax::Expression(Language::Jinja) => &CACHES[2],
            Syntax::Expression(Language::Yaql) => &CACHES[3],
        };
        cache.get_or_compile(text, || {
            let mut template = Self::default();
            match (syntax, text::language(text)) {
                (Syntax::Expression(language), _) => template.add_expression(text, text, language),
                (Syntax::Workflow, Some(language)) if language == Language::Yaql || !text::has_block(text) => {
                    template.add_pieces(text, language);
                }
                (Syntax::Workflow, None) => template.statements.push(Statement::Text(text.to_owned())),
                (Syntax::Jinja | Syntax::Workflow, _) => template.add_jinja(text),
            }
            Arc::new(template)
        })
    }

    fn add_pieces(&mut self, text: &str, language: Language) {
        let mut end = 0;
        for piece in text::piece_ranges(text, language) {
            self.add_text(&text[end..piece.start]);
            end = piece.end;
            let tag = &text[piece];
            self.add_expression(tag, text::strip(tag, language), language);
        }
        self.add_text(&text[end..]);
    }

    fn add_text(&mut self, text: &str) {
        self.statements.extend((!text.is_empty()).then(|| Statement::Text(text.to_owned())));
    }

    fn add_expression(&mut self, tag: &str, expression: &str, language: Language) {
        let term = match language {
            Language::Yaql => from_yaql::parse(expression),
            Language::Jinja => match from_jinja::parse(&format!("{{{{ {expression} }}}}"), self).as_deref_mut() {
                Some([Statement::Print { term, .. }]) => Some(std::mem::replace(term, Term::anything())),
                _ => None,
            },
        };
        self.statements.push(Statement::Print { tag: tag.to_owned(), term: term.unwrap_or_else(Term::anything) });
    }

    fn add_jinja(&mut self, text: &str) {
        let unknown = || vec![Statement::Other { terms: vec![Term::anything()], body: Vec::new() }];
        self.statements = from_jinja::parse(text, self).unwrap_or_else(unknown);
    }
}
