//! Check for ambiguous joins, which some paths reach through splits and others don't.

use std::collections::{BTreeSet, VecDeque};

use fixedbitset::FixedBitSet;

use super::super::graph::{Graph, NodeId};

/// Maximum product of nodes and splits. Larger workflows aren't checked.
const MAX_BITS: usize = 1 << 30;

/// Transition from one node to another.
type Way = (NodeId, NodeId);

/// Returns joins that have more splits before them than one of their source tasks has.
pub fn unreachable(graph: &Graph) -> BTreeSet<NodeId> {
    let count = graph.nodes().iter().filter(|node| node.split).count();
    if count.saturating_mul(graph.nodes().len()) > MAX_BITS {
        return BTreeSet::new();
    }
    let ways = ways(graph);
    let splits = splits(graph, &ways, count);
    let differs = |(from, to): &Way| splits[*from as usize] != splits[*to as usize];
    let to_joins = ways.into_iter().filter(|(_, to)| graph.get(*to).barrier.is_some());
    to_joins.filter(differs).map(|(_, join)| join).collect()
}

/// Returns the transitions that are checked, breadth first. Like the reference engine, this ignores transitions to a
/// task of a cycle that was reached before. The result therefore has no cycles.
fn ways(graph: &Graph) -> Vec<Way> {
    let mut found = Vec::new();
    let mut reached = vec![false; graph.nodes().len()];
    let mut queue: VecDeque<NodeId> = graph.roots().collect();
    while let Some(from) = queue.pop_front() {
        if std::mem::replace(&mut reached[from as usize], true) {
            continue;
        }
        for edge in &graph.get(from).edges {
            if !reached[edge.target as usize] || !graph.get(edge.target).cyclic {
                found.push((from, edge.target));
                queue.push_back(edge.target);
            }
        }
    }
    found
}

/// Returns for each node the splits on any path to it, including the node itself.
fn splits(graph: &Graph, ways: &[Way], count: usize) -> Vec<FixedBitSet> {
    let nodes = graph.nodes().len();
    let mut targets = vec![Vec::new(); nodes];
    let mut missing = vec![0_usize; nodes];
    for (from, to) in ways {
        targets[*from as usize].push(*to as usize);
        missing[*to as usize] += 1;
    }
    let mut found = vec![FixedBitSet::with_capacity(count); nodes];
    let mut numbers = 0..count;
    let mut ready: Vec<usize> = graph.roots().map(|root| root as usize).filter(|root| missing[*root] == 0).collect();
    while let Some(from) = ready.pop() {
        let mut splits = std::mem::take(&mut found[from]);
        let node = &graph.nodes()[from];
        if node.split
            && !node.cyclic
            && let Some(number) = numbers.next()
        {
            splits.insert(number);
        }
        for to in &targets[from] {
            found[*to].union_with(&splits);
            missing[*to] -= 1;
            if missing[*to] == 0 {
                ready.push(*to);
            }
        }
        found[from] = splits;
    }
    found
}
