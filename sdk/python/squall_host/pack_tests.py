"""Command that runs the tests of a pack: `squall pack test`.

The tests run with pytest, in a virtualenv with the requirements of the pack and its tests, or optionally in this
interpreter with its installed packages. On the import path, the pack's folders come after the standard library, so that
a file `actions/inspect.py` doesn't replace a module, and before all installed packages. Base packages come last, as on
a node. All packs' tests share one folder of them.
"""

import argparse
import hashlib
import importlib.util
import json
import os
import shutil
import subprocess
import sys
import tempfile
import types
import unittest
from typing import Any, Dict, List, Optional

__all__ = ["main"]

SDK = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
# Packages that tests may import without requiring them. PyYAML is for the tests of aliases.
USUAL = ["pytest", "mock", "six", "pyyaml"]
FOLDERS = ["lib", "sensors", "actions", os.path.join("actions", "lib"), "etc"]
# pytest's exit code if no test was collected.
NOTHING_COLLECTED = 5
# pytest's exit code for a file that doesn't exist.
USAGE_ERROR = 4


def main(arguments: Optional[List[str]] = None) -> int:
    """Prepares the virtualenv, runs the tests in it and returns their exit code."""
    options = _parser().parse_args(arguments)
    pack = os.path.abspath(options.pack)
    if options.file and not _has_test_file(pack, options.file):
        in_tests = os.path.relpath(options.file, "tests")
        if not options.file.startswith(("tests/", "./tests/")) or not _has_test_file(pack, in_tests):
            print(f"There is no test {options.file} in {os.path.join(pack, 'tests')}", file=sys.stderr)
            return USAGE_ERROR
        options.file = in_tests
    if not os.path.isdir(os.path.join(pack, "tests")):
        print("No tests found.")
        return 0
    python, granted = sys.executable, None
    if not options.no_virtualenv:
        try:
            python = _virtualenv(pack, options)
            granted = _granted(python, options)
        except subprocess.CalledProcessError as error:
            print("Can't prepare the virtualenv: %s ended with %d" % (error.cmd[0], error.returncode), file=sys.stderr)
            return 1
    environment = dict(os.environ, PYTHONDONTWRITEBYTECODE="1")
    environment.pop("PYTHONPATH", None)
    given = {"pack": pack, "arguments": _pytest_arguments(options), "only": options.file, "granted": granted}
    command = [python, os.path.abspath(__file__), "--inside", json.dumps(given)]
    return subprocess.run(command, cwd=pack, env=environment, check=False).returncode


def _has_test_file(pack: str, selection: str) -> bool:
    path = os.path.join(pack, "tests", selection.split("::")[0])
    return os.path.exists(path) or os.path.exists(path + ".py")


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="squall pack test", description="Runs the tests of a pack.")
    parser.add_argument("pack", help="the pack's directory")
    parser.add_argument("-f", "--file", help="only this file, class or test: test_x.py::Class::test_y")
    parser.add_argument("-c", "--coverage", action="store_true", help="show what the tests reach")
    parser.add_argument("-j", "--just-tests", action="store_true", help="use the virtualenv of the last time as it is")
    parser.add_argument("-t", "--timing", action="store_true", help="show how long the tests take")
    parser.add_argument("-v", "--verbose", action="store_true", help="show what pip does")
    parser.add_argument("-x", "--no-virtualenv", action="store_true", help="use the interpreter and what it has")
    parser.add_argument("--junit", help="file for pytest's JUnit report")
    parser.add_argument("--virtualenvs", help="where virtualenvs are kept")
    parser.add_argument("--granted", metavar="PACKAGE", action="append", default=[], help="one that is available to every pack")
    return parser


def _pytest_arguments(options: argparse.Namespace) -> List[str]:
    arguments = ["-s", "-v", "-p", "no:cacheprovider"]
    if options.coverage:
        arguments += ["--cov=actions", "--cov=sensors", "--cov=lib", "--cov-report=term-missing"]
    if options.junit:
        arguments.append("--junitxml=" + os.path.abspath(options.junit))
    if options.timing:
        arguments.append("--durations=0")
    return arguments + [os.path.join("tests", options.file) if options.file else "tests"]


def _parent(options: argparse.Namespace) -> str:
    cache = os.environ.get("XDG_CACHE_HOME") or os.path.join(os.path.expanduser("~"), ".cache")
    return options.virtualenvs or os.path.join(cache, "squall", "pack-tests")


def _install(python: str, options: argparse.Namespace) -> List[str]:
    """Returns the command that installs packages for an interpreter."""
    uv = shutil.which("uv")
    pip = [python, "-m", "pip", "install", "--disable-pip-version-check"]
    return ([uv, "pip", "install", "--python", python] if uv else pip) + ([] if options.verbose else ["--quiet"])


