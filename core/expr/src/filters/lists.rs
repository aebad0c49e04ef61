//! Jinja2's filters for lists and mappings: MiniJinja's, with Python's arguments.

use budget::Budget;
use minijinja::value::{Kwargs, Value, ValueKind};
use minijinja::{Environment, Error, State, filters, tests};

use super::methods::check_length;
use crate::error::{RawEvalError, failed};
use crate::jinja::arguments::{Args, bind, flag, name_of, not_none, options, required};
use crate::jinja::guards::check_printable;
use crate::jinja::values::{Group, charge_expansion, defined, input, text, type_name};

/// Maximum product of the number of items in a sum and the size of their text.
const MAX_SUM_COPIES: usize = 2 << 30;

pub(super) fn register(env: &mut Environment<'_>) {
    register_ordering(env, |_, _| Ok(()));
    env.add_filter("unique", |state: &State<'_, '_>, value: Value, args: Args| {
        filters::unique(state, comparable(value)?, options(["case_sensitive", "attribute"], args)?)
    });
    env.add_filter("sum", sum);
    env.add_filter("batch", |state: &State<'_, '_>, value: Value, args: Args| {
        let [count, fill] = bind(["linecount", "fill_with"], args.0)?;
        filters::batch(state, value, required(count, "linecount")?.try_into()?, not_none(fill))
    });
    env.add_filter("slice", |state: &State<'_, '_>, value: Value, args: Args| {
        let [count, fill] = bind(["slices", "fill_with"], args.0)?;
        filters::slice(state, value, required(count, "slices")?.try_into()?, not_none(fill))
    });
    // An undefined value has no items, even if it is an error elsewhere.
    env.add_filter("items", filters::items);
    env.add_test("divisibleby", |value: &Value, args: Args| {
        let [number] = bind(["num"], args.0)?;
        divisible(defined(value)?, &required(number, "num")?)
    });
    env.add_test("sameas", |value: &Value, args: Args| {
        let [other] = bind(["other"], args.0)?;
        Ok::<_, Error>(tests::is_sameas(value, &required(other, "other")?))
    });
    // Python's `len` and `[]` work on texts, mappings and parts of lists too.
    env.add_test("sequence", |value: &Value| value.len().is_some());
}

/// Checks a list that is about to be ordered by its items, or by this attribute of them.
type OrderCheck = fn(&Value, Option<&str>) -> Result<(), Error>;

/// Registers the filters that order items, each of which runs `check` first.
pub(crate) fn register_ordering(env: &mut Environment<'_>, check: OrderCheck) {
    env.add_filter("sort", move |state: &State<'_, '_>, value: Value, args: Args| {
        let options = options(["reverse", "case_sensitive", "attribute"], args)?;
        filters::sort(state, orderable(value, &options, check)?, options)
    });
    env.add_filter("min", move |state: &State<'_, '_>, value: Value, args: Args| {
        let options = options(["case_sensitive", "attribute"], args)?;
        filters::min(state, orderable(value, &options, check)?, options)
    });
    env.add_filter("max", move |state: &State<'_, '_>, value: Value, args: Args| {
        let options = options(["case_sensitive", "attribute"], args)?;
        filters::max(state, orderable(value, &options, check)?, options)
    });
    env.add_filter("dictsort", move |state: &State<'_, '_>, value: &Value, args: Args| {
        dictsort(state, value, args, check)
    });
}

fn orderable(list: Value, options: &Kwargs, check: OrderCheck) -> Result<Value, Error> {
    let list = comparable(list)?;
    check(&list, options.peek("attribute")?)?;
    Ok(list)
}

/// Returns a list whose items are about to be compared. MiniJinja counts a comparison as one step whatever its operands,
/// so their size has to be limited.
fn comparable(list: Value) -> Result<Value, Error> {
    Budget::transient(|| charge_expansion(&list)).map(|()| list)
}

/// MiniJinja adds lists and texts by copying the sum so far, and consumes no fuel for that.
fn sum(state: &mut State<'_, '_>, value: Value, args: Args) -> Result<Value, Error> {
    let args = args.into_values();
    let named = args.last().filter(|last| last.is_kwargs()).and_then(|named| named.get_attr("start").ok());
    let start = args.get(1).filter(|start| !start.is_kwargs()).cloned().or(named);
    if start.as_ref().is_some_and(|start| start.len().is_some()) {
        let size = check_printable(&value)? + start.as_ref().map_or(Ok(0), check_printable)?;
        if value.len().unwrap_or(0).saturating_mul(size) > MAX_SUM_COPIES {
            return Err(RawEvalError::limit("the sum of these lists or strings copies more than 2 GiB").into());
        }
    }
    Value::from_function(filters::sum).call(state, &[&[value], &args[..]].concat())
}

fn divisible(value: &Value, number: &Value) -> Result<bool, Error> {
    if matches!(number.kind(), ValueKind::Number | ValueKind::Bool) && !number.is_true() {
        return Err(failed("integer modulo by zero"));
    }
    Ok(tests::is_divisibleby(value, number))
}

