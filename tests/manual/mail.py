"""The mail server of the recipes, which requires STARTTLS and a login."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from pages import ROOT

SERVER = ROOT / "tests/src/smtp_server.py"
PASSWORD = "mail-s3cret-42"
START_TIMEOUT = 30.0


@dataclass(frozen=True)
class MailServer:
    directory: Path
    url: str

    def environment(self) -> dict[str, str]:
        """Returns the variables that give the node the server's authority, and the reader its password."""
        return {"SSL_CERT_FILE": str(self.directory / "ca.pem"), "SMTP_PASSWORD": PASSWORD}

    def received(self) -> list[str]:
        """Returns the mails so far, as the manual shows them."""
        log = self.directory / "mails.jsonl"
        # The text after the last line break is still being written.
        lines = log.read_text().split("\n")[:-1] if log.exists() else []
        return [f"To: {', '.join(mail['to'])}\nSubject: {mail['subject']}\n\n{mail['text']}" for mail in map(json.loads, lines)]


def install_server() -> Path:
    """Returns an interpreter that has aiosmtpd."""
    venv = Path(os.environ.get("CARGO_TARGET_DIR") or Path.home() / ".cache/squall/target", "manual-smtp-venv")
    install = '. scripts/venv.sh && venv_install "$0" aiosmtpd==1.4.6'
    subprocess.run(["flock", f"{venv}.lock", "bash", "-c", install, venv], cwd=ROOT, check=True)
    return venv / "bin/python"


def write_certificates(directory: Path) -> None:
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    extensions = "-addext subjectAltName=DNS:localhost"
    for options in (
        "-subj /CN=authority -keyout ca.key -out ca.pem",
        f"-subj /CN=localhost -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca.key {extensions}",
    ):
        subprocess.run(f"{request} {options}".split(), cwd=directory, check=True, capture_output=True)


@contextmanager
def running_mail_server(directory: Path) -> Iterator[MailServer]:
    python = install_server()
    directory.mkdir()
    write_certificates(directory)
    ports = directory / "ports.json"
    with subprocess.Popen([python, SERVER, directory], stdout=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + START_TIMEOUT
            while not ports.exists():
                if process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError("The mail server doesn't listen.")
                time.sleep(0.01)
            yield MailServer(directory, f"smtp://localhost:{json.loads(ports.read_text())['starttls']}")
        finally:
            process.terminate()
