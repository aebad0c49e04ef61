//! Keys of the datastore and of the API, and roles.

use api::apikeys::{ApiKeyListQuery, DeleteApiKey, GetApiKey, ListApiKeys, UpdateApiKey};
use api::keys::{GetKey, KeyListQuery, KeyScopeQuery, ListKeys};
use api::list::SecretsQuery;
use api::rbac::{GetRole, GetRoleAssignment, ListRoleAssignments, ListRoles, RoleAssignmentListQuery, RoleListQuery};
use api_client::IntoRequest;

use super::{Endpoints, ListArguments, ListOption, Listing, Resource, Verb};

pub static API_KEY: Resource = Resource {
    name: "apikey",
    title: "API Key",
    nouns: ["API key", "API keys"],
    about: "Manage API keys",
    id: "key-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Delete, Verb::Clone, Verb::Enable, Verb::Disable],
    columns: &["id", "user", "metadata"],
    order: &["id", "user", "metadata"],
    exact: false,
    listing: Listing {
        whole: true,
        options: &[
            ListOption::value("-u --user", "Filter by user"),
            ListOption::flag("--show-secrets", "Show complete hashes"),
            ListOption::flag("-d --detail", "Show every attribute"),
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = ApiKeyListQuery {
                list,
                secrets: SecretsQuery { show_secrets: matches.has("show-secrets") },
                user: matches.text("user"),
            };
            Ok(ListApiKeys.query(&query).into())
        })
    },
    endpoints: Endpoints {
        update: Some(|id| UpdateApiKey { id }.into()),
        delete: Some(|id, _| DeleteApiKey { id }.into()),
        ..Endpoints::new(|id| GetApiKey { id }.into())
    },
};

pub static KEY: Resource = Resource {
    name: "key",
    title: "Key Value Pair",
    nouns: ["key value pair", "key value pairs"],
    about: "Manage the key-value pairs of the datastore",
    id: "name",
    verbs: &[Verb::List, Verb::Clone],
    columns: &["name", "value", "secret", "encrypted", "scope", "user", "expire_timestamp"],
    order: &["name", "value", "secret", "encrypted", "scope", "expire_timestamp"],
    exact: true,
    listing: Listing {
        whole: true,
        last: true,
        reversed_data: true,
        slash: true,
        options: &[
            ListOption::value("--prefix", "List only keys with this prefix"),
            ListOption::value("-u --user", "Filter by user (administrators only)"),
            ListOption::flag("-d --decrypt", "Decrypt encrypted values"),
            ListOption::value("-s --scope", "List this scope: system, user or all [default: all]"),
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            let scope = matches.one("scope").unwrap_or("all").to_owned();
            let query = KeyListQuery {
                page: list.page,
                scope: KeyScopeQuery { scope: Some(scope), user: matches.text("user") },
                decrypt: matches.has("decrypt"),
                prefix: matches.text("prefix"),
                ..Default::default()
            };
            Ok(ListKeys.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|name| GetKey { name }.into()),
};

pub static ROLE: Resource = Resource {
    name: "role",
    title: "Role",
    nouns: ["role", "roles"],
    about: "Show roles",
    id: "id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "name", "system", "description"],
    order: &["id", "name", "system", "permission_grants", "description"],
    exact: false,
    listing: Listing {
        whole: true,
        slash: true,
        options: &[ListOption::flag("-s --system", "List only system roles")],
        ..Listing::new(|ListArguments { matches, .. }| {
            let query = RoleListQuery { system: matches.has("system").then_some(true) };
            Ok(ListRoles.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|name| GetRole { name }.into()),
};

pub static ROLE_ASSIGNMENT: Resource = Resource {
    name: "role-assignment",
    title: "Role Assignment",
    nouns: ["role assignment", "role assignments"],
    about: "Show role assignments",
    id: "id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "role", "user", "is_remote", "source", "description"],
    order: &["id", "role", "user", "is_remote", "description"],
    exact: false,
    listing: Listing {
        whole: true,
        slash: true,
        options: &[
            ListOption::value("-r --role", "List only assignments of this role"),
            ListOption::value("-u --user", "Filter by user"),
            ListOption::value("-s --source", "List only assignments from this source"),
            ListOption::flag("--remote", "List only assignments made from the groups of a directory service"),
        ],
        ..Listing::new(|ListArguments { matches, .. }| {
            let query = RoleAssignmentListQuery {
                role: matches.text("role"),
                user: matches.text("user"),
                source: matches.text("source"),
                remote: matches.has("remote").then_some(true),
            };
            Ok(ListRoleAssignments.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|id| GetRoleAssignment { id }.into()),
};
