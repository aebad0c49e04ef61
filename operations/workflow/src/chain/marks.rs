//! The marks of a chain's variables and results.

use expr::origin::trace_rendered;
use expr::{Context, KeySource};
use model::Object;
use model::origin::{Chooser, Form, Marks, MarksByName, Signs};

use super::instance::Variables;

impl Variables {
    /// Returns the marks of the values that templates were rendered to.
    pub(super) fn trace(
        &self,
        templates: &Object,
        rendered: &Object,
        vars: &dyn expr::Variables,
        keys: &dyn KeySource,
    ) -> MarksByName {
        let mut found = MarksByName::new();
        let marks_of = |name: Option<&str>| name.map_or_else(|| self.marks.of_anything(), |name| self.marks_of(name));
        for (name, value) in rendered.iter().filter(|_| !self.marks.is_empty()) {
            trace_rendered(&templates[name], value, &Context { vars, keys }, &marks_of).add_to(&mut found, name);
        }
        found
    }

    /// Gives variables that get new values their new marks.
    pub(super) fn replace_marks(&mut self, values: &Object, mut marks: MarksByName) {
        for name in values.keys() {
            self.marks.forget(name);
            self.marks.assign(name, None, marks.remove(name).unwrap_or_default());
        }
    }

    fn marks_of(&self, name: &str) -> Marks {
        let mut marks = self.marks.variable(name, None);
        for (node, result) in self.marks.results.iter().filter(|(node, _)| name == *node || name == "__results") {
            // A node that has waited has its result twice.
            let both = Marks::from_iter([result.clone(), result.clone().under("result")]);
            marks.extend(if name == node { both } else { both.under(node) });
        }
        if self.marks.is_incomplete && self.untrusted.contains(name) {
            marks.extend(Marks::whole(Chooser::Unrecorded, Form::Computed(Signs::ALL)));
        }
        marks
    }

    pub(super) fn marks_of_result(&self) -> Marks {
        if self.error.is_some() {
            return self.marks.of_anything();
        }
        let published =
            self.published.keys().map(|name| self.marks.variable(name, None).under(name).under("published"));
        published.chain(self.marks.results.values().map(|result| result.processed().under("tasks"))).collect()
    }
}
