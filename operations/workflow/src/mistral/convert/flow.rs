//! Order in which the tasks of a Mistral workflow can run.

use std::collections::{BTreeMap, BTreeSet};

use expr::workflow::Language;

use crate::mistral::translation::Code;
use crate::mistral::{Target, Workflow};

/// Operators of comparisons that can't both be true for the same operands.
const OPPOSITES: [(&str, &str); 5] = [("=", "!="), ("==", "!="), ("<", ">="), (">", "<="), ("<", ">")];

#[derive(Debug)]
pub struct Flow<'a> {
    /// Tasks that can follow each task, directly or not.
    descendants: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// Tasks that may run while another branch is under way.
    pub parallel: BTreeSet<&'a str>,
    /// Tasks that several transitions lead to without a join, and those that follow them.
    pub repeated: BTreeSet<&'a str>,
}

impl<'a> Flow<'a> {
    pub fn new(workflow: &'a Workflow) -> Self {
        let is_task = |target: &&Target| workflow.tasks.contains_key(&target.name);
        let targets = |task: &str| {
            let transitions = workflow.tasks[task].transitions();
            transitions.map(|(_, target)| target).filter(is_task).map(|target| target.name.as_str())
        };
        let mut descendants = BTreeMap::new();
        let mut arrivals = BTreeMap::<&str, usize>::new();
        for name in workflow.tasks.keys() {
            let (mut found, mut open) = (BTreeSet::new(), vec![name.as_str()]);
            while let Some(task) = open.pop() {
                open.extend(targets(task).filter(|target| found.insert(*target)));
            }
            descendants.insert(name.as_str(), found);
            targets(name).for_each(|target| *arrivals.entry(target).or_default() += 1);
        }
        let mut flow = Self { descendants, parallel: BTreeSet::new(), repeated: BTreeSet::new() };
        let starts = workflow.tasks.keys().map(String::as_str).filter(|name| !arrivals.contains_key(name));
        let mut branches: Vec<&str> = starts.collect();
        if branches.len() == 1 {
            branches.clear();
        }
        for task in workflow.tasks.values() {
            for by_status in [&task.on_success, &task.on_error] {
                let targets: Vec<&Target> = by_status.iter().chain(&task.on_complete).filter(is_task).collect();
                for (at, one) in targets.iter().enumerate() {
                    for other in targets[..at].iter().filter(|other| !are_exclusive(one, other)) {
                        branches.extend([one.name.as_str(), other.name.as_str()]);
                    }
                }
            }
        }
        flow.parallel = flow.with_descendants(branches);
        let splits = arrivals.into_iter().filter(|(name, count)| *count > 1 && workflow.tasks[*name].join.is_none());
        flow.repeated = flow.with_descendants(splits.map(|(name, _)| name));
        flow
    }

    /// Returns the given tasks and all that can follow them.
    pub fn with_descendants(&self, tasks: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        tasks.into_iter().flat_map(|task| self.descendants[task].iter().copied().chain([task])).collect()
    }

    pub fn leads_to(&self, task: &str, later: &str) -> bool {
        self.descendants.get(task).is_some_and(|descendants| descendants.contains(later))
    }

    pub fn is_in_loop(&self, task: &str) -> bool {
        self.leads_to(task, task)
    }
}

/// Returns `true` if the form of two conditions shows that at most one is true: `x` and `not x`, `x < y` and `x >= y`, or
/// `x = 'a'` and `x = 'b'`.
fn are_exclusive(one: &Target, other: &Target) -> bool {
    let code = |target: &Target| Code::from_value(target.condition.as_ref()?, Language::Yaql);
    let (Some(one), Some(other)) = (code(one), code(other)) else { return false };
    let [one, other]: [Vec<&str>; 2] = [&one, &other].map(|code| code.text.split_whitespace().collect());
    // Operands that contain operators without whitespace could bind differently.
    let is_operand =
        |word: &str| !word.contains(['=', '<', '>']) && word.matches('(').count() == word.matches(')').count();
    let constant = |word: &str| {
        let quoted = ['\'', '"'].into_iter().find_map(|quote| word.strip_prefix(quote)?.strip_suffix(quote));
        let text = quoted.filter(|text| !text.contains(['\'', '"', '\\'])).map(str::to_owned);
        text.or_else(|| word.parse::<i64>().ok().map(|number| number.to_string()))
    };
    match (&one[..], &other[..]) {
        ([value], ["not", negated]) | (["not", negated], [value]) => value == negated && is_operand(value),
        ([left, first, a], [same, second, b])
            if left == same && [left, a, b].into_iter().all(|word| is_operand(word)) =>
        {
            let is_opposite = OPPOSITES.contains(&(first, second)) || OPPOSITES.contains(&(second, first));
            let is_equality = first == second && matches!(*first, "=" | "==");
            a == b && is_opposite || is_equality && constant(a).zip(constant(b)).is_some_and(|(a, b)| a != b)
        }
        _ => false,
    }
}
