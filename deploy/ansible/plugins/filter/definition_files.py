"""Filter `definition_files`: the files that define roles."""

import hashlib
import json

import yaml

DOCUMENTATION = """
name: definition_files
short_description: The files that define roles, for the module files
description: Each role, each team, each user's assignment and each mapping of an LDAP group has a file of its own.
positional: _input, directory
options:
  _input:
    description: A mapping with the lists roles, assignments, mappings and teams.
    type: dict
    required: true
  directory:
    description: The directory of the definitions.
    type: str
    required: true
"""

EXAMPLES = """
files: "{{ st2_rbac | squall.squall.definition_files('/var/lib/squall/rbac') }}"
"""

RETURN = """
_value:
  description: Files with path, content and mode.
  type: list
"""

# The key that identifies a definition of each kind.
KEYS = {"roles": "name", "assignments": "username", "mappings": "group", "teams": "name"}


def name(kind, definition):
    """Returns the name of a file. Those of LDAP groups contain characters that names of files can't have."""
    key = str(definition[KEYS[kind]])
    return hashlib.sha1(key.encode()).hexdigest() if kind == "mappings" else key


def definition_files(definitions, directory):
    """Returns the files."""
    return [
        {
            "path": f"{directory}/{kind}/{name(kind, definition)}.yaml",
            # Ansible's own types of texts aren't known to the YAML library.
            "content": yaml.safe_dump(json.loads(json.dumps(definition)), sort_keys=False),
            "mode": "0640",
        }
        for kind in KEYS
        for definition in definitions.get(kind) or []
    ]


class FilterModule:
    """Registers the filter."""

    def filters(self):
        return {"definition_files": definition_files}
