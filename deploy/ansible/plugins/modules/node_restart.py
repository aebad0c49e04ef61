#!/usr/bin/python
"""Restarts a node and waits until it is ready."""

import os
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import health, run_patiently, started_at

DOCUMENTATION = """
module: node_restart
short_description: Restarts a Squall node and waits until it is ready
description:
  - In a play with C(serial=1), the nodes of a cluster restart one after the other, and the cluster stays available.
  - A node that isn't running is started. One of 0.5.0 or later finishes its actions before it restarts.
options:
  address:
    description: The address at which the host reaches its own node.
    type: str
    default: 127.0.0.1
  port:
    description: A port of the node that answers health checks.
    type: int
    default: 8080
  timeout:
    description: Longest time in seconds until the node is ready.
    type: int
    default: 120
  restart:
    description:
      - V(always) restarts a running node.
      - V(changed) restarts it if one of O(files) changed since it started.
      - V(unready) does so only if the node doesn't even serve, and doesn't wait for a node that it leaves alone.
    type: str
    choices: [always, changed, unready]
    default: always
  files:
    description: The files that the node reads only when it starts.
    type: list
    elements: path
    default: []
  drain:
    description:
      - The node's name in its cluster. If it is given, a serving node finishes its actions before it restarts.
      - A node that was cordoned before stays cordoned.
    type: str
author: the authors of Squall
"""

EXAMPLES = """
- name: Restart the node if its configuration changed
  squall.squall.node_restart:
    restart: changed
    files: [/etc/squall/squall.toml]
"""

RETURN = """
seconds:
  description: Time until the node was ready.
  type: float
  returned: always
"""

# Seconds. A node doesn't serve for a moment when a server restarts.
GRACE_PERIOD = 15
# Exists while the node is cordoned for a restart, so that the run after an interrupted one uncordons it.
OWN_CORDON = Path("/etc/squall/cordoned-for-restart")


def changed_since(files, instant):
    """Returns true if a file was replaced after an instant. Packages keep the modification times of their files."""
    return any(os.path.exists(path) and os.stat(path).st_ctime > instant for path in files)


def serves(parameters):
    """Returns true if the node serves now or shortly. Without RabbitMQ or PostgreSQL it does, but isn't ready."""
    deadline = time.monotonic() + GRACE_PERIOD
    while not (health(parameters, "serving")[1] or health(parameters, "ready")[1]):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.5)
    return True


def must_restart(parameters, started):
    """Returns true if a running node has to be restarted."""
    if parameters["restart"] == "always":
        return True
    if not changed_since(parameters["files"], started):
        return False
    return parameters["restart"] == "changed" or not serves(parameters)


def drain(module):
    """Lets a serving node finish its actions."""
    name = module.params["drain"]
    if not name or not serves(module.params):
        return
    if " cordon: " not in health(module.params, "ready")[0]:
        OWN_CORDON.touch()
    code, _, errors = run_patiently(module, ["squall", "cluster", "cordon", name], GRACE_PERIOD)
    if code != 0:
        # Nodes of earlier releases can't be cordoned.
        OWN_CORDON.unlink(missing_ok=True)
        module.warn(f"{name} restarts without a drain, which ends actions after node.stop_timeout: {errors.strip()}")
        return
    code, _, errors = module.run_command(["squall", "cluster", "drain", name])
    if code != 0 and serves(module.params):
        module.fail_json(msg=f"{name} can't be drained, and stays cordoned until the next run: {errors.strip()}")


def uncordon(module):
    name = module.params["drain"]
    code, _, errors = run_patiently(module, ["squall", "cluster", "uncordon", name], GRACE_PERIOD)
    if code != 0:
        module.fail_json(msg=f"{name} stays cordoned until the next run: {errors.strip()}")
    OWN_CORDON.unlink()


def restart_when_idle(module):
    """Lets the node restart once its actions have ended. Returns false if it can't, because it is too old or unwell."""
    if not serves(module.params) or module.run_command(["squall", "restart", "--status"])[0] != 0:
        return False
    code, _, errors = module.run_command(["squall", "restart"])
    if code != 0:
        module.fail_json(msg=errors.strip())
    return True


def main():
    module = AnsibleModule(
        argument_spec={
            "address": {"type": "str", "default": "127.0.0.1"},
            "port": {"type": "int", "default": 8080},
            "timeout": {"type": "int", "default": 120},
            "restart": {"type": "str", "choices": ["always", "changed", "unready"], "default": "always"},
            "files": {"type": "list", "elements": "path", "default": []},
            "drain": {"type": "str"},
        },
        supports_check_mode=True,
    )
    started = started_at(module, "squall")
    changed = started is None or must_restart(module.params, started)
    if module.check_mode or (module.params["restart"] == "unready" and not changed):
        module.exit_json(changed=changed, seconds=0.0)
    if changed and started is not None:
        drain(module)
    has_restarted = changed and started is not None and restart_when_idle(module)
    began = time.monotonic()
    if changed and not has_restarted:
        verb = "start" if started is None else "restart"
        code, _, errors = module.run_command(["systemctl", verb, "squall"])
        if code != 0:
            module.fail_json(msg=f"systemctl {verb} squall failed: {errors.strip()}")
    while True:
        report, ready = health(module.params, "ready")
        elapsed = time.monotonic() - began
        if ready:
            if module.params["drain"] and OWN_CORDON.exists():
                uncordon(module)
                changed = True
            elif " cordon: " in report:
                module.warn("The node is cordoned: it takes no work until `squall cluster uncordon`.")
            module.exit_json(changed=changed, seconds=round(elapsed, 1))
        if elapsed > module.params["timeout"]:
            module.fail_json(msg=f"The node isn't ready after {elapsed:.0f} s: {report.strip()}")
        time.sleep(0.2)


if __name__ == "__main__":
    main()
