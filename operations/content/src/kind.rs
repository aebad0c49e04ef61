//! Kinds of resources that can be registered.

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Kind {
    Runner,
    Action,
    Trigger,
    Sensor,
    Rule,
    RuleType,
    Alias,
    PolicyType,
    Policy,
    Webhook,
    Route,
    Config,
}

impl Kind {
    /// Kinds of resources that packs define, in the order of their registration.
    pub(crate) const IN_PACKS: [Kind; 9] = [
        Kind::Trigger,
        Kind::Sensor,
        Kind::Action,
        Kind::Rule,
        Kind::Alias,
        Kind::Policy,
        Kind::Webhook,
        Kind::Route,
        Kind::Config,
    ];

    const ALL: [(Kind, &'static str, &'static str); 12] = [
        (Kind::Runner, "runner", "runners"),
        (Kind::Action, "action", "actions"),
        (Kind::Trigger, "trigger", "triggers"),
        (Kind::Sensor, "sensor", "sensors"),
        (Kind::Rule, "rule", "rules"),
        (Kind::RuleType, "rule_type", "rule_types"),
        (Kind::Alias, "alias", "aliases"),
        (Kind::PolicyType, "policy_type", "policy_types"),
        (Kind::Policy, "policy", "policies"),
        (Kind::Webhook, "webhook", "webhooks"),
        (Kind::Route, "route", "routes"),
        (Kind::Config, "config", "configs"),
    ];

    /// Parses the name of a kind, singular or plural.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, one, many)| *one == text || *many == text).map(|(kind, ..)| *kind)
    }

    /// Returns the kinds of resources that these files of a pack define.
    pub fn of_files<'a>(paths: impl Iterator<Item = &'a str>) -> Vec<Self> {
        paths.filter_map(Self::of_file).collect()
    }

    /// Returns the kind of a metadata file by its path in the pack; `None` for other files.
    pub fn of_file(path: &str) -> Option<Self> {
        let (directory, file) = path.split_once('/')?;
        let is_yaml = file.ends_with(".yaml") || file.ends_with(".yml");
        let is_metadata = is_yaml && !file.contains('/') && !file.starts_with('.') && file != "config.yaml";
        Self::IN_PACKS.into_iter().find(|kind| is_metadata && kind.plural() == directory)
    }

    pub(crate) fn name(self) -> &'static str {
        Self::ALL.iter().find(|(kind, ..)| *kind == self).map_or("", |(_, one, _)| one)
    }

    /// Returns the name in the plural, which is also that of the directory in a pack.
    pub(crate) fn plural(self) -> &'static str {
        Self::ALL.iter().find(|(kind, ..)| *kind == self).map_or("", |(.., many)| many)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_tell_what_has_to_be_registered() {
        let kinds = |paths: &[&str]| Kind::of_files(paths.iter().copied());
        assert_eq!(kinds(&["actions/a.py", "README.md", "pack.yaml", "actions/workflows/a.yaml"]), []);
        assert_eq!(kinds(&["actions/a.yaml", "rules/b.yml"]), [Kind::Action, Kind::Rule]);
    }
}
