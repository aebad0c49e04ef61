"""Filter `installation`: the state of an installation, from the surveys of its hosts."""

DOCUMENTATION = """
name: installation
short_description: The state of an installation, from the surveys of its hosts
description: The playbooks decide from this what to do, and whether they can.
positional: _input, groups, tls
options:
  _input:
    description: The results of the module C(survey), by host.
    type: dict
    required: true
  groups:
    description: The inventory's groups.
    type: dict
    required: true
  tls:
    description: Whether the servers shall use TLS. With null, new ones do, and existing ones stay as they are.
    type: bool
    required: true
"""

EXAMPLES = """
state: "{{ surveys | squall.squall.installation(groups, none) }}"
"""

RETURN = """
_value:
  description: Lists of hosts by their condition, and the stage of TLS.
  type: dict
"""


def tls_stage(hosts, wanted):
    """Returns `off`, `required`, or `switching` while the servers must accept connections with and without TLS."""
    for stage in ("switching", "required"):
        if any(host["tls"] == stage for host in hosts):
            return stage
    if any(host["in_cluster"] for host in hosts):
        return "switching" if wanted else "off"
    return "required" if wanted or wanted is None else "off"


def installation(surveys, groups, tls):
    """Combines the surveys."""
    up = {name: survey["found"] for name, survey in surveys.items() if "found" in survey}

    def having(group, fact):
        return [name for name in groups.get(group, []) if name in up and up[name][fact]]

    patroni = having("postgresql", "has_patroni")
    services = {"mongodb": "mongod", "rabbitmq": "rabbitmq-server", "postgresql": "patroni" if patroni else "postgresql"}
    return {
        "down": [name for name in surveys if name not in up],
        "ready": having("squall", "ready"),
        "installed": having("squall", "version"),
        "versions": [up[name]["version"] for name in having("squall", "version")],
        "stopped_servers": [
            f"{service} on {name}"
            for group, service in services.items()
            for name in groups.get(group, [])
            if name in up and service not in up[name]["services"]
        ],
        "tls": tls_stage(up.values(), tls) if any(groups.get(group) for group in services) else "off",
        "has_authority": bool(having("all", "has_authority")),
        "mongodb_sends_tls": bool(having("mongodb", "mongodb_sends_tls")),
        "postgresql_replicated": bool(patroni) or len(groups.get("postgresql", [])) >= 3,
        "postgresql_on_debian": all(up[name]["is_debian"] for name in groups.get("postgresql", []) if name in up),
        "with_patroni": patroni,
        "etcd_serves_health": bool(having("postgresql", "etcd_serves_health")),
        "with_databases": having("postgresql", "has_databases"),
    }


class FilterModule:
    """Registers the filter."""

    def filters(self):
        return {"installation": installation}
