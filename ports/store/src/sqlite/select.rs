//! Translation of a [`Query`] to SQL. The caller has checked that the collection declares what the query uses.

use model::{Collection, Id, Key};
use serde_json::Value;

use super::far_page::far_page;
use super::statement::Statement;
use super::table::Table;
use super::{alternatives, clamp};
use crate::histogram::Histogram;
use crate::query::{Condition, Order, Query, prefix_upper_bound};

/// A field that has the same value in nearly all resources. Without statistics, SQLite considers its index selective.
const ENABLED: &str = "enabled";

/// Selects from the matching documents in the query's order. `what` is the start of the statement, up to its columns.
pub(super) fn ordered(what: &str, table: &Table, query: &Query) -> Statement {
    if let Some(select) = far_page(what, table, query).or_else(|| alternatives::page(what, table, query)) {
        return select;
    }
    let mut select = Statement::default();
    push_matches(&mut select, what, table, query);
    push_order(&mut select, table, query);
    if query.limit.is_some() || query.offset > 0 {
        push_limit(&mut select, query.limit);
        select.push(" OFFSET ").push_bind(clamp(query.offset));
    }
    select
}

/// Counts the matching documents, up to `most`.
pub(super) fn count(table: &Table, query: &Query, most: u64) -> Statement {
    if let Some(select) = alternatives::count(table, query, most) {
        return select;
    }
    let mut select = Statement::default();
    if let [Condition::Absent(field)] = query.conds[..]
        && table.is_left_out(field)
    {
        // No index that starts with the field contains these documents: subtracts those that have the field from all.
        let name = table.collection.name;
        select.push("SELECT min(").push_bind(clamp(most)).push(format_args!(
            ", (SELECT count(*) FROM {name}) - (SELECT count(*) FROM {name} WHERE k_{field} IS NOT NULL))"
        ));
        return select;
    }
    push_matches(&mut select, "SELECT count(*) FROM (SELECT 1", table, query);
    push_limit(&mut select, Some(most));
    select.push(")");
    select
}

/// Selects the distinct values of a field in the matching documents.
pub(super) fn distinct(table: &Table, field: &'static str, query: &Query, limit: u64) -> Statement {
    let name = table.collection.name;
    let mut select = Statement::default();
    // Conditions for the first value, and for the following ones.
    let range = match &query.conds[..] {
        [] => Some((Condition::Present(field), None)),
        [start @ Condition::Prefix(own, prefix)] if *own == field => {
            Some((start.clone(), prefix_upper_bound(prefix).map(|end| Condition::Lt(field, end.into()))))
        }
        _ => None,
    };
    if let Some((also, (start, end))) = table.listing_condition(field).zip(range) {
        // Goes from value to value in the index, instead of reading every document.
        select.push(format_args!("WITH RECURSIVE seen(v) AS (SELECT min(k_{field}) FROM {name} WHERE 1"));
        push_condition(&mut select, &start, "k_");
        select.push(format_args!("{also} UNION ALL SELECT (SELECT min(k_{field}) FROM {name} WHERE k_{field} > v"));
        if let Some(end) = &end {
            push_condition(&mut select, end, "k_");
        }
        select.push(format_args!("{also}) FROM seen WHERE v IS NOT NULL) SELECT v FROM seen WHERE v IS NOT NULL"));
    } else {
        push_matches(&mut select, &format!("SELECT DISTINCT k_{field}"), table, query);
        select.push(format_args!(" AND k_{field} IS NOT NULL ORDER BY k_{field}"));
    }
    push_limit(&mut select, Some(limit));
    select
}

/// Counts the matching documents by step and value. `query` is limited to the histogram's steps.
pub(super) fn histogram(table: &Table, query: &Query, histogram: &Histogram) -> Statement {
    let Histogram { field, from, step, by, .. } = *histogram;
    let mut select = Statement::default();
    select.push(format_args!("SELECT (k_{field} - ")).push_bind(from).push(") / ").push_bind(step);
    push_matches(&mut select, &format!(", k_{by}, count(*)"), table, query);
    select.push(format_args!(" AND k_{by} IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2"));
    select
}

