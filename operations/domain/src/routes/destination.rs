//! Renders a route's destination for one attempt. Its credentials exist only in the memory of the sending node.

use futures::future::BoxFuture;
use model::outbox::{Destination, MailDestination, Notification, RouteMessage, WebhookDestination};
use model::route::{CHAT_ACTION, MailRoute, RouteDestination, WebhookRoute, is_inline_certificate};
use model::{Object, Principal, Route, Secret, has_text};
use serde_json::Value;

use crate::access::rights::require_execute;
use crate::datastore::DatastoreCaller;
use crate::rendering::pack_config::selected_config;
use crate::rendering::render_as;
use crate::secrets::external_secrets::{FetchError, SecretValues, reference, references_in};
use crate::secrets::masking::{Masker, SecretTexts};
use crate::{DomainError, Result, Services, outbox};

pub struct ResolvedRoute {
    pub destination: Destination,
    /// The team that has the route's pack.
    pub team: Option<String>,
    masker: Masker,
}

impl ResolvedRoute {
    /// Masks the route's credentials in a text, such as a receiver's response.
    pub fn mask(&self, text: &str) -> String {
        self.masker.mask_text(text)
    }
}

/// Renders a route with the current settings, and with the rights of its team. Returns `None` if the route has been
/// removed or disabled. Errors contain no secrets.
pub fn resolve<'a>(services: &'a Services, message: &'a RouteMessage) -> BoxFuture<'a, Result<Option<ResolvedRoute>>> {
    Box::pin(async move {
        let Some(route) = outbox::route_of(services, message).await? else { return Ok(None) };
        budget::Budget::unit(render(services, &route, message)).await.map(Some)
    })
}

async fn render(services: &Services, route: &Route, message: &RouteMessage) -> Result<ResolvedRoute> {
    let team = services.rbac.teams().await?.of_pack(&route.pack).map(|team| team.name.clone());
    if let (Some(team), RouteDestination::Chat(_)) = (&team, &route.destination) {
        require_execute(services, Principal::Team(team), CHAT_ACTION).await?;
    }
    let templates = route.templates();
    let is_read = |name: &str| has_text(&templates, &|text| expr::may_read_member(text, "config_context", name));
    let (mut config, mut secrets) = selected_config(services, &route.pack, &is_read).await?;
    config.retain(|_, value| !value.is_null());
    let references = references_in([&templates])?;
    let external = SecretValues::fetch(services, &route.pack, references).await.map_err(FetchError::from)?;
    let vars = Object::from_iter([("config_context".to_owned(), Value::Object(config))]);

    let mut with_message = vars.clone();
    with_message.insert("message".to_owned(), variable(message));
    let reader = DatastoreCaller {
        user: team.as_deref().map_or(services.system_user(), Principal::Team),
        trusted: team.is_none(),
    };
    let (rendered, decrypted) = render_as(services, reader, &vars, |context| {
        context.requiring_keys(true, |context| {
            Renderer {
                context,
                with_message: &with_message,
                external: &external,
                pack: &route.pack,
                has_team: team.is_some(),
            }
            .destination(route)
        })
    })
    .await?;
    secrets.extend(&decrypted);
    secrets.extend(&external.texts());
    let destination = rendered.map_err(|error| DomainError::Invalid(Masker::new(&secrets).mask_text(&error)))?;
    add_credentials(&mut secrets, &destination);
    Ok(ResolvedRoute { destination, team, masker: Masker::new(&secrets) })
}

/// Adds the values that are secret by their place, wherever they come from.
fn add_credentials(secrets: &mut SecretTexts, destination: &Destination) {
    let credentials: Vec<&Secret> = match destination {
        Destination::Mail(mail) => mail.password.iter().collect(),
        Destination::Webhook(webhook) => {
            // The path of a chat service's webhook is its token.
            secrets.add(webhook.url.reveal().splitn(4, '/').nth(3).unwrap_or_default());
            webhook.headers.values().chain(&webhook.routing_key).chain([&webhook.url]).collect()
        }
        Destination::Chat { .. } => Vec::new(),
    };
    for credential in credentials {
        secrets.add(credential.reveal());
    }
}

struct Renderer<'a, 'c> {
    context: &'a expr::Context<'c>,
    /// Only the body may read the message, so that its text can't choose the receiver.
    with_message: &'a Object,
    external: &'a SecretValues,
    pack: &'a str,
    has_team: bool,
}

