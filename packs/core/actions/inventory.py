"""Lists the hosts of an Ansible inventory that match a pattern."""

import json
import os
import subprocess
import sys

from st2common.runners.base_action import Action


class InventoryError(Exception):
    pass


class Inventory(Action):
    def run(self, pattern, allow_empty, inventory=None):
        try:
            listing = read_inventory(inventory, pattern)
            hosts = list(dict.fromkeys(members(listing, "all")))
            if not hosts and not allow_empty:
                raise InventoryError(f'No host matches the pattern "{pattern}".')
        except InventoryError as error:
            print(error, file=sys.stderr)
            return False, None
        # Other variables stay out of the result, because they may be passwords.
        variables = listing.get("_meta", {}).get("hostvars", {})
        return {"hosts": hosts, "addresses": [address(host, variables.get(host, {})) for host in hosts]}


def read_inventory(inventory, pattern):
    command = ["ansible-inventory", "--list", f"--limit={pattern}"]
    if inventory:
        command.append(f"--inventory={inventory}")
    environment = {
        **os.environ,
        # By default, Ansible only warns of an unreadable source, or of a misspelled name in "web:!canary".
        "ANSIBLE_INVENTORY_UNPARSED_FAILED": "true",
        "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "true",
        "ANSIBLE_HOST_PATTERN_MISMATCH": "error",
        "LC_ALL": "C.UTF-8",
    }
    # Ansible has an interpreter and libraries of its own.
    environment.pop("PYTHONPATH", None)
    try:
        done = subprocess.run(
            command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=False
        )
    except FileNotFoundError:
        raise InventoryError("ansible-inventory was not found. Install ansible-core on the node.") from None
    if done.returncode != 0:
        raise InventoryError(done.stderr.strip())
    sys.stderr.write(done.stderr)
    # Ansible wraps the strings that come from dynamic inventories.
    return json.loads(done.stdout, object_hook=lambda value: value.get("__ansible_unsafe", value))


def members(listing, name):
    group = listing.get(name, {})
    yield from group.get("hosts", [])
    for child in group.get("children", []):
        yield from members(listing, child)


def address(host, variables):
    """Returns the host as the remote runners take it."""
    name, port = str(variables.get("ansible_host", host)), variables.get("ansible_port")
    if port is None:
        return name
    return f"[{name}]:{port}" if ":" in name else f"{name}:{port}"
