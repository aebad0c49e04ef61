#!/usr/bin/python
"""Waits until this host's PostgreSQL takes part in its Patroni cluster."""

import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import NotYetError
from ansible_collections.squall.squall.plugins.module_utils.patroni import call, replication

DOCUMENTATION = """
module: patroni_member
short_description: Waits until this host's PostgreSQL takes part in its Patroni cluster
description:
  - It does if it is the primary, or if the primary streams to it. The cluster must also have a synchronous standby.
options:
  name:
    description: The member's name.
    type: str
    required: true
  address:
    description: The address and port of its REST API.
    type: str
    required: true
  restart:
    description: Restarts Patroni and PostgreSQL first. A primary hands over to the synchronous standby.
    type: bool
    default: false
  settings:
    description: Settings of the cluster, which are applied. Others are kept.
    type: dict
    required: true
  timeout:
    description: Longest time to wait, in seconds.
    type: int
    default: 600
author: the authors of Squall
"""

EXAMPLES = """
- name: Wait for the member
  squall.squall.patroni_member:
    name: n1
    address: 10.0.0.11:8008
    settings: { synchronous_mode: true }
"""

RETURN = ""


def contains(present, wanted):
    if isinstance(present, dict) and isinstance(wanted, dict):
        return all(contains(present.get(key), value) for key, value in wanted.items())
    return present == wanted


def converge(module, changes):
    """Raises an error until the cluster is as it should be. Appends the settings that it applies to `changes`."""
    name, address, settings = (module.params[key] for key in ("name", "address", "settings"))
    working, has_standby = replication(address)
    if name not in working:
        raise NotYetError(f"the primary doesn't stream to {name}")
    # Until the first standby has its copy, strict mode would stop all commits.
    wanted = {key: value for key, value in settings.items() if has_standby or key != "synchronous_mode_strict"}
    if not contains(call(address, "/config"), wanted):
        changes.append(call(address, "/config", "PATCH", wanted))
        raise NotYetError("the settings aren't applied")
    if not has_standby:
        raise NotYetError("there is no synchronous standby")


def main():
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "address": {"type": "str", "required": True},
            "restart": {"type": "bool", "default": False},
            "settings": {"type": "dict", "required": True},
            "timeout": {"type": "int", "default": 600},
        },
    )
    if module.params["restart"]:
        module.run_command(["systemctl", "restart", "patroni"], check_rc=True)
    deadline = time.monotonic() + module.params["timeout"]
    changes = []
    while True:
        try:
            converge(module, changes)
            module.exit_json(changed=bool(changes) or module.params["restart"])
        except NotYetError as error:
            if time.monotonic() > deadline:
                module.fail_json(msg=f"PostgreSQL isn't ready: {error}. See `journalctl -u patroni`")
        time.sleep(1)


if __name__ == "__main__":
    main()
