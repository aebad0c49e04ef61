#!/usr/bin/python
"""Starts, repairs or removes a member of the RabbitMQ cluster."""

import os
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import NotYetError
from ansible_collections.squall.squall.plugins.module_utils.rabbitmq import (
    QUEUE_REPLICAS,
    Cluster,
    cluster_of,
    node_name,
    quorum_queues,
)

DOCUMENTATION = """
module: rabbitmq_member
short_description: Starts, repairs or removes a member of the RabbitMQ cluster
description:
  - After all brokers have stopped at once, each waits for all the others, because any of them may have the newest data.
  - Apply V(resumed) to all members together, and the other states to one member at a time.
options:
  address:
    description: The member's address.
    type: str
    required: true
  members:
    description: The addresses of all members that stay in the cluster.
    type: list
    elements: str
    required: true
  state:
    description:
      - V(resumed) starts this host's broker if it has data. The task succeeds even if the broker doesn't come up.
      - V(unblocked) makes a broker that is still waiting boot without the missing members.
      - V(joined) makes the broker a running member with replicas of the queues. One without data takes the place of a
        former member of its name. So does one that can't rejoin a running majority, after its data is set aside.
      - V(absent) removes the member. It runs on another member's host.
    type: str
    choices: [resumed, unblocked, joined, absent]
    default: joined
  founding:
    description: No member has data, so a broker that finds no others may create the cluster.
    type: bool
    default: false
author: the authors of Squall
"""

EXAMPLES = """
- name: Join the cluster
  squall.squall.rabbitmq_member:
    address: 10.0.0.11
    members: [10.0.0.11, 10.0.0.12, 10.0.0.13]
  throttle: 1
"""

RETURN = """
has_data:
  description: Whether this host has data of the member.
  type: bool
  returned: success
"""

SERVICE = "rabbitmq-server"
# Seconds. Brokers that all have their data find each other within the grace period.
BOOT_GRACE_PERIOD = 30
BOOT_TIMEOUT = 300
STOP_TIMEOUT = 5
CHANGE_TIMEOUT = 120


class Service:
    """The broker's systemd unit, which is running only once the broker has booted."""

    def __init__(self, module):
        self.module = module

    def systemctl(self, *arguments):
        return self.module.run_command(["systemctl", *arguments, SERVICE])[1].strip()

    def is_running(self):
        return self.systemctl("is-active") == "active"

    def is_changing(self):
        return bool(self.systemctl("show", "--value", "--property=Job"))

    def settle(self, seconds):
        """Waits until a start or stop has succeeded or failed."""
        deadline = time.monotonic() + seconds
        while self.is_changing() and time.monotonic() < deadline:
            time.sleep(0.5)

    def stop(self):
        # A broker that is waiting for the others doesn't react to SIGTERM.
        if not self.is_running():
            self.systemctl("stop", "--no-block")
            self.settle(STOP_TIMEOUT)
            self.systemctl("kill", "--signal=KILL")
        self.systemctl("stop")

    def restart(self, seconds):
        self.stop()
        self.systemctl("start", "--no-block")
        self.settle(seconds)


