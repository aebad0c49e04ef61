"""Filter `without_majority`: the clusters that can't do without a host."""

DOCUMENTATION = """
name: without_majority
short_description: The clusters that can't do without a host
description: The other members of a cluster must be a majority to agree on a removal.
positional: _input, host, down
options:
  _input:
    description: The inventory's groups.
    type: dict
    required: true
  host:
    description: The host to remove.
    type: str
    required: true
  down:
    description: The hosts that don't answer.
    type: list
    elements: str
    required: true
"""

EXAMPLES = """
blocked: "{{ groups | squall.squall.without_majority('n3', ['n2']) }}"
"""

RETURN = """
_value:
  description: Names of groups.
  type: list
"""


def without_majority(groups, host, down):
    """Returns the groups."""
    return [
        name
        for name in ("squall", "mongodb", "rabbitmq", "postgresql")
        if host in groups.get(name, []) and 2 * len(set(groups[name]) - {host, *down}) <= len(groups[name])
    ]


class FilterModule:
    """Registers the filter."""

    def filters(self):
        return {"without_majority": without_majority}
