//! Finds the paths below `st2kv` that a template continues with an attribute or subscript, or gives a default for, also
//! through names that it binds.
//!
//! `st2kv.system.a.b` is the key `a.b`, so the meaning of `st2kv.system.a` depends on what follows it, maybe only after
//! `{% set a = st2kv.system.a %}`.

use std::cell::Cell;
use std::collections::{BTreeSet, HashMap, HashSet};

use minijinja::machinery::ast::{BinOpKind, CallArg, Expr, Stmt};

use super::tree::{arguments, expressions, operands, statements, targets};
use crate::error::RawEvalError;

/// Parts after `st2kv`, the scope first; `None` for one that is known only while rendering.
pub(super) type Path = Vec<Option<String>>;

/// Maximum number of passes over a template, to find names whose paths come from other names.
const MAX_ROUNDS: usize = 4;
/// Maximum number of paths for one expression, and of parts in one path; others are ignored.
const MAX_PATHS: usize = 64;
const MAX_PARTS: usize = 32;
/// Maximum number of parts in all paths together, counted each time that a path is found. A thousand keys need fewer.
const MAX_ALL_PARTS: usize = 200_000;

/// The uses that a template makes of paths. The path of `st2kv('key')` is only that argument.
#[derive(Debug, Default)]
pub(super) struct KeyPaths {
    /// Those that an attribute or subscript follows.
    pub continued: HashSet<Path>,
    /// Those before the filter `default`, or the test `defined`.
    pub may_be_undefined: HashSet<Path>,
    /// Those before `or`.
    pub may_be_empty: HashSet<Path>,
    /// All that are read.
    read: HashSet<Path>,
}

impl KeyPaths {
    /// Returns the names of the keys without a default, with `*` for a computed part.
    pub fn required(&self) -> BTreeSet<String> {
        let others = [&self.continued, &self.may_be_undefined, &self.may_be_empty];
        self.read.iter().filter(|path| others.iter().all(|paths| !paths.contains(*path))).map(key_name).collect()
    }

    /// Like [`Self::required`], for the keys that may be undefined.
    pub fn optional(&self) -> BTreeSet<String> {
        self.may_be_undefined.iter().map(key_name).collect()
    }
}

fn key_name(path: &Path) -> String {
    Vec::from_iter(path.iter().map(|part| part.as_deref().unwrap_or("*"))).join(".")
}

/// Returns `true` if one of the paths stands for these parts.
pub(super) fn includes(paths: &HashSet<Path>, parts: &[String]) -> bool {
    let fits = |(wanted, part): (&Option<String>, &String)| wanted.as_ref().is_none_or(|wanted| wanted == part);
    paths.iter().any(|path| path.len() == parts.len() && path.iter().zip(parts).all(fits))
}

/// Names with the paths that they may stand for.
#[derive(Debug)]
struct Finder<'t> {
    names: HashMap<&'t str, HashSet<Path>>,
    macros: HashMap<&'t str, Vec<&'t str>>,
    found: KeyPaths,
    /// Number of parts in the paths found so far.
    parts: Cell<usize>,
}

/// Finds the paths; `system` is a short form of `st2kv.system`. Fails if the paths have more than
/// [`MAX_ALL_PARTS`] parts.
pub(super) fn key_paths(template: &Stmt<'_>) -> Result<KeyPaths, RawEvalError> {
    let names = [("st2kv", Path::new()), ("system", vec![Some("system".to_owned())])];
    let names = names.map(|(name, path)| (name, HashSet::from([path])));
    let mut finder =
        Finder { names: names.into(), macros: HashMap::new(), found: KeyPaths::default(), parts: Cell::new(0) };
    for _ in 0..MAX_ROUNDS {
        let known = finder.size();
        statements(template).iter().for_each(|statement| finder.visit(statement));
        if finder.size() == known {
            break;
        }
    }
    if finder.parts.get() > MAX_ALL_PARTS {
        return Err(RawEvalError::limit("the template names too many keys of the datastore"));
    }
    Ok(finder.found)
}

impl<'t> Finder<'t> {
    fn size(&self) -> usize {
        self.names.values().map(HashSet::len).sum::<usize>() + self.macros.len()
    }

    fn visit(&mut self, statement: &Stmt<'t>) {
        expressions(statement).into_iter().for_each(|expr| self.read(expr));
        let bodies: Vec<&[Stmt<'t>]> = match statement {
            Stmt::ForLoop(iteration) => {
                self.bind_items(&iteration.target, &iteration.iter);
                iteration.filter_expr.iter().for_each(|condition| self.read(condition));
                vec![&iteration.body, &iteration.else_body]
            }
            Stmt::IfCond(condition) => vec![&condition.true_body, &condition.false_body],
            Stmt::WithBlock(block) => {
                block.assignments.iter().for_each(|(target, value)| self.assign(target, value));
                vec![&block.body]
            }
            Stmt::Set(assignment) => {
                self.assign(&assignment.target, &assignment.expr);
                Vec::new()
            }
            Stmt::Macro(definition) => {
                self.macros.insert(definition.name, definition.args.iter().flat_map(targets).collect());
                definition.defaults.iter().for_each(|default| self.read(default));
                vec![&definition.body]
            }
            Stmt::SetBlock(block) => vec![&block.body],
            Stmt::AutoEscape(block) => vec![&block.body],
            Stmt::FilterBlock(block) => vec![&block.body],
            Stmt::Block(block) => vec![&block.body],
            Stmt::CallBlock(block) => vec![&block.macro_decl.body],
            _ => Vec::new(),
        };
        bodies.into_iter().flatten().for_each(|inner| self.visit(inner));
    }