/// Adds a `SELECT` up to its last condition.
pub(super) fn push_matches(select: &mut Statement, what: &str, table: &Table, query: &Query) {
    let Collection { name, .. } = table.collection;
    let has_ids = query.conds.iter().any(|cond| matches!(cond, Condition::IdIn(_) | Condition::IdRange(..)));
    for leading in query.conds.iter().filter(|_| !has_ids) {
        if let Condition::Has(field, item) = leading
            && let Some(list) = table.lists.iter().find(|list| list.field == *field)
        {
            select.push(format_args!("{what} FROM {} WHERE item = ", list.join)).push_bind(item.clone());
            query.conds.iter().filter(|cond| *cond != leading).for_each(|cond| push_condition(select, cond, "k_"));
            return;
        }
    }
    select.push(format_args!("{what} FROM {name}"));
    if has_ids {
        // Without statistics, SQLite assumes that fewer documents have a certain value than there are ids in the list.
        select.push(format_args!(" INDEXED BY sqlite_autoindex_{name}_1"));
    }
    select.push(" WHERE 1");
    let has_value = query.conds.iter().any(|cond| matches!(cond, Condition::Eq(..)));
    let listed = covered_in_order(table, query);
    for cond in &query.conds {
        let is_only_filter = match cond {
            // Most documents lack the field, so an index for the other condition is better.
            Condition::Absent(_) if has_value => true,
            Condition::Eq(ENABLED, _) if query.conds.iter().any(|other| is_selective(table, other)) => true,
            cond => cond.field().is_some_and(|field| listed.contains(&field)),
        };
        push_condition(select, cond, if is_only_filter { "+k_" } else { "k_" });
    }
}

/// Returns `true` if an index finds the condition's values, and they are rarer than those of [`ENABLED`].
fn is_selective(table: &Table, cond: &Condition) -> bool {
    let (Condition::Eq(field, _) | Condition::In(field, _)) = cond else { return false };
    *field != ENABLED && table.collection.indexes.iter().any(|index| index.fields[0] == *field)
}

/// Returns the fields that the index with the query's order covers, if the query excludes the documents that this index
/// omits. For a condition on one of them, SQLite would search another index, and sort all that it finds.
fn covered_in_order(table: &Table, query: &Query) -> &'static [&'static str] {
    let Some(&(Order::Asc(field) | Order::Desc(field))) = query.order.first() else { return &[] };
    if !query.conds.contains(&Condition::Present(field)) {
        return &[];
    }
    let mut indexes = table.collection.indexes.iter().filter(|index| !index.unique && !index.only_values);
    match indexes.find(|index| index.fields[0] == field) {
        Some(index) => index.covered,
        None => &[],
    }
}

/// Adds the sort order. Must follow a condition.
pub(super) fn push_order(select: &mut Statement, table: &Table, query: &Query) {
    if let Some(Order::Asc(field) | Order::Desc(field)) = query.order.first()
        && table.is_always_indexed(field)
    {
        // This condition always holds, but SQLite needs it to sort by the partial index.
        select.push(format_args!(" AND k_{field} IS NOT NULL"));
    }
    select.push(" ORDER BY ");
    for order in &query.order {
        match order {
            Order::Asc(field) => select.push(format_args!("k_{field} ASC, ")),
            Order::Desc(field) => select.push(format_args!("k_{field} DESC, ")),
        };
    }
    select.push("id");
}

/// Adds a limit, if any. SQLite takes a parameter after `LIMIT` into account when it plans a statement, and therefore
/// compiles the statement again for each run; the value of an expression doesn't count.
pub(super) fn push_limit(select: &mut Statement, limit: Option<u64>) {
    select.push(" LIMIT ").push_bind(limit.map_or(-1, clamp)).push(" + 0");
}

