//! Queries for documents that meet one of several alternatives, each of which has an index.
//!
//! Left to itself, SQLite reads and sorts all matches. Here each alternative is searched in its own index, only as far as
//! the page reaches, and leaves out what an earlier one has found.

use model::resource::Index;

use super::clamp;
use super::select::{push_condition, push_limit, push_order};
use super::statement::Statement;
use super::table::Table;
use crate::query::{Condition, Order, Query};

/// Selects a page in descending order. Returns `None` unless each alternative has an index in that order.
pub(super) fn page(what: &str, table: &Table, query: &Query) -> Option<Statement> {
    let (Some(&Order::Desc(field)), Some(limit)) = (query.order.first(), query.limit) else { return None };
    let plan = Plan::new(table, query)?;
    if !table.is_always_indexed(field) || plan.alternatives.iter().any(|one| one.index.fields[1] != field) {
        return None;
    }
    let push_top = |select: &mut Statement| {
        select.push(format_args!(" ORDER BY k_{field} DESC"));
        push_limit(select, Some(limit.saturating_add(query.offset)));
    };
    let (name, mut select) = (table.collection.name, Statement::default());
    select.push(format_args!("WITH edge(last) AS MATERIALIZED (SELECT min(k_{field}) FROM ("));
    plan.push_union(&mut select, &format!("k_{field}"), push_top);
    push_top(&mut select);
    select.push(format_args!(")) {what} FROM (SELECT rowid AS place FROM {name} NOT INDEXED WHERE rowid IN ("));
    plan.push_union(&mut select, "rowid", |select| {
        select.push(format_args!(" AND k_{field} >= (SELECT last FROM edge)"));
    });
    select.push(")");
    push_order(&mut select, table, query);
    push_limit(&mut select, query.limit);
    // A cross join keeps the order of its left side, so that no document is in memory while the page is sorted.
    select.push(" OFFSET ").push_bind(clamp(query.offset));
    select.push(format_args!(") CROSS JOIN {name} ON {name}.rowid = place"));
    Some(select)
}

/// Counts the matches, up to `most`. Returns `None` unless there are several alternatives, each with an index.
pub(super) fn count(table: &Table, query: &Query, most: u64) -> Option<Statement> {
    let plan = Plan::new(table, query).filter(|plan| plan.alternatives.len() > 1)?;
    let mut select = Statement::new("SELECT count(*) FROM (", []);
    plan.push_union(&mut select, "1", |_| {});
    push_limit(&mut select, Some(most));
    select.push(")");
    Some(select)
}

struct Alternative<'a> {
    conds: &'a [Condition],
    /// Has two fields, and the conditions list the values of the first.
    index: &'static Index,
}

struct Plan<'a> {
    table: &'a Table,
    alternatives: Vec<Alternative<'a>>,
    /// The query's other conditions.
    common: Vec<&'a Condition>,
}

impl<'a> Plan<'a> {
    fn new(table: &'a Table, query: &'a Query) -> Option<Self> {
        let has_choice = |cond: &&Condition| match cond {
            Condition::In(_, keys) => keys.len() > 1,
            other => matches!(other, Condition::Either(..)),
        };
        query.conds.iter().rev().filter(has_choice).find_map(|choice| {
            let common = query.conds.iter().filter(|cond| !std::ptr::eq(*cond, choice)).collect();
            let mut plan = Self { table, alternatives: Vec::new(), common };
            plan.add(std::slice::from_ref(choice))?;
            (!plan.common.iter().any(|cond| plan.has_better_index(cond))).then_some(plan)
        })
    }

    /// Adds the alternatives in a list of conditions. Returns `None` if one of them has no index.
    fn add(&mut self, conds: &'a [Condition]) -> Option<()> {
        if let [Condition::Either(first, second)] = conds {
            self.add(first)?;
            return self.add(second);
        }
        let indexes = self.table.collection.indexes;
        let index = conds.iter().filter_map(listed_field).find_map(|field| {
            indexes.iter().find(|index| !index.unique && matches!(index.fields, [first, _] if *first == field))
        })?;
        self.alternatives.push(Alternative { conds, index });
        Some(())
    }

    /// Returns `true` if the condition's own index is likely to be faster: because the alternatives' indexes can't check
    /// it, or because it is declared after one of them, which means that fewer documents share a value.
    fn has_better_index(&self, cond: &Condition) -> bool {
        let Some(field) = listed_field(cond) else {
            return matches!(cond, Condition::IdIn(_) | Condition::IdRange(..) | Condition::Has(..));
        };
        let indexes = self.table.collection.indexes;
        indexes.iter().position(|index| !index.only_values && index.fields[0] == field).is_some_and(|own| {
            self.alternatives
                .iter()
                .any(|one| !one.index.covered.contains(&field) || indexes[..own].contains(one.index))
        })
    }

    /// Selects a column of each match, once. `finish` adds to the search for each alternative.
    fn push_union(&self, select: &mut Statement, column: &str, finish: impl Fn(&mut Statement)) {
        for (place, Alternative { conds, index }) in self.alternatives.iter().enumerate() {
            select.push(if place == 0 { "" } else { " UNION ALL " }).push(format_args!(
                "SELECT * FROM (SELECT {column} FROM {} INDEXED BY {} WHERE k_{} IS NOT NULL",
                self.table.collection.name,
                self.table.index_name(index),
                index.fields[0]
            ));
            for cond in conds.iter().chain(self.common.iter().copied()) {
                push_condition(select, cond, if cond.field().is_some() { "k_" } else { "+k_" });
            }
            for earlier in &self.alternatives[..place] {
                select.push(" AND (1");
                for cond in earlier.conds {
                    push_condition(select, cond, "+k_");
                }
                select.push(") IS NOT TRUE");
            }
            finish(select);
            select.push(")");
        }
    }
}

/// Returns the field whose values a condition lists.
const fn listed_field(cond: &Condition) -> Option<&'static str> {
    match *cond {
        Condition::Eq(field, _) | Condition::In(field, _) => Some(field),
        _ => None,
    }
}
