//! Policy types. They are built in, not stored.

use api::policies::{GetPolicyType, ListPolicyTypes, PolicyType};
use auth::Permission;
use content::builtin::policy_types;
use store::Order;

use crate::http::{ApiError, Attributes, Handler, List, ListSpec, RequestContext, Response, Result, Spec};

const LIST: ListSpec = ListSpec {
    sortable: &[("name", "name"), ("resource_type", "resource_type")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

/// Returns the value of a sortable field.
fn sort_key<'a>(policy_type: &'a PolicyType, field: &str) -> &'a str {
    if field == "name" { &policy_type.name } else { &policy_type.resource_type }
}

impl Handler for ListPolicyTypes {
    const SPEC: Spec = Spec::requires("List policy types.", Permission::PolicyTypeList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PolicyType>>> {
        let query = Self::query(&ctx)?;
        let list = List::new(&ctx, &query.list, &[])?;
        let ids = query.list.id.as_deref().unwrap_or_default();
        let ids: Vec<&str> = ids.split(',').filter(|id| !id.is_empty()).collect();
        let mut all = policy_types();
        all.retain(|found| {
            query.resource_type.as_ref().is_none_or(|wanted| found.resource_type == *wanted)
                && (query.name.is_empty() || query.name.contains(&found.name))
                && (ids.is_empty() || ids.contains(&found.id.to_string().as_str()))
        });
        for order in list.find.order.iter().rev() {
            all.sort_by(|one, other| match *order {
                Order::Asc(field) => sort_key(one, field).cmp(sort_key(other, field)),
                Order::Desc(field) => sort_key(other, field).cmp(sort_key(one, field)),
            });
        }
        let total = all.len() as u64;
        list.reply(&list.page.cut(all), total)
    }
}

impl Handler for GetPolicyType {
    const SPEC: Spec = Spec::requires("Get a policy type.", Permission::PolicyTypeView);

    async fn handle(self, _: RequestContext) -> Result<Response<PolicyType>> {
        let text = self.reference;
        let found = policy_types().into_iter().find(|found| found.reference == text || found.id.to_string() == text);
        let unknown = || ApiError::not_found(format!("PolicyType with a reference of id \"{text}\" not found."));
        Response::json(&found.ok_or_else(unknown)?)
    }
}
