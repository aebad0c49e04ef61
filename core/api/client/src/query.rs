//! Query strings, made from the query types of endpoints.

use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde_json::Value;
use url::form_urlencoded::Serializer;

/// Returns the query string without `?`. Fields that have their default value are left out.
pub(crate) fn encode<Q: Serialize + JsonSchema + Default>(query: &Q) -> serde_json::Result<String> {
    let schema = || SchemaGenerator::default().into_root_schema_for::<Q>().to_value();
    Ok(encode_fields(&serde_json::to_value(query)?, &serde_json::to_value(Q::default())?, schema))
}

fn encode_fields(fields: &Value, defaults: &Value, schema: fn() -> Value) -> String {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut pairs = Serializer::new(String::new());
    for (name, value) in fields.as_object().into_iter().flatten().filter(|(name, value)| **value != defaults[*name]) {
        match value {
            Value::Array(items) if items.len() > 1 && schema()["properties"][name]["explode"] == true => {
                pairs.extend_pairs(items.iter().map(|item| (name, text(item))))
            }
            Value::Array(items) => pairs.append_pair(name, &items.iter().map(text).collect::<Vec<_>>().join(",")),
            value => pairs.append_pair(name, &text(value)),
        };
    }
    pairs.finish()
}

#[cfg(test)]
mod tests {
    use api::executions::ExecutionListQuery;
    use api::rbac::RoleListQuery;

    use super::*;

    #[test]
    fn defaults_are_left_out() {
        assert_eq!(encode(&ExecutionListQuery::default()).unwrap(), "");
        assert_eq!(encode(&RoleListQuery { system: Some(false) }).unwrap(), "system=false");
    }

    #[test]
    fn lists_are_joined_or_repeated() {
        let mut query = ExecutionListQuery { filter: vec!["a:1".to_owned(), "b c".to_owned()], ..Default::default() };
        query.list.page.limit = Some(-1);
        query.list.sort = vec!["user".to_owned(), "-status".to_owned()];
        assert_eq!(encode(&query).unwrap(), "limit=-1&sort=user%2C-status&filter=a%3A1&filter=b+c");
    }
}
