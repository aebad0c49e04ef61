#!/usr/bin/python
"""Starts, restarts or removes a member of the etcd cluster in which Patroni elects the primary."""

import json
import os

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import ETCD_LOG_DIR, SERVERS_DIR, etcdctl_command, run_patiently

DOCUMENTATION = """
module: etcd_member
short_description: Starts, restarts or removes a member of the etcd cluster in which Patroni elects the primary
description:
  - Change one member at a time.
options:
  name:
    description: The member's name.
    type: str
    required: true
  peer_url:
    description: The URL at which the other members reach it.
    type: str
    required: true
  endpoints:
    description: The client URLs of all members, by name.
    type: dict
    required: true
  state:
    description:
      - V(started) waits until this host's member works. One without data joins, in place of a former one of its name.
      - V(restarted) also restarts a running member.
      - V(absent) removes the member. It runs on another member's host.
    type: str
    choices: [started, restarted, absent]
    default: started
  founding:
    description: The cluster is new, so its members know each other from their configuration.
    type: bool
    default: false
author: the authors of Squall
"""

EXAMPLES = """
- name: Start the member
  squall.squall.etcd_member:
    name: n1
    peer_url: https://10.0.0.11:2380
    endpoints: { n1: "https://10.0.0.11:2379", n2: "https://10.0.0.12:2379" }
  throttle: 1
"""

RETURN = ""

JOIN_SETTINGS = f"{SERVERS_DIR}/etcd-join.env"
# Seconds. etcd refuses changes until its members have been connected for a while.
TIMEOUT = 120


def etcdctl(module, endpoints, *arguments):
    command = etcdctl_command(endpoints, "--command-timeout=20s", *arguments)
    code, output, errors = run_patiently(module, command, TIMEOUT)
    if code != 0:
        module.fail_json(msg=f"etcdctl {' '.join(arguments)} failed: {errors.strip()}")
    return output


def remove(module, others):
    """Returns true if there was such a member. One that has never started has no name."""
    members = json.loads(etcdctl(module, others, "member", "list"))["members"]
    name, url = module.params["name"], module.params["peer_url"]
    former = [member for member in members if member.get("name") == name or url in member["peerURLs"]]
    if not module.check_mode:
        for member in former:
            etcdctl(module, others, "member", "remove", f"{member['ID']:x}")
    return bool(former)


def join(module, others):
    name, url = module.params["name"], module.params["peer_url"]
    remove(module, others)
    members = json.loads(etcdctl(module, others, "member", "add", name, f"--peer-urls={url}"))["members"]
    cluster = ",".join(f"{member.get('name', name)}={member['peerURLs'][0]}" for member in members)
    with open(JOIN_SETTINGS, "w", encoding="utf-8") as file:
        file.write(f"ETCD_INITIAL_CLUSTER_STATE=existing\nETCD_INITIAL_CLUSTER={cluster}\n")


def main():
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "peer_url": {"type": "str", "required": True},
            "endpoints": {"type": "dict", "required": True},
            "state": {"type": "str", "choices": ["started", "restarted", "absent"], "default": "started"},
            "founding": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    name, state, endpoints = (module.params[key] for key in ("name", "state", "endpoints"))
    others = [url for member, url in endpoints.items() if member != name]
    if state == "absent":
        module.exit_json(changed=remove(module, others))
    joins = not module.params["founding"] and not os.path.exists(ETCD_LOG_DIR)
    changed = joins or state == "restarted"
    if not module.check_mode:
        if joins:
            join(module, others)
        if changed:
            module.run_command(["systemctl", "restart", "--no-block" if joins else "--quiet", "etcd"], check_rc=True)
        etcdctl(module, [endpoints[name]], "get", "health")
    module.exit_json(changed=changed)


if __name__ == "__main__":
    main()
