"""Filter `unsupported`: the combinations of systems and servers that are known not to work."""

import re

DOCUMENTATION = """
name: unsupported
short_description: The combinations of systems and servers that are known not to work
description:
  - Each reason names the hosts and the way out.
  - A version that isn't known is no reason, and neither is the origin of a server that is already installed.
options:
  _input:
    description: The descriptions of the hosts, as the role C(host) sets them in C(host_system).
    type: list
    elements: dict
    required: true
"""

EXAMPLES = """
reasons: "{{ ansible_play_hosts | map('extract', hostvars, 'host_system') | squall.squall.unsupported }}"
"""

RETURN = """
_value:
  description: The reasons.
  type: list
  elements: str
"""

# Nodes refuse older brokers.
OLDEST_RABBITMQ = (3, 10)
# The only series before 4.0 that forms a cluster with later ones.
LAST_RABBITMQ_3 = (3, 13)
# From this series on, MongoDB's allocator fails on a range of kernels. The range excludes its upper bound.
MONGODB_WITH_KERNEL_LIMITS = (8, 0)
KERNELS_WITHOUT_MONGODB = ((6, 19), (7, 0, 14))


def numbers(version):
    """Returns the leading numbers of a version, which are none if it is unknown."""
    leading = re.match(r"\d+(\.\d+)*", str(version))
    return tuple(map(int, leading.group().split("."))) if leading else ()


def is_installed(host, package):
    return bool(host["packages"][package]["installed"])


def version_of(host, package):
    """Returns the version that a host has, or would get from its own repositories."""
    return host["packages"][package]["installed"] or host["packages"][package]["available"]


def rabbitmq_version(host):
    return version_of(host, "rabbitmq-server") or (host["rabbitmq_version"] if host["os_family"] == "RedHat" else "")


def postgresql_major(host):
    """Returns the major version of the host's data, which an upgrade of the system leaves as it is."""
    return numbers(host["postgresql_version"] or version_of(host, "postgresql"))[:1]


def node_reasons(host):
    if host["os_family"] not in ("Debian", "RedHat"):
        yield f"Nodes need packages for apt or dnf. On {host['system']}, install Squall from its archive."


def mongodb_reasons(host):
    if host["mongodb_archive"] or is_installed(host, "mongodb-org-server"):
        return
    own = version_of(host, "mongodb-org-server")
    version = host["mongodb_version"] if host["has_mongodb_repository"] or not own else own
    if not host["has_mongodb_repository"] and not own:
        other = ", or set mongodb_version to 8.0" if host["system"].startswith("Ubuntu") else ""
        yield f"MongoDB {version} has no packages for {host['system']}. Set mongodb_archive{other}."
    first, fixed = KERNELS_WITHOUT_MONGODB
    if numbers(version) + (0,) >= MONGODB_WITH_KERNEL_LIMITS and first <= numbers(host["kernel"]) < fixed:
        yield (
            f"MongoDB {version} doesn't run on Linux {host['kernel']}. Boot a kernel before 6.19 or after 7.0.13, "
            "or set mongodb_archive to an archive of MongoDB 7.0."
        )


def rabbitmq_reasons(host):
    version = rabbitmq_version(host)
    has_own = bool(version_of(host, "rabbitmq-server"))
    if () < numbers(version) < OLDEST_RABBITMQ:
        remedy = "Install a newer one from RabbitMQ's repositories, or use a newer system"
        yield f"Nodes need RabbitMQ 3.10 or newer, not {version}. {remedy if has_own else 'Raise rabbitmq_version'}."
    if host["os_family"] == "RedHat" and not has_own and host["architecture"] != "x86_64":
        yield f"RabbitMQ's repositories have no Erlang for {host['architecture']}. Install Erlang and RabbitMQ yourself first."


def zookeeper_reasons(host):
    if host["os_family"] == "RedHat":
        yield f"{host['system']} has no package of ZooKeeper. Move it to Debian or Ubuntu, or use Redis."


def mixed_rabbitmq(hosts):
    series = {host["name"]: numbers(rabbitmq_version(host))[:2] for host in hosts}
    known = [version for version in series.values() if version]
    has_new_member = not all(is_installed(host, "rabbitmq-server") for host in hosts)
    if has_new_member and known and min(known) < LAST_RABBITMQ_3 < max(known):
        yield f"RabbitMQ 4 forms no cluster with versions before 3.13: {listed(series)}. Give new hosts the system of the others."


def mixed_postgresql(hosts):
    majors = {host["name"]: postgresql_major(host) for host in hosts}
    has_new_member = not all(host["has_patroni"] for host in hosts)
    if has_new_member and len(set(filter(None, majors.values()))) > 1:
        yield f"PostgreSQL replicates only within a major version: {listed(majors)}. Give new hosts the system of the others."


def listed(versions):
    return ", ".join(f"{'.'.join(map(str, version))} on {name}" for name, version in versions.items() if version)


REASONS_BY_GROUP = {
    "squall": node_reasons,
    "mongodb": mongodb_reasons,
    "rabbitmq": rabbitmq_reasons,
    "zookeeper": zookeeper_reasons,
}


def unsupported(hosts):
    """Returns the reasons, each once."""
    hosts = list(hosts)

    def members(group):
        return [host for host in hosts if group in host["groups"]]

    names_by_reason = {}
    for group, reasons in REASONS_BY_GROUP.items():
        for host in members(group):
            for reason in reasons(host):
                names_by_reason.setdefault(reason, []).append(host["name"])
    return [
        *(f"{', '.join(names)}: {reason}" for reason, names in names_by_reason.items()),
        *mixed_rabbitmq(members("rabbitmq")),
        *mixed_postgresql([host for host in members("postgresql") if host["replicates_postgresql"]]),
    ]


class FilterModule:
    """Registers the filter."""

    def filters(self):
        return {"unsupported": unsupported}
