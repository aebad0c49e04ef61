"""Servers that record what a node sends: webhooks, and mail through aiosmtpd."""

from __future__ import annotations

import email
import email.policy
import json
import os
import re
import socket
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .machine import MOUNTS
from .usage import Json
from .waiting import until

URL = "http://127.0.0.1:8099"
MAILBOX = Path("/srv/mail")
requests: list[tuple[str, Json]] = []


class Recorder(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        requests.append((self.path, json.loads(body) if "json" in self.headers.get("Content-Type", "") else body))
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, format: str, *args: object) -> None:
        pass


def serve(handler: type[BaseHTTPRequestHandler], url: str) -> None:
    server = ThreadingHTTPServer(("127.0.0.1", int(url.rpartition(":")[2])), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def receive_webhooks(_node: object) -> None:
    serve(Recorder, URL)


def receive_mail(_node: object) -> None:
    command = ["python3", "-B", "-m", "aiosmtpd", "-n", "-l", "127.0.0.1:25", "-c", "aiosmtpd.handlers.Mailbox", str(MAILBOX)]
    subprocess.Popen(command, env={**os.environ, "PYTHONPATH": f"{MOUNTS}/mail-server"}, stdin=subprocess.DEVNULL)

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 25)) == 0

    until("the mail server", is_listening)


def posts(name: str) -> list[Json]:
    """Returns the bodies that `URL/NAME` has received."""
    return [body for path, body in requests if path == f"/{name}"]


def mails(name: str) -> list[Json]:
    """Returns the mails to `NAME@example.org`, in the order of their arrival."""
    # The name of a file in a Maildir counts its deliveries.
    paths = sorted(MAILBOX.glob("new/*"), key=lambda path: int(re.findall(r"Q(\d+)", path.name)[0]))
    parsed = [email.message_from_bytes(path.read_bytes(), policy=email.policy.default) for path in paths]
    own = [mail for mail in parsed if mail["X-RcptTo"] == f"{name}@example.org"]
    return [{"subject": str(mail["Subject"]), "from": mail["X-MailFrom"], "text": mail.get_content()} for mail in own]