/// Adds a condition. Names of columns start with `k_`, or with `+k_` to exclude their indexes.
pub(super) fn push_condition(select: &mut Statement, cond: &Condition, start: &str) {
    match cond {
        Condition::Eq(field, key) => push_comparison(select, start, field, "=", key),
        Condition::Ne(field, key) => push_comparison(select, start, field, "IS NOT", key),
        Condition::Lt(field, key) => push_comparison(select, start, field, "<", key),
        Condition::Le(field, key) => push_comparison(select, start, field, "<=", key),
        Condition::Gt(field, key) => push_comparison(select, start, field, ">", key),
        Condition::Ge(field, key) => push_comparison(select, start, field, ">=", key),
        Condition::NotLt(field, key) => {
            select.push(" AND (1");
            push_comparison(select, start, field, "<", key);
            select.push(") IS NOT TRUE");
        }
        Condition::In(field, keys) if keys.len() == 1 => push_comparison(select, start, field, "=", &keys[0]),
        // A list is one JSON array, so that the statement is the same for every length.
        Condition::In(field, keys) => {
            let value = |key: &Key| match key {
                Key::Text(text) => Value::from(text.as_str()),
                Key::Int(number) => Value::from(*number),
                Key::List(items) => Value::from(items.as_slice()),
            };
            let keys: Value = keys.iter().map(value).collect();
            select.push(format_args!(" AND {start}{field} IN (SELECT value FROM json_each("));
            select.push_bind(keys.to_string()).push("))");
        }
        // A range can use an index, because text is sorted by code points.
        Condition::Prefix(field, prefix) => {
            select.push(format_args!(" AND {start}{field} >= ")).push_bind(prefix.clone());
            if let Some(end) = prefix_upper_bound(prefix) {
                select.push(format_args!(" AND {start}{field} < ")).push_bind(end);
            }
        }
        Condition::Has(field, item) => {
            select.push(" AND ").push_bind(item.clone());
            select.push(format_args!(" IN (SELECT value FROM json_each(k_{field}))"));
        }
        Condition::Absent(field) => {
            select.push(format_args!(" AND {start}{field} IS NULL"));
        }
        Condition::Present(field) => {
            select.push(format_args!(" AND {start}{field} IS NOT NULL"));
        }
        Condition::IdIn(ids) if ids.len() == 1 => {
            select.push(" AND id = ").push_bind(ids[0].as_bytes().to_vec());
        }
        Condition::IdIn(ids) => {
            let ids: Value = ids.iter().map(Id::to_string).collect();
            select.push(" AND id IN (SELECT unhex(value) FROM json_each(").push_bind(ids.to_string()).push("))");
        }
        Condition::IdRange(first, last) => {
            select.push(" AND id >= ").push_bind(first.as_bytes().to_vec());
            select.push(" AND id <= ").push_bind(last.as_bytes().to_vec());
        }
        Condition::Either(first, second) => {
            for (opening, conds) in [(" AND (1", first), (" OR 1", second)] {
                select.push(opening);
                for cond in conds {
                    push_condition(select, cond, if matches!(cond, Condition::Absent(_)) { "+k_" } else { start });
                }
            }
            select.push(")");
        }
        Condition::IdAfter(id) => {
            select.push(" AND id > ").push_bind(id.as_bytes().to_vec());
        }
    }
}

fn push_comparison(select: &mut Statement, start: &str, field: &str, operator: &str, key: &Key) {
    select.push(format_args!(" AND {start}{field} {operator} "));
    match key {
        Key::Text(text) => select.push_bind(text.clone()),
        Key::Int(number) => select.push_bind(*number),
        Key::List(items) => select.push_bind(Value::from(items.as_slice()).to_string()),
    };
}

#[cfg(test)]
mod tests {
    use model::{Execution, Resource as _, Status};
    use rusqlite::Connection;

    use super::super::schema;
    use super::super::table::Tables;
    use super::*;

    /// Returns SQLite's query plan without statistics, which nodes don't have either.
    fn plan(connection: &Connection, mut select: Statement) -> String {
        select.sql.insert_str(0, "EXPLAIN QUERY PLAN ");
        select.fetch(connection, |step| step.get::<_, String>("detail")).unwrap().join("\n")
    }

    fn documents(table: &Table, query: &Query) -> Statement {
        ordered("SELECT id, rev, body", table, query)
    }

    fn executions() -> (Tables, Connection) {
        let tables = Tables::new(&[Execution::COLLECTION]);
        let connection = Connection::open_in_memory().unwrap();
        schema::prepare(&connection, &tables).unwrap();
        (tables, connection)
    }