class Member:
    """A broker. The method for each state returns true if it changed something."""

    def __init__(self, module):
        self.module, self.service = module, Service(module)
        self.name = node_name(module.params["address"])
        self.all = [node_name(address) for address in module.params["members"]]
        self.data_dir = f"/var/lib/rabbitmq/mnesia/{self.name}"

    def has_data(self):
        return os.path.isdir(self.data_dir)

    def is_majority(self, cluster):
        return 2 * len(cluster.running) > len(self.all)

    def others(self):
        """Returns the largest cluster that runs on the other hosts."""
        largest = Cluster()
        for node in self.all:
            if node != self.name and not self.is_majority(largest):
                largest = max(largest, cluster_of(self.module, node), key=lambda cluster: len(cluster.running))
        return largest

    def run_while(self, is_needed, *command):
        """Repeats a command until it has had its effect. Returns true if it was needed."""
        deadline, changed, reason = time.monotonic() + CHANGE_TIMEOUT, False, ""
        while time.monotonic() < deadline:
            try:
                if not is_needed():
                    return changed
                _, output, errors = self.module.run_command(list(command))
                changed, reason = True, errors or output
            except NotYetError as error:
                reason = str(error)
            time.sleep(1)
        raise NotYetError(f"`{' '.join(command)}` had no effect: {reason.strip()}")

    def resume(self):
        if self.service.is_running() or not self.has_data():
            return False
        # One that is still booting may have read an earlier configuration.
        self.service.restart(BOOT_GRACE_PERIOD)
        return True

    def unblock(self):
        if not self.service.is_changing():
            return False
        # Only the first broker is forced, and the others copy its tables. Brokers that use Khepri reject the command:
        # they boot as soon as they are a majority.
        if self.name not in self.others().members and self.module.run_command(["rabbitmqctl", "force_boot"])[0] == 0:
            marker = Path(self.data_dir, "force_load")
            self.service.stop()
            # On a slow host, a broker that was still booting may have consumed the marker that `force_boot` created.
            marker.touch()
            self.service.restart(BOOT_TIMEOUT)
            # If the broker failed for another reason, a later start must not be forced.
            marker.unlink(missing_ok=True)
        else:
            self.service.settle(BOOT_TIMEOUT)
        return True

    def await_peer(self):
        """Returns another running broker. Right after the loss of a member, none may answer."""
        deadline = time.monotonic() + CHANGE_TIMEOUT
        while not (peers := self.others().running - {self.name}):
            if time.monotonic() > deadline:
                raise NotYetError("no other broker is running")
            time.sleep(1)
        return min(peers)

    def forget(self):
        """Removes the member from the cluster and its queues. The others take a while to notice that it has stopped."""
        peer = self.await_peer()

        def is_member():
            members = cluster_of(self.module, peer).members
            if not members:
                raise NotYetError(f"{peer} isn't running")
            return self.name in members

        def has_replicas():
            return any(self.name in queue.members for queue in quorum_queues(self.module, peer))

        forgotten = self.run_while(is_member, "rabbitmqctl", "--node", peer, "forget_cluster_node", self.name)
        return self.run_while(has_replicas, "rabbitmq-queues", "--node", peer, "shrink", self.name) or forgotten

    def start_empty(self):
        self.service.restart(BOOT_TIMEOUT)
        if not self.service.is_running():
            raise NotYetError("the broker doesn't start")

    def replace(self):
        self.service.stop()
        self.forget()
        if self.has_data():
            unused = f"{self.data_dir}.unused-{int(time.time())}"
            os.rename(self.data_dir, unused)
            self.module.warn(f"{self.name} couldn't rejoin its cluster, and starts empty. Its data is in {unused}.")
        self.start_empty()

    def lacks_replicas(self):
        wanted = min(QUEUE_REPLICAS, len(self.all))
        queues = quorum_queues(self.module, self.name)
        return any(self.name not in queue.members and len(queue.members) < wanted for queue in queues)

    def join(self):
        if self.module.params["founding"]:
            self.start_empty()
            return True
        cluster = self.others()
        if self.name in cluster.running:
            replaced = False
        elif self.is_majority(cluster) or not self.has_data():
            self.replace()
            replaced = True
        elif self.service.is_running():
            return False
        else:
            raise NotYetError("the broker doesn't start, and too few others run to replace it")
        return self.run_while(self.lacks_replicas, "rabbitmq-queues", "grow", self.name, "all") or replaced


def main():
    states = {"resumed": Member.resume, "unblocked": Member.unblock, "joined": Member.join, "absent": Member.forget}
    module = AnsibleModule(
        argument_spec={
            "address": {"type": "str", "required": True},
            "members": {"type": "list", "elements": "str", "required": True},
            "state": {"type": "str", "choices": list(states), "default": "joined"},
            "founding": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    member, state = Member(module), module.params["state"]
    if module.check_mode:
        module.exit_json(changed=state == "absent" or not member.service.is_running(), has_data=member.has_data())
    try:
        module.exit_json(changed=states[state](member), has_data=member.has_data())
    except NotYetError as error:
        module.fail_json(msg=f"{member.name}: {error}. See the logs in /var/log/rabbitmq.")


if __name__ == "__main__":
    main()
