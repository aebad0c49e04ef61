//! Resources that turn events into executions and messages.

use api::routes::{GetRoute, ListRoutes, RouteListQuery};
use api::rules::{CreateRule, DeleteRule, GetRule, ListRules, RuleListQuery, UpdateRule};
use api::sensors::{GetSensorType, ListSensorTypes, SensorTypeListQuery, UpdateSensorType};
use api::triggers::{
    CreateTriggerType, DeleteTriggerType, GetTimer, GetTriggerType, ListTimers, ListTriggerTypes, TimerListQuery,
    TriggerTypeListQuery, UpdateTriggerType,
};
use api::webhooks::{
    CreateWebhookSettings, DeleteWebhookSettings, GetWebhook, GetWebhookSettings, ListWebhookSettings, ListWebhooks,
    UpdateWebhookSettings, WebhookSettingsListQuery,
};
use api_client::IntoRequest;

use super::{Endpoints, ListArguments, ListOption, Listing, OF_PACK, Resource, Verb, split};

pub static RULE: Resource = Resource {
    name: "rule",
    title: "Rule",
    nouns: ["rule", "rules"],
    about: "Manage rules",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Clone, Verb::Enable, Verb::Disable],
    columns: &["ref", "pack", "description", "enabled"],
    order: &["id", "uid", "ref", "pack", "name", "description", "enabled"],
    exact: false,
    listing: Listing {
        last: true,
        slash: true,
        options: &[
            OF_PACK,
            ListOption::value("-c --action", "List only rules that run this action"),
            ListOption::value("-g --trigger", "List only rules for this trigger"),
            ListOption::flag("--enabled", "List only enabled rules"),
            ListOption::flag("--disabled", "List only disabled rules"),
            ListOption::flag("--iftt", "Show each rule's trigger and action"),
        ],
        exclusive: &["enabled", "disabled"],
        ..Listing::new(|ListArguments { list, matches }| {
            let is_chosen = matches.has("enabled") || matches.has("disabled");
            let (list, attributes) = split(list);
            let attributes = RuleListQuery { list: attributes, ..Default::default() };
            let query = RuleListQuery {
                list,
                pack: matches.text("pack"),
                action: matches.text("action"),
                trigger: matches.text("trigger"),
                enabled: is_chosen.then(|| matches.has("enabled").to_string()),
                ..Default::default()
            };
            Ok(ListRules.query(&attributes).query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetRule { reference }.into(),
        create: Some(|| CreateRule.into()),
        update: Some(|id| UpdateRule { id }.into()),
        delete: Some(|reference, _| DeleteRule { reference }.into()),
    },
};

pub static WEBHOOK: Resource = Resource {
    name: "webhook",
    title: "Webhook",
    nouns: ["webhook", "webhooks"],
    about: "Show webhooks, and manage their settings",
    id: "url",
    verbs: &[Verb::List, Verb::Get],
    columns: &["url", "type", "description"],
    order: &["type", "description"],
    exact: false,
    listing: Listing {
        whole: true,
        options: &[OF_PACK],
        ..Listing::new(|_| {
            // the API can't select by pack, so that option has no effect, as in StackStorm
            Ok(ListWebhooks.into())
        })
    },
    endpoints: Endpoints::new(|url| GetWebhook { url }.into()),
};

pub static WEBHOOK_SETTINGS: Resource = Resource {
    name: "webhook settings",
    title: "Webhook",
    nouns: ["webhook's settings", "the settings of webhooks"],
    about: "Manage the signatures and responses of webhooks",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Enable, Verb::Disable],
    columns: &["ref", "url", "sender", "enabled"],
    order: &["id", "ref", "pack", "name", "description", "enabled", "url", "sender", "secret_keys"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = WebhookSettingsListQuery { list, pack: matches.text("pack"), url: None };
            Ok(ListWebhookSettings.query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetWebhookSettings { reference }.into(),
        create: Some(|| CreateWebhookSettings.into()),
        update: Some(|reference| UpdateWebhookSettings { reference }.into()),
        delete: Some(|reference, _| DeleteWebhookSettings { reference }.into()),
    },
};

pub static ROUTE: Resource = Resource {
    name: "route",
    title: "Route",
    nouns: ["route", "routes"],
    about: "Show and test the routes that send notifications",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["ref", "destination", "events", "enabled", "waiting", "undelivered"],
    order: &["id", "ref", "pack", "name", "description", "enabled", "destination", "events"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            Ok(ListRoutes.query(&RouteListQuery { list, pack: matches.text("pack"), coverage_of: None }).into())
        })
    },
    endpoints: Endpoints::new(|reference| GetRoute { reference }.into()),
};

pub static TIMER: Resource = Resource {
    name: "timer",
    title: "Timer",
    nouns: ["timer", "timers"],
    about: "Show timers",
    id: "name-or-id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "uid", "pack", "name", "type", "parameters"],
    order: &["type", "pack", "name", "description", "parameters"],
    exact: false,
    listing: Listing {
        whole: true,
        slash: true,
        options: &[ListOption::value("-ty --timer-type", "List only timers of this type")],
        ..Listing::new(|ListArguments { matches, .. }| {
            let query = TimerListQuery { timer_type: matches.text("timer-type") };
            Ok(ListTimers.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|reference| GetTimer { reference }.into()),
};

pub static SENSOR: Resource = Resource {
    name: "sensor",
    title: "Sensor",
    nouns: ["sensor", "sensors"],
    about: "Show, enable and disable sensors",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Enable, Verb::Disable],
    columns: &["ref", "pack", "description", "enabled"],
    order: &["id", "uid", "ref", "pack", "name", "enabled", "entry_point", "artifact_uri", "trigger_types"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = SensorTypeListQuery { list, pack: matches.text("pack"), ..Default::default() };
            Ok(ListSensorTypes.query(&query).into())
        })
    },
    endpoints: Endpoints {
        update: Some(|reference| UpdateSensorType { reference }.into()),
        ..Endpoints::new(|reference| GetSensorType { reference }.into())
    },
};

pub static TRIGGER: Resource = Resource {
    name: "trigger",
    title: "Trigger",
    nouns: ["trigger", "triggers"],
    about: "Manage trigger types",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Clone],
    columns: &["ref", "pack", "description"],
    order: &["id", "ref", "pack", "name", "description", "parameters_schema", "payload_schema"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = TriggerTypeListQuery { list, pack: matches.text("pack"), name: None };
            Ok(ListTriggerTypes.query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetTriggerType { reference }.into(),
        create: Some(|| CreateTriggerType.into()),
        update: Some(|reference| UpdateTriggerType { reference }.into()),
        delete: Some(|reference, _| DeleteTriggerType { reference }.into()),
    },
};
