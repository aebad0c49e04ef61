//! List parameters of all resources: filters, limits and sorting.

use api::list::{ListQuery, PageQuery};
use http::header::HeaderName;
use model::execution::hosts::{host_key, host_name};
use model::{Id, Key};
use serde::Serialize;
use store::{Condition, Order, Query as Find};

use super::{ApiError, Attributes, Projection, Reply, RequestContext, Response, Result, query, timestamp};

/// How a query parameter selects documents, with the field that it is compared to.
#[derive(Debug, Clone, Copy)]
pub enum Filter {
    /// Equal text; `null` selects documents without the field.
    Text(&'static str),
    /// Like `Text`, but `default` also selects documents without the field.
    TextOrDefault(&'static str),
    /// Equal text, or the texts with a prefix: `acme.*`.
    Pattern(&'static str),
    /// One of a comma-separated list.
    Texts(&'static str),
    /// None of a comma-separated list.
    NotTexts(&'static str),
    /// None of a comma-separated list of texts and prefixes. For fields that every document has.
    NotPatterns(&'static str),
    /// A host in a list of hosts.
    Host(&'static str),
    /// `1`, `true`, `True`, `0`, `false` or `False`.
    Boolean(&'static str),
    /// Equal time, or within the range `a..b`.
    Time(&'static str),
    After(&'static str),
    Before(&'static str),
}

/// List options of a resource.
#[derive(Debug)]
pub struct ListSpec {
    /// Size of a page unless the request has a `limit`; `None` for everything.
    pub page_size: Option<u64>,
    /// `false` if `offset` is ignored, as in StackStorm.
    pub has_offset: bool,
    /// Names for `sort`, and their fields.
    pub sortable: &'static [(&'static str, &'static str)],
    /// Order of a request that doesn't choose one.
    pub order: &'static [Order],
    pub attributes: Attributes,
}

impl ListSpec {
    pub const DEFAULT: Self =
        Self { page_size: Some(100), has_offset: true, sortable: &[], order: &[], attributes: Attributes::DEFAULT };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Page {
    /// `None` means everything.
    pub limit: Option<u64>,
    pub offset: u64,
}

impl Page {
    pub fn new(ctx: &RequestContext, query: PageQuery, default: Option<u64>) -> Result<Self> {
        // A longer page shows nothing that several pages wouldn't, so a limited token may ask for one.
        let (is_admin, max) = (ctx.identity.grants.is_admin(), ctx.gateway.options.limits.max_page_size);
        let limit = match query.limit {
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
        let offset = query.offset.unwrap_or(0);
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
}

/// Returns the order by a field: descending if `key` begins with a `-`.
fn order_by(key: &str, field: &'static str) -> Order {
    if key.starts_with('-') { Order::Desc(field) } else { Order::Asc(field) }
}

/// Minimum length of the beginning of an id. These digits say in which second an id was made, so few ids share them.
const MIN_ID_PREFIX: usize = 8;

pub fn ids_with_prefix(prefix: &str) -> Result<Condition> {
    let range = Id::range_of_prefix(prefix).filter(|_| prefix.len() >= MIN_ID_PREFIX);
    let (first, last) = range.ok_or_else(|| {
        let wanted = format!("expected {MIN_ID_PREFIX} to 24 hex digits");
        ApiError::bad_request(format!("\"{prefix}\" is not a valid id prefix: {wanted}."))
    })?;
    Ok(Condition::IdRange(first, last))
}

/// Returns the condition for the query parameter `id`: comma-separated ids, or a prefix followed by `*`.
pub fn id_condition(ids: Option<&str>) -> Result<Option<Condition>> {
    let ids = ids.unwrap_or_default();
    match ids.strip_suffix('*') {
        Some(prefix) => ids_with_prefix(prefix).map(Some),
        None => Ok(query::ids("id", ids)?.map(Condition::IdIn)),
    }
}

fn not_matching(field: &'static str, pattern: &str) -> Condition {
    let Some(prefix) = pattern.strip_suffix('*') else { return Condition::Ne(field, pattern.into()) };
    let last = Key::Text(format!("{prefix}{}", char::MAX));
    Condition::Either(vec![Condition::Lt(field, prefix.into())], vec![Condition::Gt(field, last)])
}

impl Filter {
    pub fn conds(&self, value: &str) -> Result<Vec<Condition>> {
        let texts = || value.split(',').filter(|text| !text.is_empty());
        Ok(match *self {
            Self::Text(field) if value.eq_ignore_ascii_case("null") => vec![Condition::Absent(field)],
            Self::Text(field) => vec![Condition::Eq(field, value.into())],
            Self::TextOrDefault(field) if value == "default" => vec![Condition::Absent(field)],
            Self::TextOrDefault(field) => return Self::Text(field).conds(value),
            Self::Pattern(field) => match value.strip_suffix('*') {
                Some(prefix) => vec![Condition::Prefix(field, prefix.to_owned())],
                None => return Self::Text(field).conds(value),
            },
            Self::Texts(field) => vec![Condition::In(field, texts().map(Key::from).collect())],
            Self::NotTexts(field) => texts().map(|text| Condition::Ne(field, text.into())).collect(),
            Self::NotPatterns(field) => texts().map(|pattern| not_matching(field, pattern)).collect(),
            Self::Host(field) => match host_name(value) {
                Some(name) => vec![Condition::Has(field, host_key(name))],
                None => return Err(ApiError::bad_request("\"host\" must be the name or address of one host.")),
            },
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

impl List {
    /// Validates a list request against the route's [`ListSpec`]. Each filter comes with the value of its query parameter.
    pub fn new(ctx: &RequestContext, query: &ListQuery, filters: &[(Filter, &Option<String>)]) -> Result<Self> {
        let spec = ctx.route.spec.list.ok_or_else(|| ApiError::internal("the route has no list options"))?;
        let offset = query.page.offset.filter(|_| spec.has_offset);
        let page = Page::new(ctx, PageQuery { offset, ..query.page }, spec.page_size)?;
        let projection = Projection::new(ctx, &query.attributes, &spec.attributes)?;
        let mut find = Find { limit: page.limit, offset: page.offset, ..Find::default() };
        let mut order: Option<Order> = None;
        for (filter, value) in filters {
            if let Some(value) = value {
                find.conds.extend(filter.conds(value)?);
                order = filter.order(value).or(order);
            }
        }
        find.conds.extend(id_condition(query.id.as_deref())?);
        let sort_key = |key: &String| {
            let (_, field) = spec.sortable.iter().find(|(name, _)| *name == key.trim_start_matches(['-', '+', ' ']))?;
            Some(order_by(key, field))
        };
        find.order = query.sort.iter().filter_map(sort_key).collect();
        if find.order.is_empty() {
            find.order = order.map_or_else(|| spec.order.to_vec(), |order| vec![order]);
        }
        Ok(Self { find, page, projection })
    }

    /// Limits the list to the caller's own resources if isolation applies.
    pub fn only_own(&mut self, ctx: &RequestContext) {
        self.find.conds.extend(ctx.isolated_user().map(|user| Condition::Eq("user", user.into())));
    }

    /// Responds with the chosen attributes of entries that are already selected, without count headers.
    pub fn entries<T: Serialize>(&self, entries: &[T]) -> Result<Response<Vec<T>>> {
        let texts = entries.iter().map(|entry| self.projection.render(entry)).collect::<Result<Vec<_>>>()?;
        Ok(Response::rendered(Reply::json_text([&b"["[..], &texts.join(&b','), b"]"].concat())))
    }

    /// Like [`List::entries`], with count headers.
    pub fn reply<T: Serialize>(&self, entries: &[T], total: u64) -> Result<Response<Vec<T>>> {
        Ok(count_headers(self.entries(entries)?, total, self.page.limit))
    }
}

/// Sets `X-Total-Count`.
pub fn with_total<T>(response: Response<T>, total: u64) -> Response<T> {
    let name = HeaderName::from_static("x-total-count");
    response.map(|reply| reply.without_header(&name)).header(name, &total.to_string())
}

/// Adds `X-Total-Count`, and `X-Limit` unless the list is unlimited.
pub fn count_headers<T>(response: Response<T>, total: u64, limit: Option<u64>) -> Response<T> {
    let response = with_total(response, total);
    match limit {
        Some(limit) => response.header(HeaderName::from_static("x-limit"), &limit.to_string()),
        None => response,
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
