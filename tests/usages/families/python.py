"""The packages that Python scripts and actions get: from the system, a virtualenv, an index or the base set."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

from ..content import fixed, pack, python, script
from ..machine import SYSTEM_PACKAGES, write
from ..node import Node
from ..observers import outcome, run
from ..package_index import URL, package, serve_packages
from ..usage import FIRST_RELEASE, Json, Observation, Observer, Site, Usage, identifier, observed

VIRTUALENV = Path("/srv/venv")
LINKS = Path("/opt/links")
TIME_LIMIT = 30
# A run that lasts this long has ignored its time limit.
OVERDUE = 90.0
AMPLE_TIME = {"timeout": fixed(3600)}


def install_packages(node: Node) -> None:
    write(SYSTEM_PACKAGES, package("pyopenssl", "23.0"))
    node.administer(f"python3 -m venv --without-pip {VIRTUALENV}")
    node.administer(f"mkdir {LINKS}; ln -s /usr/bin/python3 {LINKS}/python3")
    write(next(VIRTUALENV.glob("lib/python*/site-packages")), package("humanize", "1.0"))


def site(name: str, index: str, **environment: str) -> Site:
    return Site(name, {"PIP_INDEX_URL": f"{URL}/{index}", **environment}, pack("py"), (serve_packages, install_packages))


INDEX = site("index", "simple")
SILENT_INDEX = site("silent-index", "silent", PIP_TIMEOUT="3600")
BASE_PACKAGES = site("base-packages", "simple", SQUALL_CONTENT__BASE_REQUIREMENTS="")
ANY_PYTHON = "/usr/bin/env python3"
IN_VIRTUALENV = {"env": fixed({"PATH": f"{VIRTUALENV}/bin:/usr/bin:/bin"})}


def listing(requirement: str | None, module: str | None, interpreter: str = ANY_PYTHON) -> str:
    metadata = f'# /// script\n# dependencies = ["{requirement}"]\n# ///\n' if requirement else ""
    return f"#!{interpreter}\n{metadata}" + (f"import {module}\nprint({module}.VERSION)\n" if module else "print('ran')\n")


# The script, further parameters of its action, and the first release that has its package.
SCRIPTS: dict[str, tuple[str, Json, str]] = {
    "without-metadata": (listing(None, "OpenSSL"), {}, FIRST_RELEASE),
    "chosen-by-path": (listing("humanize", "humanize"), IN_VIRTUALENV, FIRST_RELEASE),
    "chosen-by-path-without-metadata": (listing(None, "humanize"), IN_VIRTUALENV, FIRST_RELEASE),
    "chosen-by-first-line": (listing("humanize", "humanize", f"{VIRTUALENV}/bin/python"), {}, FIRST_RELEASE),
    "system-python": (listing("pyopenssl", "OpenSSL", "/usr/bin/python3"), {}, FIRST_RELEASE),
    "installed": (listing("humanize", "humanize"), {}, "0.5.0"),
    "link-to-system-python": (listing("humanize", "humanize"), {"env": fixed({"PATH": f"{LINKS}:/usr/bin:/bin"})}, "0.5.0"),
    "only-in-system": (listing("pyopenssl<24", "OpenSSL"), {}, FIRST_RELEASE),
    "missing-and-unused": (listing("unheard-of", None), {}, FIRST_RELEASE),
}


def in_time(ref: str, should_succeed: bool) -> Observer:
    def observe(node: Node) -> Observation:
        execution, deadline = node.begin(ref), time.monotonic() + OVERDUE
        while not node.has_completed(execution):
            if time.monotonic() > deadline:
                return observed(False, "ignores its time limit")
            time.sleep(0.5)
        ended = node.wait(execution)
        if should_succeed:
            return outcome(ended)
        return observed(ended["status"] != "succeeded", "succeeds" if ended["status"] == "succeeded" else "fails in time")

    return observe


def after_base_packages(ref: str) -> Observer:
    def observe(node: Node) -> Observation:
        # This import waits for them.
        node.run("py.base")
        return outcome(node.run(ref))

    return observe


def usages() -> Iterator[Usage]:
    for name, (text, parameters, since) in SCRIPTS.items():
        ref = f"py.{identifier(name)}"
        yield Usage(
            f"python/script/{name}", INDEX, run(ref), script(ref, text, parameters | AMPLE_TIME), since, name == "chosen-by-path"
        )
    yield Usage(
        "python/script/missing", INDEX, in_time("py.missing", False), script("py.missing", listing("unheard-of", "unheard_of"))
    )
    for name, text, is_present in [
        ("present", listing("pyopenssl", "OpenSSL"), True),
        ("missing", listing("humanize", "humanize"), False),
    ]:
        files = script(f"py.{name}", text, {"timeout": fixed(TIME_LIMIT)})
        yield Usage(f"python/silent-index/{name}", SILENT_INDEX, in_time(f"py.{name}", is_present), files)
    base = python("py.base", "tenacity.VERSION", imports="import tenacity")
    yield Usage("python/action/base-package", BASE_PACKAGES, run("py.base"), base)
    files = base | python("py.system", "OpenSSL.VERSION", imports="import OpenSSL")
    yield Usage("python/action/system-library", BASE_PACKAGES, after_base_packages("py.system"), files, is_essential=True)
