"""A mail server for tests, which requires TLS and a login.

Usage: smtp_server.py DIRECTORY [HOST]

The directory has cert.pem and key.pem. The server writes its ports to ports.json, and uses the same ones if that file
exists. It appends each mail to mails.jsonl, and refuses recipients that begin with "unknown".
"""

import asyncio
import email
import email.policy
import json
import logging
import socket
import ssl
import sys
import warnings
from functools import partial
from pathlib import Path

from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

LOGIN = LoginPassword(b"squall", b"mail-s3cret-42")


class Mailbox:
    def __init__(self, path: Path) -> None:
        self.path = path

    async def handle_RCPT(self, _smtp: SMTP, _session: Session, envelope: Envelope, to: str, _options: object) -> str:
        if to.startswith("unknown"):
            return "550 5.1.1 No such user"
        if to.startswith("full") and not self.path.with_name("emptied").exists():
            return "452 4.2.2 Mailbox full"
        envelope.rcpt_tos.append(to)
        return "250 OK"

    async def handle_DATA(self, _smtp: SMTP, _session: Session, envelope: Envelope) -> str:
        mail = email.message_from_bytes(envelope.original_content, policy=email.policy.default)
        files = {part.get_filename(): list(part.get_payload(decode=True)) for part in mail.iter_attachments()}
        record = {
            "from": envelope.mail_from,
            "to": envelope.rcpt_tos,
            "subject": str(mail["subject"]),
            "text": mail.get_body().get_content().replace("\r\n", "\n"),
            "headers": {name.lower(): str(value) for name, value in mail.items()},
            "attachments": files,
        }
        with self.path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(record) + "\n")
        return "250 OK"


def authenticate(_smtp: SMTP, _session: Session, _envelope: Envelope, _mechanism: str, login: object) -> AuthResult:
    return AuthResult(success=login == LOGIN, handled=False)


async def serve(directory: Path, host: str = "localhost") -> None:
    address = socket.gethostbyname(host)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "cert.pem", directory / "key.pem")
    mailbox, ports_file = Mailbox(directory / "mails.jsonl"), directory / "ports.json"
    smtp = partial(SMTP, mailbox, hostname="localhost", authenticator=authenticate, auth_required=True)
    ports = json.loads(ports_file.read_text()) if ports_file.exists() else {}
    for name, protocol, context in [
        ("starttls", partial(smtp, tls_context=tls, require_starttls=True), None),
        ("tls", partial(smtp, auth_require_tls=False), tls),
        # This one would take a password in the clear.
        ("plain", partial(smtp, auth_require_tls=False), None),
    ]:
        server = await asyncio.get_running_loop().create_server(protocol, address, ports.get(name, 0), ssl=context)
        ports[name] = server.sockets[0].getsockname()[1]
    ports_file.with_suffix(".new").write_text(json.dumps(ports))
    ports_file.with_suffix(".new").replace(ports_file)
    print("ready", flush=True)
    await asyncio.Event().wait()


if __name__ == "__main__":
    logging.getLogger("mail.log").setLevel(logging.CRITICAL)
    warnings.simplefilter("ignore")
    asyncio.run(serve(Path(sys.argv[1]), *sys.argv[2:]))
