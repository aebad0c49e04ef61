//! Resources that packs bring: actions, aliases, policies and their types.

use api::actions::{ActionDeletion, ActionListQuery, CreateAction, DeleteAction, GetAction, ListActions, UpdateAction};
use api::aliases::{AliasListQuery, CreateAlias, DeleteAlias, GetAlias, ListAliases, UpdateAlias};
use api::packs::{GetPack, ListPacks, PackListQuery};
use api::policies::{
    CreatePolicy, DeletePolicy, GetPolicy, GetPolicyType, ListPolicies, ListPolicyTypes, PolicyListQuery,
    PolicyTypeListQuery, UpdatePolicy,
};
use api::runner_types::{GetRunnerType, ListRunnerTypes, RunnerTypeListQuery, UpdateRunnerType};
use api_client::IntoRequest;

use super::{Endpoints, ListArguments, ListOption, Listing, OF_PACK, Resource, Verb};

pub static ACTION: Resource = Resource {
    name: "action",
    title: "Action",
    nouns: ["action", "actions"],
    about: "Run and manage actions",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Enable, Verb::Disable],
    columns: &["ref", "pack", "description"],
    order: &["id", "uid", "ref", "pack", "name", "description", "enabled", "entry_point", "runner_type", "parameters"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = ActionListQuery { list, pack: matches.text("pack"), ..Default::default() };
            Ok(ListActions.query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetAction { reference }.into(),
        create: Some(|| CreateAction.into()),
        update: Some(|reference| UpdateAction { reference }.into()),
        delete: Some(|reference, matches| match matches.has("remove-files") {
            true => DeleteAction { reference }.body(&ActionDeletion { remove_files: Some(true) }).into(),
            false => DeleteAction { reference }.into(),
        }),
    },
};

pub static ACTION_ALIAS: Resource = Resource {
    name: "action-alias",
    title: "Action Alias",
    nouns: ["action alias", "action aliases"],
    about: "Manage and try action aliases, the chat commands that run actions",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Clone],
    columns: &["ref", "pack", "description", "enabled"],
    order: &["id", "ref", "pack", "name", "description", "enabled", "action_ref", "formats"],
    exact: false,
    listing: Listing {
        options: &[OF_PACK],
        ..Listing::new(|ListArguments { list, matches }| {
            let query = AliasListQuery { list, pack: matches.text("pack"), ..Default::default() };
            Ok(ListAliases.query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetAlias { reference }.into(),
        create: Some(|| CreateAlias.into()),
        update: Some(|id| UpdateAlias { id }.into()),
        delete: Some(|reference, _| DeleteAlias { reference }.into()),
    },
};

pub static PACK: Resource = Resource {
    name: "pack",
    title: "Pack",
    nouns: ["pack", "packs"],
    about: "Install, configure and manage packs",
    id: "ref",
    verbs: &[Verb::List, Verb::Get],
    columns: &["ref", "name", "description", "version", "author"],
    order: &["name", "version", "author", "email", "keywords", "description"],
    exact: true,
    listing: Listing::new(|ListArguments { list, .. }| {
        let query = PackListQuery { list, ..Default::default() };
        Ok(ListPacks.query(&query).into())
    }),
    endpoints: Endpoints::new(|reference| GetPack { reference }.into()),
};

pub static POLICY: Resource = Resource {
    name: "policy",
    title: "Policy",
    nouns: ["policy", "policies"],
    about: "Manage policies, which limit or retry the executions of an action, or protect hosts",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Create, Verb::Update, Verb::Delete, Verb::Clone],
    columns: &["ref", "resource_ref", "policy_type", "enabled"],
    order: &["id", "ref", "pack", "name", "description", "enabled", "resource_ref", "policy_type", "parameters"],
    exact: false,
    listing: Listing {
        slash: true,
        options: &[
            OF_PACK,
            ListOption::value("-r --resource-ref", "List only policies for this resource"),
            ListOption::value("-pt --policy-type", "List only policies of this type"),
        ],
        ..Listing::new(|ListArguments { list, matches }| {
            // the API can't select by resource or type, so those options have no effect, as in StackStorm
            let query = PolicyListQuery { list, pack: matches.text("pack"), name: None };
            Ok(ListPolicies.query(&query).into())
        })
    },
    endpoints: Endpoints {
        get: |reference| GetPolicy { reference }.into(),
        create: Some(|| CreatePolicy.into()),
        update: Some(|reference| UpdatePolicy { reference }.into()),
        delete: Some(|reference, _| DeletePolicy { reference }.into()),
    },
};

pub static POLICY_TYPE: Resource = Resource {
    name: "policy-type",
    title: "Policy type",
    nouns: ["policy type", "policy types"],
    about: "Show policy types",
    id: "ref-or-id",
    verbs: &[Verb::List, Verb::Get],
    columns: &["id", "resource_type", "name", "description"],
    order: &["id", "name", "description"],
    exact: false,
    listing: Listing {
        whole: true,
        slash: true,
        options: &[ListOption::value("-r --resource-type", "List only types for this kind of resource")],
        ..Listing::new(|ListArguments { list, matches }| {
            let query =
                PolicyTypeListQuery { list, resource_type: matches.text("resource-type"), ..Default::default() };
            Ok(ListPolicyTypes.query(&query).into())
        })
    },
    endpoints: Endpoints::new(|reference| GetPolicyType { reference }.into()),
};

pub static RUNNER: Resource = Resource {
    name: "runner",
    title: "Runner",
    nouns: ["runner", "runners"],
    about: "Show, enable and disable runners",
    id: "name-or-id",
    verbs: &[Verb::List, Verb::Get, Verb::Enable, Verb::Disable],
    columns: &["id", "name", "description"],
    order: &["id", "name", "description"],
    exact: false,
    listing: Listing::new(|ListArguments { list, .. }| {
        let query = RunnerTypeListQuery { list, name: None };
        Ok(ListRunnerTypes.query(&query).into())
    }),
    endpoints: Endpoints {
        update: Some(|name| UpdateRunnerType { name }.into()),
        ..Endpoints::new(|name| GetRunnerType { name }.into())
    },
};