impl Renderer<'_, '_> {
    fn destination(&self, route: &Route) -> Result<Destination, String> {
        match &route.destination {
            RouteDestination::Mail(mail) => self.mail(mail).map(Destination::Mail),
            RouteDestination::Webhook(webhook) => self.webhook(webhook).map(Destination::Webhook),
            RouteDestination::Chat(chat) => Ok(Destination::Chat { channel: self.required("channel", &chat.channel)? }),
        }
    }

    fn mail(&self, mail: &MailRoute) -> Result<MailDestination, String> {
        let mut to = Vec::new();
        for template in &mail.to {
            let Some(text) = self.optional("to", Some(template))? else { continue };
            // A setting that is a list is rendered as Python prints it.
            match pycompat::literal::parse_any(&text) {
                Ok(list @ Value::Array(_)) => to.extend(model::texts(Some(&list))),
                _ => to.push(text),
            }
        }
        if to.is_empty() {
            return Err(empty("to"));
        }
        Ok(MailDestination {
            url: self.required("url", &mail.url)?,
            username: self.optional("username", mail.username.as_deref())?,
            password: self.optional("password", mail.password.as_deref())?.map(Secret::new),
            from: self.required("from", &mail.from)?,
            to,
            ca_cert: self.certificate(mail.ca_cert.as_deref())?,
        })
    }

    fn webhook(&self, webhook: &WebhookRoute) -> Result<WebhookDestination, String> {
        let headers = webhook.headers.iter();
        let headers = headers.map(|(name, value)| Ok((name.clone(), Secret::new(self.required(name, value)?))));
        Ok(WebhookDestination {
            url: Secret::new(self.required("url", &webhook.url)?),
            format: webhook.format,
            body: webhook.body.as_ref().map(|body| self.body(body)).transpose()?,
            routing_key: self.optional("routing_key", webhook.routing_key.as_deref())?.map(Secret::new),
            headers: headers.collect::<Result<_, String>>()?,
            ca_cert: self.certificate(webhook.ca_cert.as_deref())?,
        })
    }

    /// Renders each string by itself, so that no text can change the structure.
    fn body(&self, template: &Value) -> Result<Value, String> {
        match template {
            Value::String(text) => {
                let context = &expr::Context { vars: self.with_message, keys: self.context.keys };
                Ok(Renderer { context, ..*self }.optional("body", Some(text))?.unwrap_or_default().into())
            }
            Value::Array(items) => items.iter().map(|item| self.body(item)).collect(),
            Value::Object(members) => {
                members.iter().map(|(name, member)| Ok((name.clone(), self.body(member)?))).collect()
            }
            constant => Ok(constant.clone()),
        }
    }

    fn certificate(&self, template: Option<&str>) -> Result<Option<String>, String> {
        match self.optional("ca_cert", template)? {
            Some(text) if self.has_team && !is_inline_certificate(&text) => {
                Err("A team's route can't read the node's files: put the certificate itself in \"ca_cert\".".to_owned())
            }
            certificate => Ok(certificate),
        }
    }

    fn required(&self, field: &str, template: &str) -> Result<String, String> {
        self.optional(field, Some(template))?.ok_or_else(|| empty(field))
    }

    /// Returns `None` for an empty text. A secret is never taken for a template, nor a template's output for a reference.
    fn optional(&self, field: &str, template: Option<&str>) -> Result<Option<String>, String> {
        let Some(template) = template else { return Ok(None) };
        let text = if reference::occurs_in(template) {
            self.external.expand(template).map(Option::unwrap_or_default).map_err(|error| error.to_string())
        } else {
            expr::render_text(template, self.context).map_err(|error| {
                match expr::may_read(template, "config_context") {
                    true => format!("{error}. If a setting is missing, run \"st2 pack config {}\".", self.pack),
                    false if field == "body" => {
                        format!("{error}. A message has event, subject, text, facts, link and incident.")
                    }
                    false => error.to_string(),
                }
            })
        };
        let text = text.map_err(|error| format!("The route's \"{field}\" can't be rendered: {error}"))?;
        Ok(Some(text).filter(|text| !text.is_empty()))
    }
}

/// Returns the variable `message`. Every member is present in every message, so a template that works for the sample
/// works for all.
fn variable(message: &RouteMessage) -> Value {
    let Notification { kind, subject, text, link, facts, incident, .. } = &message.notification;
    let facts = Vec::from_iter(facts.iter().map(|fact| format!("{}: {}", fact.name, fact.value))).join("\n");
    let [link, incident] = [link, incident].map(|text| text.as_deref().unwrap_or_default());
    serde_json::json!({"event": kind, "subject": subject, "text": text, "facts": facts, "link": link, "incident": incident})
}

fn empty(field: &str) -> String {
    format!("The route's \"{field}\" is empty. Check the setting or key that it reads.")
}
