"""Tests of the program that compiles packs."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from squall_host import bytecode

# Prints a module's value, and the number of files that its import has compiled.
IMPORT = """
import sys
sys.path.insert(0, sys.argv[1])
events = []
sys.addaudithook(lambda event, _: events.append(event))
import helper
print(helper.VALUE, events.count("compile"), end="")
"""


class Compiled(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root, self.outside = Path(directory.name, "actions"), Path(directory.name, "outside")
        self.lib = self.root / "lib"
        self.lib.mkdir(parents=True)
        self.outside.mkdir()
        self.source = self.lib / "helper.py"
        self.source.write_text("VALUE = 1\n")

    def compile(self):
        """Returns all files with bytecode."""
        subprocess.run([sys.executable, "-I", "-S", bytecode.__file__, self.root], check=True, timeout=60)
        return list(self.root.parent.rglob("*.pyc*"))

    def imported(self):
        return subprocess.check_output([sys.executable, "-I", "-S", "-B", "-c", IMPORT, self.lib], text=True)

    def test_import_compiles_only_changed_files(self):
        self.compile()
        self.assertEqual(self.imported(), "1 0")
        before = self.source.stat()
        self.source.write_text("VALUE = 2\n")
        os.utime(self.source, ns=(before.st_atime_ns, before.st_mtime_ns))
        self.assertEqual(self.imported(), "2 1")
        written = self.compile()[0].stat().st_ino
        self.assertEqual(self.imported(), "2 0")
        self.assertEqual(self.compile()[0].stat().st_ino, written)

    def test_invalid_files_are_skipped_and_no_code_runs(self):
        (self.root / "syntax.py").write_text("print 1")
        (self.root / "binary.py").write_bytes(b"\0\xff")
        (self.root / "exits.py").write_text("raise SystemExit(1)")
        os.mkfifo(self.root / "pipe.py")
        self.assertEqual(sorted(file.name.split(".")[0] for file in self.compile()), ["exits", "helper"])

    def test_folders_with_data_stay_as_they_are(self):
        for file in ("templates/settings.py", "templates/app/__init__.py", "lib/client/__init__.py"):
            (self.root / file).parent.mkdir(exist_ok=True)
            (self.root / file).touch()
        self.assertEqual(sorted(file.parent.parent.name for file in self.compile()), ["client", "lib"])

    def test_links_are_not_followed(self):
        (self.outside / "secret.py").write_text("KEY = 1")
        (self.root / "file.py").symlink_to(self.outside / "secret.py")
        (self.root / "directory").symlink_to(self.outside)
        (self.lib / "__pycache__").symlink_to(self.outside)
        self.assertEqual(self.compile(), [])

    def test_bytecode_has_the_owner_and_permissions_of_its_source(self):
        if os.geteuid() == 0:
            for path in (self.lib, self.source):
                os.chown(path, 4711, 4712)
        for mode in (0o644, 0o600):
            self.source.chmod(mode)
            (cached,) = self.compile()
            for made, original in ((cached, self.source), (cached.parent, self.lib)):
                for field in ("st_uid", "st_gid", "st_mode"):
                    self.assertEqual(getattr(made.stat(), field), getattr(original.stat(), field), (made, field))


if __name__ == "__main__":
    unittest.main()
