//! All permissions: the kind of resource that each belongs to, which ones are global, and which imply others.

use std::fmt;

/// Declares [`Permission`] and [`ResourceKind`] from the kinds of resources, each with its permissions and their names.
macro_rules! permissions {
    ($($kind:ident = $prefix:literal { $($variant:ident = $name:literal,)+ })+) => {
        /// A permission that this release knows. Roles and tokens store names, and unknown ones permit nothing.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Permission { $($($variant,)+)+ }

        /// A kind of resource that permissions belong to.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum ResourceKind { $($kind,)+ }

        impl ResourceKind {
            /// In the order in which the API lists them.
            pub const ALL: &[Self] = &[$(Self::$kind,)+];

            /// Returns the prefix of the resources' uids.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$kind => $prefix,)+ }
            }

            const fn permissions(self) -> &'static [Permission] {
                match self { $(Self::$kind => &[$(Permission::$variant),+],)+ }
            }
        }

        impl Permission {
            pub const ALL: &[Self] = &[$($(Self::$variant,)+)+];

            pub const fn as_str(self) -> &'static str {
                match self { $($(Self::$variant => $name,)+)+ }
            }

            pub const fn kind(self) -> ResourceKind {
                match self { $($(Self::$variant)|+ => ResourceKind::$kind,)+ }
            }
        }
    };
}

permissions! {
    RunnerType = "runner_type" {
        RunnerTypeList = "runner_type_list",
        RunnerTypeView = "runner_type_view",
        RunnerTypeModify = "runner_type_modify",
        RunnerTypeAll = "runner_type_all",
    }
    Pack = "pack" {
        PackList = "pack_list",
        PackView = "pack_view",
        PackCreate = "pack_create",
        PackModify = "pack_modify",
        PackDelete = "pack_delete",
        PackInstall = "pack_install",
        PackUninstall = "pack_uninstall",
        PackRegister = "pack_register",
        PackConfig = "pack_config",
        PackSearch = "pack_search",
        PackViewsIndexHealth = "pack_views_index_health",
        PackAll = "pack_all",
    }
    SensorType = "sensor_type" {
        SensorTypeList = "sensor_type_list",
        SensorTypeView = "sensor_type_view",
        SensorTypeModify = "sensor_type_modify",
        SensorTypeAll = "sensor_type_all",
    }
    Action = "action" {
        ActionList = "action_list",
        ActionView = "action_view",
        ActionCreate = "action_create",
        ActionModify = "action_modify",
        ActionDelete = "action_delete",
        ActionExecute = "action_execute",
        ActionOverrideWindow = "action_override_window",
        ActionAll = "action_all",
    }
    ActionAlias = "action_alias" {
        ActionAliasList = "action_alias_list",
        ActionAliasView = "action_alias_view",
        ActionAliasCreate = "action_alias_create",
        ActionAliasModify = "action_alias_modify",
        ActionAliasMatch = "action_alias_match",
        ActionAliasHelp = "action_alias_help",
        ActionAliasDelete = "action_alias_delete",
        ActionAliasAll = "action_alias_all",
    }
    Rule = "rule" {
        RuleList = "rule_list",
        RuleView = "rule_view",
        RuleCreate = "rule_create",
        RuleModify = "rule_modify",
        RuleMute = "rule_mute",
        RuleDelete = "rule_delete",
        RuleAll = "rule_all",
    }
    RuleEnforcement = "rule_enforcement" {
        RuleEnforcementList = "rule_enforcement_list",
        RuleEnforcementView = "rule_enforcement_view",
    }
    Execution = "execution" {
        ExecutionList = "execution_list",
        ExecutionView = "execution_view",
        ExecutionRerun = "execution_rerun",
        ExecutionStop = "execution_stop",
        ExecutionAll = "execution_all",
        ExecutionViewsFiltersList = "execution_views_filters_list",
    }
    KeyValuePair = "key_value_pair" {
        KeyValuePairList = "key_value_pair_list",
        KeyValuePairView = "key_value_pair_view",
        KeyValuePairSet = "key_value_pair_set",
        KeyValuePairDelete = "key_value_pair_delete",
        KeyValuePairAll = "key_value_pair_all",
    }
    Webhook = "webhook" {
        WebhookList = "webhook_list",
        WebhookView = "webhook_view",
        WebhookCreate = "webhook_create",
        WebhookSend = "webhook_send",
        WebhookDelete = "webhook_delete",
        WebhookAll = "webhook_all",
    }
    Timer = "timer" {
        TimerList = "timer_list",
        TimerView = "timer_view",
        TimerAll = "timer_all",
    }
    ApiKey = "api_key" {
        ApiKeyList = "api_key_list",
        ApiKeyView = "api_key_view",
        ApiKeyCreate = "api_key_create",
        ApiKeyModify = "api_key_modify",
        ApiKeyDelete = "api_key_delete",
        ApiKeyAll = "api_key_all",
    }
    Trace = "trace" {
        TraceList = "trace_list",
        TraceView = "trace_view",
        TraceAll = "trace_all",
    }
    Trigger = "trigger" {
        TriggerList = "trigger_list",
        TriggerView = "trigger_view",
        TriggerAll = "trigger_all",
    }
    PolicyType = "policy_type" {
        PolicyTypeList = "policy_type_list",
        PolicyTypeView = "policy_type_view",
        PolicyTypeAll = "policy_type_all",
    }
    Policy = "policy" {
        PolicyList = "policy_list",
        PolicyView = "policy_view",
        PolicyCreate = "policy_create",
        PolicyModify = "policy_modify",
        PolicyDelete = "policy_delete",
        PolicyAll = "policy_all",
    }
    Inquiry = "inquiry" {
        InquiryList = "inquiry_list",
        InquiryView = "inquiry_view",
        InquiryRespond = "inquiry_respond",
        InquiryAll = "inquiry_all",
    }
    Stream = "stream" {
        StreamView = "stream_view",
    }
    Pool = "pool" {
        PoolList = "pool_list",
        PoolUse = "pool_use",
    }
    Host = "host" {
        HostView = "host_view",
        HostUse = "host_use",
        HostMaintain = "host_maintain",
    }
    Audit = "audit" {
        AuditView = "audit_view",
    }
}

