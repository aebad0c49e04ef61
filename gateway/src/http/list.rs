//! List parameters of all resources: filters, limits, sorting and the choice of attributes.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use http::header::HeaderName;
use model::{Id, Key, Object};
use serde::Deserialize;
use serde_json::Value;
use store::{Condition, Order, Query as Find};

use super::{ApiError, Reply, RequestContext, Result, timestamp};

/// How a query parameter selects documents, with the field that it is compared to.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Filter {
    /// Equal text; `null` selects documents without the field.
    Text(&'static str),
    /// Equal text, or the texts with a prefix: `acme.*`.
    Pattern(&'static str),
    /// One of a comma-separated list.
    Texts(&'static str),
    /// None of a comma-separated list.
    NotTexts(&'static str),
    /// `1`, `true`, `True`, `0`, `false` or `False`.
    Boolean(&'static str),
    /// Equal time, or within the range `a..b`.
    Time(&'static str),
    After(&'static str),
    Before(&'static str),
}

/// List options by the names that descriptions of routes give.
pub static LISTS: LazyLock<BTreeMap<&str, ListSpec>> =
    LazyLock::new(|| serde_json::from_str(include_str!("lists.json")).unwrap_or_default());

/// List options of a resource.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ListSpec {
    /// Has everything on a page unless the request has a `limit`.
    pub unlimited: bool,
    /// Default size of other pages; 100 if it isn't given.
    pub page_size: Option<u64>,
    /// Doesn't take `offset`.
    pub without_offset: bool,
    #[serde(borrow)]
    pub filters: BTreeMap<&'static str, Filter>,
    /// Query name → field, for `sort`.
    #[serde(borrow)]
    pub sortable: BTreeMap<&'static str, &'static str>,
    /// Fields that lists are sorted by; a `-` before the name stands for descending order.
    #[serde(borrow)]
    pub order: Vec<&'static str>,
    pub attributes: Attributes,
}

/// Attributes that a request can choose: names, divided by blanks.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Attributes {
    /// The known top-level attributes; if empty, any is accepted.
    pub known: &'static str,
    pub excludable: &'static str,
    /// Shown whatever the request chooses, as `id` is.
    pub mandatory: &'static str,
    /// Objects of which a request can choose parts, with dotted names; other objects are shown whole.
    pub cut: &'static str,
}

fn contains(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|known| known == name)
}

/// The attributes that a request chose.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Projection {
    /// Dotted paths; everything if there are none.
    pub include: Vec<String>,
    pub exclude: Vec<String>,
}

impl Projection {
    pub fn parse(ctx: &RequestContext, attributes: &Attributes) -> Result<Self> {
        let names = |parameter: &str| -> Vec<String> {
            ctx.query.list(parameter).into_iter().map(|name| name.trim().to_owned()).collect()
        };
        let (include, exclude) = (names("include_attributes"), names("exclude_attributes"));
        if !include.is_empty() && !exclude.is_empty() {
            return Err(ApiError::bad_request(
                "exclude_fields and include_fields arguments are mutually exclusive. \
                 You need to provide either one or another, but not both.",
            ));
        }
        for path in &include {
            let top = path.split('.').next().unwrap_or_default();
            if !attributes.known.is_empty() && !contains(attributes.known, top) {
                return Err(ApiError::bad_request(format!(
                    "Invalid or unsupported include attribute specified: Cannot resolve field \"{top}\""
                )));
            }
        }
        if let Some(name) = exclude.iter().find(|name| !contains(attributes.excludable, name)) {
            return Err(ApiError::bad_request(format!("Invalid or unsupported exclude attribute specified: {name}")));
        }
        Ok(Self { include, exclude })
    }

    /// Returns `true` if the attribute will be shown, and thus has to be read.
    pub fn shows(&self, name: &str) -> bool {
        let is_included = |path: &String| path.split('.').next() == Some(name);
        (self.include.is_empty() || self.include.iter().any(is_included))
            && self.exclude.iter().all(|other| other != name)
    }

    pub fn apply(&self, attributes: &Attributes, mut object: Object) -> Object {
        let paths: Vec<&str> = self.include.iter().map(String::as_str).collect();
        object.retain(|name, value| {
            if paths.is_empty() {
                return !self.exclude.contains(name);
            }
            let parts = below(&paths, name);
            if contains(attributes.cut, name) {
                cut(value, &parts);
            }
            !parts.is_empty() || name == "id" || contains(attributes.mandatory, name)
        });
        object
    }
}

/// Returns what dotted paths select below a name; an empty text stands for everything.
fn below<'a>(paths: &[&'a str], name: &str) -> Vec<&'a str> {
    let parts = paths.iter().map(|path| path.split_once('.').unwrap_or((path, "")));
    parts.filter(|(top, _)| *top == name).map(|(_, rest)| rest).collect()
}

