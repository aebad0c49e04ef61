"""Tests of preloading modules."""

import os
import subprocess
import sys
import tempfile
import textwrap
import unittest

SDK = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


class ImportsTest(unittest.TestCase):
    """Runs each test in its own interpreter, because imports can't be undone."""

    def run_code(self, code, **files):
        with tempfile.TemporaryDirectory() as directory:
            for name, text in files.items():
                with open(os.path.join(directory, name + ".py"), "w") as file:
                    file.write(textwrap.dedent(text))
            head = "import sys\nsys.path[:0] = [%r, %r]\nfrom squall_host import imports\n" % (SDK, directory)
            head += "directory = %r\n" % directory
            code = head + textwrap.dedent(code)
            return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60)

    def assert_fine(self, run):
        self.assertEqual((run.returncode, run.stderr), (0, ""))

    def test_harmless_modules_are_loaded(self):
        code = """
            assert imports.load(["good", "not.there", "decimal"]) is None
            assert {"good", "decimal"} <= imports.preloaded and "not" not in imports.preloaded
        """
        self.assert_fine(self.run_code(code, good="import warnings\nwarnings.warn('it is old')"))

    def test_what_leaves_more_behind_is_named(self):
        for bad in (
            "import threading, time\nthreading.Thread(target=time.sleep, args=(9,), daemon=True).start()",
            "FILE = open('/dev/null')",
            "import os\nos.environ['LEFT'] = '1'",
            "import signal\nsignal.signal(signal.SIGTERM, lambda *_: None)",
            "import logging\nlogging.basicConfig()",
        ):
            run = self.run_code("assert imports.load(['bad', 'good']) == 'bad'", bad=bad, good="")
            self.assertEqual(run.returncode, 0, bad + run.stderr)

    def test_setuptools_stands_in_for_distutils(self):
        code = """
            from importlib.util import find_spec
            is_needed = find_spec("distutils") is None
            imports.offer_distutils()
            import _distutils_hack
            assert getattr(_distutils_hack, "added", False) == is_needed
        """
        hack = "added = False\ndef add_shim():\n    global added\n    added = True\n"
        self.assert_fine(self.run_code(code, _distutils_hack=hack))

    def test_only_modules_outside_of_packs_are_learnt(self):
        code = """
            known = frozenset(sys.modules)
            import mine, decimal
            names = imports.fresh(known)
            assert "decimal" in names and "mine" not in names, names
        """
        self.assert_fine(self.run_code(code, mine=""))

    def test_directories_of_modules_are_found_before_the_fork(self):
        code = """
            import sysconfig
            imports.before_fork()
            del sysconfig.get_paths
            known = frozenset(sys.modules)
            import decimal
            assert "decimal" in imports.fresh(known)
        """
        self.assert_fine(self.run_code(code))

    def test_a_packs_own_module_comes_first(self):
        code = """
            imports.load(["decimal"])
            imports.give_way([directory])
            import decimal
            assert decimal.OWN == 1
        """
        self.assert_fine(self.run_code(code, decimal="OWN = 1"))

    def test_a_changed_path_selects_the_same_library_as_in_a_fresh_interpreter(self):
        code = """
            import os
            from squall_host import child
            vendor = directory + "/vendor"
            os.makedirs(vendor + "/library")
            with open(vendor + "/library/__init__.py", "w") as file:
                file.write("COPY = 'vendored'")
            imports.load(%r)
            child._prepare({"file_path": vendor + "/job.py"}, None)
            import job
            print(job.library.COPY)
        """
        for change, expected in (
            ("sys.path.insert(0, vendor)", "vendored"),
            ("sys.path[:0] = [vendor]", "vendored"),
            ("sys.path = [vendor] + sys.path", "vendored"),
            ("sys.path.append(vendor)", "installed"),
            ("sys.path.insert(len(sys.path), vendor)", "installed"),
            ("from library import call; sys.path.insert(0, vendor)", "installed"),
        ):
            job = "import sys\nfrom __main__ import vendor\n%s\nimport library" % change
            for preloaded in ([], ["library"]):
                run = self.run_code(code % preloaded, job=job, library="COPY = 'installed'\ndef call(): pass")
                self.assert_fine(run)
                self.assertEqual(run.stdout.strip(), expected, (change, preloaded))

    def test_runs_tell_what_they_imported(self):
        code = """
            import socket
            here, there = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
            known = frozenset(sys.modules)
            import decimal
            imports.report(there.fileno(), known)
            assert b'"decimal"' in here.recv(1 << 20)
        """
        run = self.run_code(code)
        self.assert_fine(run)


if __name__ == "__main__":
    unittest.main()
