//! Commands that work alike for all resources of the table: `list`, `get`, `create` and so on.

use api::list::ListQuery;
use api_client::{AnyRequest, Response};
use chrono::Utc;
use clap::{Arg, ArgGroup};
use serde_json::{Value, json};

use crate::args::{argument, flag, integer, option, resource_name};
use crate::command::{Command, attributes, columns, width};
use crate::context::{Context, load_file};
use crate::error::{Error, Result, if_found};
use crate::output::{Format, execution, table, trace, value};
use crate::resources::{ListArguments, Resource, Verb};
use crate::rules;
use crate::terminal::{print_advice, print_line, print_line_to_stderr, print_warning};

/// Attributes that are shown first for a resource that was created or changed.
pub const CHANGED: &[&str] = &["id", "name", "pack", "description"];

/// Returns the commands that the resource's entry in the table names.
pub fn commands(resource: &'static Resource) -> Vec<Command> {
    resource.verbs.iter().map(|verb| command(resource, *verb)).collect()
}

fn command(resource: &'static Resource, verb: Verb) -> Command {
    let [noun, plural] = resource.nouns;
    let article = if noun.to_lowercase().starts_with(['a', 'i']) { "an" } else { "a" };
    let one = |verb: &str| format!("{verb} {article} {noun}");
    let id = || argument(resource.id, "Reference, name or ID").value_parser(resource_name);
    let file = || argument("file", "JSON or YAML file that describes it");
    let (name, about, args) = match verb {
        Verb::List => ("list", format!("List {plural}"), list_options(resource)),
        Verb::Get => ("get", format!("Show {plural}"), vec![attributes(), id().num_args(1..)]),
        Verb::Create => ("create", one("Create"), vec![file()]),
        Verb::Update => ("update", one("Replace"), vec![id(), file()]),
        Verb::Delete if resource.name == "action" => {
            let files = flag("-r --remove-files", "Delete its files from the pack, too");
            ("delete", one("Delete"), vec![files, id()])
        }
        Verb::Delete => ("delete", one("Delete"), vec![id()]),
        Verb::Enable => ("enable", one("Enable"), vec![id()]),
        Verb::Disable => ("disable", one("Disable"), vec![id()]),
        Verb::Clone => ("clone", "Not implemented".to_owned(), Vec::new()),
    };
    let mut command =
        Command::new(name, about, args, async move |context: &Context| run(context, resource, verb).await);
    if verb == Verb::List && !resource.listing.exclusive.is_empty() {
        command.parser = command.parser.group(ArgGroup::new("exclusive").args(resource.listing.exclusive));
    }
    command
}

async fn run(context: &Context, resource: &Resource, verb: Verb) -> Result<()> {
    match verb {
        Verb::List => list(context, resource).await,
        Verb::Get => get(context, resource).await,
        Verb::Create => create(context, resource).await.map_err(Error::into_operation),
        Verb::Update => update(context, resource).await,
        Verb::Delete => delete(context, resource).await,
        Verb::Enable => switch(context, resource, true).await,
        Verb::Disable => switch(context, resource, false).await,
        Verb::Clone => Err(Error::failed(format!("clone '{}' is not implemented.", resource.name))),
    }
}

fn list_options(resource: &Resource) -> Vec<Arg> {
    let mut options = vec![columns(), width()];
    if resource.listing.last {
        let help = "Show at most this many; -1 for all [default: 50]";
        options.push(option("-n --last", help).value_parser(integer));
    }
    options.extend(resource.listing.options.iter().map(|each| match each.is_flag {
        true => flag(each.names, each.help),
        false => option(each.names, each.help),
    }));
    options
}

