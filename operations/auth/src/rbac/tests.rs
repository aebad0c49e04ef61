//! Properties of all roles: an additional role never takes anything away, and nothing is allowed that no grant names.

use model::{Id, PermissionGrant, Role};
use proptest::prelude::*;

use super::permissions::{ResourceKind, globals};
use super::{Grants, Permission, Target, find_reason};

fn permission() -> impl Strategy<Value = Permission> {
    prop::sample::select(Permission::ALL)
}

/// Uses few names, so that grants and targets often match.
fn uid() -> impl Strategy<Value = String> {
    let kinds = prop::sample::select(ResourceKind::ALL.iter().map(|kind| kind.as_str()).collect::<Vec<_>>());
    (kinds, "[ab]", "[xy]").prop_map(|(kind, pack, name)| match kind {
        "pack" => format!("pack:{pack}"),
        kind => format!("{kind}:{pack}:{name}"),
    })
}

fn grant() -> impl Strategy<Value = PermissionGrant> {
    (prop::option::of(uid()), prop::collection::vec(permission().prop_map(|permission| permission.to_string()), 1..6))
        .prop_map(|(resource_uid, permission_types)| PermissionGrant { resource_uid, permission_types })
}

fn role() -> impl Strategy<Value = Role> {
    let names = prop::sample::select(vec!["admin", "system_admin", "observer", "ops", "dev", "qa"]);
    (names, prop::bool::weighted(0.1), prop::collection::vec(grant(), 0..5)).prop_map(|(name, system, grants)| Role {
        id: Id::of_content(name.as_bytes()),
        name: name.to_owned(),
        description: String::new(),
        system,
        grants,
    })
}

fn target() -> impl Strategy<Value = Target> {
    (uid(), prop::option::of("[ab]"))
        .prop_map(|(uid, pack)| Target { pack: pack.map(|pack| format!("pack:{pack}")), ..Target::plain(uid) })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn more_roles_never_remove_access(
        roles in prop::collection::vec(role(), 0..4), more in role(), permission in permission(), target in target(),
    ) {
        let fewer = Grants::from_roles(&roles);
        let all = Grants::from_roles(roles.iter().chain([&more]));
        prop_assert!(!fewer.can(permission) || all.can(permission));
        prop_assert!(!fewer.can_on(permission, &target) || all.can_on(permission, &target));
        prop_assert!(!fewer.is_admin() || all.is_admin());
    }

    #[test]
    fn the_order_of_roles_does_not_matter(roles in prop::collection::vec(role(), 0..4)) {
        prop_assert_eq!(Grants::from_roles(&roles), Grants::from_roles(roles.iter().rev()));
    }

    #[test]
    fn allowed_permission_has_a_grant(
        roles in prop::collection::vec(role(), 0..4), permission in permission(), target in target(),
    ) {
        let grants = Grants::from_roles(&roles);
        prop_assume!(roles.iter().all(|role| !role.system));
        let given: Vec<&PermissionGrant> = roles.iter().flat_map(|role| &role.grants).collect();
        if grants.can(permission) {
            prop_assert!(permission.is_global() || permission == Permission::InquiryAll);
            prop_assert!(given.iter().any(|grant| grant.resource_uid.is_none()));
        }
        if grants.can_on(permission, &target) && permission.kind() != ResourceKind::Inquiry && !(permission.is_per_pack() && grants.can(permission)) {
            let names: Vec<&str> = permission.implied_by().into_iter().map(Permission::as_str).collect();
            let named = given.iter().any(|grant| {
                let uid = grant.resource_uid.as_deref();
                (uid == Some(&target.uid) || (uid.is_some() && uid == target.pack.as_deref()))
                    && grant.permission_types.iter().any(|name| names.contains(&name.as_str()))
            });
            prop_assert!(named);
        }
    }

    #[test]
    fn every_allowed_permission_has_a_reason(
        roles in prop::collection::vec(role(), 0..4), permission in permission(), target in target(),
    ) {
        let grants = Grants::from_roles(&roles);
        for (is_allowed, target) in
            [(grants.can(permission), None), (grants.can_on(permission, &target), Some(&target))]
        {
            let reason = find_reason(&roles, permission, target);
            prop_assert_eq!(is_allowed, reason.is_some());
            let Some(reason) = reason else { continue };
            let holds = |role: &Role| match &reason.grant {
                Some(grant) => role.grants.contains(grant),
                None => role.system,
            };
            prop_assert!(roles.iter().any(|role| role.name == reason.role && holds(role)));
        }
    }

    #[test]
    fn grants_on_one_resource_give_nothing_on_others(
        grant in grant(), permission in permission(), target in target(),
    ) {
        let Some(uid) = grant.resource_uid.clone() else { return Ok(()) };
        prop_assume!(uid != target.uid && Some(&uid) != target.pack.as_ref());
        let role = Role {
            id: Id::of_content(b"r"), name: "r".to_owned(), description: String::new(), system: false,
            grants: vec![grant],
        };
        let grants = Grants::from_roles([&role]);
        prop_assert!(!grants.can_on(permission, &target));
        prop_assert!(globals().all(|global| !grants.can(global)));
    }
}
