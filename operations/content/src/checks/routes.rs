//! Checks of routes. What a template yields is checked when a message is sent.

use api::definitions;
use domain::secrets::external_secrets::{reference, references_in};
use domain::triggers::is_credential_header;
use domain::{DomainError, Result};
use model::outbox::{MailServer, WebhookFormat};
use model::route::{MailRoute, RouteDestination, RouteEvent, WebhookRoute};
use model::rule::flow_control::check_window;
use model::{Object, Route, Timestamp, has_text};
use serde_json::{Value, json};

use super::resources::{check, to_resource};
use super::webhooks::invalid;

/// Checks the definition of a route in a pack.
pub fn route(source: &Object, pack: &str, now: Timestamp) -> Result<Route> {
    // First, because other errors quote values.
    check_credentials(&Value::Object(source.clone()))?;
    check(&definitions::ROUTE, source)?;
    let mut source = source.clone();
    if let Some(to) = source.get_mut("mail").and_then(|mail| mail.get_mut("to")).filter(|to| to.is_string()) {
        *to = json!([to.take()]);
    }
    source.retain(|name, value| !value.is_null() || !Route::DESTINATIONS.contains(&name.as_str()));
    if Route::DESTINATIONS.iter().filter(|name| source.contains_key(**name)).count() != 1 {
        return Err(DomainError::Invalid("A route needs exactly one of mail, webhook and chat.".to_owned()));
    }
    let route: Route = to_resource(&source, "route", pack, now)?;
    match &route.destination {
        RouteDestination::Mail(mail) => check_mail(mail)?,
        RouteDestination::Webhook(webhook) => check_webhook(webhook)?,
        RouteDestination::Chat(_) => {}
    }
    if route.summarizes() && route.format() == Some(WebhookFormat::Pagerduty) {
        return Err(invalid("summarize", "can't be used with PagerDuty, which needs an event for each incident"));
    }
    let templates = route.templates();
    references_in([&templates])?;
    if has_text(&templates, &|text| reference::occurs_in(text) && expr::is_template(text)) {
        return Err(DomainError::Invalid("A value can't contain both a template and a secret reference.".to_owned()));
    }
    check_selection(&route)?;
    Ok(route)
}

/// Returns `true` if a text is used as it is written.
pub(super) fn is_literal(text: &str) -> bool {
    !expr::is_template(text) && !reference::occurs_in(text)
}

/// Fails if the file, which everyone who may view the pack can read, contains a credential.
fn check_credentials(route: &Value) -> Result<()> {
    let headers = route["webhook"]["headers"].as_object().into_iter().flatten();
    let headers = headers.filter(|(name, _)| is_credential_header(&name.to_lowercase()));
    let fields =
        [("mail.password", &route["mail"]["password"]), ("webhook.routing_key", &route["webhook"]["routing_key"])];
    for (field, value) in fields.into_iter().chain(headers.map(|(_, value)| ("webhook.headers", value))) {
        if !value.is_null() && value.as_str().is_none_or(is_literal) {
            let problem = "must not contain the secret itself. Read it from a secret setting with \
                           \"{{ config_context.NAME }}\", from an encrypted key, or from a secret reference";
            return Err(invalid(field, problem));
        }
    }
    for (field, url) in [("mail.url", &route["mail"]["url"]), ("webhook.url", &route["webhook"]["url"])] {
        if url.as_str().and_then(|url| url.split('/').nth(2)).is_some_and(|server| server.contains('@')) {
            return Err(invalid(field, "must not contain a login. Use username and password, or a header"));
        }
    }
    Ok(())
}

fn check_mail(mail: &MailRoute) -> Result<()> {
    if mail.username.is_some() != mail.password.is_some() {
        return Err(invalid("mail", "needs both username and password, or neither"));
    }
    if is_literal(&mail.url) {
        MailServer::parse(&mail.url, mail.username.as_deref().is_some_and(is_literal))
            .map_err(|problem| invalid("mail.url", &format!("is invalid: {problem}")))?;
    }
    Ok(())
}

fn check_webhook(webhook: &WebhookRoute) -> Result<()> {
    let url = webhook.url.as_str();
    if is_literal(url) && url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")).is_none_or(str::is_empty)
    {
        return Err(invalid("webhook.url", "must be an address that starts with https:// or http://"));
    }
    if webhook.body.is_some() && webhook.format != WebhookFormat::Json {
        return Err(invalid("webhook.body", "replaces the format, so remove one of them"));
    }
    // A quote in a message would break JSON that is written as one string.
    let is_json =
        |text: &str| text.trim_start().strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with('"'));
    if webhook.body.as_ref().and_then(Value::as_str).is_some_and(is_json) {
        return Err(invalid(
            "webhook.body",
            "has JSON inside a string. Remove the outer quotes, so that Squall encodes each value",
        ));
    }
    match (webhook.format == WebhookFormat::Pagerduty, webhook.routing_key.is_some()) {
        (true, false) => Err(invalid("webhook", "needs a routing_key for the format pagerduty")),
        (false, true) => Err(invalid("webhook.routing_key", "is only for the format pagerduty")),
        _ => Ok(()),
    }
}

fn check_selection(route: &Route) -> Result<()> {
    let problems = [RouteEvent::Failed, RouteEvent::Late, RouteEvent::Redundancy, RouteEvent::Node];
    if route.reports(RouteEvent::Recovered) && !problems.into_iter().any(|event| route.reports(event)) {
        return Err(invalid("events", "can have recovered only together with failed, late or redundancy"));
    }
    let lacks_pack = |action: &str| !action.contains('.') && !action.ends_with('*');
    for (field, actions) in [("actions", &route.actions), ("exclude_actions", &route.exclude_actions)] {
        if let Some(action) = actions.iter().find(|action| lacks_pack(action.as_str())) {
            return Err(invalid(
                field,
                &format!("must name actions with their packs, such as {}.{action}", route.pack),
            ));
        }
    }
    check_window(route.remind_every).map_err(|error| invalid("remind_every", &format!("is invalid: {error}")))
}
