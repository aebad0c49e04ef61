//! The languages in which workflows are written, and the runner types that run them.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WorkflowLanguage {
    Orquesta,
    ActionChain,
    Mistral,
}

impl WorkflowLanguage {
    pub const ALL: [Self; 3] = [Self::Orquesta, Self::ActionChain, Self::Mistral];

    /// Previous name of Orquesta's runner type. StackStorm still lists it, and imported documents may have it.
    pub const ORCHESTRA: &str = "orchestra";

    /// Returns the current name of the language's runner type.
    pub const fn runner_type(self) -> &'static str {
        match self {
            Self::Orquesta => "orquesta",
            Self::ActionChain => "action-chain",
            Self::Mistral => "mistral-v2",
        }
    }

    /// Returns the names of all runner types whose actions are workflows, including [`Self::ORCHESTRA`].
    pub fn all_runner_types() -> impl Iterator<Item = &'static str> {
        Self::ALL.into_iter().map(Self::runner_type).chain([Self::ORCHESTRA])
    }

    /// Returns the language of a runner type; `None` if its actions aren't workflows.
    pub fn from_runner_type(name: &str) -> Option<Self> {
        if name == Self::ORCHESTRA { Some(Self::Orquesta) } else { Self::from_current_runner_type(name) }
    }

    /// Like [`Self::from_runner_type`], but doesn't accept [`Self::ORCHESTRA`].
    pub fn from_current_runner_type(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|language| language.runner_type() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn previous_runner_type_is_orquesta_but_not_current() {
        assert_eq!(WorkflowLanguage::from_runner_type("orchestra"), Some(WorkflowLanguage::Orquesta));
        assert_eq!(WorkflowLanguage::from_current_runner_type("orchestra"), None);
        assert_eq!(WorkflowLanguage::from_runner_type("mistral-v1"), None);
    }
}
