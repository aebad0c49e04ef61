//! The names by which a re-run addresses tasks: `deploy[2].check` is the task `check` of the workflow that the third item
//! of `deploy` ran.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaskPath<'a> {
    pub task: &'a str,
    pub item: Option<u32>,
    /// The path within the task's workflow.
    pub rest: Option<&'a str>,
}

impl<'a> TaskPath<'a> {
    pub fn parse(path: &'a str) -> Self {
        let (first, rest) = path.split_once('.').map_or((path, None), |(first, rest)| (first, Some(rest)));
        let numbered = first.strip_suffix(']').and_then(|start| start.split_once('['));
        match numbered.map(|(task, item)| (task, item, item.parse::<u32>())) {
            Some((task, text, Ok(item))) if item.to_string() == text => Self { task, item: Some(item), rest },
            _ => Self { task: first, item: None, rest },
        }
    }

    pub fn levels(path: &'a str) -> impl Iterator<Item = Self> {
        std::iter::successors(Some(Self::parse(path)), |level| level.rest.map(Self::parse))
    }

    pub fn without_items(path: &'a str) -> String {
        Vec::from_iter(Self::levels(path).map(|level| level.task)).join(".")
    }

    pub fn spell(task: &str, item: Option<u32>) -> String {
        item.map_or_else(|| task.to_owned(), |item| format!("{task}[{item}]"))
    }

    /// Returns `true` if the path begins with this item, or with its whole task.
    pub fn covers(self, task: &str, item: Option<u32>) -> bool {
        self.task == task && (self.item.is_none() || self.item == item)
    }
}
