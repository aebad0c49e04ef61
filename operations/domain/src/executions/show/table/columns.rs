//! The steps of a run as a tree. A nested list or a child workflow has its own steps below it.

use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

use api::executions::CellState;
use model::execution::outline::CleanupKind;

pub(super) type ColumnId = usize;

#[derive(Debug, Default)]
pub(super) struct Column {
    pub name: String,
    pub path: String,
    pub parent: Option<ColumnId>,
    pub children: Vec<ColumnId>,
    /// Its own kind of cleanup, or else that of the step around it.
    pub cleanup: Option<CleanupKind>,
    pub can_change: bool,
    /// `true` if all its executions are requests that only read; `None` if it has none.
    pub only_reads: Option<bool>,
    /// Set if an action has run for it, and not only workflows whose steps are known.
    pub has_own_work: bool,
    /// The state of the rows that it doesn't name, because it isn't known yet which rows it is for.
    pub fallback: Option<CellState>,
    /// Names of the steps to which it leads.
    pub next: Vec<String>,
    followers: OnceCell<HashSet<ColumnId>>,
}

impl Column {
    pub const fn is_shown(&self) -> bool {
        self.children.is_empty() || self.has_own_work
    }

    /// Returns `true` for a step of `on_failure` that may change something.
    pub fn can_undo(&self) -> bool {
        self.cleanup == Some(CleanupKind::OnFailure) && self.can_change && self.only_reads != Some(true)
    }
}

#[derive(Debug, Default)]
pub(super) struct Columns {
    all: Vec<Column>,
    roots: Vec<ColumnId>,
    by_name: HashMap<Option<ColumnId>, HashMap<String, ColumnId>>,
    /// Steps without an action, which have no column, with the names of the steps to which they lead.
    passages: HashMap<(Option<ColumnId>, String), Vec<String>>,
}

impl std::ops::Index<ColumnId> for Columns {
    type Output = Column;

    fn index(&self, id: ColumnId) -> &Column {
        &self.all[id]
    }
}

impl std::ops::IndexMut<ColumnId> for Columns {
    fn index_mut(&mut self, id: ColumnId) -> &mut Column {
        &mut self.all[id]
    }
}

impl Columns {
    pub const fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the column of a step, which is added if it is new.
    pub fn add(&mut self, parent: Option<ColumnId>, name: &str, cleanup: Option<CleanupKind>) -> ColumnId {
        if let Some(known) = self.find(parent, name) {
            return known;
        }
        let id = self.all.len();
        let path = parent.map_or_else(|| name.to_owned(), |parent| format!("{}.{name}", self[parent].path));
        let cleanup = parent.and_then(|parent| self[parent].cleanup).or(cleanup);
        self.all.push(Column { name: name.to_owned(), path, parent, cleanup, ..Column::default() });
        self.by_name.entry(parent).or_default().insert(name.to_owned(), id);
        match parent {
            Some(parent) => self[parent].children.push(id),
            None => self.roots.push(id),
        }
        id
    }

    pub fn add_passage(&mut self, parent: Option<ColumnId>, name: &str, next: &[String]) {
        self.passages.entry((parent, name.to_owned())).or_insert_with(|| next.to_vec());
    }

    fn find(&self, parent: Option<ColumnId>, name: &str) -> Option<ColumnId> {
        self.by_name.get(&parent)?.get(name).copied()
    }

    /// Returns all columns, each before those below it.
    pub fn in_order(&self) -> Vec<ColumnId> {
        let mut ordered = Vec::with_capacity(self.len());
        let mut open = Vec::from_iter(self.roots.iter().rev());
        while let Some(&id) = open.pop() {
            ordered.push(id);
            open.extend(self[id].children.iter().rev());
        }
        ordered
    }

    /// Returns a column and the steps around it, the innermost first.
    fn upward(&self, id: ColumnId) -> impl Iterator<Item = ColumnId> {
        std::iter::successors(Some(id), |id| self[*id].parent)
    }

    /// `None` stands for the whole run.
    pub fn is_within(&self, id: ColumnId, group: Option<ColumnId>) -> bool {
        group.is_none_or(|group| self.upward(id).skip(1).any(|around| around == group))
    }

    /// Returns the group whose cleanup a column belongs to.
    pub fn cleaned_group(&self, id: ColumnId) -> Option<ColumnId> {
        self.upward(id).find(|around| self[*around].cleanup.is_none())
    }

    /// Returns the step of `on_failure` or `finally` that a column is, or is a part of.
    pub fn cleanup_step(&self, id: ColumnId) -> Option<ColumnId> {
        self.upward(id).take_while(|around| self[*around].cleanup.is_some()).last()
    }

    /// Returns `true` if the first step leads to the second, and the second doesn't lead back.
    pub fn precedes(&self, first: ColumnId, second: ColumnId) -> bool {
        let beside = |own: ColumnId| self.upward(second).find(|other| self[*other].parent == self[own].parent);
        let pair = self.upward(first).find_map(|own| Some((own, beside(own)?)));
        pair.is_some_and(|(own, other)| self.followers(own).contains(&other) && !self.followers(other).contains(&own))
    }

    fn followers(&self, id: ColumnId) -> &HashSet<ColumnId> {
        self[id].followers.get_or_init(|| {
            let parent = self[id].parent;
            let mut seen = HashSet::new();
            let mut open = Vec::from_iter(&self[id].next);
            while let Some(name) = open.pop() {
                if seen.insert(name) {
                    let column = self.find(parent, name).map(|column| &self[column].next);
                    open.extend(column.or_else(|| self.passages.get(&(parent, name.clone()))).into_iter().flatten());
                }
            }
            seen.into_iter().filter_map(|name| self.find(parent, name)).collect()
        })
    }
}
