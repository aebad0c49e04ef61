"""A site with roles, and the kinds of users who run actions there."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from . import machine
from .content import pack
from .node import ADMIN, Node
from .usage import Json, Site, identifier


@dataclass(frozen=True)
class Caller:
    name: str
    user: str
    # The pack with the actions that this caller may run.
    pack: str
    prefix: str = ""

    def ref(self, *names: str) -> str:
        return f"{self.pack}.{self.prefix}{identifier(*names)}"


ADMINISTRATOR = Caller("admin", ADMIN, "shared")
ROLE = Caller("role", "rita", "shared")
SHARE = Caller("share", "sam", "shared")
SHARE_IN_EDITION_2 = Caller("share2", "sam", "shared2")
OPERATOR = Caller("operator", "olga", "web")
MAINTAINER = Caller("maintainer", "mia", "web")
# An operator of another team, to which `web` offers the actions with this prefix.
OFFEREE = Caller("offeree", "dora", "web", "offered_")
CALLERS = [ADMINISTRATOR, ROLE, SHARE, SHARE_IN_EDITION_2, OPERATOR, MAINTAINER, OFFEREE]
GROUPS = {"web1": ["web", "canary"], "web2": ["web"], "web3": ["web"], "db1": ["db"], "spare1": ["spare"]}


def register_hosts(node: Node) -> None:
    """Registers the hosts with a stored key, if the release can."""
    if not node.has("0.5.0"):
        return
    with machine.AUTHORIZED_KEYS.open("a") as keys:
        print(node.call("POST", "ssh_keys", {"name": "fleet"})["public_key"], file=keys)
    for name, groups in GROUPS.items():
        node.call("PUT", f"hosts/{name}", {"address": machine.HOSTS[name], "user": "deploy", "groups": groups, "key": "fleet"})


def begin_maintenance(node: Node) -> None:
    if node.has("0.5.0"):
        node.call("PUT", "hosts/spare1/maintenance", {"reason": "A new disk"})


def appoint_administrators(node: Node) -> None:
    files = {f"assignments/{user}.yaml": {"username": user, "roles": ["admin"]} for user in (ADMIN, "stanley", "sensor_service")}
    machine.write(Path("/srv/rbac"), files)
    node.administer("squall rbac apply --dir /srv/rbac")


def grant_rights(node: Node) -> None:
    for user in sorted({caller.user for caller in CALLERS} - {ADMIN}):
        node.call("POST", "users", {"name": user})
        node.add_user(user)
    actions = [it["ref"] for it in node.call("GET", "actions?limit=-1&include_attributes=ref,internal") if not it.get("internal")]
    actions = [ref for ref in actions if "/" not in ref]
    grants: list[Json] = [
        {"resource_uid": "pack:shared", "permission_types": ["action_execute", "action_view"]},
        {"resource_uid": "key_value_pair:st2kv.system:region", "permission_types": ["key_value_pair_view"]},
    ]
    web = {"name": "web", "packs": ["web"], "keys": ["web.*"], "webhooks": ["web_*"], "uses": ["core.local", "core.remote"]}
    people = {"operators": [OPERATOR.user], "maintainers": [MAINTAINER.user]}
    offers = {"offers": {ref: ["db"] for ref in actions if ref.startswith(OFFEREE.ref())}}
    hosts = {"hosts": ["group:web"]} if node.has("0.5.0") else {}
    if hosts:
        grants.append({"resource_uid": "host_group:web", "permission_types": ["host_use"]})
    files = {
        "roles/runner.yaml": {"name": "runner", "permission_grants": grants},
        "assignments/rita.yaml": {"username": ROLE.user, "roles": ["runner"]},
        "teams/web.yaml": web | people | offers | hosts,
        "teams/db.yaml": {"name": "db", "packs": ["db"], "operators": [OFFEREE.user]},
    }
    machine.write(Path("/srv/rbac"), files)
    node.administer("squall rbac apply --dir /srv/rbac")
    for ref in actions:
        if ref.startswith("shared"):
            node.call("POST", f"rbac/shares/{ref}", {"user": SHARE.user})
    for name, value in {"region": "eu", "web.region": "eu", "web.flags": "-x | cat"}.items():
        node.call("PUT", f"keys/{name}", {"name": name, "value": value})


ROLES = {"SQUALL_RBAC__ENABLE": "true", "SQUALL_SSH__TEAMS": '["web"]'}
PACKS = pack("shared") | pack("shared2", 2) | pack("web", 2) | pack("db", 2)
WITHOUT_HOSTS = Site("roles", ROLES, PACKS, (appoint_administrators,), (grant_rights,))
WITH_HOSTS = Site("roles-and-hosts", ROLES, PACKS, (appoint_administrators,), (register_hosts, begin_maintenance, grant_rights))
