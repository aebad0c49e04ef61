"""A package index with small wheels, and one that never answers."""

from __future__ import annotations

import io
import threading
import zipfile
from http.server import BaseHTTPRequestHandler

from .receivers import serve

URL = "http://127.0.0.1:8098"
# Versions by name. Those after `humanize` stand for the base packages.
VERSIONS = dict(
    package.split("==")
    for package in """humanize==2.0 cryptography==44.0 eventlet==0.40 gitpython==3.1.44 invoke==2.2 jinja2==3.1.6 jsonschema==4.23
    lockfile==0.12 mock==5.1 orjson==3.10 packaging==24.2 paramiko==3.5.1 prettytable==3.10 pyopenssl==25.0 python-dateutil==2.9
    pytz==2024.2 pywinrm==0.5 pyyaml==6.0 requests==2.32 retrying==1.3 semver==3.0 simplejson==3.19 six==1.16 sseclient-py==1.8
    tenacity==9.0""".split()
)
# The other packages are empty.
MODULES = {"humanize": "humanize", "pyopenssl": "OpenSSL", "tenacity": "tenacity"}


def package(name: str, version: str) -> dict[str, str]:
    """Returns the files of an installed package, whose module has only its `VERSION`."""
    info = f"{name.replace('-', '_')}-{version}.dist-info"
    files = {f"{MODULES[name]}/__init__.py": f"VERSION = 'v{version}'\n"} if name in MODULES else {}
    files[f"{info}/METADATA"] = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
    files[f"{info}/WHEEL"] = "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    return files | {f"{info}/RECORD": "".join(f"{path},,\n" for path in [*files, f"{info}/RECORD"])}


def wheel(name: str) -> bytes:
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for path, text in package(name, VERSIONS[name]).items():
            archive.writestr(path, text)
    return data.getvalue()


class Index(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        index, name, file = self.path.split("/")[1:4]
        if index == "silent":
            threading.Event().wait()
        if name not in VERSIONS:
            self.send_error(404)
            return
        link = f"{name.replace('-', '_')}-{VERSIONS[name]}-py3-none-any.whl"
        body = wheel(name) if file else f'<!DOCTYPE html><a href="{link}">{link}</a>'.encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/octet-stream" if file else "text/html")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


def serve_packages(_node: object) -> None:
    """Serves the indexes `URL/simple` and `URL/silent`."""
    serve(Index, URL)
