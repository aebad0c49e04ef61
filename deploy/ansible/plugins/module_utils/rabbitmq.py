"""Reads the state of a RabbitMQ cluster with rabbitmqctl."""

import json
from typing import NamedTuple

from ansible_collections.squall.squall.plugins.module_utils.host import NotYetError

# The number of members on which RabbitMQ places a new quorum queue.
QUEUE_REPLICAS = 3


class Cluster(NamedTuple):
    """A cluster as one of its brokers sees it."""

    members: frozenset = frozenset()
    running: frozenset = frozenset()


class Queue(NamedTuple):
    """A quorum queue, with the brokers that hold its replicas and those on which they run."""

    name: str
    members: frozenset
    online: frozenset


def node_name(address):
    return f"rabbit@{address}"


def query(module, node, *arguments):
    command = ["rabbitmqctl", "--quiet", "--node", node, "--timeout", "30", "--formatter", "json", *arguments]
    code, output, _ = module.run_command(command)
    if code != 0:
        raise NotYetError(f"{node} doesn't answer `rabbitmqctl {arguments[0]}`")
    return json.loads(output)


def cluster_of(module, node):
    """Returns a broker's cluster, which is empty if that broker isn't running."""
    try:
        status = query(module, node, "cluster_status")
    except NotYetError:
        return Cluster()
    return Cluster(frozenset(status["disk_nodes"]), frozenset(status["running_nodes"]))


def quorum_queues(module, node):
    rows = query(module, node, "list_queues", "name", "type", "members", "online")
    # RabbitMQ 4 lists members for classic queues, too.
    quorum = [row for row in rows if row["type"] == "quorum"]
    return [Queue(row["name"], frozenset(row["members"]), frozenset(row["online"])) for row in quorum]