    /// The history of a year is too long to be scanned or sorted for a page.
    #[test]
    fn lists_of_executions_are_read_from_indexes() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let top = Query::filter(Condition::Absent("parent"));
        let succeeded = Query::eq("status", Status::Succeeded);
        let of_ana = |field| Query::eq("user", "ana").and(Condition::Eq(field, "x".into()));
        let lists = [
            (top.clone(), "(k_parent=? AND k_start_timestamp>?)"),
            (Query::eq("action", "core.local"), "(k_action=? AND k_start_timestamp>?)"),
            (top.clone().and(Condition::Eq("action", "core.local".into())), "(k_action=? AND k_start_timestamp>?)"),
            (Query::eq("user", "ana"), "(k_user=? AND k_start_timestamp>?)"),
            (top.clone().and(Condition::Eq("user", "ana".into())), "(k_user=? AND k_start_timestamp>?)"),
            (succeeded.and(Condition::Eq("user", "ana".into())), "(k_user=? AND k_start_timestamp>?)"),
            (of_ana("parent"), "(k_parent=? AND k_start_timestamp>?)"),
            (of_ana("rule"), "(k_rule=? AND k_start_timestamp>?)"),
        ];
        for (list, index) in lists {
            let page = list.order(Order::Desc("start_timestamp")).order(Order::Asc("action")).limit(50);
            let plan = plan(&connection, documents(table, &page));
            assert!(plan.contains(index) && !plan.contains("TEMP B-TREE FOR ORDER BY"), "{page:?}: {plan}");
        }
        let failed = top.clone().and(Condition::In("status", vec!["failed".into(), "timeout".into()]));
        for list in [failed, Query::eq("action", "core.local").and(Condition::Absent("parent"))] {
            let plan = plan(&connection, count(table, &list, 100));
            assert!(plan.contains("SEARCH executions USING COVERING INDEX"), "{list:?}: {plan}");
        }
        let caused = plan(&connection, documents(table, &of_ana("trigger_instance")));
        assert!(caused.contains("(k_trigger_instance=?)"), "{caused}");
        let counted = plan(&connection, count(table, &top, 100));
        assert!(counted.contains("COVERING INDEX a_executions__parent"), "{counted}");
    }

    #[test]
    fn executions_of_a_team_are_found_in_indexes() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let own = Condition::any(["user", "action"].map(|field| vec![Condition::among(field, ["a", "b"])]));
        let list = Query { conds: own, ..Query::all() }.and(Condition::Absent("parent"));
        let page = documents(table, &list.clone().order(Order::Desc("start_timestamp")).limit(50));
        for plan in [plan(&connection, page), plan(&connection, count(table, &list, 100))] {
            let uses = |field| plan.contains(&format!("COVERING INDEX i_executions__{field}"));
            assert!(uses("user") && uses("action") && !plan.contains("SCAN executions"), "{plan}");
        }
    }

    #[test]
    fn executions_on_a_host_are_read_from_its_index() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let visible = Condition::any(["user", "action"].map(|field| vec![Condition::among(field, ["a", "b"])]));
        for conds in [Vec::new(), vec![Condition::Eq("status", "failed".into())], visible] {
            let list = Query { conds, ..Query::all() }.and(Condition::Has("host", "db1".into()));
            let page = list.clone().order(Order::Desc("start_timestamp")).order(Order::Asc("action")).limit(50);
            for plan in [documents(table, &page), count(table, &list, 100)].map(|select| plan(&connection, select)) {
                assert!(
                    plan.contains("SEARCH l_executions__host__start_timestamp USING PRIMARY KEY (item=?"),
                    "{plan}"
                );
                assert!(!plan.contains("SCAN executions") && !plan.contains("B-TREE FOR ORDER BY"), "{plan}");
            }
        }
    }

    /// The scheduler asks for them, and an action may have a long history.
    #[test]
    fn running_executions_of_an_action_are_found_by_status() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let running = Query::filter(Condition::In("status", vec!["scheduled".into(), "running".into()]))
            .and(Condition::Ge("action", "core.local".into()))
            .and(Condition::Le("action", "core.local".into()))
            .limit(50);
        let plan = plan(&connection, documents(table, &running));
        assert!(plan.contains("i_executions__status") && plan.contains("(k_status=?)"), "{plan}");
    }

    /// Whatever else a list asks for, the longest executions come first in the index of durations.
    #[test]
    fn longest_executions_are_read_from_their_index() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let completed = Query::filter(Condition::Present("elapsed")).order(Order::Desc("elapsed")).limit(50);
        for cond in [
            Condition::Absent("parent"),
            Condition::Gt("start_timestamp", Key::Int(1)),
            Condition::In("status", vec!["failed".into(), "timeout".into()]),
            Condition::Eq("action", "core.local".into()),
            Condition::Eq("user", "ana".into()),
        ] {
            let list = completed.clone().and(cond);
            let page = plan(&connection, documents(table, &list));
            assert!(page.contains("i_executions__elapsed") && !page.contains("FOR ORDER BY"), "{list:?}: {page}");
            let counted = plan(&connection, count(table, &list, 100));
            assert!(counted.contains("COVERING INDEX i_executions__elapsed"), "{list:?}: {counted}");
        }
    }

    #[test]
    fn far_pages_of_executions_skip_in_an_index() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        for (list, index) in [
            (Query::all(), "i_executions__start_timestamp"),
            (Query::filter(Condition::Absent("parent")), "a_executions__parent"),
            (Query::eq("action", "core.local"), "i_executions__action"),
        ] {
            let far = list.order(Order::Desc("start_timestamp")).order(Order::Asc("action")).offset(10_000).limit(50);
            let plan = plan(&connection, documents(table, &far));
            // The index finds the value at which the page starts. Any index counts the few documents with this value.
            assert!(plan.contains(&format!("COVERING INDEX {index}")), "{far:?}: {plan}");
            assert!(plan.contains("k_start_timestamp<?)") && !plan.contains("SCAN executions"), "{far:?}: {plan}");
        }
    }

    #[test]
    fn enabled_rules_are_found_by_their_triggers() {
        let tables = Tables::new(&[model::Rule::COLLECTION]);
        let connection = Connection::open_in_memory().unwrap();
        schema::prepare(&connection, &tables).unwrap();
        let table = tables.get(model::Rule::COLLECTION).unwrap();
        for (rules, index) in [
            (Query::eq("trigger", "a"), "i_rules__trigger"),
            (Query::filter(Condition::among("trigger", ["a", "b"])), "i_rules__trigger"),
            (Query::all(), "i_rules__enabled"),
        ] {
            let plan = plan(&connection, documents(table, &rules.and(Condition::Eq("enabled", true.into()))));
            assert!(plan.contains(index), "{plan}");
        }
    }

    #[test]
    fn documents_named_by_id_are_found_by_it() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let ids = (0..200).map(|n| Id::of_content(&[n])).collect();
        let page = Query::filter(Condition::IdIn(ids)).and(Condition::Eq("action", "core.local".into()));
        let plan = plan(&connection, documents(table, &page));
        assert!(plan.contains("sqlite_autoindex_executions_1 (id=?)") && !plan.contains("k_action=?"), "{plan}");
    }

    #[test]
    fn values_of_filters_are_read_from_indexes() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        for field in ["action", "status", "rule", "runner", "trigger", "trigger_type", "user"] {
            let plan = plan(&connection, distinct(table, field, &Query::all(), 9));
            assert_eq!(plan.matches("SEARCH executions USING COVERING INDEX").count(), 2, "{field}: {plan}");
        }
        let without_rule = Query::filter(Condition::Absent("rule"));
        let plan = plan(&connection, count(table, &without_rule, 1));
        assert_eq!(plan.matches("COVERING INDEX").count(), 2, "{plan}");
    }

    /// An index that only lists values would find the documents, but not in a useful order.
    #[test]
    fn lists_by_runner_are_read_in_their_order() {
        let (tables, connection) = executions();
        let table = tables.get(Execution::COLLECTION).unwrap();
        let list = Query::eq("runner", "noop").order(Order::Desc("start_timestamp")).limit(50);
        let plan = plan(&connection, documents(table, &list));
        assert!(plan.contains("i_executions__start_timestamp") && !plan.contains("B-TREE FOR ORDER BY"), "{plan}");
    }
}
