#!/usr/bin/python
"""Restarts a node and waits until it is ready."""

import os
import time
import urllib.error
import urllib.request

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: node_restart
short_description: Restarts a Squall node and waits until it is ready
description:
  - In a play with C(serial=1), the nodes of a cluster restart one after the other, and the cluster stays available.
  - A node that isn't running is started.
options:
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
      - V(unready) does the same, but only if the node isn't ready.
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
      - The node's name in its cluster. If it is given, a node that is ready finishes its actions before it restarts.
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

# Seconds.
UNREADY_GRACE_PERIOD = 15


def readiness(port):
    """Returns the node's report and whether it is ready."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}/healthz/ready")
    # The environment's proxy can't reach this machine's loopback address.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=5) as response:
            return response.read().decode(errors="replace"), True
    except urllib.error.HTTPError as error:
        return error.read().decode(errors="replace"), False
    except OSError as error:
        return str(error), False


def started_at(module):
    """Returns when the node started, in seconds of the wall clock, or nothing if it doesn't run."""
    if module.run_command(["systemctl", "is-active", "--quiet", "squall"])[0] != 0:
        return None
    command = ["systemctl", "show", "--property=ExecMainStartTimestampMonotonic", "--value", "squall"]
    microseconds = int(module.run_command(command, check_rc=True)[1])
    return time.time() - time.monotonic() + microseconds / 1e6


def changed_since(files, instant):
    """Returns true if a file was replaced after an instant. Packages keep the modification times of their files."""
    return any(os.path.exists(path) and os.stat(path).st_ctime > instant for path in files)


def stays_unready(port):
    """Returns true if a node isn't ready for a while. It isn't for a moment when a server restarts."""
    deadline = time.monotonic() + UNREADY_GRACE_PERIOD
    while not readiness(port)[1]:
        if time.monotonic() > deadline:
            return True
        time.sleep(0.5)
    return False


def must_restart(parameters, started):
    """Returns true if a running node has to be restarted."""
    if parameters["restart"] == "always":
        return True
    if not changed_since(parameters["files"], started):
        return False
    return parameters["restart"] == "changed" or stays_unready(parameters["port"])


def drain(module):
    """Lets the node finish its actions. Returns true if it has to be uncordoned afterwards."""
    name = module.params["drain"]
    report, ready = readiness(module.params["port"])
    if not name or not ready:
        return False
    code, _, errors = module.run_command(["squall", "cluster", "cordon", name])
    if code != 0:
        # Nodes of earlier releases can't be cordoned.
        module.warn(f"{name} restarts without a drain, which ends actions after node.stop_timeout: {errors.strip()}")
        return False
    code, _, errors = module.run_command(["squall", "cluster", "drain", name])
    if code != 0:
        module.fail_json(msg=f"{name} can't be drained, and stays cordoned: {errors.strip()}")
    return " cordon: " not in report


def main():
    module = AnsibleModule(
        argument_spec={
            "port": {"type": "int", "default": 8080},
            "timeout": {"type": "int", "default": 120},
            "restart": {"type": "str", "choices": ["always", "changed", "unready"], "default": "always"},
            "files": {"type": "list", "elements": "path", "default": []},
            "drain": {"type": "str"},
        },
        supports_check_mode=True,
    )
    started = started_at(module)
    changed = started is None or must_restart(module.params, started)
    if module.check_mode:
        module.exit_json(changed=changed, seconds=0.0)
    must_uncordon = changed and started is not None and drain(module)
    began = time.monotonic()
    if changed:
        verb = "start" if started is None else "restart"
        code, _, errors = module.run_command(["systemctl", verb, "squall"])
        if code != 0:
            module.fail_json(msg=f"systemctl {verb} squall failed: {errors.strip()}")
    while True:
        report, ready = readiness(module.params["port"])
        elapsed = time.monotonic() - began
        if ready:
            if must_uncordon:
                module.run_command(["squall", "cluster", "uncordon", module.params["drain"]], check_rc=True)
            elif " cordon: " in report:
                module.warn("The node is cordoned: it takes no work until `squall cluster uncordon`.")
            module.exit_json(changed=changed, seconds=round(elapsed, 1))
        if elapsed > module.params["timeout"]:
            module.fail_json(msg=f"The node isn't ready after {elapsed:.0f} s: {report.strip()}")
        time.sleep(0.2)


if __name__ == "__main__":
    main()
