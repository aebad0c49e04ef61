#!/usr/bin/python
"""Waits until all members of a replicated server work."""

import json
import socket
import time

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import NotYetError, etcdctl_command, mongodb_tls
from ansible_collections.squall.squall.plugins.module_utils.patroni import replication
from ansible_collections.squall.squall.plugins.module_utils.rabbitmq import QUEUE_REPLICAS, cluster_of, node_name, quorum_queues

try:
    import pymongo
except ImportError:
    # Only the hosts of MongoDB have it.
    pymongo = None

DOCUMENTATION = """
module: server_members
short_description: Waits until all members of a replicated server work
description:
  - Runs on the host of one member, and changes nothing.
  - Members that only the server knows must work too, because they count towards its majority.
options:
  server:
    description: The server.
    type: str
    choices: [MongoDB, RabbitMQ, etcd, PostgreSQL, ZooKeeper]
    required: true
  members:
    description: The addresses of the expected members, by name.
    type: dict
    required: true
  address:
    description: The address of this host.
    type: str
    required: true
  port:
    description: The port for clients, or that of Patroni for PostgreSQL. RabbitMQ needs none.
    type: int
  timeout:
    description: Longest time to wait, in seconds.
    type: int
    default: 300
author: the authors of Squall
"""

EXAMPLES = """
- name: Wait for the replica set
  squall.squall.server_members:
    server: MongoDB
    members: { n1: 10.0.0.11, n2: 10.0.0.12, n3: 10.0.0.13 }
    address: 10.0.0.11
    port: 27017
"""

RETURN = ""

# Seconds.
CALL_TIMEOUT = 5


def membership_faults(expected, known, works):
    yield from (f"{member} isn't a member" for member in sorted(set(expected) - set(known)))
    for member in sorted(known):
        if not works(member):
            yield f"{member} isn't working" + ("" if member in expected else ", and isn't in the inventory")


def mongodb_faults(_module, members, address, port):
    def hello(member):
        timeouts = dict.fromkeys(["serverSelectionTimeoutMS", "socketTimeoutMS"], CALL_TIMEOUT * 1000)
        try:
            with pymongo.MongoClient(member, directConnection=True, **timeouts, **mongodb_tls()) as client:
                return client.admin.command("isMaster")
        except pymongo.errors.PyMongoError:
            return {}

    def works(member):
        state = hello(member)
        return "primary" in state and (state["ismaster"] or state["secondary"])

    own = hello(f"{address}:{port}")
    if "hosts" not in own:
        raise NotYetError(f"{address}:{port} isn't working")
    expected = [f"{member.lower()}:{port}" for member in members.values()]
    yield from membership_faults(expected, own["hosts"] + own.get("passives", []), works)


def rabbitmq_faults(module, members, address, _port):
    own = node_name(address)
    cluster = cluster_of(module, own)
    if not cluster.members:
        raise NotYetError(f"{own} isn't working")
    expected = [node_name(member) for member in members.values()]
    faults = list(membership_faults(expected, cluster.members, lambda member: member in cluster.running))
    yield from faults or (
        f"the queue {queue.name} runs only on {sorted(queue.online)}"
        for queue in quorum_queues(module, own)
        if len(queue.online) < min(QUEUE_REPLICAS, len(members))
    )


def etcd_faults(module, members, address, port):
    code, output, _ = module.run_command(etcdctl_command([f"https://{address}:{port}"], "member", "list"))
    if code != 0:
        raise NotYetError(f"{address}:{port} isn't working")
    # A member that has never started has neither a name nor client URLs.
    urls = {member.get("name", member["peerURLs"][0]): member.get("clientURLs") for member in json.loads(output)["members"]}

    def works(member):
        return urls[member] and module.run_command(etcdctl_command(urls[member], "get", "health"))[0] == 0

    yield from membership_faults(members, urls, works)


def postgresql_faults(_module, members, address, port):
    working, has_standby = replication(f"{address}:{port}")
    yield from (f"the primary doesn't stream to {name}" for name in members if name not in working)
    if not has_standby:
        yield "there is no synchronous standby"


def zookeeper_faults(_module, members, _address, port):
    def works(member):
        try:
            with socket.create_connection((members[member], port), CALL_TIMEOUT) as connection:
                connection.sendall(b"srvr")
                return b"Mode: " in connection.makefile("rb").read()
        except OSError:
            return False

    yield from membership_faults(members, members, works)


SERVERS = {
    "MongoDB": mongodb_faults,
    "RabbitMQ": rabbitmq_faults,
    "etcd": etcd_faults,
    "PostgreSQL": postgresql_faults,
    "ZooKeeper": zookeeper_faults,
}


def main():
    module = AnsibleModule(
        argument_spec={
            "server": {"type": "str", "choices": list(SERVERS), "required": True},
            "members": {"type": "dict", "required": True},
            "address": {"type": "str", "required": True},
            "port": {"type": "int"},
            "timeout": {"type": "int", "default": 300},
        },
    )
    server, deadline = module.params["server"], time.monotonic() + module.params["timeout"]
    while True:
        try:
            faults = list(SERVERS[server](module, *(module.params[key] for key in ("members", "address", "port"))))
        except NotYetError as error:
            faults = [str(error)]
        if not faults:
            module.exit_json(changed=False)
        if time.monotonic() > deadline:
            module.fail_json(
                msg=f"{server} lacks members: {'; '.join(faults)}. The playbook's other steps are complete. "
                "Run install to start a stopped member, or remove_node if its host is lost."
            )
        time.sleep(2)


if __name__ == "__main__":
    main()
