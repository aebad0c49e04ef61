"""Tests of the choice between the operating system's libraries and the base packages."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import unittest

SDK = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SYSTEM = "usr/lib/dist-packages"
BASE = "base/lib/python3/site-packages"
PROGRAM = """
import importlib, sys
sdk, root, system, base, *names = sys.argv[1:]
sys.path[:0] = [sdk, root + "/pack"]
sys.path.append(root + "/" + system)
from squall_host import base_path
base_path.SYSTEM_PREFIX = root + "/usr/lib"
base_path.add(root + "/" + base, len(sys.path))
print(*(importlib.import_module(name).__file__[len(root) :].split("/")[1] for name in names))
"""


class BasePath(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = directory.name
        self.write("base/pyvenv.cfg", "include-system-site-packages = false\n")
        self.package(SYSTEM, "cipher", "38.0.4", "OLD = 1")
        self.package(SYSTEM, "tunnel", "23.0", "from . import inner; from cipher import OLD")
        self.package(BASE, "cipher", "46.0")
        self.package(BASE, "tunnel", "25.0", "from . import inner", "cipher>=45")

    def write(self, path: str, text: str) -> None:
        os.makedirs(os.path.dirname(os.path.join(self.root, path)), exist_ok=True)
        with open(os.path.join(self.root, path), "w", encoding="utf-8") as file:
            file.write(text)

    def package(self, directory: str, name: str, version: str, code: str = "", *requirements: str) -> None:
        self.write(f"{directory}/{name}/__init__.py", code)
        self.write(f"{directory}/{name}/inner.py", "")
        self.write(f"{directory}/{name}-{version}.dist-info/RECORD", f"{name}/__init__.py,,\n")
        self.write(f"{directory}/{name}-{version}.dist-info/METADATA", "".join(f"Requires-Dist: {one}\n" for one in requirements))

    def sources(self, *names: str) -> list[str]:
        command = [sys.executable, "-B", "-c", PROGRAM, SDK, self.root, SYSTEM, BASE, *names]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout.split()

    def test_libraries_of_the_system_that_work_are_not_hidden(self) -> None:
        self.package(BASE, "shell", "3.5", "import cipher", "cipher (>=3.3)", "cipher>=44; extra == 'fast'")
        self.assertEqual(self.sources("shell", "tunnel", "cipher"), ["base", "usr", "usr"])

    def test_library_that_does_not_fit_those_of_a_pack_is_replaced(self) -> None:
        self.package("pack", "cipher", "44.0")
        self.assertEqual(self.sources("tunnel", "tunnel.inner", "cipher"), ["base", "base", "pack"])

    def test_library_that_is_too_old_for_a_base_package_is_replaced(self) -> None:
        self.package(BASE, "shell", "4.0", "", "Cipher<50,>=40.1")
        self.assertEqual(self.sources("cipher", "tunnel", "shell"), ["base", "base", "base"])


if __name__ == "__main__":
    unittest.main()