/// Keeps only the given dotted paths.
fn cut(value: &mut Value, paths: &[&str]) {
    let Some(object) = value.as_object_mut().filter(|_| !paths.contains(&"")) else { return };
    object.retain(|name, value| {
        let parts = below(paths, name);
        cut(value, &parts);
        !parts.is_empty()
    });
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// `None` means everything.
    pub limit: Option<u64>,
    pub offset: u64,
}

impl Page {
    pub fn parse(ctx: &RequestContext, default: Option<u64>, with_offset: bool) -> Result<Self> {
        let (is_admin, max) = (ctx.identity.is_admin(), ctx.gateway.options.limits.max_page_size);
        let limit = match ctx.query.integer("limit")? {
            None => default,
            Some(0) => {
                let fault = "Limit, \"0\" specified, must be a positive number or -1 for full result set.";
                return Err(ApiError::bad_request(fault));
            }
            Some(-1) if is_admin => None,
            Some(-1) => {
                return Err(ApiError::forbidden(
                    "Administrator access required to be able to specify limit=-1 and retrieve all the records",
                ));
            }
            Some(limit) if limit < 0 => {
                return Err(ApiError::bad_request(format!("Limit, \"{limit}\" specified, must be a positive number.")));
            }
            Some(limit) if limit.unsigned_abs() > max && !is_admin => {
                return Err(ApiError::forbidden(format!(
                    "Limit \"{limit}\" specified, maximum value is \"{max}\": get more page by page with \"offset\", or raise \
                     api.max_page_size"
                )));
            }
            Some(limit) => Some(limit.unsigned_abs()),
        };
        let offset = if with_offset { ctx.query.integer("offset")?.unwrap_or(0) } else { 0 };
        if offset >= 1 << 31 {
            return Err(ApiError::bad_request(format!("Offset \"{offset}\" specified is more than 32-bit int")));
        }
        let offset = u64::try_from(offset)
            .map_err(|_| ApiError::bad_request(format!("Offset \"{offset}\" specified must not be negative.")))?;
        Ok(Self { limit, offset })
    }

    /// Returns this page of a complete list.
    pub fn cut<T>(&self, items: Vec<T>) -> Vec<T> {
        let skip = usize::try_from(self.offset).unwrap_or(usize::MAX);
        let take = self.limit.map_or(usize::MAX, |limit| usize::try_from(limit).unwrap_or(usize::MAX));
        items.into_iter().skip(skip).take(take).collect()
    }
}

/// Validated list request.
#[derive(Debug, Clone)]
pub struct List {
    pub find: Find,
    pub page: Page,
    pub projection: Projection,
    attributes: &'static Attributes,
}

/// Returns the order by a field: descending if `key` begins with a `-`.
fn order_by(key: &str, field: &'static str) -> Order {
    if key.starts_with('-') { Order::Desc(field) } else { Order::Asc(field) }
}

/// Minimum length of the beginning of an id. These digits say in which second an id was made, so few ids share them.
const MIN_ID_PREFIX: usize = 8;

fn ids_with_prefix(prefix: &str) -> Result<Condition> {
    let range = Id::range_of_prefix(prefix).filter(|_| prefix.len() >= MIN_ID_PREFIX);
    let (first, last) = range.ok_or_else(|| {
        let wanted = format!("expected {MIN_ID_PREFIX} to 24 hex digits");
        ApiError::bad_request(format!("\"{prefix}\" is not a valid id prefix: {wanted}."))
    })?;
    Ok(Condition::IdRange(first, last))
}

