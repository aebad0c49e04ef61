"""Checks that no task of the playbooks can wait forever. scripts/lint-ansible.sh runs this with the collection installed."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

COLLECTION = Path(__file__).resolve().parents[1]
LIMITS = ("{{ squall_task_timeout }}", "{{ squall_long_task_timeout }}")
SECTIONS = ("pre_tasks", "tasks", "post_tasks", "handlers", "block", "rescue", "always")


def entries(pattern: str) -> list[tuple[str, dict[str, Any]]]:
    """Returns the plays or tasks of the matching files, each with a label."""
    return [
        (f"{file.relative_to(COLLECTION)}: {entry['name']}", entry)
        for file in sorted(COLLECTION.glob(pattern))
        for entry in yaml.safe_load(file.read_text())
    ]


def nested(entry: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yields a play or task, and all tasks in it."""
    yield entry
    for section in SECTIONS:
        for task in entry.get(section, []):
            yield from nested(task)


class TimeLimits(unittest.TestCase):
    """Tasks, also those of roles and handlers, inherit the limit of their play."""

    def test_every_play_has_a_limit(self) -> None:
        plays = [(label, play) for label, play in entries("playbooks/*.yml") if "hosts" in play]
        self.assertTrue(plays)
        self.assertEqual([label for label, play in plays if play.get("timeout") not in LIMITS], [])

    def test_no_task_lifts_its_limit(self) -> None:
        for pattern in ("playbooks/*.yml", "roles/*/tasks/*.yml", "roles/*/handlers/*.yml"):
            tasks = [(label, task) for label, entry in entries(pattern) for task in nested(entry)]
            self.assertTrue(tasks)
            self.assertEqual([label for label, task in tasks if task.get("timeout", LIMITS[0]) not in LIMITS], [])

    def test_command_that_hangs_in_a_role_ends_the_playbook(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            # The survey calls this program. It ends when the directory is gone.
            program = Path(directory, "systemctl")
            program.write_text('#!/bin/sh\nwhile [ -e "$0" ]; do sleep 1; done\n')
            program.chmod(0o755)
            host = {
                "ansible_connection": "local",
                "ansible_become": False,
                "ansible_python_interpreter": sys.executable,
                "squall_task_timeout": 2,
            }
            inventory = Path(directory, "inventory.json")
            inventory.write_text(json.dumps({"squall": {"hosts": {"n1": host}}}))
            result = subprocess.run(
                ["ansible-playbook", "-i", inventory, "-e", "squall_operation=backup", "squall.squall.preflight"],
                env={**os.environ, "PATH": f"{directory}:{os.environ['PATH']}"},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=300,
                check=False,
            )
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("Timed out after 2 second", result.stdout)
