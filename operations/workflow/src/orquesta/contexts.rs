//! Contexts of a workflow: an append-only list of maps, and the lists of indexes from which the context of each task is
//! merged.
//!
//! Each list is stored as its difference to another list. Complete lists would take space that grows with the square of
//! the number of publishing tasks, and joins in cycles would need even more.

use std::collections::HashSet;
use std::sync::Arc;

use model::resource::Object;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::Context;

/// Number of a list of context indexes. List 0 contains only the initial context.
pub type ListId = u32;

/// Maximum number of cached merged contexts.
const MAX_CACHED_CONTEXTS: usize = 24;
/// Maximum size in bytes of the values that cached contexts don't share, besides those of the latest one.
const MAX_COPIED_BYTES: usize = 1 << 20;

/// Difference of a list to another one. Each list begins with context 0 and contains it only once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Link {
    Initial,
    /// The list `base` and one more context.
    Push {
        base: ListId,
        context: u32,
    },
    /// The list `base`, followed by the list `more` without its context 0.
    Join {
        base: ListId,
        more: ListId,
    },
}

/// Contexts that a list adds to another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Part {
    Context(u32),
    /// A list without its context 0.
    List(ListId),
}

impl Link {
    /// Returns the list that this one extends, and what it adds.
    fn parts(self) -> Option<(ListId, Part)> {
        match self {
            Self::Initial => None,
            Self::Push { base, context } => Some((base, Part::Context(context))),
            Self::Join { base, more } => Some((base, Part::List(more))),
        }
    }
}

#[derive(Debug)]
struct MergedList {
    list: ListId,
    context: Arc<Context>,
    /// Size of the values that merging has copied, in bytes.
    copied: usize,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Contexts {
    values: Vec<Arc<Context>>,
    links: Vec<Link>,
    /// Set if lists begin with a root instead of the initial context: see [`Self::with_roots`].
    #[serde(skip)]
    has_roots: bool,
    /// Merged contexts of lists; the last one that was added is at the end.
    #[serde(skip)]
    merged: Mutex<Vec<MergedList>>,
}

impl Contexts {
    /// Creates contexts with an initial one, which list 0 contains.
    pub fn new(initial: impl Into<Context>) -> Self {
        Self::restore(vec![Arc::new(initial.into())], vec![Link::Initial])
    }

    pub(crate) fn restore(values: Vec<Arc<Context>>, links: Vec<Link>) -> Self {
        Self { values, links, has_roots: false, merged: Mutex::default() }
    }

    /// Lets each context that is added to list 0 be a root, for several workflows that share the contexts. A root takes the
    /// place of the initial context in the lists that extend it, so a join doesn't repeat it.
    #[must_use]
    pub fn with_roots(self) -> Self {
        Self { has_roots: true, merged: Mutex::default(), ..self }
    }

    /// Returns the list that another one extends, and what it adds. Returns `None` for a list with only its root.
    fn parts(&self, list: ListId) -> Option<(ListId, Part)> {
        self.links[list as usize].parts().filter(|(base, _)| !self.has_roots || *base != 0)
    }

    /// Returns the context that a list begins with.
    fn root(&self, mut list: ListId) -> &Arc<Context> {
        while self.has_roots
            && let Some((base, _)) = self.parts(list)
        {
            list = base;
        }
        match self.links[list as usize] {
            Link::Push { context, .. } if self.has_roots => &self.values[context as usize],
            _ => &self.values[0],
        }
    }

    /// Returns `true` if there is no initial context, because `input` or `vars` could not be evaluated.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub fn links(&self) -> &[Link] {
        &self.links
    }

    pub fn values(&self) -> &[Arc<Context>] {
        &self.values
    }

    /// Adds a context to the list `base`. Returns the context's index and the new list.
    pub fn push(&mut self, base: ListId, context: impl Into<Context>) -> (u32, ListId) {
        let index = number(self.values.len());
        self.values.push(Arc::new(context.into()));
        (index, self.link(Link::Push { base, context: index }))
    }

    /// Adds a context that exists already to the list `base`, so that its values replace those of later ones.
    pub fn repeat(&mut self, base: ListId, context: u32) -> ListId {
        self.link(Link::Push { base, context })
    }

    /// Replaces keys of the initial context.
    pub fn amend_initial(&mut self, with: Object) {
        let Some(initial) = self.values.first_mut() else { return };
        Arc::make_mut(initial).extend(with);
        self.merged = Mutex::default();
    }

    /// Returns the list `base` followed by `more`.
    pub fn join(&mut self, base: ListId, more: ListId) -> ListId {
        // The list contains nothing but the initial context.
        if more == 0 {
            return base;
        }
        self.link(Link::Join { base, more })
    }

    /// Returns a list with the contexts of several lists, in the order in which they were published.
    pub fn union(&mut self, lists: impl Iterator<Item = ListId>) -> ListId {
        let mut contexts = self.occurrences(lists.map(Part::List).collect(), false);
        contexts.sort_unstable();
        contexts.into_iter().fold(0, |list, context| self.repeat(list, context))
    }

    fn link(&mut self, link: Link) -> ListId {
        let id = number(self.links.len());
        self.links.push(link);
        id
    }

