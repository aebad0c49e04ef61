//! Finds expressions in texts and inserts their values.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use fancy_regex::{Captures, Regex};
use model::Json;
use model::origin::{Marks, Origin};
use serde_json::Value;

use super::marked::{Marked, MarkedText};
use super::reads::{self, MarkedScope};
use super::scope::Scope;
use super::{Traced, structure, template};
use crate::error::{EvalError, RawEvalError};
use crate::origin::{Syntax, Template};
use crate::yaql;

/// Maximum nesting of evaluations: string results are evaluated again.
const MAX_DEPTH: usize = 20;
/// Maximum number of texts evaluated for one, including results that contain expressions.
const MAX_TEXTS: usize = 500;
/// Maximum size in bytes of the resulting text.
const MAX_TEXT: usize = 16 << 20;

/// Private-use characters around the number of a withheld value.
const WITHHELD_START: &str = "\u{f8f3}";
const WITHHELD_END: &str = "\u{f8f4}";
/// Those around the number of a raw section.
const RAW_START: &str = "\u{f8f1}";
const RAW_END: &str = "\u{f8f2}";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Language {
    Jinja,
    Yaql,
}

impl Language {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Jinja => "jinja",
            Self::Yaql => "yaql",
        }
    }
}

/// An expression ends at its first closing delimiter and contains no line break.
#[expect(clippy::expect_used, reason = "constant patterns, compiled by every test")]
static PATTERNS: LazyLock<[Regex; 3]> =
    LazyLock::new(|| [r"<%.*?%>", r"\{\{.*?\}\}", r"\{%.*?%\}"].map(|pattern| Regex::new(pattern).expect("valid")));
#[expect(clippy::expect_used, reason = "a constant pattern, compiled by every test")]
static RAW: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?s)\{%-?\s*raw\s*-?%\}(.*?)\{%-?\s*endraw\s*-?%\}").expect("valid"));

fn pieces<'t>(pattern: &Regex, text: &'t str) -> Vec<&'t str> {
    let mut known = HashSet::new();
    let pieces = pattern.find_iter(text).flatten().map(|piece| piece.as_str());
    pieces.filter(|piece| known.insert(*piece)).collect()
}

pub(super) fn yaql_pieces(text: &str) -> Vec<&str> {
    if text.contains("<%") { pieces(&PATTERNS[0], text) } else { Vec::new() }
}

pub(super) fn inline_pieces(text: &str) -> Vec<&str> {
    if text.contains("{{") { pieces(&PATTERNS[1], text) } else { Vec::new() }
}

/// Returns the places of all expressions of a language, including repeated ones.
pub(crate) fn piece_ranges(text: &str, language: Language) -> Vec<Range<usize>> {
    let pattern = &PATTERNS[usize::from(language == Language::Jinja)];
    pattern.find_iter(text).flatten().map(|piece| piece.range()).collect()
}

pub(crate) fn has_block(text: &str) -> bool {
    text.contains("{%") && PATTERNS[2].is_match(text).unwrap_or(false)
}

/// Returns the language that evaluates a text: Jinja if it contains both.
pub(crate) fn language(text: &str) -> Option<Language> {
    [Language::Jinja, Language::Yaql].into_iter().find(|language| contains(text, *language))
}

fn contains(text: &str, language: Language) -> bool {
    match language {
        Language::Jinja => !inline_pieces(text).is_empty() || has_block(text),
        Language::Yaql => !yaql_pieces(text).is_empty(),
    }
}

/// Returns `true` if a text contains an expression of either language.
pub fn is_expression(text: &str) -> bool {
    language(text).is_some()
}

/// Returns the inside of an expression. All characters of the delimiters, and then whitespace, are stripped at both
/// ends.
pub(crate) fn strip(piece: &str, language: Language) -> &str {
    let delimiters: &[char] = match language {
        Language::Yaql => &['<', '%', '>'],
        Language::Jinja => &['{', '}'],
    };
    piece.trim_matches(delimiters).trim()
}

/// Returns the value of a text. `marked` is the scope with its marks, if it has any.
pub(super) fn evaluate(
    text: &str,
    scope: &Scope<'_>,
    marked: Option<&MarkedScope<'_>>,
) -> Result<Traced<Marked>, EvalError> {
    let Some(language) = language(text) else {
        return Ok(Traced { value: Marked::new(text.into(), true, false), origin: Origin::default() });
    };
    let evaluation = Evaluation {
        scope,
        marked,
        language,
        texts: Cell::new(0),
        is_untrusted: Cell::new(false),
        marks: RefCell::default(),
    };
    let value = evaluation.text(text, 0).map_err(|error| error.within(text))?;
    let mut marks = evaluation.marks.into_inner();
    if let Some(marked) = marked {
        marks.extend(Template::parse(text, Syntax::Workflow).trace(super::examined(&value.value).as_deref(), marked));
    }
    Ok(Traced { value, origin: Origin { is_untrusted: evaluation.is_untrusted.get(), marks } })
}

