//! Helpers for the syntax tree of a template.

use minijinja::machinery::ast::{CallArg, Expr, Stmt};

/// The operands of an expression, in the order of their evaluation as far as names are concerned.
pub(crate) fn operands<'a, 't>(expr: &'a Expr<'t>) -> Vec<&'a Expr<'t>> {
    match expr {
        Expr::Var(_) | Expr::Const(_) => Vec::new(),
        Expr::Slice(slice) => {
            let bounds = [&slice.start, &slice.stop, &slice.step];
            std::iter::once(&slice.expr).chain(bounds.into_iter().flatten()).collect()
        }
        Expr::UnaryOp(operation) => vec![&operation.expr],
        Expr::BinOp(operation) => vec![&operation.left, &operation.right],
        Expr::Compare(compare) => {
            std::iter::once(&compare.expr).chain(compare.ops.iter().map(|operand| &operand.expr)).collect()
        }
        Expr::IfExpr(choice) => [&choice.test_expr, &choice.true_expr].into_iter().chain(&choice.false_expr).collect(),
        Expr::Filter(filter) => filter.expr.iter().chain(arguments(&filter.args)).collect(),
        Expr::Test(test) => std::iter::once(&test.expr).chain(arguments(&test.args)).collect(),
        Expr::GetAttr(attribute) => vec![&attribute.expr],
        Expr::GetItem(item) => vec![&item.expr, &item.subscript_expr],
        Expr::Call(call) => std::iter::once(&call.expr).chain(arguments(&call.args)).collect(),
        Expr::List(list) => list.items.iter().collect(),
        Expr::Tuple(tuple) => tuple.items.iter().collect(),
        Expr::Map(map) => map.keys.iter().chain(&map.values).collect(),
    }
}

/// The expressions that a statement evaluates outside of its body.
pub(crate) fn expressions<'a, 't>(statement: &'a Stmt<'t>) -> Vec<&'a Expr<'t>> {
    match statement {
        Stmt::EmitExpr(output) => vec![&output.expr],
        Stmt::ForLoop(iteration) => vec![&iteration.iter],
        Stmt::IfCond(condition) => vec![&condition.expr],
        Stmt::WithBlock(block) => block.assignments.iter().map(|(_, value)| value).collect(),
        Stmt::Set(assignment) => vec![&assignment.expr],
        Stmt::FilterBlock(block) => vec![&block.filter],
        Stmt::CallBlock(block) => std::iter::once(&block.call.expr).chain(arguments(&block.call.args)).collect(),
        Stmt::Do(action) => std::iter::once(&action.call.expr).chain(arguments(&action.call.args)).collect(),
        _ => Vec::new(),
    }
}

/// The expressions that a statement evaluates inside its body, that body, and the one after `else`.
pub(crate) fn contents<'a, 't>(statement: &'a Stmt<'t>) -> (&'a [Expr<'t>], &'a [Stmt<'t>], &'a [Stmt<'t>]) {
    match statement {
        Stmt::Template(all) => (&[], &all.children, &[]),
        Stmt::ForLoop(each) => (each.filter_expr.as_slice(), &each.body, &each.else_body),
        Stmt::IfCond(choice) => (&[], &choice.true_body, &choice.false_body),
        Stmt::WithBlock(block) => (&[], &block.body, &[]),
        Stmt::SetBlock(block) => (block.filter.as_slice(), &block.body, &[]),
        Stmt::AutoEscape(block) => (std::slice::from_ref(&block.enabled), &block.body, &[]),
        Stmt::FilterBlock(block) => (&[], &block.body, &[]),
        Stmt::Block(block) => (&[], &block.body, &[]),
        Stmt::Macro(block) => (&block.defaults, &block.body, &[]),
        Stmt::CallBlock(block) => (&block.macro_decl.defaults, &block.macro_decl.body, &[]),
        _ => (&[], &[], &[]),
    }
}

/// The expressions of a statement and of all statements inside it, without their operands.
pub(crate) fn outermost_expressions<'a, 't>(statement: &'a Stmt<'t>) -> Vec<&'a Expr<'t>> {
    let mut open = vec![statement];
    let mut found = Vec::new();
    while let Some(statement) = open.pop() {
        found.extend(expressions(statement));
        let (inner, body, other) = contents(statement);
        found.extend(inner);
        open.extend(body.iter().chain(other));
    }
    found
}

/// The values that a call passes.
pub(super) fn arguments<'a, 't>(args: &'a [CallArg<'t>]) -> impl Iterator<Item = &'a Expr<'t>> {
    args.iter().map(|argument| match argument {
        CallArg::Pos(value) | CallArg::Kwarg(_, value) | CallArg::PosSplat(value) | CallArg::KwargSplat(value) => value,
    })
}

/// The names that an assignment binds: `a`, or `a, (b, c)`. The target `n.a` binds none.
pub(crate) fn targets<'t>(target: &Expr<'t>) -> Vec<&'t str> {
    match target {
        Expr::Var(variable) => vec![variable.id],
        Expr::List(list) => list.items.iter().flat_map(targets).collect(),
        Expr::Tuple(tuple) => tuple.items.iter().flat_map(targets).collect(),
        _ => Vec::new(),
    }
}

pub(crate) fn statements<'a, 't>(template: &'a Stmt<'t>) -> &'a [Stmt<'t>] {
    match template {
        Stmt::Template(template) => &template.children,
        other => std::slice::from_ref(other),
    }
}
