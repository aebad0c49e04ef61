//! The variables that a template reads, and the members that it reads of them.

use minijinja::machinery::ast::Expr;
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;

use super::dialect;
use super::engine::{compile, is_template};
use super::tree::{arguments, operands, outermost_expressions};

/// Returns `true` if a template may read a variable. One that can't be compiled by itself may read any.
pub fn may_read(template: &str, variable: &str) -> bool {
    template.contains(variable)
        && is_template(template)
        && compile(template, false).map_or(true, |compiled| compiled.names.iter().any(|name| name == variable))
}

/// Returns `true` if a template names this member of a variable, computes a member's name, or uses the whole variable.
pub fn may_read_member(template: &str, variable: &str, member: &str) -> bool {
    may_read(template, variable)
        && member_paths(template, variable)
            .is_none_or(|paths| paths.iter().any(|path| path.first().is_none_or(|first| first == member)))
}

/// Returns the constant names that follow each use of a variable: `["a", "b"]` for `v.a['b'][c]`. Returns `None` if the
/// template is invalid.
pub fn member_paths(template: &str, variable: &str) -> Option<Vec<Vec<String>>> {
    // This applies the limits on size and depth.
    compile(template, false).ok()?;
    let (text, mut paths) = (dialect::to_engine(template), Vec::new());
    let parsed = parse(&text, "template", SyntaxConfig::default()).ok()?;
    let mut open = outermost_expressions(&parsed);
    while let Some(expr) = open.pop() {
        if let Some(path) = path_of(expr, variable) {
            paths.push(path);
        } else if let Expr::Call(call) = expr
            && let Expr::GetAttr(method) = &call.expr
            && let Some(mut path) = path_of(&method.expr, variable)
        {
            path.extend(arguments(&call.args).next().and_then(constant).filter(|_| method.name == "get"));
            paths.push(path);
            open.extend(arguments(&call.args));
        } else {
            open.extend(operands(expr));
        }
    }
    Some(paths)
}

fn path_of(expr: &Expr<'_>, variable: &str) -> Option<Vec<String>> {
    let (outer, name) = match expr {
        Expr::Var(found) if found.id == variable => return Some(Vec::new()),
        Expr::GetAttr(attribute) => (&attribute.expr, attribute.name.to_owned()),
        Expr::GetItem(item) => (&item.expr, constant(&item.subscript_expr)?),
        _ => return None,
    };
    Some([path_of(outer, variable)?, vec![name]].concat())
}

fn constant(expr: &Expr<'_>) -> Option<String> {
    if let Expr::Const(constant) = expr { Some(constant.value.to_string()) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_in_code_only() {
        for (template, expected) in [
            ("{{ v.a }}", true),
            ("{{ v[v.stage] }}", true),
            ("{{ v.items() }}", true),
            ("{% for x in y if v['a'] %}{% endfor %}", true),
            ("{{ v.get('b', v.a) }}", true),
            ("{{ v.get('b') }}", false),
            ("{{ v.ab.a }}", false),
            ("v.a {{ 'v.a' }} {# v.a #}", false),
        ] {
            assert_eq!(may_read_member(template, "v", "a"), expected, "{template}");
        }
    }
}