impl ResourceKind {
    pub fn parse(name: &str) -> Option<Self> {
        let of_group = (name == model::host::selector::GROUP_KIND).then_some(Self::Host);
        Self::ALL.iter().copied().find(|kind| kind.as_str() == name).or(of_group)
    }

    /// Returns `true` if packs contain this kind of resource: a grant on the pack then applies to it.
    pub const fn is_pack_content(self) -> bool {
        matches!(self, Self::Action | Self::ActionAlias | Self::Rule | Self::SensorType | Self::Policy)
    }

    /// Returns the permissions that can be granted on a resource of this kind: its own, and on a pack also those for
    /// what the pack contains.
    pub fn grantable(self) -> Vec<Permission> {
        let is_of_content = |permission: &&Permission| {
            self == Self::Pack
                && permission.kind().is_pack_content()
                && permission.kind() != Self::Policy
                && !permission.is_global()
        };
        self.permissions().iter().chain(Permission::ALL.iter().filter(is_of_content)).copied().collect()
    }
}

/// Returns all global permissions, in the order of their kinds.
pub fn globals() -> impl Iterator<Item = Permission> {
    Permission::ALL.iter().copied().filter(|permission| permission.is_global())
}

impl Permission {
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|permission| permission.as_str() == name)
    }

    /// Returns the name without the kind: `view` for `action_view`.
    fn verb(self) -> &'static str {
        &self.as_str()[self.kind().as_str().len() + 1..]
    }

    /// Returns `true` if the permission is granted without a resource, and only so.
    pub fn is_global(self) -> bool {
        self.as_str().ends_with("_list")
            || matches!(
                self,
                Self::PackInstall
                    | Self::PackUninstall
                    | Self::PackCreate
                    | Self::PackRegister
                    | Self::PackConfig
                    | Self::PackSearch
                    | Self::PackViewsIndexHealth
                    | Self::ActionAliasMatch
                    | Self::ActionAliasHelp
                    | Self::ApiKeyCreate
                    | Self::PolicyCreate
                    | Self::StreamView
                    | Self::InquiryRespond
                    | Self::InquiryView
                    | Self::AuditView
            )
    }

    /// Returns `true` for the global permissions that maintainers have on the packs of their team.
    pub fn is_per_pack(self) -> bool {
        matches!(self, Self::PackInstall | Self::PackUninstall | Self::PackConfig | Self::PolicyCreate)
    }

    /// Returns `true` if the observer role has the permission: it may view, list and search, but not read the audit log.
    pub fn is_read_only(self) -> bool {
        self != Self::AuditView && ["_view", "_list", "_search"].iter().any(|suffix| self.as_str().ends_with(suffix))
    }

    /// Returns the permissions of which one suffices, granted on the resource or, for a pack's content, on its pack.
    ///
    /// The resource of executions is the action, that of enforcements the rule.
    pub fn implied_by(self) -> Vec<Self> {
        match self {
            Self::ExecutionView => return vec![Self::ActionView, Self::ActionAll],
            // Windows also bind those who own an action.
            Self::ActionOverrideWindow => return vec![self],
            Self::RuleMute => return vec![self, Self::RuleModify, Self::RuleAll],
            Self::ExecutionAll => return vec![Self::ActionAll],
            Self::ExecutionRerun
            | Self::ExecutionStop
            | Self::InquiryView
            | Self::InquiryRespond
            | Self::InquiryAll => {
                return vec![Self::ActionExecute, Self::ActionAll];
            }
            Self::RuleEnforcementView => return Self::RuleView.implied_by(),
            _ => {}
        }
        let of_kind = self.kind().permissions().iter().copied();
        let verbs: &[&str] = match (self.kind(), self.verb()) {
            (ResourceKind::RunnerType | ResourceKind::Pack, _) => &[],
            (ResourceKind::KeyValuePair | ResourceKind::Host, "view") => return of_kind.collect(),
            (kind, "view") if kind.is_pack_content() => &["create", "modify", "delete", "execute", "mute", "all"],
            _ => &["all"],
        };
        of_kind.filter(|other| *other == self || verbs.contains(&other.verb())).collect()
    }

    /// Describes the permission in one line, for `GET /rbac/permission_types`.
    pub fn describe(self) -> String {
        let (verb, name) = (self.verb().replace('_', " "), self.kind().as_str().replace('_', " "));
        match verb.as_str() {
            "list" => format!("List every {name}."),
            "override window" => format!("Start one {name} outside its window."),
            "all" => format!("Everything that can be done with one {name}."),
            verb if self.is_global() => format!("{}: {verb}.", capital(&name)),
            verb => format!("{} one {name}.", capital(verb)),
        }
    }
}