/// Returns the sorted pairs of a mapping. MiniJinja's `sort` consumes fuel for its work.
fn dictsort(state: &State<'_, '_>, value: &Value, args: Args, check: OrderCheck) -> Result<Value, Error> {
    let [case_sensitive, by, reverse] = bind(["case_sensitive", "by", "reverse"], args.0)?;
    let attribute = match by.as_ref().map_or("key", |by| by.as_str().unwrap_or_default()) {
        "key" => "0",
        "value" => "1",
        _ => return Err(failed("You can only sort by either \"key\" or \"value\"")),
    };
    let pairs = filters::items(defined(value)?)?;
    let options = Kwargs::from_iter([
        ("attribute", Value::from(attribute)),
        ("case_sensitive", Value::from(flag(case_sensitive.as_ref()))),
        ("reverse", Value::from(flag(reverse.as_ref()))),
    ]);
    filters::sort(state, orderable(pairs, &options, check)?, options)
}

pub(super) fn groupby(state: &mut State<'_, '_>, value: &Value, args: Args) -> Result<Value, Error> {
    let [attribute, default, case_sensitive] = bind(["attribute", "default", "case_sensitive"], args.0)?;
    let attribute = name_of(&required(attribute, "attribute")?)?;
    let default = not_none(default);
    let mut options = vec![("case_sensitive", Value::from(flag(case_sensitive.as_ref())))];
    let strict = default.is_none();
    let fuel_per_item = 1 + default.as_ref().map_or(Ok(0), check_printable)? as u64 / 64;
    options.extend(default.map(|default| ("default", default)));
    // `filters::groupby` consumes no fuel.
    let items = state.apply_filter("list", std::slice::from_ref(value))?;
    state.consume_fuel(items.len().unwrap_or(0) as u64 * fuel_per_item)?;
    let groups = filters::groupby(comparable(items)?, Some(&attribute), Kwargs::from_iter(options))?;
    let unnamed = |group: &Value| group.get_item_by_index(0).is_ok_and(|key| key.is_undefined());
    if strict && let Some(group) = groups.try_iter()?.find(unnamed) {
        let owner = group.get_item_by_index(1)?.try_iter()?.next().unwrap_or_default();
        return Err(failed(format!("'{}' has no attribute '{attribute}'", type_name(&owner))));
    }
    let group = |group: Value| {
        let list: Vec<Value> = group.get_item_by_index(1)?.try_iter()?.collect();
        Ok(Value::from_object(Group { key: group.get_item_by_index(0)?, list: Value::from(list) }))
    };
    groups.try_iter()?.map(group).collect::<Result<Vec<_>, Error>>().map(Value::from)
}

/// Joins the items of a list. An undefined item is an error.
pub(super) fn join(state: &mut State<'_, '_>, value: Value, args: Args) -> Result<String, Error> {
    let [separator, attribute] = bind(["d", "attribute"], args.0)?;
    let separator = separator.map_or_else(String::new, |separator| text(&separator));
    let items = match not_none(attribute) {
        Some(attribute) => {
            let attribute = Kwargs::from_iter([("attribute", Value::from(name_of(&attribute)?))]);
            state.apply_filter("map", &[value, attribute.into()])?
        }
        None => defined(&value)?.clone(),
    };
    let mut out = String::new();
    for (index, item) in items.try_iter()?.checked().enumerate() {
        if index > 0 {
            out.push_str(&separator);
        }
        let item = item?;
        match item.as_str() {
            Some(item) => out.push_str(item),
            None => out.push_str(&input(&item)?),
        }
        check_length(out.len())?;
    }
    state.consume_fuel(out.len() as u64 / 64)?;
    Ok(out)
}

/// Applies a filter to each item. MiniJinja's `map` would drop the filter's keyword arguments.
pub(super) fn map(state: &mut State<'_, '_>, value: Value, args: Args) -> Result<Vec<Value>, Error> {
    let by_name = args.last().is_some_and(|last| last.is_kwargs());
    let Some(filter) = args.first().and_then(|name| name.as_str()).filter(|_| by_name).map(str::to_owned) else {
        return filters::map(state, value, args);
    };
    let mut args = args.into_values();
    let items: Vec<Value> = state.apply_filter("list", &[value])?.try_iter()?.collect();
    let mut mapped = Vec::with_capacity(items.len());
    for item in items {
        args[0] = item;
        let result = state.apply_filter(&filter, &args)?;
        state.consume_fuel(1 + size(&args[0]) + size(&result))?;
        mapped.push(result);
    }
    Ok(mapped)
}

/// Returns the fuel that a value costs: one unit per item, or per 64 bytes of text.
fn size(value: &Value) -> u64 {
    value.as_str().map_or_else(|| value.len().unwrap_or(0), |text| text.len() / 64) as u64
}