def _granted(python: str, options: argparse.Namespace) -> Optional[str]:
    """Returns the folder of the base packages; `None` if they can't be installed, as on a node."""
    if not options.granted:
        return None
    wanted = "\n".join([sys.version, *options.granted])
    name = ".granted-" + hashlib.sha256(wanted.encode()).hexdigest()[:16]
    folder = os.path.join(_parent(options), name)
    if os.path.isdir(folder):
        return folder
    print("Installing the packages available to every pack ...", flush=True)
    with tempfile.TemporaryDirectory(dir=_parent(options)) as unfinished:
        made = os.path.join(unfinished, "packages")
        command = _install(python, options) + ["--target", made, *options.granted]
        if command[0] == python:
            # The folder comes last on the import path, so it can't break the interpreter's own packages.
            command.append("--no-warn-conflicts")
        if subprocess.run(command, check=False).returncode != 0:
            print("The tests run without the packages available to every pack: they can't be installed.", file=sys.stderr)
            return None
        try:
            os.rename(made, folder)
        except OSError:
            # Another process has created it meanwhile.
            if not os.path.isdir(folder):
                raise
    return folder


def _virtualenv(pack: str, options: argparse.Namespace) -> str:
    parent = _parent(options)
    directory = os.path.join(parent, os.path.basename(pack))
    python = os.path.join(directory, "bin", "python")
    if options.just_tests and os.path.exists(python):
        return python
    os.makedirs(parent, exist_ok=True)
    shutil.rmtree(directory, ignore_errors=True)
    uv = shutil.which("uv")
    wanted = USUAL + (["pytest-cov"] if options.coverage else [])
    for name in ("requirements.txt", "requirements-tests.txt"):
        if os.path.isfile(os.path.join(pack, name)):
            wanted += ["-r", name]
    print("Preparing a virtualenv for the tests ...", flush=True)
    if uv:
        make = [uv, "venv", "--python", sys.executable, "--system-site-packages", directory]
    else:
        make = [sys.executable, "-m", "venv", "--system-site-packages", directory]
    subprocess.run(make, check=True, cwd=pack, stdout=None if options.verbose else subprocess.DEVNULL)
    subprocess.run(_install(python, options) + wanted, check=True, cwd=pack)
    return python


def _inside(given: Dict[str, Any]) -> int:
    """Runs the tests; called in the interpreter of the virtualenv."""
    pack = given["pack"]
    # The directory of this file must not be on the import path.
    rest = [entry for entry in sys.path if os.path.abspath(entry) != os.path.dirname(os.path.abspath(__file__))]
    installed = [i for i, entry in enumerate(rest) if "site-packages" in entry or "dist-packages" in entry]
    first = installed[0] if installed else len(rest)
    own = [os.path.join(pack, name) for name in FOLDERS if os.path.isdir(os.path.join(pack, name))]
    sys.path[:] = rest[:first] + own + [pack] + rest[first:] + [SDK]
    if given["granted"]:
        sys.path.append(given["granted"])
    from squall_host import missing_modules
    from st2tests.old_assertions import unittest2

    missing_modules.install()
    # Older packs use it for their tests.
    sys.modules["unittest2"] = unittest2()
    arguments = given["arguments"]
    without_coverage = [argument for argument in arguments if not argument.startswith("--cov")]
    if arguments != without_coverage and importlib.util.find_spec("pytest_cov") is None:
        print("pytest-cov isn't installed here: the coverage of Python code isn't measured", flush=True)
        arguments = without_coverage
    try:
        import pytest
    except ImportError:
        return _with_unittest(pack, given["only"])
    code = int(pytest.main(arguments))
    return 0 if code == NOTHING_COLLECTED and not given["only"] else code


def _with_unittest(pack: str, only: Optional[str]) -> int:
    print("pytest isn't installed here: the tests run with unittest", flush=True)
    tests = os.path.join(pack, "tests")
    loader = unittest.TestLoader()
    if only:
        sys.path.insert(0, tests)
        parts = only.split("::")
        name = os.path.splitext(parts[0])[0].replace(os.sep, ".")
        suite = loader.loadTestsFromName(".".join([name] + parts[1:]))
    else:
        top = pack if os.path.isfile(os.path.join(tests, "__init__.py")) else tests
        suite = loader.discover(tests, top_level_dir=top)
    passed = unittest.TextTestRunner(stream=sys.stdout, verbosity=2).run(suite).wasSuccessful()
    missed = _tests_for_pytest(tests)
    if missed:
        print(f"These tests need pytest and didn't run: {', '.join(missed)}. Install pytest, or leave out -x.")
    return 0 if passed and not missed else 1


def _tests_for_pytest(tests: str) -> List[str]:
    """Returns the tests that unittest has ignored in the modules that it has imported from a directory."""
    missed: List[str] = []
    for module in list(sys.modules.values()):
        path = getattr(module, "__dict__", {}).get("__file__") or ""
        if path.startswith(tests + os.sep) and os.path.basename(path).startswith("test"):
            found = [name for name, value in vars(module).items() if _needs_pytest(name, value)]
            missed.extend(f"{os.path.basename(path)}::{name}" for name in found)
    return missed


def _needs_pytest(name: str, value: object) -> bool:
    if isinstance(value, type) and name.startswith("Test") and not issubclass(value, unittest.TestCase):
        return any(key.startswith("test") for key in vars(value))
    return isinstance(value, types.FunctionType) and name.startswith("test")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--inside"]:
        sys.exit(_inside(json.loads(sys.argv[2])))
    sys.exit(main())
