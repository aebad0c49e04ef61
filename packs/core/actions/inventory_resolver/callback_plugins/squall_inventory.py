"""An Ansible plug-in that prints the hosts of a pattern, in Ansible's order and with their connection settings."""

from __future__ import annotations

import json
import os
import stat
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError
from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import connection_loader
from ansible.template import Templar

OPTIONS = ("host", "port")


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "squall_inventory"

    def v2_playbook_on_play_start(self, play: Any) -> None:
        # Loading the plug-in defines its options.
        connection_loader.get("ssh", class_only=True)
        inventory, pattern = play.get_variable_manager()._inventory, os.environ["SQUALL_HOST_PATTERN"]
        answer: dict[str, object]
        try:
            # Only a limit can name a file of hosts.
            if "@" in pattern:
                inventory.subset(pattern)
                pattern = "all"
            hosts = inventory.get_hosts(pattern, ignore_restrictions=True)
            require_readable_variables(inventory._sources, hosts)
            listed = {"hosts": [str(name) for name in inventory.hosts], "groups": [str(name) for name in inventory.groups]}
            answer = {"hosts": [settings(play, host) for host in hosts], "listed": listed}
        except AnsibleError as error:
            answer = {"error": str(error)}
        print(f"\nsquall_inventory: {json.dumps(answer)}", flush=True)


def require_readable_variables(sources: list[str], hosts: list[Any]) -> None:
    """Fails if the hosts may have variables that Ansible would skip, because it can't tell that their files exist."""
    groups = {"all", *(group.name for host in hosts for group in host.get_groups())}
    owners = {"group_vars": groups, "host_vars": {host.name for host in hosts}}
    suffixes = ["", *(f".{extension.lstrip('.')}" for extension in constants.YAML_FILENAME_EXTENSIONS)]
    for source in filter(os.path.exists, sources):
        base = source if os.path.isdir(source) else os.path.dirname(source)
        for kind, names in owners.items():
            folder = os.path.join(base, kind)
            try:
                if is_folder(folder):
                    for name in names:
                        for suffix in suffixes:
                            visit(f"{folder}/{name}{suffix}", suffixes)
            except OSError as error:
                path = os.path.normpath(error.filename)
                raise AnsibleError(f"The inventory's variables in {path} can't be read: {error.strerror}.") from None


def is_folder(path: str) -> bool:
    """Raises OSError for a broken link, and for a folder whose files are out of reach."""
    if not os.path.lexists(path) or not stat.S_ISDIR(os.stat(path).st_mode):
        return False
    os.stat(f"{path}/.")
    return True


def visit(path: str, suffixes: list[str]) -> None:
    if is_folder(path):
        for name in os.listdir(path):
            if not name.startswith(".") and not name.endswith("~") and os.path.splitext(name)[1] in suffixes:
                visit(f"{path}/{name}", suffixes)


def settings(play: Any, host: Any) -> dict[str, object]:
    variables = play.get_variable_manager().get_vars(host=host)
    templar = Templar(loader=play.get_loader(), variables=variables)
    definitions = constants.config.get_configuration_definitions("connection", "ssh")

    def option(name: str) -> object:
        names = (entry["name"] for entry in definitions[name]["vars"])
        given = {name: templar.template(variables[name]) for name in names if name in variables}
        value = constants.config.get_config_value(name, plugin_type="connection", plugin_name="ssh", variables=given)
        return value if value is None or name == "port" else str(value)

    # A play may define the variables or have the vault's password. Only SSH targets need the user.
    user: dict[str, object]
    try:
        user = {"remote_user": option("remote_user")}
    except AnsibleError as error:
        user = {"remote_user": None, "user_error": " ".join(str(error).split())}
    try:
        connection = str(templar.template(variables.get("ansible_connection", constants.DEFAULT_TRANSPORT)))
        address = {name: option(name) for name in OPTIONS}
        groups = sorted({group.name for group in host.get_groups()} - {"all", "ungrouped"})
        return {"name": host.name, "groups": groups, "connection": connection.rpartition(".")[2], **address, **user}
    except AnsibleError as error:
        reason = " ".join(str(error).split())
    raise AnsibleError(f'The address of host "{host.name}" can\'t be resolved: {reason}')