async fn list(context: &Context, resource: &Resource) -> Result<()> {
    let everything = context.everything() || (resource.name == "apikey" && context.matches.has("detail"));
    let usual: &[&str] = match context.matches.has("iftt") {
        true => &["ref", "trigger.ref", "action.ref", "enabled"],
        false if context.matches.has("host") => execution::ON_HOST,
        false => resource.columns,
    };
    let mut columns = context.attributes().unwrap_or_else(|| usual.to_vec());
    let listing = &resource.listing;
    let limit = context.matches.number("last").unwrap_or(50);
    let mut query = ListQuery::default();
    query.page.limit = listing.last.then_some(limit);
    if !listing.whole && !everything {
        query.attributes.include_attributes = value::needed(columns.iter().copied()).into_iter().collect();
    }
    let mut request = (listing.request)(ListArguments { list: query, matches: &context.matches })?;
    if listing.slash && (!listing.whole || request.has_query()) {
        request = request.with_trailing_slash();
    }
    let answer = context.client.send(request).await?;
    let total = answer.total();
    let mut documents = answer.documents();
    let count = documents.len();
    if listing.reversed || (listing.reversed_data && context.style.format != Format::Human) {
        documents.reverse();
    }
    if resource.name == "webhook" {
        documents.iter_mut().for_each(name_webhook);
        documents
            .sort_by_key(|document| value::at(document, "url").and_then(Value::as_str).unwrap_or_default().to_owned());
    }
    // a single trace is shown with its parts
    if let ("trace", [one]) = (resource.name, &documents[..]) {
        let text = trace::text(one, context.attributes().as_deref(), &context.style);
        print_line(&text);
        note(context, resource, total, count, 1, text.lines().last());
        return Ok(());
    }
    let has_statuses = context.style.format == Format::Human && resource.name == "execution";
    if has_statuses {
        let now = Utc::now();
        documents = documents.iter().map(|document| execution::for_list(document, now)).collect();
    }
    if context.attributes().is_none() && !everything {
        rules::explain_list(resource, context.style.format, &mut documents, &mut columns);
    }
    let columns = if everything { value::union(&documents) } else { columns };
    // StackStorm's client prints the headers of these lists even if there are no rows
    let shown = match listing.reversed {
        true => context.show_grid(&documents, &columns, &context.widths(), has_statuses),
        false => context.show_list(&documents, &columns),
    };
    note(context, resource, total, count, limit, shown.as_deref());
    rules::advise_of_brakes(context, resource, &documents).await;
    Ok(())
}

/// Prints the note that there are more results than shown.
fn note(context: &Context, resource: &Resource, total: Option<usize>, count: usize, limit: i64, shown: Option<&str>) {
    let Some(shown) = shown.filter(|_| resource.listing.last && context.style.format == Format::Human) else {
        return;
    };
    if total.is_none_or(|total| total <= count) || limit < 0 {
        return;
    }
    let what = match limit {
        1 => format!("Only one {} is", resource.nouns[0]),
        many => format!("Only first {many} {} are", resource.nouns[1]),
    };
    let text = format!("Note: {what} displayed. Use -n/--last flag for more results.");
    print_line_to_stderr(&table::note(&text, shown));
}

/// Adds the attribute `url`, by which a webhook is identified.
fn name_webhook(document: &mut Value) {
    let url = value::at(document, "parameters.url").cloned();
    if let (Value::Object(map), Some(url)) = (document, url) {
        map.insert("url".to_owned(), url);
    }
}

pub fn report_not_found(resource: &Resource, id: &str) {
    print_line(&format!("{} \"{id}\" is not found.\n", resource.title));
}

async fn get(context: &Context, resource: &Resource) -> Result<()> {
    for mut document in named(context, resource, resource.endpoints.get).await? {
        if resource.name == "webhook" {
            name_webhook(&mut document);
        }
        let mut order = [resource.order, rules::explanations(resource, std::slice::from_ref(&document))].concat();
        if resource.name == "inquiry" {
            crate::inquiry_subject::add_protection(context, &mut document, &mut order);
        }
        context.show(&document, &order, resource.exact);
        if resource.name == "inquiry" {
            crate::inquiry_subject::explain(context, &document).await;
        }
        crate::webhooks::advise_of_rejections(context, resource, &document).await;
        rules::advise_of_brakes(context, resource, &[document]).await;
    }
    Ok(())
}

/// Fetches the resources that the command's argument names. Missing ones are reported and left out, but if only one was
/// named it is an error.
pub async fn named(
    context: &Context,
    resource: &Resource,
    request: impl Fn(String) -> AnyRequest,
) -> Result<Vec<Value>> {
    let ids = context.matches.all(resource.id);
    let mut found = Vec::new();
    for id in ids {
        if let Some(document) = context.client.find(request(id.clone())).await? {
            found.push(document);
            continue;
        }
        report_not_found(resource, id);
        if ids.len() == 1 {
            return Err(Error::failed(format!("Resource {id} not found.")));
        }
    }
    Ok(found)
}

/// Returns the error for a command that StackStorm's client has although no server has its endpoint.
fn read_only(resource: &Resource) -> Error {
    Error::failed(format!("The API can't create, change or delete {}.", resource.nouns[1]))
}

