//! Graph of a definition: tasks and engine commands, and the transitions between them. It isn't stored, but built again
//! whenever a workflow is loaded.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;

use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;

use super::machines::task::Command;
use super::spec::{CleanupSection, Definition, Join, Retry};

/// Index in [`Graph::nodes`].
pub type NodeId = u32;

/// Number of retries that `do: retry` gives a task.
const RETRIES_BY_COMMAND: u32 = 3;
const WHEN_COMPLETED: &str = "<% completed() %>";

#[derive(Debug, Clone, Default)]
pub struct Graph {
    nodes: Vec<Node>,
    ids: HashMap<Arc<str>, NodeId>,
    starts: Vec<NodeId>,
    cleanup_starts: BTreeMap<CleanupSection, Vec<NodeId>>,
}

/// Reachable task or engine command.
#[derive(Debug, Clone, Default)]
pub struct Node {
    pub name: Arc<str>,
    /// `None` for tasks.
    pub command: Option<Command>,
    /// `None` for the main tasks, and for commands.
    pub section: Option<CleanupSection>,
    pub barrier: Option<Join>,
    /// Set if several transitions lead to the task and it isn't a join. It runs once for each arrival, and outside of
    /// cycles each time in a new route.
    pub split: bool,
    /// Set if a path of transitions leads from the node back to it.
    pub cyclic: bool,
    /// Sorted by name of the target, then by position of the transition.
    pub edges: Vec<Edge>,
    /// Tasks with an edge to this node, without duplicates.
    pub sources: Vec<NodeId>,
    /// Joins that this node has edges to, with the index range of these edges.
    pub joins: Vec<(NodeId, Range<usize>)>,
    /// From the task's `retry`, or from `do: retry`.
    pub retry: Option<Retry>,
}

/// Edge from a task to one target of a transition.
#[derive(Debug, Clone)]
pub struct Edge {
    pub target: NodeId,
    /// Index in the task's `next`.
    pub transition: usize,
    pub when: Option<Arc<str>>,
    /// `<target>__t<key>`, the edge's name in the `next` of the source's state.
    pub id: Arc<str>,
    /// `<source>__t<key>`, the edge's name in the `prev` of the target's state and in routes.
    pub back: Arc<str>,
}

impl Graph {
    pub fn compose(definition: &Definition) -> Self {
        let references = references(definition);
        let mut graph = Self::default();
        let starts = definition.tasks.keys().filter(|name| !references.contains_key(name.as_str()));
        let mut queue: Vec<NodeId> = Vec::new();
        for name in starts.filter(|name| !definition.cleanup.values().any(|listed| listed.contains(*name))) {
            let id = graph.node(name, definition, &references);
            graph.starts.push(id);
            queue.push(id);
        }
        for (section, names) in &definition.cleanup {
            for name in names {
                if definition.tasks.contains_key(name) && graph.node_of(name).is_none() {
                    let id = graph.node(name, definition, &references);
                    graph.nodes[id as usize].section = Some(*section);
                    graph.cleanup_starts.entry(*section).or_default().push(id);
                    queue.push(id);
                }
            }
        }
        let mut visited = 0;
        while visited < queue.len() {
            let source = queue[visited];
            visited += 1;
            for target in graph.connect(source, definition, &references) {
                if graph.nodes[target as usize].command.is_none() {
                    graph.nodes[target as usize].section = graph.get(source).section;
                    queue.push(target);
                }
            }
        }
        graph.mark_cycles();
        graph
    }

    pub fn node_of(&self, name: &str) -> Option<NodeId> {
        self.ids.get(name).copied()
    }

    pub fn get(&self, id: NodeId) -> &Node {
        &self.nodes[id as usize]
    }

    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the main tasks that no transition leads to, sorted by name.
    pub fn starts(&self) -> &[NodeId] {
        &self.starts
    }

    /// Returns the tasks with which a section of the cleanup starts.
    pub fn cleanup_starts(&self, section: CleanupSection) -> &[NodeId] {
        self.cleanup_starts.get(&section).map_or(&[], Vec::as_slice)
    }

    /// Returns the tasks with which the workflow or a section of its cleanup starts.
    pub fn roots(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.starts.iter().chain(self.cleanup_starts.values().flatten()).copied()
    }

