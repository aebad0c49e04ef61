//! Checks that a call only uses keys that its collection declares. Adapters then translate it without errors.

use model::{Collection, Key, KeyKind};

use crate::error::{Result, StoreError};
use crate::query::{Condition, Order, Query};

/// Returns the type of a field that can be compared and sorted, which a list can't.
pub fn kind_of(collection: &Collection, field: &str) -> Result<KeyKind> {
    match collection.fields.iter().find(|(declared, _)| *declared == field) {
        Some((_, KeyKind::List)) => Err(StoreError::Misuse(format!("{}.{field} is a list", collection.name))),
        Some((_, kind)) => Ok(*kind),
        None => Err(StoreError::Misuse(format!("{} declares no field {field}", collection.name))),
    }
}

pub(crate) fn is_list(collection: &Collection, field: &str) -> bool {
    collection.fields.contains(&(field, KeyKind::List))
}

pub(crate) fn check_list(collection: &Collection, field: &str) -> Result<()> {
    match is_list(collection, field) {
        true => Ok(()),
        false => Err(StoreError::Misuse(format!("{} declares no list {field}", collection.name))),
    }
}

/// Checks that the field is declared with the type of the key.
pub fn check_key(collection: &Collection, field: &str, key: &Key) -> Result<()> {
    match (kind_of(collection, field)?, key) {
        (KeyKind::Text, Key::Text(_)) | (KeyKind::Int, Key::Int(_)) => Ok(()),
        (kind, _) => Err(StoreError::Misuse(format!("{}.{field} is declared as {kind:?}", collection.name))),
    }
}

pub fn check_query(collection: &Collection, query: &Query) -> Result<()> {
    check_conditions(collection, &query.conds)?;
    for Order::Asc(field) | Order::Desc(field) in &query.order {
        kind_of(collection, field)?;
    }
    Ok(())
}

fn check_conditions(collection: &Collection, conds: &[Condition]) -> Result<()> {
    for cond in conds {
        match cond {
            Condition::Eq(field, key)
            | Condition::Ne(field, key)
            | Condition::Lt(field, key)
            | Condition::Le(field, key)
            | Condition::Gt(field, key)
            | Condition::Ge(field, key)
            | Condition::NotLt(field, key) => check_key(collection, field, key)?,
            Condition::In(field, keys) => {
                kind_of(collection, field)?;
                keys.iter().try_for_each(|key| check_key(collection, field, key))?;
            }
            Condition::Prefix(field, prefix) => check_key(collection, field, &Key::Text(prefix.clone()))?,
            Condition::Has(field, _) => check_list(collection, field)?,
            Condition::Absent(field) | Condition::Present(field) => {
                kind_of(collection, field)?;
            }
            Condition::IdIn(_) | Condition::IdRange(..) | Condition::IdAfter(_) => {}
            Condition::Either(first, second) => {
                check_conditions(collection, first)?;
                check_conditions(collection, second)?;
            }
        }
    }
    Ok(())
}
