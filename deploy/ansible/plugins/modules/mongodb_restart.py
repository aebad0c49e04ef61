#!/usr/bin/python
"""Restarts a MongoDB server and waits until it takes part in its replica set again."""

import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import mongodb_tls

try:
    import pymongo
    from pymongo.errors import AutoReconnect

    PYMONGO = True
except ImportError:
    PYMONGO = False

DOCUMENTATION = """
module: mongodb_restart
short_description: Restarts a MongoDB server and waits until it takes part in its replica set again
description:
  - With C(throttle=1), the members of a replica set restart one after the other, and a majority stays available.
options:
  port:
    description: The server's port on this host.
    type: int
    default: 27017
  timeout:
    description: Longest time in seconds until the server is primary or secondary.
    type: int
    default: 120
author: the authors of Squall
"""

EXAMPLES = """
- name: Restart MongoDB
  squall.squall.mongodb_restart:
  throttle: 1
"""

RETURN = """
seconds:
  description: Time until the server took part again.
  type: float
  returned: always
"""


def is_member(port):
    """Returns true if the server is primary or secondary. A server that has no replica set yet needn't be."""
    client = pymongo.MongoClient("127.0.0.1", port, directConnection=True, serverSelectionTimeoutMS=2000, **mongodb_tls())
    try:
        state = client.admin.command("isMaster")
    except AutoReconnect:
        return False
    finally:
        client.close()
    return state.get("ismaster") or state.get("secondary") or "setName" not in state


def main():
    module = AnsibleModule(
        argument_spec={"port": {"type": "int", "default": 27017}, "timeout": {"type": "int", "default": 120}},
        supports_check_mode=True,
    )
    if not PYMONGO:
        module.fail_json(msg="The Python package pymongo is missing on this host")
    if module.check_mode:
        module.exit_json(changed=True, seconds=0.0)
    began = time.monotonic()
    module.run_command(["systemctl", "daemon-reload"], check_rc=True)
    module.run_command(["systemctl", "restart", "mongod"], check_rc=True)
    while not is_member(module.params["port"]):
        if time.monotonic() - began > module.params["timeout"]:
            module.fail_json(msg="The server is neither primary nor secondary: see its log")
        time.sleep(0.5)
    module.exit_json(changed=True, seconds=round(time.monotonic() - began, 1))


if __name__ == "__main__":
    main()
