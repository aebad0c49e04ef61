#!/usr/bin/python
"""Writes several small files in one call."""

import os
import shlex
import tempfile

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.squall.squall.plugins.module_utils.host import read, started_at

DOCUMENTATION = """
module: files
short_description: Writes several small files in one call
description:
  - Does the same as M(ansible.builtin.copy) with O(files[].content), which needs several calls for each file.
  - A missing directory is created, readable by all.
options:
  files:
    description: The files.
    type: list
    elements: dict
    required: true
    suboptions:
      path:
        description: Where to write the file.
        type: path
        required: true
      content:
        description: The file's text.
        type: str
        required: true
      owner:
        description: The user that owns the file.
        type: str
        default: root
      group:
        description: The file's group.
        type: str
        default: root
      mode:
        description: The file's permissions.
        type: str
        default: "0644"
      validate:
        description: A command that checks the new file, C(%s), before it replaces the old one.
        type: str
  read_by:
    description:
      - A service that reads the files when it starts.
      - While it runs with older ones, the task reports a change, so an interrupted run doesn't lose the restart.
    type: str
author: the authors of Squall
"""

EXAMPLES = """
- name: Configure the server
  squall.squall.files:
    files:
      - path: /etc/server.conf
        content: "port = 80"
      - path: /etc/server.password
        content: "{{ password }}"
        mode: "0600"
"""

RETURN = """
paths:
  description: The files whose text changed.
  type: list
  returned: always
outdated:
  description: Whether the service runs with older files.
  type: bool
  returned: always
"""


def replace(module, file):
    """Checks the new text, then puts it in place."""
    handle, draft = tempfile.mkstemp(dir=module.tmpdir)
    module.add_cleanup_file(draft)
    with os.fdopen(handle, "w", encoding="utf-8", errors="surrogateescape") as new:
        new.write(file["content"])
    if file["validate"]:
        command = [part.replace("%s", draft) for part in shlex.split(file["validate"])]
        code, output, errors = module.run_command(command)
        if code != 0:
            module.fail_json(msg=f"The new {file['path']} is wrong: {(errors or output).strip()}")
    if not module.check_mode:
        directory = os.path.dirname(file["path"])
        if not os.path.isdir(directory):
            os.mkdir(directory)
            os.chmod(directory, 0o755)
        module.atomic_move(draft, file["path"])


def main():
    options = {
        "path": {"type": "path", "required": True},
        "content": {"type": "str", "required": True},
        "owner": {"type": "str", "default": "root"},
        "group": {"type": "str", "default": "root"},
        "mode": {"type": "str", "default": "0644"},
        "validate": {"type": "str"},
    }
    module = AnsibleModule(
        argument_spec={
            "files": {"type": "list", "elements": "dict", "required": True, "options": options},
            "read_by": {"type": "str"},
        },
        supports_check_mode=True,
    )
    changed, paths, diff = False, [], []
    for file in module.params["files"]:
        path, before = file["path"], read(file["path"])
        if before != file["content"]:
            replace(module, file)
            paths.append(path)
            diff.append({"before": before or "", "after": file["content"], "before_header": path, "after_header": path})
        if os.path.exists(path):
            attributes = module.load_file_common_arguments(file, path=path)
            changed = module.set_fs_attributes_if_different(attributes, changed)
    started = module.params["read_by"] and started_at(module, module.params["read_by"])
    written = (os.stat(file["path"]).st_mtime for file in module.params["files"])
    outdated = bool(started and (paths or max(written) > started))
    module.exit_json(changed=changed or outdated or bool(paths), outdated=outdated, paths=paths, diff=diff)


if __name__ == "__main__":
    main()