    fn assign(&mut self, target: &Expr<'t>, value: &Expr<'t>) {
        match (target, value) {
            (Expr::Tuple(targets), Expr::Tuple(values)) => {
                targets.items.iter().zip(&values.items).for_each(|(target, value)| self.bind(target, value));
            }
            _ => self.bind(target, value),
        }
    }

    fn bind(&mut self, target: &Expr<'t>, value: &Expr<'t>) {
        if let Expr::Var(variable) = target {
            self.bind_name(variable.id, value);
        }
    }

    fn bind_name(&mut self, name: &'t str, value: &Expr<'t>) {
        let found = self.of(value);
        let known = self.names.entry(name).or_default();
        known.extend(found.into_iter().take(MAX_PATHS.saturating_sub(known.len())));
    }

    /// Binds a loop's variable to the items of a list that is written out.
    fn bind_items(&mut self, target: &Expr<'t>, list: &Expr<'t>) {
        let items = match list {
            Expr::List(list) => &list.items,
            Expr::Tuple(tuple) => &tuple.items,
            _ => return,
        };
        items.iter().for_each(|item| self.bind(target, item));
    }

    /// Visits an expression and its operands.
    fn read(&mut self, expr: &Expr<'t>) {
        self.found.read.extend(self.keys_of(expr));
        match expr {
            Expr::Filter(filter) if matches!(filter.name, "default" | "d") => {
                let keys = filter.expr.as_ref().map(|operand| self.keys_of(operand));
                self.found.may_be_undefined.extend(keys.unwrap_or_default());
            }
            Expr::Test(test) if matches!(test.name, "defined" | "undefined") => {
                self.found.may_be_undefined.extend(self.keys_of(&test.expr));
            }
            Expr::BinOp(choice) if matches!(choice.op, BinOpKind::ScOr) => {
                self.found.may_be_empty.extend(self.keys_of(&choice.left));
            }
            Expr::GetAttr(attribute) => self.found.continued.extend(self.of(&attribute.expr)),
            Expr::GetItem(item) => self.found.continued.extend(self.of(&item.expr)),
            Expr::Call(call) => {
                match &call.expr {
                    // A method call ends the path.
                    Expr::GetAttr(method) => self.read(&method.expr),
                    Expr::Var(function) => self.pass(function.id, &call.args),
                    other => self.read(other),
                }
                arguments(&call.args).for_each(|value| self.read(value));
                return;
            }
            _ => {}
        }
        operands(expr).into_iter().for_each(|operand| self.read(operand));
    }

    /// Binds the parameters of a macro to the arguments of a call.
    fn pass(&mut self, name: &str, args: &[CallArg<'t>]) {
        let Some(parameters) = self.macros.get(name).cloned() else { return };
        for (index, argument) in args.iter().enumerate() {
            match argument {
                CallArg::Pos(value) => {
                    if let Some(parameter) = parameters.get(index) {
                        self.bind_name(parameter, value);
                    }
                }
                CallArg::Kwarg(name, value) => {
                    if let Some(parameter) = parameters.iter().find(|parameter| *parameter == name) {
                        self.bind_name(parameter, value);
                    }
                }
                CallArg::PosSplat(_) | CallArg::KwargSplat(_) => {}
            }
        }
    }

    /// Returns the paths of the keys that an expression may stand for.
    fn keys_of(&self, expr: &Expr<'t>) -> HashSet<Path> {
        if let Expr::Call(call) = expr
            && matches!(&call.expr, Expr::Var(function) if function.id == "st2kv")
        {
            return extended(HashSet::from([Path::new()]), arguments(&call.args).next().and_then(constant));
        }
        self.of(expr).into_iter().filter(|path| path.len() > 1).collect()
    }

    /// Returns the paths that an expression may stand for.
    fn of(&self, expr: &Expr<'t>) -> HashSet<Path> {
        if self.parts.get() > MAX_ALL_PARTS {
            return HashSet::new();
        }
        let found: HashSet<Path> = match expr {
            Expr::Var(variable) => self.names.get(variable.id).cloned().unwrap_or_default(),
            Expr::GetAttr(attribute) => extended(self.of(&attribute.expr), Some(attribute.name)),
            Expr::GetItem(item) => extended(self.of(&item.expr), constant(&item.subscript_expr)),
            Expr::IfExpr(choice) => {
                let other = choice.false_expr.iter().flat_map(|other| self.of(other));
                self.of(&choice.true_expr).into_iter().chain(other).take(MAX_PATHS).collect()
            }
            Expr::BinOp(choice) if matches!(choice.op, BinOpKind::ScOr | BinOpKind::ScAnd) => {
                self.of(&choice.left).into_iter().chain(self.of(&choice.right)).take(MAX_PATHS).collect()
            }
            _ => HashSet::new(),
        };
        self.parts.set(self.parts.get() + found.iter().map(Vec::len).sum::<usize>());
        found
    }
}

fn constant<'a>(expr: &'a Expr<'_>) -> Option<&'a str> {
    if let Expr::Const(constant) = expr { constant.value.as_str() } else { None }
}

fn extended(paths: HashSet<Path>, part: Option<&str>) -> HashSet<Path> {
    let shorter = paths.into_iter().filter(|path| path.len() < MAX_PARTS);
    shorter.map(|path| path.into_iter().chain([part.map(str::to_owned)]).collect()).collect()
}