    /// Returns the number of sources that must have fired before a node runs.
    pub fn requirement(&self, id: NodeId) -> u64 {
        match self.get(id).barrier {
            None => 1,
            Some(Join::All) => self.get(id).sources.len() as u64,
            Some(Join::Count(count)) => count,
        }
    }

    fn node(&mut self, name: &str, definition: &Definition, references: &BTreeMap<&str, usize>) -> NodeId {
        if let Some(id) = self.ids.get(name) {
            return *id;
        }
        let id = u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
        let name: Arc<str> = name.into();
        let task = definition.tasks.get(&*name);
        let barrier = task.and_then(|task| task.join);
        self.nodes.push(Node {
            command: if task.is_some() { None } else { command(&name) },
            split: barrier.is_none() && references.get(&*name).is_some_and(|count| *count > 1),
            barrier,
            retry: task.and_then(|task| task.retry.clone()),
            name: name.clone(),
            ..Node::default()
        });
        self.ids.insert(name, id);
        id
    }

    /// Adds the edges of a task. Returns targets that are new in the graph.
    fn connect(&mut self, source: NodeId, definition: &Definition, references: &BTreeMap<&str, usize>) -> Vec<NodeId> {
        let name = self.get(source).name.clone();
        let Some(task) = definition.tasks.get(&*name) else { return Vec::new() };
        let mut edges: Vec<Edge> = Vec::new();
        let mut found = Vec::new();
        let mut keys: HashMap<&str, usize> = HashMap::new();
        for (transition, next) in task.next.iter().enumerate() {
            for (place, target) in next.targets.iter().enumerate() {
                if next.targets[..place].contains(target) {
                    continue;
                }
                let when = next.when.as_deref();
                if target == "retry" && !definition.tasks.contains_key(target) {
                    self.nodes[source as usize].retry = Some(Retry {
                        when: Some(when.unwrap_or(WHEN_COMPLETED).to_owned()),
                        until: task.retry.as_ref().and_then(|retry| retry.until.clone()),
                        count: RETRIES_BY_COMMAND.into(),
                        delay: None,
                    });
                    continue;
                }
                if !definition.tasks.contains_key(target) && command(target).is_none() {
                    continue;
                }
                let known = self.ids.contains_key(target.as_str());
                let id = self.node(target, definition, references);
                if !known {
                    found.push(id);
                }
                let key = keys.entry(target).or_default();
                edges.push(Edge {
                    target: id,
                    transition,
                    when: when.map(Into::into),
                    id: format!("{target}__t{key}").into(),
                    back: format!("{name}__t{key}").into(),
                });
                *key += 1;
            }
        }
        edges.sort_by(|a, b| self.get(a.target).name.cmp(&self.get(b.target).name));
        // Edges with equal targets are adjacent now.
        let mut begin = 0;
        for same in edges.chunk_by(|a, b| a.target == b.target) {
            let target = same[0].target;
            self.nodes[target as usize].sources.push(source);
            if self.get(target).barrier.is_some() {
                self.nodes[source as usize].joins.push((target, begin..begin + same.len()));
            }
            begin += same.len();
        }
        self.nodes[source as usize].edges = edges;
        found
    }

    fn mark_cycles(&mut self) {
        let edges =
            (0_u32..).zip(&self.nodes).flat_map(|(id, node)| node.edges.iter().map(move |edge| (id, edge.target)));
        let graph = DiGraph::<(), (), NodeId>::from_edges(edges);
        for component in kosaraju_scc(&graph) {
            let is_cycle = component.len() > 1 || graph.contains_edge(component[0], component[0]);
            for node in component {
                self.nodes[node.index()].cyclic = is_cycle;
            }
        }
    }
}

/// Counts the transitions to each target.
fn references(definition: &Definition) -> BTreeMap<&str, usize> {
    let mut counts = BTreeMap::new();
    for next in definition.tasks.values().flat_map(|task| &task.next) {
        for (place, target) in next.targets.iter().enumerate() {
            if !next.targets[..place].contains(target) {
                *counts.entry(target.as_str()).or_default() += 1;
            }
        }
    }
    counts
}

fn command(name: &str) -> Option<Command> {
    match name {
        "continue" => Some(Command::Continue),
        "noop" => Some(Command::Noop),
        "fail" => Some(Command::Fail),
        _ => None,
    }
}
