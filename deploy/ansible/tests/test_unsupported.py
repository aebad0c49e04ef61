"""Checks which combinations of systems and servers the preflight refuses. scripts/lint-ansible.sh runs this."""

import unittest
from typing import Any

from ansible_collections.squall.squall.plugins.filter.unsupported import unsupported

Host = dict[str, Any]

UBUNTU = {"system": "Ubuntu 24.04", "mongodb_archive": "", "mongodb_version": "8.0", "has_mongodb_repository": True}
ROCKY = {"system": "Rocky 9.6", "os_family": "RedHat", "groups": ["squall", "rabbitmq"], "rabbitmq": ("", "")}
DEBIAN_12_MEMBER = {"name": "n2", "has_patroni": True, "postgresql_version": "15", "rabbitmq": ("3.10.8", "3.10.8")}


def host(system: Host | None = None, **differences: object) -> Host:
    """Describes a fresh Debian 13 with these differences. Each server has its installed and its available version."""
    facts: Host = {
        "name": "n1",
        "groups": ["squall", "mongodb", "rabbitmq", "postgresql", "zookeeper"],
        "os_family": "Debian",
        "system": "Debian 13.1",
        "architecture": "x86_64",
        "kernel": "6.12.43+deb13-amd64",
        "mongodb_archive": "mongodb.tar.gz",
        "mongodb_version": "7.0",
        "has_mongodb_repository": False,
        "rabbitmq_version": "4.2",
        "postgresql_version": "",
        "replicates_postgresql": True,
        "has_patroni": False,
        "mongodb": ("", ""),
        "rabbitmq": ("", "4.0.5"),
        "postgresql": ("", "17"),
        **(system or {}),
        **differences,
    }
    names = {"mongodb": "mongodb-org-server", "rabbitmq": "rabbitmq-server", "postgresql": "postgresql"}
    facts["packages"] = {name: {"installed": facts[server][0], "available": facts[server][1]} for server, name in names.items()}
    return facts


class Preflight(unittest.TestCase):
    def accepts(self, *hosts: Host) -> None:
        self.assertEqual(unsupported(hosts), [])

    def refuses(self, reason: str, *hosts: Host) -> None:
        (only,) = unsupported(hosts)
        self.assertRegex(only, reason)

    def test_mongodb_without_a_source_is_refused(self) -> None:
        hosts = [host(name=name, mongodb_archive="") for name in ("n1", "n2")]
        self.refuses("^n1, n2: MongoDB 7.0 has no packages for Debian 13.1. Set mongodb_archive.$", *hosts)
        self.refuses("set mongodb_version to 8.0", host(UBUNTU, mongodb_version=7.0, has_mongodb_repository=False))

    def test_mongodb_from_another_source_is_accepted(self) -> None:
        self.accepts(host())
        self.accepts(host(mongodb_archive="", mongodb=("7.0.20", "7.0.20")))
        self.accepts(host(mongodb_archive="", mongodb=("", "7.0.20")))

    def test_new_mongodb_8_is_refused_only_on_the_kernels_that_it_fails_on(self) -> None:
        for kernel in ("6.19.0", "7.0.0-30-generic", "7.0.13"):
            self.refuses(f"MongoDB 8.0 doesn't run on Linux {kernel}. Boot", host(UBUNTU, kernel=kernel))
            self.refuses("MongoDB 8.0.30 doesn't run", host(mongodb_archive="", mongodb=("", "8.0.30"), kernel=kernel))
            self.accepts(host(UBUNTU, kernel=kernel, mongodb_version="7.0"))
            self.accepts(host(UBUNTU, kernel=kernel, mongodb=("8.0.4", "8.0.30")))
        for kernel in ("6.8.0-31-generic", "6.18.9", "7.0.14", "7.1.0"):
            self.accepts(host(UBUNTU, kernel=kernel))

    def test_rabbitmq_before_3_10_is_refused(self) -> None:
        self.refuses("RabbitMQ 3.10 or newer, not 3.9.27. Install a newer one", host(rabbitmq=("", "3.9.27")))
        self.refuses("not 3.9.27", host(rabbitmq=("3.9.27", "4.2.5")))
        self.refuses("Raise rabbitmq_version", host(ROCKY, rabbitmq_version="3.9"))
        self.accepts(host(rabbitmq=("3.10.0", "3.9.27")))

    def test_red_hat_is_refused_for_servers_that_it_lacks(self) -> None:
        self.accepts(host(ROCKY))
        self.refuses("no Erlang for aarch64", host(ROCKY, architecture="aarch64"))
        self.accepts(host(ROCKY, architecture="aarch64", rabbitmq=("4.1.0", "4.1.0")))
        self.refuses("or use Redis", host(ROCKY, groups=["zookeeper"]))

    def test_other_systems_are_refused_only_for_nodes(self) -> None:
        self.refuses("install Squall from its archive", host(os_family="Suse", groups=["squall"]))
        self.accepts(host(os_family="Suse", groups=["loadbalancer"]))

    def test_new_member_that_cannot_join_is_refused(self) -> None:
        self.refuses("4.0 on n1, 3.10 on n2", host(groups=["rabbitmq"]), host(DEBIAN_12_MEMBER))
        self.refuses("17 on n1, 15 on n2", host(groups=["postgresql"]), host(DEBIAN_12_MEMBER))
        self.accepts(host(groups=["rabbitmq"]), host(DEBIAN_12_MEMBER, rabbitmq=("3.13.7", "3.13.7")))

    def test_member_whose_system_was_upgraded_is_accepted(self) -> None:
        upgraded = host(DEBIAN_12_MEMBER, name="n1", postgresql=("17", "17"), rabbitmq=("4.0.5", "4.0.5"))
        self.accepts(upgraded, host(DEBIAN_12_MEMBER))
        self.accepts(upgraded, host(name="n3", groups=["postgresql"], postgresql=("", "15")))

    def test_unknown_versions_are_accepted(self) -> None:
        self.accepts(host(rabbitmq=("", ""), postgresql=("", "")), host(DEBIAN_12_MEMBER))
