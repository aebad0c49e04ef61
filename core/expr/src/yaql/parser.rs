//! Parser of YAQL expressions.

use std::sync::Arc;

use super::expression::{Arg, Expr};
use super::lexer::{Kind, Token, tokens};
use crate::error::RawEvalError;

/// Maximum nesting of brackets and operators.
const MAX_DEPTH: usize = 60;
/// Maximum number of operators that follow each other.
const MAX_CHAIN: usize = 120;
/// Maximum size of an expression in bytes.
const MAX_TEXT: usize = 1 << 18;

pub(super) fn parse(text: &str) -> Result<Expr, RawEvalError> {
    if text.len() > MAX_TEXT {
        return Err(RawEvalError::limit(format_args!("the expression is longer than {} KiB", MAX_TEXT >> 10)));
    }
    let (tokens, wrong) = tokens(text);
    let mut parser = Parser { text, tokens, wrong, next: 0, depth: 0 };
    let expression = parser.expression(0)?;
    if parser.peek().is_none() && parser.wrong.is_none() { Ok(expression) } else { Err(parser.unexpected()) }
}

struct Parser<'t> {
    text: &'t str,
    tokens: Vec<Token>,
    /// Lexical error after the last token.
    wrong: Option<RawEvalError>,
    next: usize,
    depth: usize,
}

/// Returns how tightly an operator binds on its left and right.
fn binding(operator: &str) -> Option<(u8, u8)> {
    Some(match operator {
        "->" => (2, 1),
        "or" => (3, 4),
        "and" => (5, 6),
        ">" | "<" | ">=" | "<=" | "!=" | "=" | "in" => (9, 10),
        "+" | "-" => (11, 12),
        "*" | "/" | "mod" => (13, 14),
        "=~" | "!~" => (15, 16),
        _ => return None,
    })
}

/// Counts an operator that follows others.
fn extend_chain(length: &mut usize) -> Result<(), RawEvalError> {
    *length += 1;
    if *length > MAX_CHAIN {
        return Err(RawEvalError::limit(format_args!("more than {MAX_CHAIN} operators follow each other")));
    }
    Ok(())
}

const NOT: u8 = 7;
const SIGN: u8 = 17;

impl Parser<'_> {
    fn peek(&self) -> Option<&Kind> {
        self.tokens.get(self.next).map(|token| &token.kind)
    }

    fn at(&self, symbol: &str) -> bool {
        matches!(self.peek(), Some(Kind::Symbol(found)) if *found == symbol)
    }

    fn take(&mut self, symbol: &str) -> bool {
        let found = self.at(symbol);
        self.next += usize::from(found);
        found
    }

    fn unexpected(&self) -> RawEvalError {
        let text = match self.tokens.get(self.next) {
            None if let Some(wrong) = &self.wrong => return wrong.clone(),
            None => "Parse error: unexpected end of statement".to_owned(),
            Some(token) => {
                let (shown, at) = (token.shown(), self.text[..token.at].chars().count());
                format!("Parse error: unexpected '{shown}' at position {at} of expression '{}'", self.text)
            }
        };
        RawEvalError::new("YaqlGrammarException", text)
    }

    fn expression(&mut self, least: u8) -> Result<Expr, RawEvalError> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(RawEvalError::limit(format_args!("brackets are nested more than {MAX_DEPTH} deep")));
        }
        let mut left = self.operand()?;
        let mut chain = 0;
        while let Some(Kind::Symbol(operator)) = self.peek() {
            let operator = *operator;
            let Some((before, after)) = binding(operator) else { break };
            if before < least {
                break;
            }
            self.next += 1;
            extend_chain(&mut chain)?;
            let right = self.expression(after)?;
            left = Expr::Binary(operator, Arc::new(left), Arc::new(right));
        }
        self.depth -= 1;
        Ok(left)
    }

    fn operand(&mut self) -> Result<Expr, RawEvalError> {
        let prefix = [("not", NOT), ("-", SIGN), ("+", SIGN)].into_iter().find(|(symbol, _)| self.at(symbol));
        if let Some((operator, power)) = prefix {
            self.next += 1;
            let inner = self.expression(power)?;
            return Ok(Expr::Unary(operator, Arc::new(inner)));
        }
        let mut left = self.primary()?;
        let mut chain = 0;
        loop {
            extend_chain(&mut chain)?;
            left = if self.at(".") || self.at("?.") {
                let safe = self.at("?.");
                self.next += 1;
                Expr::Dot { left: Arc::new(left), right: Arc::new(self.primary()?), safe }
            } else if self.take("[") {
                Expr::Index(Arc::new(left), self.arguments("]")?)
            } else {
                return Ok(left);
            };
        }
    }

    fn primary(&mut self) -> Result<Expr, RawEvalError> {
        if self.take("(") {
            let inner = self.expression(0)?;
            return if self.take(")") { Ok(inner) } else { Err(self.unexpected()) };
        }
        if self.take("[") {
            return Ok(Expr::List(self.arguments("]")?));
        }
        if self.take("{") {
            return Ok(Expr::Map(self.arguments("}")?));
        }
        match self.peek().cloned() {
            Some(Kind::Operand(operand)) => {
                self.next += 1;
                Ok(operand)
            }
            Some(Kind::Call(name)) => {
                self.next += 1;
                Ok(Expr::Call(name, self.arguments(")")?))
            }
            Some(Kind::Symbol(_)) | None => Err(self.unexpected()),
        }
    }

    /// Positional arguments, then named ones, up to the closing bracket.
    fn arguments(&mut self, close: &str) -> Result<Vec<Arg>, RawEvalError> {
        let mut args = Vec::new();
        if self.take(close) {
            return Ok(args);
        }
        let mut named = false;
        loop {
            if self.at(",") && !named {
                args.push(Arg::Empty);
            } else {
                let key = self.expression(0)?;
                if self.take("=>") {
                    named = true;
                    let value = Arc::new(self.expression(0)?);
                    args.push(match key {
                        Expr::Word(word) => Arg::Named(word, value),
                        key => Arg::Mapping(Arc::new(key), value),
                    });
                } else if named {
                    return Err(self.unexpected());
                } else {
                    args.push(Arg::Plain(Arc::new(key)));
                }
            }
            if self.take(close) {
                return Ok(args);
            }
            if !self.take(",") {
                return Err(self.unexpected());
            }
        }
    }
}
