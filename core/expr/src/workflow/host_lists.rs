//! In steps, a text with `format: host` is a list wherever a template needs one, and a text everywhere else.
//!
//! The value stays a text. Before the evaluation, a filter that splits it is put at each place that needs a list.

use std::ops::Range;

use minijinja::Value as Jinja;
use minijinja::machinery::ast::{BinOpKind, Expr, Stmt};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;

use crate::jinja::tokens::replace_parts;
use crate::jinja::{compiled, dialect, tree};

pub(crate) const FILTER: &str = "_host_list";
/// The filters that would take a text as a list of characters.
const LIST_FILTERS: [&str; 19] = [
    "batch",
    "count",
    "first",
    "join",
    "last",
    "length",
    "list",
    "map",
    "max",
    "min",
    "random",
    "reject",
    "rejectattr",
    "reverse",
    "select",
    "selectattr",
    "slice",
    "sort",
    "unique",
];

/// The value that the place of an expression needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Need {
    List,
    Any,
}

/// Returns the place of each host in a text.
pub(crate) fn ranges(list: &str) -> impl Iterator<Item = Range<usize>> {
    let mut next = 0;
    let range = move |item: &str| {
        let start = next + item.len() - item.trim_start().len();
        next += item.len() + 1;
        start..start + item.trim().len()
    };
    list.split([',', '\n']).map(range).filter(|range| !range.is_empty())
}

/// The filter that splits a text into hosts. It returns any other value unchanged.
pub(super) fn split(value: &Jinja) -> Jinja {
    value.as_str().map_or_else(|| value.clone(), |list| ranges(list).map(|range| &list[range]).collect())
}

/// Inserts the splitting filter after the variables in `names`, wherever the template needs a list. Returns `None` if
/// there is no such place.
pub(super) fn rewrite(text: &str, need: Need, names: &[String]) -> Option<String> {
    if !names.iter().any(|name| text.contains(name)) {
        return None;
    }
    compiled::check_size(text).ok()?;
    let text = dialect::to_engine(text);
    let template = parse(&text, "template", SyntaxConfig::default()).ok()?;
    let mut finder = Finder { names: names.iter().map(String::as_str).collect(), changes: Vec::new() };
    match tree::statements(&template) {
        [Stmt::EmitExpr(only)] => finder.visit(&only.expr, need),
        all => finder.visit_all(all),
    }
    replace_parts(&text, finder.changes)
}

struct Finder<'t> {
    /// The parameters, and the variables that `set` has given their values.
    names: Vec<&'t str>,
    changes: Vec<(Range<usize>, String)>,
}

impl<'t> Finder<'t> {
    fn is_hosts(&self, expr: &Expr<'_>) -> bool {
        matches!(expr, Expr::Var(variable) if self.names.contains(&variable.id))
    }

    fn visit_all(&mut self, statements: &[Stmt<'t>]) {
        for statement in statements {
            let need = if matches!(statement, Stmt::ForLoop(_)) { Need::List } else { Need::Any };
            tree::expressions(statement).into_iter().for_each(|expr| self.visit(expr, need));
            if let Stmt::Set(assignment) = statement
                && let Expr::Var(target) = &assignment.target
                && self.is_hosts(&assignment.expr)
            {
                self.names.push(target.id);
            }
            let (inner, body, otherwise) = tree::contents(statement);
            inner.iter().for_each(|expr| self.visit(expr, Need::Any));
            self.visit_all(body);
            self.visit_all(otherwise);
        }
    }

    fn visit(&mut self, expr: &Expr<'t>, need: Need) {
        if let Expr::Var(variable) = expr
            && need == Need::List
            && self.is_hosts(expr)
        {
            let span = variable.span();
            let place = span.start_offset as usize..span.end_offset as usize;
            self.changes.push((place, format!("({}|{FILTER})", variable.id)));
        }
        for (position, operand) in tree::operands(expr).into_iter().enumerate() {
            self.visit(operand, self.need_of_operand(expr, position, need));
        }
    }

    /// `need` is that of the whole expression.
    fn need_of_operand(&self, expr: &Expr<'_>, position: usize, need: Need) -> Need {
        let is_literal = |operand: &Expr<'_>| matches!(operand, Expr::List(_));
        match expr {
            Expr::Filter(filter) if position == 0 && LIST_FILTERS.contains(&filter.name) => Need::List,
            Expr::Filter(filter) if matches!(filter.name, "default" | "d") => need,
            Expr::GetItem(_) if position == 0 => Need::List,
            Expr::Slice(_) if position == 0 => need,
            Expr::IfExpr(_) if position > 0 => need,
            Expr::BinOp(operation) => match operation.op {
                BinOpKind::ScOr => need,
                BinOpKind::Add if is_literal(&operation.left) || is_literal(&operation.right) => Need::List,
                BinOpKind::Add if self.is_hosts(&operation.left) && self.is_hosts(&operation.right) => need,
                _ => Need::Any,
            },
            _ => Need::Any,
        }
    }
}

#[cfg(test)]
mod tests {
    use model::Json;
    use serde_json::{Value, json};

