//! The authors' templates in a parameter that also has untrusted text. Only they are compiled, each by itself.

use std::sync::Arc;

use model::execution::TemplateFragment;
use model::origin::{Composition, Marks};
use serde_json::Value;

use crate::error::RenderError;
use crate::jinja::Context;
use crate::jinja::engine::{Compiled, compile};
use crate::origin::trace_rendered;

pub(super) struct Fragments<'v> {
    value: &'v Value,
    templates: Vec<(&'v TemplateFragment, Arc<Compiled>)>,
}

impl<'v> Fragments<'v> {
    /// Skips the fragments that are invalid or read an undefined name: they are meant for another program.
    pub(super) fn compile(
        value: &'v Value,
        fragments: impl Iterator<Item = &'v TemplateFragment>,
        is_defined: impl Fn(&str) -> bool,
    ) -> Self {
        let templates = fragments.filter_map(|fragment| Some((fragment, compile(&fragment.text, false).ok()?)));
        let templates = templates.filter(|(_, compiled)| compiled.names.iter().all(|name| is_defined(name)));
        Self { value, templates: templates.collect() }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.templates.iter().flat_map(|(_, compiled)| &compiled.names)
    }

    pub(super) fn render(&self, context: &Context<'_>) -> Result<Value, RenderError> {
        let mut value = self.value.clone();
        // From the end, so that the other offsets stay valid.
        for (fragment, compiled) in self.templates.iter().rev() {
            let member = fragment.path.iter().skip(1).try_fold(&mut value, |value, key| match value {
                Value::Array(items) => items.get_mut(key.parse::<usize>().ok()?),
                other => other.get_mut(key),
            });
            let place = fragment.offset..fragment.offset.saturating_add(fragment.text.len());
            if let Some(Value::String(text)) = member
                && text.get(place.clone()) == Some(fragment.text.as_str())
            {
                text.replace_range(place, &context.with(|variables| compiled.text(variables))?);
            }
        }
        Ok(value)
    }

    /// Returns the marks of the rendered value. `given` has the marks of the value before rendering. `marks_of` returns
    /// the marks of a variable.
    pub(super) fn trace(
        &self,
        given: &Marks,
        rendered: &Value,
        context: &Context<'_>,
        marks_of: &dyn Fn(Option<&str>) -> Marks,
    ) -> Marks {
        let output = |fragment: &TemplateFragment, compiled: &Compiled| {
            let text = Value::from(context.with(|variables| compiled.text(variables)).unwrap_or_default());
            let marks = trace_rendered(&fragment.text.as_str().into(), &text, context, marks_of);
            (text, marks)
        };
        let locate = || {
            let text = self.value.as_str()?;
            let mut composed = Composition::default();
            let mut end = 0;
            for (fragment, compiled) in &self.templates {
                composed.push_part(text, end..fragment.offset, given);
                end = fragment.offset.saturating_add(fragment.text.len());
                let (inserted, marks) = output(fragment, compiled);
                composed.push(&inserted, &marks);
            }
            composed.push_part(text, end..text.len(), given);
            composed.into_marks(rendered.as_str()?)
        };
        let bound = || {
            let inserted = self.templates.iter().map(|(fragment, compiled)| output(fragment, compiled));
            let inserted = inserted.map(|(text, marks)| marks.computed(Some(&text)));
            inserted.chain([given.clone().changed(Some(self.value))]).collect()
        };
        if self.templates.is_empty() { given.clone() } else { locate().unwrap_or_else(bound) }
    }
}
