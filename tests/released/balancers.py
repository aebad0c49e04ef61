"""Loads the web UI through each shipped load balancer while nodes of two releases serve it.

It needs root, a network namespace of its own, and `ansible`, `haproxy` and `nginx` on the PATH.
"""

from __future__ import annotations

import argparse
import http.client
import json
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from examples import COMMAND_TIMEOUT, read_until, reader_environment, running
from pages import ROOT

TEMPLATES = ROOT / "deploy/ansible/roles/loadbalancer/templates"
NODES = {"n1": "127.0.0.11", "n2": "127.0.0.12", "n3": "127.0.0.13"}
NODE_PORT = 8080
TRIAL_PORT = 8000
TLS_PORT = 8443
# Browsers fetch a page's files at the same time, which interleaves their turns in a round robin.
CONCURRENT_REQUESTS = 12
PAGE_LOADS = 100


def get(address: str, port: int, path: str) -> tuple[int, str]:
    if port == TLS_PORT:
        context = ssl.create_default_context(cafile="certificate.pem")
        connection: http.client.HTTPConnection = http.client.HTTPSConnection(
            address, port, timeout=COMMAND_TIMEOUT, context=context
        )
    else:
        connection = http.client.HTTPConnection(address, port, timeout=COMMAND_TIMEOUT)
    with closing(connection):
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")


def files_of_pages(address: str) -> frozenset[str]:
    """Returns the files that a node's first pages of the web UI and the manual name."""
    ui = re.findall(r'"(/assets/[^"]+)"', get(address, NODE_PORT, "/")[1])
    manual = re.findall(r'"([\w/-]+\.(?:js|css))"', get(address, NODE_PORT, "/manual/")[1])
    if not ui or not manual:
        sys.exit("a program was built without the web UI or the manual")
    return frozenset([*ui, *(f"/manual/{name}" for name in manual)])


def await_serving(address: str, port: int) -> None:
    deadline = time.monotonic() + COMMAND_TIMEOUT
    while time.monotonic() < deadline:
        try:
            if get(address, port, "/healthz/serving")[0] == http.client.OK:
                return
        except ConnectionError:
            pass
        time.sleep(0.1)
    sys.exit(f"{address}:{port} doesn't serve")


@contextmanager
def nodes(programs: list[Path]) -> Iterator[None]:
    with ExitStack() as stack:
        for address, directory in zip(NODES.values(), programs, strict=True):
            home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            command = [str(directory / "squall"), "dev", "--listen", f"{address}:{NODE_PORT}", "--log-level", "error"]
            read_until(stack.enter_context(running(command, home, reader_environment(directory, home))), f":{NODE_PORT}")
            await_serving(address, NODE_PORT)
        yield


def run(*command: str) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, timeout=COMMAND_TIMEOUT)


def configure(work: Path) -> dict[str, tuple[list[str], int]]:
    """Writes the configurations into the working directory. Returns each balancer's command and port."""
    identity = ["-subj", "/CN=squall", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key.pem", "-out", "certificate.pem"]
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", *identity)
    Path("identity.pem").write_text(Path("certificate.pem").read_text() + Path("key.pem").read_text())
    variables = {
        "ansible_connection": "local",
        "ansible_python_interpreter": sys.executable,
        "squall_addresses": NODES,
        "squall_port": NODE_PORT,
        "loadbalancer_https_port": TLS_PORT,
        "loadbalancer_http_port": TLS_PORT + 1,
        "loadbalancer_certificate": str(work / "identity.pem"),
    }
    Path("inventory.json").write_text(json.dumps({"squall": {"hosts": dict.fromkeys(NODES), "vars": variables}}))
    for name in ("haproxy", "nginx"):
        run("ansible", "n1", "-i", "inventory.json", "-m", "template", "-a", f"src={TEMPLATES}/{name}.j2 dest={work}/{name}")
    Path("nginx.conf").write_text(f"daemon off; pid nginx.pid; events {{}} http {{ access_log off; include {work}/nginx; }}")
    servers = "".join(f"    server {name} {address}:{NODE_PORT}\n" for name, address in NODES.items())
    trial = (ROOT / "deploy/cluster/haproxy.cfg.in").read_text()
    Path("trial").write_text(trial.replace("@PORT@", str(TRIAL_PORT)).replace("@SERVERS@", servers))
    return {
        "the playbooks' HAProxy": (["haproxy", "-db", "-q", "-f", "haproxy"], TLS_PORT),
        "the playbooks' nginx": (["nginx", "-e", "stderr", "-p", str(work), "-c", "nginx.conf"], TLS_PORT),
        "the trial cluster's HAProxy": (["haproxy", "-db", "-q", "-f", "trial"], TRIAL_PORT),
    }


def faults(port: int, files: list[str]) -> Iterator[str]:
    paths = files * PAGE_LOADS
    with ThreadPoolExecutor(CONCURRENT_REQUESTS) as pool:
        statuses = list(pool.map(lambda path: get("127.0.0.1", port, path)[0], paths))
    if failed := len(paths) - statuses.count(http.client.OK):
        yield f"{failed} of {len(paths)} requests for the pages' files failed"
    if (status := get("127.0.0.1", port, "/assets/missing.js")[0]) != http.client.NOT_FOUND:
        yield f"a file that no node has got {status}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("former", type=Path, help="directory of the last release's programs")
    parser.add_argument("current", type=Path, help="directory of today's programs")
    arguments = parser.parse_args()
    former, current = arguments.former.resolve(), arguments.current.resolve()
    has_failed = False
    # One release has a single node, as at the beginning and the end of an upgrade.
    with tempfile.TemporaryDirectory() as work, nodes([former, former, current]):
        os.chdir(work)
        pages = {files_of_pages(address) for address in NODES.values()}
        if len(pages) == 1:
            print("SKIPPED: the pages of both releases name the same files")
            return
        files = sorted(frozenset.symmetric_difference(*pages))
        print(f"Only one release has: {', '.join(files)}")
        for name, (command, port) in configure(Path(work)).items():
            with running(command, Path(work), dict(os.environ)):
                await_serving("127.0.0.1", port)
                found = list(faults(port, files))
            print(f"{name}: {'; '.join(found) or 'ok'}")
            has_failed |= bool(found)
    sys.exit(has_failed)


if __name__ == "__main__":
    main()