impl Filter {
    fn conds(&self, value: &str) -> Result<Vec<Condition>> {
        let texts = || value.split(',').filter(|text| !text.is_empty());
        Ok(match *self {
            Self::Text(field) if value.eq_ignore_ascii_case("null") => vec![Condition::Absent(field)],
            Self::Text(field) => vec![Condition::Eq(field, value.into())],
            Self::Pattern(field) => match value.strip_suffix('*') {
                Some(prefix) => vec![Condition::Prefix(field, prefix.to_owned())],
                None => return Self::Text(field).conds(value),
            },
            Self::Texts(field) => vec![Condition::In(field, texts().map(Key::from).collect())],
            Self::NotTexts(field) => texts().map(|text| Condition::Ne(field, text.into())).collect(),
            Self::Boolean(field) => match value {
                "1" | "true" | "True" => vec![Condition::Eq(field, true.into())],
                "0" | "false" | "False" => vec![Condition::Eq(field, false.into())],
                _ => return Err(ApiError::bad_request(format!("Invalid bool representation \"{value}\" provided."))),
            },
            Self::Time(field) => match value.split_once("..") {
                Some((from, to)) => {
                    let (from, to) = (timestamp(from)?, timestamp(to)?);
                    vec![Condition::Ge(field, from.min(to).into()), Condition::Le(field, from.max(to).into())]
                }
                None => vec![Condition::Eq(field, timestamp(value)?.into())],
            },
            Self::After(field) => vec![Condition::Gt(field, timestamp(value)?.into())],
            Self::Before(field) => vec![Condition::Lt(field, timestamp(value)?.into())],
        })
    }

    /// Returns the order that a range of times implies: from the first to the second.
    fn order(&self, value: &str) -> Option<Order> {
        let (Self::Time(field), Some((from, to))) = (*self, value.split_once("..")) else { return None };
        Some(if timestamp(from).ok()? > timestamp(to).ok()? { Order::Desc(field) } else { Order::Asc(field) })
    }
}

impl ListSpec {
    /// Returns the conditions in an object whose fields are filters of the list, for requests that change what matches.
    /// Names that the list doesn't know are rejected, as the change would concern more than it seems to.
    pub fn conditions(&self, filters: &Object) -> Result<Vec<Condition>> {
        let mut conds = Vec::new();
        for (name, value) in filters {
            let fault = |text: &str| ApiError::bad_request(format!("The condition \"{name}\" {text}.")).field(name);
            let value = value.as_str().filter(|value| !value.is_empty()).ok_or_else(|| fault("is not a string"))?;
            match self.filters.get(name.as_str()) {
                Some(filter) => conds.extend(filter.conds(value)?),
                None if name == "id" => conds.push(ids_with_prefix(value.trim_end_matches('*'))?),
                None => return Err(fault("is unknown")),
            }
        }
        Ok(conds)
    }
}

impl List {
    /// Parses the parameters of a list request, as the list options of the route say.
    pub fn parse(ctx: &RequestContext) -> Result<Self> {
        let spec = ctx.list_spec()?;
        let page_size = (!spec.unlimited).then(|| spec.page_size.unwrap_or(100));
        let page = Page::parse(ctx, page_size, !spec.without_offset)?;
        let projection = Projection::parse(ctx, &spec.attributes)?;
        let mut find = Find { limit: page.limit, offset: page.offset, ..Find::default() };
        let mut order: Option<Order> = None;
        for (name, filter) in &spec.filters {
            if let Some(value) = ctx.query.text(name) {
                find.conds.extend(filter.conds(value)?);
                order = filter.order(value).or(order);
            }
        }
        match ctx.query.text("id").and_then(|text| text.strip_suffix('*')) {
            Some(prefix) => find.conds.push(ids_with_prefix(prefix)?),
            None => find.conds.extend(ctx.query.ids("id")?.map(Condition::IdIn)),
        }
        let sort_key = |key: &str| Some(order_by(key, spec.sortable.get(key.trim_start_matches(['-', '+', ' ']))?));
        find.order = ctx.query.list("sort").into_iter().filter_map(sort_key).collect();
        if find.order.is_empty() {
            let usual = spec.order.iter().map(|key| order_by(key, key.trim_start_matches('-')));
            find.order = order.map_or_else(|| usual.collect(), |order| vec![order]);
        }
        Ok(Self { find, page, projection, attributes: &spec.attributes })
    }