/// Evaluation of one text, and of the results in it that contain expressions of the same language.
struct Evaluation<'a> {
    scope: &'a Scope<'a>,
    marked: Option<&'a MarkedScope<'a>>,
    language: Language,
    /// Number of texts evaluated so far.
    texts: Cell<usize>,
    /// Set once an expression has read untrusted data.
    is_untrusted: Cell<bool>,
    /// The marks of the data that the expressions in results have read.
    marks: RefCell<Marks>,
}

impl Evaluation<'_> {
    fn text(&self, text: &str, depth: usize) -> Result<Marked, EvalError> {
        if !contains(text, self.language) {
            return Ok(Marked::new(text.into(), true, false));
        }
        self.texts.set(self.texts.get() + 1);
        if depth >= MAX_DEPTH || self.texts.get() > MAX_TEXTS {
            return Err(self.failed(text)(RawEvalError::new("RecursionError", "maximum recursion depth exceeded")));
        }
        if depth > 0 {
            self.add_marks_of(text);
        }
        match self.language {
            Language::Yaql => self.yaql(text, depth),
            Language::Jinja => self.jinja(text, depth),
        }
    }

    /// Records what the expressions in a computed text read.
    fn add_marks_of(&self, text: &str) {
        let Some(marked) = self.marked else { return };
        let syntax = match self.language {
            Language::Jinja => Syntax::Workflow,
            Language::Yaql => Syntax::Expression(Language::Yaql),
        };
        let sources = match self.language {
            Language::Jinja => vec![text],
            Language::Yaql => yaql_pieces(text).into_iter().map(|piece| strip(piece, Language::Yaql)).collect(),
        };
        self.marks
            .borrow_mut()
            .extend(sources.into_iter().map(|text| Template::parse(text, syntax).bound(marked)).collect());
    }

    /// Returns `true` if an expression may read untrusted data.
    fn reads_untrusted(&self, expression: &str) -> bool {
        !expression.trim().is_empty() && self.may_read_untrusted(expression, Syntax::Expression(self.language))
    }

    fn may_read_untrusted(&self, source: &str, syntax: Syntax) -> bool {
        let data =
            self.scope.tasks.untrusted().filter(|data| data.has_untrusted_text() || self.scope.tasks.has_cleanup());
        let reads = data.is_some_and(|data| {
            Template::parse(source, syntax).reads().any(|read| reads::is_untrusted(data, read, self.scope))
        });
        self.is_untrusted.set(self.is_untrusted.get() || reads);
        reads
    }

    /// Returns `true` if the value of an expression may contain untrusted text. That of a lookup doesn't if only its keys
    /// are untrusted.
    fn yields_untrusted(&self, expression: &str) -> bool {
        self.reads_untrusted(expression)
            && structure::without_keys(expression, |key| self.reads_untrusted(key))
                .is_none_or(|lookup| self.reads_untrusted(&lookup))
    }

    /// Evaluates the string that an expression has yielded, except for its untrusted parts.
    fn again(&self, expression: &str, text: String, depth: usize) -> Result<Marked, EvalError> {
        let is_untrusted = self.yields_untrusted(expression);
        if self.scope.is_mistral() || !is_expression(&text) {
            return Ok(MarkedText::new(text, is_untrusted).into());
        }
        if !is_untrusted {
            return self.text(&text, depth + 1);
        }
        let Some(parts) = self.concatenated(expression, &text) else { return Ok(MarkedText::new(text, true).into()) };
        let mut joined = MarkedText::default();
        for (operand, part) in parts {
            joined.push(&self.again(operand, part, depth)?.into_text().map_err(self.failed(operand))?);
            self.check_length(joined.text.len(), expression)?;
        }
        Ok(joined.into())
    }

    /// Returns the operands of an expression with their values, if `text` is the concatenation of these.
    fn concatenated<'e>(&self, expression: &'e str, mut text: &str) -> Option<Vec<(&'e str, String)>> {
        let mut parts = Vec::new();
        for operand in Some(structure::operands(expression)).filter(|operands| operands.len() > 1)? {
            let value = match self.language {
                Language::Yaql => yaql::evaluate(operand, self.scope, false).ok()?.value,
                Language::Jinja => template::inline(operand, self.scope).ok()?.value,
            };
            let part = pycompat::to_str(&value.charged_value().ok()?);
            text = text.strip_prefix(&part)?;
            parts.push((operand, part));
        }
        text.is_empty().then_some(parts)
    }

    fn yaql(&self, text: &str, depth: usize) -> Result<Marked, EvalError> {
        let (mut out, mut withheld) = (text.to_owned(), Vec::new());
        for piece in yaql_pieces(text) {
            let expression = strip(piece, Language::Yaql);
            let result = yaql::evaluate(expression, self.scope, text != piece).map_err(self.failed(piece))?;
            let value = match result.value {
                inner if is_string(&inner) => self.again(expression, into_string(inner), depth)?,
                other if text == piece => Marked::new(other, result.is_list, self.yields_untrusted(expression)),
                _ => MarkedText::new(result.text, self.yields_untrusted(expression)).into(),
            };
            if text == piece {
                return Ok(value);
            }
            out = self.insert(&out, piece, value.into_text().map_err(self.failed(piece))?, &mut withheld)?;
        }
        self.restore(out, &withheld, text).map(Marked::from)
    }

    fn jinja(&self, text: &str, depth: usize) -> Result<Marked, EvalError> {
        let (mut out, raws) = cut_raw(text);
        let mut withheld = Vec::new();
        if has_block(&out) {
            if self.may_read_untrusted(&out, Syntax::Jinja) {
                let rendered = template::block(text, self.scope).map_err(self.failed(text))?;
                let marked = self.find_raw_sections(&out, &raws, &rendered);
                return Ok(marked.unwrap_or_else(|| MarkedText::new(rendered, true)).into());
            }
            out = template::block(&out, self.scope).map_err(self.failed(&out))?;
            self.add_marks_of(&out);
        }
        let whole = out.clone();
        let pieces = inline_pieces(&whole);
        let several = pieces.len() > 1 && raws.is_empty();
        for piece in pieces {
            let expression = strip(piece, Language::Jinja);
            let result = template::inline(expression, self.scope).map_err(self.failed(piece))?;
            if several && result.changes {
                // Later expressions see what this one modified, so all are evaluated as one template.
                let mut rendered = template::block(&whole, self.scope).map_err(self.failed(&whole))?;
                if whole.ends_with('\n') {
                    rendered.push('\n');
                }
                if self.may_read_untrusted(&whole, Syntax::Jinja) {
                    return Ok(MarkedText::new(rendered, true).into());
                }
                return self.text(&rendered, depth + 1);
            }
            let value = match result.value {
                // It may have put untrusted text into the author's own data.
                value if result.changes && self.reads_untrusted(expression) => Marked::new(value, result.is_list, true),
                inner if is_string(&inner) => self.again(expression, into_string(inner), depth)?,
                other => Marked::new(other, result.is_list, self.yields_untrusted(expression)),
            };
            if whole == piece && raws.is_empty() {
                return Ok(value);
            }
            out = self.insert(&out, piece, value.into_text().map_err(self.failed(piece))?, &mut withheld)?;
        }
        let mut is_untrusted = false;
        if !raws.is_empty() {
            // The values that were inserted are rendered with the raw sections.
            is_untrusted = crate::is_template(&out) && self.may_read_untrusted(&out, Syntax::Jinja);
            self.add_marks_of(&out);
            out = raws.iter().enumerate().fold(out, |text, (index, raw)| text.replace(&mark(index), raw));
            out = template::block(&out, self.scope).map_err(self.failed(&out))?;
        }
        let restored = self.restore(out, &withheld, text)?;
        Ok(if is_untrusted { MarkedText::new(restored.text, true) } else { restored }.into())
    }

    /// Returns the output of a template with only its raw sections trusted. `source` has marks in place of these.
    fn find_raw_sections(&self, source: &str, raws: &[String], rendered: &str) -> Option<MarkedText> {
        if raws.is_empty() || rendered.contains(RAW_START) {
            return None;
        }
        let with_marks = template::block(source, self.scope).ok()?;
        let mut parts = with_marks.split(RAW_START);
        let mut marked = MarkedText::new(parts.next()?.to_owned(), true);
        for part in parts {
            let (index, rest) = part.split_once(RAW_END).filter(|_| marked.text.len() <= rendered.len())?;
            marked.text.push_str(&template::block(raws.get(index.parse::<usize>().ok()?)?, self.scope).ok()?);
            marked.push(&MarkedText::new(rest.to_owned(), true));
        }
        (marked.text == rendered).then_some(marked)
    }

    /// Replaces an expression by its value. A value that may be untrusted goes to `withheld`, and a mark takes its place:
    /// the rest of the evaluation still searches the text for expressions.
    fn insert(
        &self,
        text: &str,
        piece: &str,
        value: MarkedText,
        withheld: &mut Vec<MarkedText>,
    ) -> Result<String, EvalError> {
        let value = if self.is_untrusted.get() {
            withheld.push(value);
            self.check_length(withheld.iter().map(|value| value.text.len()).sum(), piece)?;
            format!("{WITHHELD_START}{}{WITHHELD_END}", withheld.len() - 1)
        } else {
            value.text
        };
        let growth = text.matches(piece).count().saturating_mul(value.len());
        self.check_length(text.len().saturating_add(growth), piece)?;
        Ok(text.replace(piece, &value))
    }

    /// Replaces the marks of withheld values, in one pass, so that nothing in a value counts as a mark.
    fn restore(&self, text: String, withheld: &[MarkedText], source: &str) -> Result<MarkedText, EvalError> {
        if withheld.is_empty() {
            return Ok(MarkedText::new(text, false));
        }
        let mut parts = text.split(WITHHELD_START);
        let mut restored = MarkedText::new(parts.next().unwrap_or_default().to_owned(), false);
        for part in parts {
            let marked = part.split_once(WITHHELD_END);
            match marked.and_then(|(index, rest)| Some((withheld.get(index.parse::<usize>().ok()?)?, rest))) {
                Some((value, rest)) => {
                    self.check_length(restored.text.len() + value.text.len() + rest.len(), source)?;
                    restored.push(value);
                    restored.text.push_str(rest);
                }
                None => restored.text.extend([WITHHELD_START, part]),
            }
        }
        Ok(restored)
    }

    fn check_length(&self, bytes: usize, source: &str) -> Result<(), EvalError> {
        if bytes > MAX_TEXT {
            let limit = format!("the text is longer than {} MiB", MAX_TEXT >> 20);
            return Err(self.failed(source)(RawEvalError::limit(limit)));
        }
        Ok(())
    }

    /// Returns a function that adds the words of Orquesta or Mistral to an error of `expression`.
    fn failed(&self, expression: &str) -> impl FnOnce(RawEvalError) -> EvalError {
        let class = match self.language {
            Language::Jinja => "JinjaEvaluationException",
            Language::Yaql => "YaqlEvaluationException",
        };
        move |error| {
            let lines_before = error.lines_before().unwrap_or_default();
            let message = match error {
                error if self.scope.is_mistral() => {
                    let language = if self.language == Language::Yaql { "YAQL" } else { "Jinja" };
                    let expression = strip(expression, self.language);
                    format!("Can not evaluate {language} expression [expression={expression}, error={error}]")
                }
                RawEvalError::Unfetched => error.to_string(),
                RawEvalError::Key(key) => {
                    format!("Unable to resolve key '{key}' in expression '{expression}' from context.")
                }
                RawEvalError::Unresolved(names) => format!("There are unresolved variables: {names}"),
                RawEvalError::Raised { class, text, .. } => {
                    // Orquesta strips quotes for YAQL only.
                    let text = if self.language == Language::Yaql { text.trim_matches('\'') } else { text.as_str() };
                    format!("Unable to evaluate expression '{expression}'. {class}: {text}")
                }
            };
            EvalError::new(class, message).at(expression, lines_before)
        }
    }
}

/// The value of an expression is always parsed if it is a string.
fn is_string(value: &Json) -> bool {
    value.as_parsed().is_some_and(Value::is_string)
}

fn into_string(value: Json) -> String {
    if let Value::String(text) = value.into_value() { text } else { String::new() }
}

/// Replaces raw sections by marks while the rest is evaluated.
fn cut_raw(text: &str) -> (String, Vec<String>) {
    let mut raws = Vec::new();
    let out = RAW.try_replacen(text, 0, |found: &Captures<'_, str>| {
        raws.push(found[0].to_owned());
        mark(raws.len() - 1)
    });
    (out.map_or_else(|_| text.to_owned(), Cow::into_owned), raws)
}

/// Returns the mark for a raw section, in private-use characters that have no meaning in templates.
fn mark(index: usize) -> String {
    format!("{RAW_START}{index}{RAW_END}")
}
