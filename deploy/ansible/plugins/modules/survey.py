#!/usr/bin/python
"""Reports what is installed and running on a host."""

import glob
import os
import re

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import ETCD_LOG_DIR, SERVERS_DIR, health, read

DOCUMENTATION = """
module: survey
short_description: Reports what is installed and running on a host
description:
  - Changes nothing. The filter C(installation) combines the reports of all hosts.
options:
  address:
    description: The address at which the host reaches its own node.
    type: str
    required: true
  port:
    description: A port of the node that answers health checks.
    type: int
    required: true
author: the authors of Squall
"""

EXAMPLES = """
- name: Survey the host
  squall.squall.survey:
    address: 127.0.0.1
    port: 8080
"""

RETURN = """
found:
  description: The running services, the node's version and health, and the state of the servers.
  type: dict
  returned: always
"""

# postgres, template0 and template1.
BUILT_IN_DATABASES = 3


def managed(path):
    """Returns a file's text if the playbooks wrote it."""
    text = read(path) or ""
    return text if text.startswith("# Written by Ansible.") else ""


def output(module, program, *arguments):
    """Returns what a program prints, if it is installed."""
    return module.run_command([program, *arguments])[1] if module.get_bin_path(program) else ""


def main():
    module = AnsibleModule(
        argument_spec={"address": {"type": "str", "required": True}, "port": {"type": "int", "required": True}},
        supports_check_mode=True,
    )
    # The module service_facts asks for each service on its own, which takes seconds.
    units = output(module, "systemctl", "list-units", "--type=service", "--state=active", "--plain", "--no-legend")
    services = re.findall(r"^\s*(\S+)\.service", units, re.MULTILINE)
    report, ready = health(module.params, "ready") if "squall" in services else ("", False)
    version = re.search(r"\d+\.\d+\.\d+", output(module, "squall", "--version"))
    mongodb = managed("/etc/mongod.conf")
    # Version, name, port, status, owner and data directory.
    postgresql = output(module, "pg_lsclusters", "--no-header").split()
    data_dir = "".join(postgresql[5:6])
    found = {
        "services": services,
        "is_debian": os.path.exists("/etc/debian_version"),
        "version": version.group() if version else "",
        "ready": ready,
        "serving": ready or ("squall" in services and health(module.params, "serving")[1]),
        "cordoned": " cordon: " in report,
        "in_cluster": bool(
            mongodb or managed("/etc/rabbitmq/rabbitmq.conf") or "[cluster]" in managed("/etc/squall/squall.toml")
        ),
        "has_authority": os.path.exists(f"{SERVERS_DIR}/ca.pem"),
        "tls": (read(f"{SERVERS_DIR}/tls") or "").strip(),
        "mongodb_sends_tls": "preferTLS" in mongodb or "requireTLS" in mongodb,
        "has_patroni": bool(managed("/etc/patroni/config.yml")),
        "has_etcd_data": os.path.exists(ETCD_LOG_DIR),
        "etcd_serves_health": "ETCD_LISTEN_METRICS_URLS" in managed("/etc/default/etcd"),
        "has_databases": bool(data_dir) and len(glob.glob(f"{data_dir}/base/[0-9]*")) > BUILT_IN_DATABASES,
        "postgresql_data_dir": data_dir,
        "postgresql_version": "".join(postgresql[:1]),
    }
    module.exit_json(changed=False, found=found)


if __name__ == "__main__":
    main()