    pub fn merged(&self, list: ListId) -> Arc<Context> {
        if self.is_empty() {
            return Arc::default();
        }
        if list == 0 {
            return self.values[0].clone();
        }
        let mut cache = self.merged.lock();
        let find = |cache: &[MergedList], list: ListId| {
            cache.iter().find(|cached| cached.list == list).map(|cached| Arc::clone(&cached.context))
        };
        if let Some(merged) = find(&cache, list) {
            return merged;
        }
        // Most lists extend one that was merged a short time ago.
        let extended = self.parts(list).and_then(|(base, rest)| Some((find(&cache, base)?, rest)));
        let (begin, rest) = extended.unwrap_or_else(|| (Arc::clone(self.root(list)), Part::List(list)));
        let mut merged = Context::clone(&begin);
        let copied = self.merge_part(&mut merged, rest);
        let merged = Arc::new(merged);
        while cache.len() >= MAX_CACHED_CONTEXTS
            || cache.iter().map(|cached| cached.copied).sum::<usize>() > MAX_COPIED_BYTES
        {
            cache.remove(0);
        }
        cache.push(MergedList { list, context: Arc::clone(&merged), copied });
        merged
    }

    /// Merges all contexts of a list except context 0 and roots into `merged`.
    pub fn merge_rest(&self, merged: &mut Context, list: ListId) {
        self.merge_part(merged, Part::List(list));
    }

    /// Merges contexts as if with all repetitions, of which there can be very many: the first occurrences determine the
    /// order of keys, the last ones the values. Returns the number of bytes that were copied.
    fn merge_part(&self, merged: &mut Context, part: Part) -> usize {
        let first = self.occurrences(vec![part], false);
        let mut last = self.occurrences(vec![part], true);
        last.reverse();
        if first == last {
            last.clear();
        }
        first.into_iter().chain(last).map(|index| merged.merge(&self.values[index as usize])).sum()
    }

    /// Returns the contexts of parts in the order in which they occur first, looking from the beginning or the end.
    fn occurrences(&self, mut todo: Vec<Part>, from_end: bool) -> Vec<u32> {
        let mut found = Vec::new();
        let mut seen = HashSet::new();
        while let Some(part) = todo.pop() {
            // A repeated part contains nothing new.
            if !seen.insert(part) {
                continue;
            }
            match part {
                Part::Context(context) => found.push(context),
                Part::List(list) => {
                    if let Some((base, rest)) = self.parts(list) {
                        todo.extend(if from_end { [Part::List(base), rest] } else { [rest, Part::List(base)] });
                    }
                }
            }
        }
        found
    }
}

impl Clone for Contexts {
    fn clone(&self) -> Self {
        Self { has_roots: self.has_roots, ..Self::restore(self.values.clone(), self.links.clone()) }
    }
}

fn number(len: usize) -> u32 {
    u32::try_from(len).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::orquesta::merge;

    fn context(n: u32) -> Object {
        let nested = json!({"n": n, (format!("of {}", n % 5)): n});
        Object::from_iter([("last".to_owned(), json!(n)), (format!("group {}", n % 3), nested)])
    }

    /// Returns the contexts of a list with all repetitions.
    fn expand(contexts: &Contexts, list: ListId) -> Vec<u32> {
        let Some((base, part)) = contexts.links[list as usize].parts() else { return vec![0] };
        let mut all = expand(contexts, base);
        match part {
            Part::Context(context) => all.push(context),
            Part::List(more) => all.extend(expand(contexts, more).into_iter().skip(1)),
        }
        all
    }

    #[test]
    fn large_values_are_shared_and_few_copies_are_kept() {
        let variable = |name: &str, value| Object::from_iter([(name.to_owned(), value)]);
        let mut contexts = Contexts::new(variable("large", json!({})));
        let (_, mut list) = contexts.push(0, variable("large", json!({"text": "x".repeat(MAX_COPIED_BYTES)})));
        for n in 0..5 {
            list = contexts.push(list, context(n)).1;
            let merged = contexts.merged(list);
            let address = |context: &Context| std::ptr::from_ref(context.get("large").unwrap().as_parsed().unwrap());
            assert_eq!(address(&merged), address(&contexts.values[1]));
        }
        for n in 0..5 {
            list = contexts.push(list, variable("large", json!({ "n": n }))).1;
            assert_eq!(contexts.merged(list).get("large").unwrap().value()["n"], n);
        }
        assert_eq!(contexts.merged.lock().len(), 1);
    }

    #[test]
    fn lists_are_merged_as_if_with_all_repetitions() {
        let mut contexts = Contexts::new(context(0));
        for n in 1..40_u32 {
            let (base, more) = (n * 7 % n.div_ceil(2), n / 2);
            if n % 3 == 0 {
                contexts.join(base, more);
            } else {
                contexts.push(base, context(n));
            }
        }
        // Twice, with and without cached bases.
        for list in (0..40).chain((0..40).rev()) {
            let mut merged = Object::new();
            for index in expand(&contexts, list) {
                merge(&mut merged, &contexts.values[index as usize].to_object());
            }
            // As texts, because the order of keys counts.
            assert_eq!(json!(*contexts.merged(list)).to_string(), json!(merged).to_string(), "{list}");
        }
    }
}