fn load_definition(resource: &Resource, file: &str) -> Result<Value> {
    let problem = match load_file(file)? {
        definition @ Value::Object(_) => return Ok(definition),
        Value::Null => "the file is empty",
        _ => "the file doesn't contain a mapping",
    };
    Err(Error::failed(format!("{file}: {problem}. It must define one {}, with fields such as name.", resource.name)))
}

fn show_stored(context: &Context, answer: &Response) {
    context.show(&answer.document(), CHANGED, false);
    answer.warnings().iter().for_each(|warning| print_warning(warning));
}

async fn create(context: &Context, resource: &Resource) -> Result<()> {
    let file = context.argument("file")?;
    let body = load_definition(resource, file)?;
    let create = resource.endpoints.create.ok_or_else(|| read_only(resource))?;
    let answer = context.client.send(create().with_document(&body)).await;
    if let (Err(Error::Http { status: 409, .. }), Some(name)) = (&answer, body.get("name").and_then(Value::as_str)) {
        let pack = body.get("pack").and_then(Value::as_str).unwrap_or("default");
        print_advice(&format!("To replace the existing one: st2 {} update {pack}.{name} {file}", resource.name));
    }
    show_stored(context, &answer?);
    Ok(())
}

/// Fetches the resource that is to be changed.
async fn existing(context: &Context, resource: &Resource, id: &str) -> Result<Response> {
    let found = context.client.send((resource.endpoints.get)(id.to_owned())).await;
    if_found(found)?.ok_or_else(|| {
        let names = if resource.name == "action-alias" { "name" } else { "reference" };
        Error::failed(format!("Resource with id or {names} \"{id}\" doesn't exist."))
    })
}

/// Returns the id under which the server accepts changes.
fn key(document: &Value, given: &str) -> String {
    document.get("id").and_then(Value::as_str).unwrap_or(given).to_owned()
}

async fn update(context: &Context, resource: &Resource) -> Result<()> {
    let id = context.argument(resource.id)?;
    let document = existing(context, resource, id).await?.document();
    let mut body = load_definition(resource, context.argument("file")?)?;
    let key = key(&document, id);
    if let Value::Object(map) = &mut body {
        let own = map.insert("id".to_owned(), json!(key));
        if own.is_some_and(|own| pycompat::is_truthy(&own) && own != json!(key)) {
            return Err(Error::failed(format!(
                "The value for the {} id in the JSON/YAML file does not match the ID provided in the command line \
                 arguments.",
                resource.title.to_lowercase()
            )));
        }
    }
    let update = resource.endpoints.update.ok_or_else(|| read_only(resource))?;
    show_stored(context, &context.client.send(update(key).with_document(&body)).await?);
    Ok(())
}

/// Maximum number of attempts when the resource is changed concurrently.
const MAX_CONFLICT_RETRIES: usize = 10;

/// Enables or disables a resource. The API requires the whole resource, so it is only replaced if it hasn't changed
/// since it was read.
async fn switch(context: &Context, resource: &Resource, enabled: bool) -> Result<()> {
    let id = context.argument(resource.id)?;
    let update = resource.endpoints.update.ok_or_else(|| read_only(resource))?;
    let mut tries = 1;
    loop {
        let found = existing(context, resource, id).await?;
        let mut document = found.document();
        let key = key(&document, id);
        if let Value::Object(map) = &mut document {
            map.insert("enabled".to_owned(), json!(enabled));
            map.shift_remove("ref");
        }
        match context.client.document(update(key).with_document(&document).if_match(found.version())).await {
            Err(Error::Http { status: 412, .. }) if tries < MAX_CONFLICT_RETRIES => tries += 1,
            Err(error) => return Err(error),
            Ok(answer) => {
                context.show(&answer, CHANGED, false);
                rules::warn_of_missed_cancellations(&answer);
                return Ok(());
            }
        }
    }
}

async fn delete(context: &Context, resource: &Resource) -> Result<()> {
    let id = context.argument(resource.id)?;
    let Some(document) = context.client.find((resource.endpoints.get)(id.to_owned())).await? else {
        report_not_found(resource, id);
        return Err(Error::Exit(2));
    };
    let delete = resource.endpoints.delete.ok_or_else(|| read_only(resource))?;
    // it is fine if the resource was deleted in the meantime
    if let Some(answer) = if_found(context.client.send(delete(key(&document, id), &context.matches)).await)? {
        answer.warnings().iter().for_each(|warning| print_warning(warning));
    }
    print_line(&format!("Resource with id \"{id}\" has been successfully deleted."));
    Ok(())
}