impl fmt::Display for Permission {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_ascii_uppercase().to_string() + chars.as_str())
}

#[cfg(test)]
mod tests {
    use super::Permission::*;
    use super::*;

    #[test]
    fn the_tables_fit_each_other() {
        for &kind in ResourceKind::ALL {
            for &permission in kind.permissions() {
                assert_eq!(permission.kind(), kind);
                assert_eq!(Permission::parse(&format!("{}_{}", kind.as_str(), permission.verb())), Some(permission));
                assert!(!permission.describe().is_empty());
                assert!(permission.is_global() || !permission.implied_by().is_empty(), "{permission}");
            }
            for permission in &kind.grantable()[kind.permissions().len()..] {
                assert!(permission.kind().is_pack_content(), "{permission}");
                assert!(!permission.is_global(), "{permission}");
            }
        }
        assert!(globals().any(|permission| permission == ExecutionViewsFiltersList));
        assert!(!InquiryAll.is_global());
        assert_eq!(Permission::parse("nonsense"), None);
    }

    #[test]
    fn observer_can_view_but_not_change() {
        for permission in [ActionView, ExecutionViewsFiltersList, PackSearch, StreamView, InquiryView] {
            assert!(permission.is_read_only(), "{permission}");
        }
        for permission in [PackViewsIndexHealth, ActionAliasMatch, ActionAliasHelp, InquiryRespond, AuditView] {
            assert!(!permission.is_read_only(), "{permission}");
        }
    }

    #[test]
    fn implications() {
        assert_eq!(RunnerTypeView.implied_by(), [RunnerTypeView]);
        assert_eq!(PackView.implied_by(), [PackView]);
        assert_eq!(
            ActionView.implied_by(),
            [ActionView, ActionCreate, ActionModify, ActionDelete, ActionExecute, ActionAll]
        );
        assert_eq!(SensorTypeView.implied_by(), [SensorTypeView, SensorTypeModify, SensorTypeAll]);
        assert_eq!(ExecutionView.implied_by(), [ActionView, ActionAll]);
        assert_eq!(WebhookSend.implied_by(), [WebhookSend, WebhookAll]);
    }
}
