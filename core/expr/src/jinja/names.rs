//! Names that a template takes from its context, by the rules of Jinja2's `meta.find_undeclared_variables`.
//!
//! Each block with names of its own is a frame. In a frame, the first use of a name decides: a name that is read first
//! comes from the context, one that is assigned first is the template's. A name that only a branch of an `if` assigns
//! comes from the context too.

use std::collections::{BTreeSet, HashMap};

use indexmap::IndexSet;
use minijinja::machinery::ast::{Expr, Macro, Stmt};

use super::tree::{expressions, operands, statements, targets};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    Context,
    Template,
}

#[derive(Debug, Default)]
struct Frame<'t> {
    names: HashMap<&'t str, Origin>,
    /// Names that the template assigns, in order.
    assigned: IndexSet<&'t str>,
}

#[derive(Debug, Default)]
struct Finder<'t> {
    frames: Vec<Frame<'t>>,
    found: BTreeSet<&'t str>,
    called: BTreeSet<&'t str>,
    /// Variables and parameters of the template in any frame, without its macros.
    variables: BTreeSet<&'t str>,
}

/// Names that a template takes from its context, in sorted order.
pub(super) struct ContextNames {
    /// Includes those of global functions.
    pub all: Vec<String>,
    /// Those that it may call, directly or through a variable.
    pub callable: Vec<String>,
}

pub(super) fn context_names(template: &Stmt<'_>) -> ContextNames {
    let mut finder = Finder::default();
    finder.frame(&["self"], &[], statements(template));
    let Finder { found, called, variables, .. } = finder;
    let calls_variable = !called.is_disjoint(&variables);
    let is_callable = |name: &&str| called.contains(*name) || (calls_variable && !variables.contains(*name));
    ContextNames {
        callable: found.iter().copied().filter(is_callable).map(str::to_owned).collect(),
        all: found.into_iter().map(str::to_owned).collect(),
    }
}

impl<'t> Finder<'t> {
    /// Visits a block with its own names: `parameters` have a value at its start, `values` are evaluated in it.
    fn frame(&mut self, parameters: &[&'t str], values: &[&Expr<'t>], body: &[Stmt<'t>]) {
        let names = parameters.iter().map(|name| (*name, Origin::Template)).collect();
        self.frames.push(Frame { names, assigned: parameters.iter().copied().collect() });
        self.variables.extend(parameters);
        values.iter().for_each(|value| self.read(value));
        body.iter().for_each(|statement| self.visit(statement));
        if let Some(frame) = self.frames.last() {
            let from_context = frame.names.iter().filter(|(_, origin)| **origin == Origin::Context);
            self.found.extend(from_context.map(|(name, _)| *name));
        }
        self.visit_inner(body);
        self.frames.pop();
    }

    fn read(&mut self, expr: &Expr<'t>) {
        if let Expr::Var(variable) = expr {
            let known = self.frames.iter().any(|frame| frame.names.contains_key(variable.id));
            if let Some(frame) = self.frames.last_mut().filter(|_| !known) {
                frame.names.insert(variable.id, Origin::Context);
            }
        }
        if let Expr::Call(call) = expr {
            self.note_call(&call.expr);
        }
        operands(expr).into_iter().for_each(|operand| self.read(operand));
    }

    fn note_call(&mut self, function: &Expr<'t>) {
        if let Expr::Var(variable) = function {
            self.called.insert(variable.id);
        }
    }

    fn assign(&mut self, target: &Expr<'t>) {
        if let Expr::GetAttr(attribute) = target {
            self.read(&attribute.expr);
        }
        self.variables.extend(targets(target));
        targets(target).into_iter().for_each(|name| self.assign_name(name));
    }

    fn assign_name(&mut self, name: &'t str) {
        if let Some(frame) = self.frames.last_mut() {
            frame.assigned.insert(name);
            frame.names.entry(name).or_insert(Origin::Template);
        }
    }

    /// Records what a statement reads and assigns in its own frame.
    fn visit(&mut self, statement: &Stmt<'t>) {
        expressions(statement).into_iter().for_each(|expr| self.read(expr));
        match statement {
            Stmt::IfCond(condition) => {
                let before = self.frames.last().map_or(0, |frame| frame.assigned.len());
                condition.true_body.iter().chain(&condition.false_body).for_each(|inner| self.visit(inner));
                let Some((frame, outer)) = self.frames.split_last_mut() else { return };
                for name in frame.assigned.iter().skip(before) {
                    let is_outer = outer.iter().any(|frame| frame.names.contains_key(name));
                    frame.names.insert(name, if is_outer { Origin::Template } else { Origin::Context });
                }
            }
            Stmt::Set(assignment) => self.assign(&assignment.target),
            Stmt::SetBlock(block) => self.assign(&block.target),
            Stmt::Macro(definition) => self.assign_name(definition.name),
            Stmt::Do(action) => self.note_call(&action.call.expr),
            _ => {}
        }
    }

    /// Visits the frames inside the statements of a frame, once all names of that frame are known.
    fn visit_inner(&mut self, body: &[Stmt<'t>]) {
        for statement in body {
            match statement {
                Stmt::IfCond(condition) => {
                    self.visit_inner(&condition.true_body);
                    self.visit_inner(&condition.false_body);
                }
                Stmt::ForLoop(iteration) => {
                    let items = targets(&iteration.target);
                    let condition: Vec<_> = iteration.filter_expr.iter().collect();
                    self.frame(&items, &condition, &[]);
                    self.frame(&[&items[..], &["loop"]].concat(), &[], &iteration.body);
                    self.frame(&[], &[], &iteration.else_body);
                }
                Stmt::WithBlock(block) => {
                    let names: Vec<_> = block.assignments.iter().flat_map(|(target, _)| targets(target)).collect();
                    self.frame(&names, &[], &block.body);
                }
                Stmt::SetBlock(block) => self.frame(&[], &block.filter.iter().collect::<Vec<_>>(), &block.body),
                Stmt::AutoEscape(block) => self.frame(&[], &[&block.enabled], &block.body),
                Stmt::FilterBlock(block) => self.frame(&[], &[&block.filter], &block.body),
                Stmt::Macro(definition) => self.visit_macro(definition),
                Stmt::CallBlock(block) => self.visit_macro(&block.macro_decl),
                Stmt::Block(block) => {
                    // A block sees the context, not the names around it.
                    let outer = std::mem::take(&mut self.frames);
                    self.frame(&["self", "super"], &[], &block.body);
                    self.frames = outer;
                }
                _ => {}
            }
        }
    }

    fn visit_macro(&mut self, definition: &Macro<'t>) {
        let mut parameters = vec!["caller", "kwargs", "varargs"];
        parameters.extend(definition.args.iter().flat_map(targets));
        self.frame(&parameters, &definition.defaults.iter().collect::<Vec<_>>(), &definition.body);
    }
}
