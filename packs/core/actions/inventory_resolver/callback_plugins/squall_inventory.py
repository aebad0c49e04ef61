"""An Ansible plug-in that prints the hosts of a pattern, in Ansible's order and with their connection settings."""

from __future__ import annotations

import json
import os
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
            answer = {"hosts": [settings(play, host) for host in inventory.get_hosts(pattern, ignore_restrictions=True)]}
        except AnsibleError as error:
            answer = {"error": str(error)}
        print(f"\nsquall_inventory: {json.dumps(answer)}", flush=True)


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