    use crate::EmptyKeySource;
    use crate::workflow::{Dialect, Scope, Tasks, evaluate, evaluate_list};

    #[derive(Debug)]
    struct Parameters(Vec<String>);

    impl Tasks for Parameters {
        fn dialect(&self) -> Dialect {
            Dialect::Steps
        }

        fn host_lists(&self) -> &[String] {
            &self.0
        }

        fn variable(&self, name: &str) -> Option<Json> {
            json!({"hosts": "a@b:22, host:c\n", "one": "host:web1", "unset": null, "text": "x,y"})
                .get(name)
                .map(Json::from)
        }

        fn status(&self, _: &str, _: u32) -> Option<String> {
            None
        }

        fn record(&self, _: &str, _: u32) -> Option<Json> {
            None
        }
    }

    fn with_scope<T>(work: impl Fn(&Scope<'_>) -> T) -> T {
        let tasks = Parameters(["hosts", "one", "unset"].map(str::to_owned).into());
        work(&Scope { ctx: &model::Object::new(), task: None, item: None, tasks: &tasks, keys: &EmptyKeySource })
    }

    #[test]
    fn hosts_are_a_list_or_a_text_as_their_place_needs() {
        for (text, expected) in [
            ("{{ hosts | length }} hosts, {{ 'ü%s' % (hosts | count) }}", json!("2 hosts, ü2")),
            ("{{ hosts | map('host_name') | join(' ') }}", json!("b c")),
            (
                "{% for host in hosts %}<{{ host }}|{{ hosts[loop.index0] }}>{% endfor %}",
                json!("<a@b:22|a@b:22><host:c|host:c>"),
            ),
            ("{% set all = hosts %}{{ all | last }}", json!("host:c")),
            ("{{ (unset or one) | list }}", json!(["host:web1"])),
            ("{{ hosts[1:] | first }}", json!("host:c")),
            ("{{ one + ['d'] }}", json!(["host:web1", "d"])),
            ("{{ text | length }}", json!(3)),
            ("{{ one }}", json!("host:web1")),
            ("http://{{ one[5:] }}/{{ one | host_name }}", json!("http://web1/web1")),
            ("{{ one == 'host:web1' and 'web' in one and one.startswith('host') }}", json!(true)),
            ("{{ hosts.split(',') | length }}", json!(2)),
        ] {
            assert_eq!(with_scope(|scope| evaluate(&text.into(), scope)), Ok(expected), "{text}");
        }
    }

    #[test]
    fn loop_gets_an_item_for_each_host() {
        for (text, expected) in [
            ("{{ hosts }}", json!(["a@b:22", "host:c"])),
            ("{{ hosts[1:] }}", json!(["host:c"])),
            ("{{ hosts + one }}", json!(["a@b:22", "host:c", "host:web1"])),
            ("{{ unset if unset else one }}", json!(["host:web1"])),
            ("{{ one + ',group:db' }}", json!(["host:web1,group:db"])),
            ("{{ one }},group:db", json!(["host:web1,group:db"])),
            ("{{ text }}", Value::Null),
        ] {
            let items = with_scope(|scope| evaluate_list(&text.into(), scope)).unwrap();
            assert_eq!(json!(items.map(|items| items.value)), expected, "{text}");
        }
    }
}
