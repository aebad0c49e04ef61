//! Records of what has happened.

use api::audit::{AuditListQuery, GetAuditEntry, ListAuditEntries};
use api::executions::{ExecutionFilter, ExecutionListQuery, GetExecution, ListExecutions};
use api::inquiries::{GetInquiry, InquiryListQuery, ListInquiries};
use api::rule_enforcements::{GetRuleEnforcement, ListRuleEnforcements, RuleEnforcementListQuery};
use api::traces::{GetTrace, ListTraces, TraceListQuery};
use api::trigger_instances::{GetTriggerInstance, ListTriggerInstances, TriggerInstanceListQuery};
use api_client::IntoRequest;

use super::{AFTER, BEFORE, Endpoints, ListArguments, ListOption, Listing, Resource, SORT, Verb, sort_order, split};

pub static AUDIT: Resource = Resource {
    name: "audit",
    title: "Audit Entry",
    nouns: ["audit entry", "audit entries"],
    about: "Show the audit log: who changed what, from where, and with which outcome",
    id: "id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "timestamp", "user", "address", "event", "outcome", "resource_type", "resource"],
    order: &["id", "timestamp", "user", "address", "event", "outcome", "resource_type", "resource"],
    exact: false,
    listing: Listing {
        last: true,
        reversed: true,
        options: &[
            ListOption::value("-u --user", "List only what this user did"),
            ListOption::value("--address", "List only requests from this address"),
            ListOption::value("--event", "List only these events: change, sign_in or read"),
            ListOption::value("--outcome", "Filter by outcome: succeeded, accepted, refused or failed"),
            ListOption::value("--resource-type", "List only entries about this kind of resource, such as rule"),
            ListOption::value("-r --resource", "List only entries about this resource, such as acme.deploy or acme.*"),
            AFTER,
            BEFORE,
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = AuditListQuery {
                list,
                user: matches.text("user"),
                address: matches.text("address"),
                event: matches.text("event"),
                outcome: matches.text("outcome"),
                resource_type: matches.text("resource-type"),
                resource: matches.text("resource"),
                timestamp_gt: matches.text("timestamp-gt"),
                timestamp_lt: matches.text("timestamp-lt"),
                after: None,
            };
            Ok(ListAuditEntries.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetAuditEntry { id }.into()),
};

pub static EXECUTION: Resource = Resource {
    name: "execution",
    title: "Action Execution",
    nouns: ["action execution", "action executions"],
    about: "Show and control executions",
    id: "id",
    verbs: &[Verb::List],
    columns: &["id", "action.ref", "context.user", "status", "start_timestamp", "end_timestamp"],
    order: &[],
    exact: false,
    listing: Listing {
        last: true,
        reversed: true,
        slash: true,
        options: &[
            ListOption::value("--action", "List only executions of this action"),
            ListOption::value("--status", "Filter by status"),
            ListOption::value("--user", "Filter by user"),
            ListOption::value("--host", "List what ran on this host, including tasks, and who approved it"),
            ListOption::value("--trigger_instance", "List only executions triggered by this trigger instance"),
            AFTER,
            BEFORE,
            ListOption::flag("-l --showall", "List the child executions of workflows, too"),
            SORT,
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let conditions = ExecutionFilter {
                action: matches.text("action"),
                status: matches.text("status"),
                user: matches.text("user"),
                trigger_instance: matches.text("trigger_instance"),
                timestamp_gt: matches.text("timestamp-gt"),
                timestamp_lt: matches.text("timestamp-lt"),
                host: matches.text("host"),
                parent: (!matches.has("showall") && !matches.has("host")).then(|| "null".to_owned()),
                ..Default::default()
            };
            let (sort_asc, sort_desc) = sort_order(matches)?;
            let (list, attributes) = split(list);
            let attributes = ExecutionListQuery { list: attributes, ..Default::default() };
            let query = ExecutionListQuery { list, conditions, sort_asc, sort_desc, ..Default::default() };
            Ok(ListExecutions.query(&query).query(&attributes).into())
        })
    },
    endpoints: Endpoints::new(|id| GetExecution { id }.into()),
};

pub static INQUIRY: Resource = Resource {
    name: "inquiry",
    title: "Inquiry",
    nouns: ["inquiry", "inquiries"],
    about: "Show inquiries and respond to them",
    id: "id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "roles", "users", "route", "ttl", "question", "workflow.action"],
    order: &["id", "roles", "users", "route", "ttl", "schema"],
    exact: true,
    listing: Listing {
        whole: true,
        last: true,
        reversed: true,
        slash: true,
        ..Listing::new(|ListArguments { list, .. }| {
            let query = InquiryListQuery { list, view: Some("row".to_owned()), state: None };
            Ok(ListInquiries.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetInquiry { id }.into()),
};

pub static TRACE: Resource = Resource {
    name: "trace",
    title: "Trace",
    nouns: ["trace", "traces"],
    about: "Show traces: trigger instances, rules and executions that belong together",
    id: "id",
    verbs: &[Verb::List],
    columns: &["id", "uid", "trace_tag", "start_timestamp"],
    order: &[],
    exact: false,
    listing: Listing {
        whole: true,
        last: true,
        slash: true,
        options: &[
            ListOption::value("-c --trace-tag", "List only traces with this tag"),
            ListOption::value("-e --execution", "List only traces with this execution"),
            ListOption::value("-r --rule", "List only traces with this rule"),
            ListOption::value("-g --trigger-instance", "List only traces with this trigger instance"),
            SORT,
        ],
        exclusive: &["trace-tag", "execution", "rule", "trigger-instance"],
        ..Listing::new(|ListArguments { list, matches }| {
            let (sort_asc, sort_desc) = sort_order(matches)?;
            let query = TraceListQuery {
                list,
                sort_asc,
                sort_desc,
                trace_tag: matches.text("trace-tag"),
                execution: matches.text("execution"),
                rule: matches.text("rule"),
                trigger_instance: matches.text("trigger-instance"),
            };
            Ok(ListTraces.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetTrace { id }.into()),
};

pub static TRIGGER_INSTANCE: Resource = Resource {
    name: "trigger-instance",
    title: "Trigger Instance",
    nouns: ["triggerinstance", "triggerinstances"],
    about: "Show trigger instances and emit them again",
    id: "id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "trigger", "occurrence_time", "status"],
    order: &["id", "trigger", "occurrence_time", "payload"],
    exact: false,
    listing: Listing {
        last: true,
        reversed: true,
        slash: true,
        options: &[
            ListOption::value("--trigger", "List only instances of this trigger"),
            AFTER,
            BEFORE,
            ListOption::value("--status", "Filter by status"),
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let (list, attributes) = split(list);
            let attributes = TriggerInstanceListQuery { list: attributes, ..Default::default() };
            let query = TriggerInstanceListQuery {
                list,
                trigger: matches.text("trigger"),
                status: matches.text("status"),
                timestamp_gt: matches.text("timestamp-gt"),
                timestamp_lt: matches.text("timestamp-lt"),
                ..Default::default()
            };
            Ok(ListTriggerInstances.query(&attributes).query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetTriggerInstance { id }.into()),
};

pub static RULE_ENFORCEMENT: Resource = Resource {
    name: "rule-enforcement",
    title: "Rule Enforcement",
    nouns: ["rule enforcement", "rule enforcements"],
    about: "Show rule enforcements: which rule matched, and the execution that it requested",
    id: "id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Clone],
    columns: &["id", "rule.ref", "trigger_instance_id", "execution_id", "enforced_at"],
    order: &["id", "rule.ref", "trigger_instance_id", "execution_id", "failure_reason", "enforced_at"],
    exact: true,
    listing: Listing {
        whole: true,
        last: true,
        reversed_data: true,
        slash: true,
        options: &[
            ListOption::value("--trigger-instance", "List only enforcements for this trigger instance"),
            ListOption::value("--execution", "List only the enforcement that requested this execution"),
            ListOption::value("--rule", "List only enforcements of this rule"),
            ListOption::value("--status", "List only succeeded, failed, suppressed or deferred enforcements"),
            AFTER,
            BEFORE,
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = RuleEnforcementListQuery {
                list,
                trigger_instance: matches.text("trigger-instance"),
                execution: matches.text("execution"),
                rule_ref: matches.text("rule"),
                rule_id: None,
                status: matches.text("status"),
                enforced_at_gt: matches.text("timestamp-gt"),
                enforced_at_lt: matches.text("timestamp-lt"),
            };
            Ok(ListRuleEnforcements.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetRuleEnforcement { id }.into()),
};
