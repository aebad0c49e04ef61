#!/usr/bin/python
"""Reports the installed and the available version of packages."""

import re

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: package_versions
short_description: Reports the installed and the available version of packages
description:
  - Installs nothing. If a package is missing, apt first refreshes its lists, except in check mode.
  - On a host with neither apt nor dnf, no version is known.
options:
  names:
    description: The packages.
    type: list
    elements: str
    required: true
author: the authors of Squall
"""

EXAMPLES = """
- name: Look up RabbitMQ
  squall.squall.package_versions:
    names: [rabbitmq-server]
"""

RETURN = """
packages:
  description: For each name, the upstream versions C(installed) and C(available). Each is empty if there is none.
  type: dict
  returned: always
"""


def upstream(version):
    """Returns the numbers of a package's version, without its epoch and revision."""
    numbers = re.match(r"(?:\d+:)?(\d+(?:\.\d+)*)", version)
    return numbers.group(1) if numbers else ""


def output(module, *command):
    return module.run_command(list(command), environ_update={"LC_ALL": "C"})[1]


def apt_versions(module, name):
    policy = dict(re.findall(r"^ +(Installed|Candidate): (\S+)", output(module, "apt-cache", "policy", name), re.MULTILINE))
    return {"installed": upstream(policy.get("Installed", "")), "available": upstream(policy.get("Candidate", ""))}


def apt_packages(module, names):
    packages = {name: apt_versions(module, name) for name in names}
    if module.check_mode or all(package["installed"] for package in packages.values()):
        return packages
    # A fresh host may have no lists, or lack those of a repository that was just added.
    output(module, "apt-get", "--quiet", "update")
    return {name: apt_versions(module, name) for name in names}


def dnf_versions(module, name):
    query = ["--queryformat", "%{version}\n", name]
    installed = upstream(output(module, "rpm", "--query", *query))
    available = installed or upstream(output(module, "dnf", "--quiet", "repoquery", "--latest-limit=1", *query))
    return {"installed": installed, "available": available}


def main():
    module = AnsibleModule(
        argument_spec={"names": {"type": "list", "elements": "str", "required": True}},
        supports_check_mode=True,
    )
    names = module.params["names"]
    if module.get_bin_path("apt-cache"):
        packages = apt_packages(module, names)
    elif module.get_bin_path("dnf"):
        packages = {name: dnf_versions(module, name) for name in names}
    else:
        packages = {name: {"installed": "", "available": ""} for name in names}
    module.exit_json(changed=False, packages=packages)


if __name__ == "__main__":
    main()
