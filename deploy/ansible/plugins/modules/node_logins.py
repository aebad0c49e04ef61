#!/usr/bin/python
"""Gives a node the users and the SSH key of the other nodes."""

import os
import pwd
import tempfile

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import read

DOCUMENTATION = """
module: node_logins
short_description: Gives a node the users and the SSH key of the other nodes
description:
  - Adds what the node lacks. Its own key and passwords stay, except for those in O(users).
  - Without O(nodes), it only reads. Use C(no_log) in both cases.
options:
  key_file:
    description: The private key for remote actions.
    type: path
    required: true
  nodes:
    description: What this module has read on all nodes. Where they differ, the most frequent value counts.
    type: list
    elements: dict
  owner:
    description: The user that owns the key.
    type: str
    default: root
  first_key:
    description: The key to use if no node has one.
    type: str
  users:
    description: Password hashes by user. Null removes a user.
    type: dict
    default: {}
author: the authors of Squall
"""

EXAMPLES = """
- name: Read the users and the key
  squall.squall.node_logins:
    key_file: /home/stanley/.ssh/stanley_rsa
  no_log: true
"""

RETURN = """
found:
  description: The users, the first administrator's password and the key.
  type: dict
  returned: without O(nodes)
"""

HTPASSWD = "/var/lib/squall/htpasswd"
ADMIN_PASSWORD = "/var/lib/squall/admin-password"


def most_frequent(values):
    present = [value for value in values if value]
    return max(present, key=present.count, default=None)


def write(module, path, text, owner="root", mode=0o600):
    """Replaces a file in one step. An existing one keeps its owner and mode."""
    if module.check_mode:
        return
    user, directory = pwd.getpwnam(owner), os.path.dirname(path)
    if not os.path.isdir(directory):
        os.makedirs(directory, 0o755 if owner == "root" else 0o700)
        os.chown(directory, user.pw_uid, user.pw_gid)
    handle, draft = tempfile.mkstemp(dir=directory)
    with os.fdopen(handle, "w", encoding="utf-8", errors="surrogateescape") as file:
        file.write(text)
        os.fchown(handle, user.pw_uid, user.pw_gid)
        os.fchmod(handle, mode)
    (module.atomic_move if os.path.exists(path) else os.rename)(draft, path)


def share_users(module, lines, own):
    """Returns true if the users changed."""
    nodes = module.params["nodes"]
    missing = {name for node in nodes for name in node["users"]} - set(own)
    wanted = {name: most_frequent(node["users"].get(name) for node in nodes) for name in sorted(missing)}
    wanted.update(module.params["users"])
    changes = {name: hashed for name, hashed in wanted.items() if own.get(name) != (hashed or None)}
    if not changes:
        return False
    password = most_frequent(node["admin_password"] for node in nodes)
    if password and not own:
        write(module, ADMIN_PASSWORD, password)
    kept = [line for line in lines if line.partition(":")[0] not in changes]
    added = [f"{name}:{hashed}" for name, hashed in changes.items() if hashed]
    write(module, HTPASSWD, "".join(f"{line}\n" for line in kept + added))
    return True


def share_key(module):
    path, owner = module.params["key_file"], module.params["owner"]
    key = most_frequent(node["key"] for node in module.params["nodes"]) or module.params["first_key"]
    write(module, path, key, owner)
    # This fails for a key with a passphrase. The node doesn't need the public key.
    code, public, _ = module.run_command(["ssh-keygen", "-y", "-P", "", "-f", path])
    if code == 0:
        write(module, f"{path}.pub", public, owner, 0o644)


def main():
    module = AnsibleModule(
        argument_spec={
            "key_file": {"type": "path", "required": True},
            "nodes": {"type": "list", "elements": "dict"},
            "owner": {"type": "str", "default": "root"},
            "first_key": {"type": "str", "no_log": True},
            "users": {"type": "dict", "default": {}},
        },
        supports_check_mode=True,
    )
    lines = (read(HTPASSWD) or "").splitlines()
    users = dict(line.split(":", 1) for line in lines if ":" in line and not line.startswith("#"))
    key = read(module.params["key_file"])
    if module.params["nodes"] is None:
        module.exit_json(changed=False, found={"users": users, "admin_password": read(ADMIN_PASSWORD), "key": key})
    if not key:
        share_key(module)
    module.exit_json(changed=share_users(module, lines, users) or not key)


if __name__ == "__main__":
    main()