    /// Limits the list to the caller's own resources if isolation applies.
    pub fn only_own(&mut self, ctx: &RequestContext) {
        self.find.conds.extend(ctx.isolated_user().map(|user| Condition::Eq("user", user.into())));
    }

    pub fn project(&self, object: Object) -> Object {
        self.projection.apply(self.attributes, object)
    }

    /// Returns the response with its count headers.
    pub fn reply(&self, items: Vec<Object>, total: u64) -> Result<Reply> {
        let items: Vec<Object> = items.into_iter().map(|item| self.project(item)).collect();
        Ok(count_headers(Reply::json(&items)?, total, self.page.limit))
    }
}

/// Sets `X-Total-Count`.
pub fn with_total(reply: Reply, total: u64) -> Reply {
    let name = HeaderName::from_static("x-total-count");
    reply.without_header(&name).header(name, &total.to_string())
}

/// Adds `X-Total-Count`, and `X-Limit` unless the list is unlimited.
pub fn count_headers(reply: Reply, total: u64, limit: Option<u64>) -> Reply {
    let reply = with_total(reply, total);
    match limit {
        Some(limit) => reply.header(HeaderName::from_static("x-limit"), &limit.to_string()),
        None => reply,
    }
}

/// Returns 400 for a list that is longer than `api.max_rows`.
pub fn too_long(max: u64) -> ApiError {
    ApiError::bad_request(format!(
        "More than {max} records match: use \"limit\" and \"offset\" to get them page by page, or raise api.max_rows."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const ATTRIBUTES: Attributes = Attributes { known: "", excludable: "", mandatory: "", cut: "action" };

    #[test]
    fn dotted_attributes_are_cut_out() {
        let object = model::resource::to_object(&json!({
            "id": "1", "action": {"ref": "a.b", "pack": "a", "x": {"y": 1, "z": 2}}, "context": {"user": "u", "n": 1}, "q": 1
        }));
        let include = |paths: &[&str]| {
            let include = paths.iter().map(|path| (*path).to_owned()).collect();
            let projection = Projection { include, ..Projection::default() };
            Value::Object(projection.apply(&ATTRIBUTES, object.clone()))
        };
        assert_eq!(include(&["action.ref", "action.x.y"]), json!({"id": "1", "action": {"ref": "a.b", "x": {"y": 1}}}));
        assert_eq!(include(&["context.user"]), json!({"id": "1", "context": {"user": "u", "n": 1}}));
        assert_eq!(include(&["action", "action.ref"])["action"]["pack"], json!("a"));
    }

    #[test]
    fn filters() {
        assert_eq!(Filter::Text("parent").conds("NULL").unwrap(), [Condition::Absent("parent")]);
        assert_eq!(
            Filter::Boolean("enabled").conds("yes").unwrap_err().fault,
            "Invalid bool representation \"yes\" provided."
        );
        let others = [Condition::Ne("user", "ana".into()), Condition::Ne("user", "bob".into())];
        assert_eq!(Filter::NotTexts("user").conds("ana,bob").unwrap(), others);
        let (range, filter) = ("2026-01-02T00:00:00Z..2026-01-01T00:00:00Z", Filter::Time("t"));
        assert_eq!((filter.conds(range).unwrap().len(), filter.order(range)), (2, Some(Order::Desc("t"))));
        assert_eq!(
            Filter::After("t").conds("yesterday").unwrap_err().fault,
            "Datetime value does not match expected format."
        );
    }
}
