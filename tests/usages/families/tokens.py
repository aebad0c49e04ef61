"""Actions call the API with their tokens, for each kind of caller, on the node and on a host."""

from __future__ import annotations

from collections.abc import Iterator

from ..access import ADMINISTRATOR, OFFEREE, OPERATOR, ROLE, SHARE, WITHOUT_HOSTS
from ..content import TEXT, command, fixed, orquesta, pack, python, task
from ..observers import run
from ..usage import FIRST_RELEASE, Usage, identifier

V = {"v": TEXT}
# Each prints the status of its response.
CURL = """curl -s -o /dev/null -w '%{http_code}' -H "X-Auth-Token: $ST2_ACTION_AUTH_TOKEN" --fail "$ST2_ACTION_API_URL"""
REQUESTS = {
    "own-execution": f'{CURL}/executions/$ST2_ACTION_EXECUTION_ID"',
    "shared-key": f'{CURL}/keys/region"',
    "teams-key": f'{CURL}/keys/web.region"',
    "own-user": f'{CURL}/user"',
}
CALLS = {
    "own-key": "[self.action_service.set_value(given['v'], 'b'), self.action_service.get_value(given['v'])][1]",
    "missing-own-key": "[self.action_service.get_value('missing')]",
    "shared-key": "self.action_service.get_value('region', local=False) or (False, None)",
    "teams-key": "self.action_service.get_value('web.region', local=False) or (False, None)",
    "user": "self.action_service.get_user_info()['username']",
}
PERMISSIONS = {"own-keys": ["own_keys"], "viewer": ["key_value_pair_view", "execution_view"]}


def usages() -> Iterator[Usage]:
    for caller in (ADMINISTRATOR, ROLE, SHARE, OPERATOR, OFFEREE):
        for name, line in REQUESTS.items():
            local, remote, flow = (caller.ref("token", place, name) for place in ("local", "remote", "task"))
            in_task = task("core.remote", {"hosts": "web1", "cmd": line}, out="<% result().web1.stdout %>")
            for place, ref, files in [
                ("local", local, command(local, line, V)),
                ("remote", remote, command(remote, line, V | {"hosts": fixed("web1")}, "remote-shell-cmd")),
                ("task", flow, orquesta(flow, V, {"call": in_task})),
            ]:
                yield Usage(f"tokens/{caller.name}/{place}/{name}", WITHOUT_HOSTS, run(ref, {"v": "a;b"}, caller.user), files)
        for name, expression in CALLS.items():
            ref = caller.ref("token", "python", name)
            observe = run(ref, {"v": caller.name}, caller.user)
            yield Usage(f"tokens/{caller.name}/python/{name}", WITHOUT_HOSTS, observe, python(ref, expression, V))
    for limit, permissions in PERMISSIONS.items():
        owner = identifier("shared", limit)
        manifest, since = pack(owner, permissions=permissions), "0.5.0" if "own_keys" in permissions else FIRST_RELEASE
        for caller in (ADMINISTRATOR, SHARE):
            prefix = f"tokens/{caller.name}/{limit}"
            for name, expression in CALLS.items():
                ref = f"{owner}.{identifier('python', name)}"
                observe, files = run(ref, {"v": caller.name}, caller.user), manifest | python(ref, expression, V)
                yield Usage(f"{prefix}/python/{name}", WITHOUT_HOSTS, observe, files, since)
            for name, line in REQUESTS.items():
                ref = f"{owner}.{identifier('remote', name)}"
                files = manifest | command(ref, line, {"hosts": fixed("web1")}, "remote-shell-cmd")
                yield Usage(f"{prefix}/remote/{name}", WITHOUT_HOSTS, run(ref, {}, caller.user), files, since)
