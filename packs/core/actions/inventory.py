"""Lists the hosts of an Ansible inventory that match a pattern."""

from __future__ import annotations

import ipaddress
import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from st2common.runners.base_action import Action

# A playbook without tasks. The plug-in beside it prints the hosts.
RESOLVER = Path(__file__).with_name("inventory_resolver") / "playbook"
# Ansible words this error like its warning.
MISMATCH = "Could not match supplied host pattern, ignoring"
HOST_NAME = re.compile(r"\w[\w.-]*")
USER_NAME = re.compile(r"\w[\w.@\\$+-]*")
SSH_CONNECTIONS = {"libssh", "mitogen_ssh", "netconf", "network_cli", "paramiko", "paramiko_ssh", "smart", "ssh"}
NETWORK_CONNECTIONS = SSH_CONNECTIONS | {"grpc", "httpapi", "psrp", "winrm"}


class InventoryError(Exception):
    pass


class Inventory(Action):
    def run(
        self, pattern: str, allow_empty: bool, inventory: str | None = None, include_settings: bool = False
    ) -> tuple[bool, object]:
        try:
            hosts, listed = resolve(inventory, pattern)
            if not hosts and not allow_empty:
                raise InventoryError(f'No host matches the pattern "{pattern}".')
            addresses, targets = [host.address() for host in hosts], [host.target() for host in hosts]
        except InventoryError as error:
            print(error, file=sys.stderr)
            return False, None
        for host in hosts:
            if reason := host.obstacle():
                print(f'Host "{host.name}" has no SSH address: {reason}.', file=sys.stderr)
        result: dict[str, object] = {"hosts": [host.name for host in hosts], "addresses": addresses, "targets": targets}
        if include_settings:
            result["settings"] = {host.name: host.settings() for host in hosts if not host.obstacle()}
            result["listed"] = listed
        return True, result


@dataclass
class Host:
    """The settings with which Ansible would connect. Other variables stay out, because they may be passwords."""

    name: str
    connection: str
    host: str
    port: int | None
    remote_user: str | None
    user_error: str | None = None
    groups: list[str] = field(default_factory=list)

    def address(self) -> str | None:
        """Returns `host[:port]`, or `None` if the host isn't reached over the network, such as a container."""
        is_localhost = self.connection == "local" and self.host in ("localhost", "127.0.0.1", "::1")
        if self.connection not in NETWORK_CONNECTIONS and not is_localhost:
            return None
        if not HOST_NAME.fullmatch(self.host) and not is_ipv6(self.host):
            raise self.invalid("address", self.host)
        if self.port is None:
            return self.host
        if not 0 < self.port < 65536:
            raise self.invalid("port", self.port)
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def obstacle(self) -> str | None:
        """Returns the reason why the remote runners can't log in as Ansible would."""
        if self.connection not in SSH_CONNECTIONS:
            return f'its connection is "{self.connection}"'
        if self.user_error:
            return f"its user can't be resolved: {self.user_error.rstrip('.')}"
        if self.remote_user and not USER_NAME.fullmatch(self.remote_user):
            return f"its user is invalid: {self.remote_user!r}"
        return None

    def target(self) -> str | None:
        """Returns `[user@]host[:port][ as name]` for the remote runners, or `None` if there is an obstacle."""
        if self.obstacle():
            return None
        user = f"{self.remote_user}@" if self.remote_user else ""
        label = f" as {self.name}" if self.name != self.host and HOST_NAME.fullmatch(self.name) else ""
        return f"{user}{self.address()}{label}"

    def settings(self) -> dict[str, object]:
        """Returns the host's entry in a manifest."""
        address = None if self.host == self.name else self.host
        return {"address": address, "port": self.port, "user": self.remote_user or None, "groups": self.groups}

    def invalid(self, setting: str, value: object) -> InventoryError:
        return InventoryError(f'Host "{self.name}" has an invalid {setting}: {value!r}.')


def is_ipv6(text: str) -> bool:
    address, has_zone, zone = text.partition("%")
    try:
        ipaddress.IPv6Address(address)
    except ValueError:
        return False
    return not has_zone or bool(HOST_NAME.fullmatch(zone))


def resolve(inventory: str | None, pattern: str) -> tuple[list[Host], dict[str, list[str]]]:
    """Returns the hosts that match, and the names of all hosts and groups of the inventory."""
    command = ["ansible-playbook", str(RESOLVER)]
    if inventory:
        command.append(f"--inventory={inventory}")
    environment = {
        **os.environ,
        "ANSIBLE_STDOUT_CALLBACK": "squall_inventory",
        # Other plug-ins would report a run of a playbook.
        "ANSIBLE_CALLBACKS_ENABLED": "squall_inventory",
        # By default, Ansible only warns of an unreadable source, or of a misspelled name in "web:!canary".
        "ANSIBLE_INVENTORY_UNPARSED_FAILED": "true",
        "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "true",
        "ANSIBLE_HOST_PATTERN_MISMATCH": "error",
        "LC_ALL": "C.UTF-8",
        "SQUALL_HOST_PATTERN": pattern,
    }
    # Ansible has an interpreter and libraries of its own.
    environment.pop("PYTHONPATH", None)
    try:
        done = subprocess.run(
            command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=False
        )
    except FileNotFoundError:
        raise InventoryError("ansible-playbook was not found. Install ansible-core on the node.") from None
    printed = re.search(r"^squall_inventory: (.*)", done.stdout, re.MULTILINE)
    if done.returncode != 0 or not printed:
        raise InventoryError(done.stderr.strip() or f"Ansible listed no hosts, and exited with code {done.returncode}.")
    sys.stderr.write(done.stderr)
    answer = json.loads(printed[1])
    if "error" in answer:
        raise InventoryError(answer["error"].replace(MISMATCH, "The inventory has no such host or group"))
    return [Host(**host) for host in answer["hosts"]], answer["listed"]
