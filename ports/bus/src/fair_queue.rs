//! A queue in which routes take turns.

use std::collections::{HashMap, VecDeque};

use crate::message::Route;

/// One route may take about this fraction of the reserve of a full queue.
const RESERVE_SHARES: usize = 16;

/// Yields one item of each route in turn, and those of a route in the order in which they were added.
#[derive(Debug)]
pub struct FairQueue<T> {
    /// None is empty.
    lanes: HashMap<Route, VecDeque<T>>,
    /// The keys of `lanes`, the next one first.
    turns: VecDeque<Route>,
    len: usize,
}

impl<T> Default for FairQueue<T> {
    fn default() -> Self {
        Self { lanes: HashMap::new(), turns: VecDeque::new(), len: 0 }
    }
}

impl<T> FairQueue<T> {
    pub const fn len(&self) -> usize {
        self.len
    }

    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn len_of(&self, route: &Route) -> usize {
        self.lanes.get(route).map_or(0, VecDeque::len)
    }

    /// Returns the route whose item is next.
    pub fn next_route(&self) -> Option<&Route> {
        self.turns.front()
    }

    /// Returns `true` if a queue of this capacity takes another item of the route. A full one has a reserve of a quarter
    /// for routes with few items, so that a flood doesn't shut them out.
    pub fn has_room(&self, route: &Route, capacity: usize) -> bool {
        let reserve = capacity / 4;
        self.len < capacity || (self.len - capacity < reserve && self.len_of(route) <= reserve / RESERVE_SHARES)
    }

    pub fn push_back(&mut self, route: Route, item: T) {
        let lane = self.lanes.entry(route.clone()).or_default();
        if lane.is_empty() {
            self.turns.push_back(route);
        }
        lane.push_back(item);
        self.len += 1;
    }

    /// Puts an item before the others of its route.
    pub fn push_front(&mut self, route: Route, item: T) {
        let lane = self.lanes.entry(route.clone()).or_default();
        if lane.is_empty() {
            self.turns.push_back(route);
        }
        lane.push_front(item);
        self.len += 1;
    }

    pub fn pop(&mut self) -> Option<T> {
        let route = self.turns.pop_front()?;
        let lane = self.lanes.get_mut(&route)?;
        let item = lane.pop_front()?;
        if lane.is_empty() {
            self.lanes.remove(&route);
        } else {
            self.turns.push_back(route);
        }
        self.len -= 1;
        Some(item)
    }

    /// Removes all items, in the order of their turns.
    pub fn take_all(&mut self) -> Vec<T> {
        std::iter::from_fn(|| self.pop()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;

    fn route(name: &str) -> Route {
        Route { source: Some(Source::new(name)), ..Route::default() }
    }

    #[test]
    fn routes_take_turns_and_keep_their_order() {
        let mut queue = FairQueue::default();
        for item in ["a1", "a2", "a3", "a4", "b2", "b3", "c1"] {
            queue.push_back(route(&item[..1]), item);
        }
        queue.push_front(route("b"), "b1");
        assert_eq!(queue.take_all(), ["a1", "b1", "c1", "a2", "b2", "a3", "b3", "a4"]);
        assert!(queue.is_empty() && queue.lanes.is_empty());
    }

    #[test]
    fn full_queue_has_a_bounded_reserve_for_other_routes() {
        let mut queue = FairQueue::default();
        for route in (0..50).map(|number| route(&number.to_string())) {
            while queue.has_room(&route, 640) {
                queue.push_back(route.clone(), ());
            }
        }
        assert_eq!(["0", "1", "2", "49"].map(|name| queue.len_of(&route(name))), [640, 11, 11, 0]);
        assert_eq!(queue.len(), 800);
    }
}
