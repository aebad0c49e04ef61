"""Certificates made by the `openssl` program, in the current directory."""

import itertools
import ssl
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path

NAMES = "subjectAltName=DNS:localhost,IP:127.0.0.1"
CA = "basicConstraints=critical,CA:TRUE"
SIGNS = "keyUsage=keyCertSign,digitalSignature"

_numbers = itertools.count()


@dataclass(frozen=True)
class Certificate:
    path: Path
    key: Path


def _new_path() -> Path:
    return Path(f"{next(_numbers)}.pem").absolute()


def _openssl(*arguments: object, stdin: bytes = b"") -> bytes:
    done = subprocess.run(["openssl", *map(str, arguments)], input=stdin, capture_output=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return done.stdout


def issue(issuer: Certificate | None, *extensions: str, key: str = "P-256", options: str = "") -> Certificate:
    """Makes a certificate, self-signed if there is no issuer. Without extensions, OpenSSL 3.0 makes version 1."""
    made, settings = Certificate(_new_path(), _new_path()), _new_path()
    kind = ["ec", "-pkeyopt", f"ec_paramgen_curve:{key}"] if key.startswith("P-") else [key]
    request = _openssl("req", "-newkey", *kind, "-nodes", "-keyout", made.key, "-subj", f"/O={made.path.stem}/CN=localhost")
    settings.write_text("\n".join(extensions))
    signer = ["-CA", issuer.path, "-CAkey", issuer.key] if issuer else ["-key", made.key]
    extended = ["-extfile", settings] if extensions else []
    _openssl("x509", "-req", "-out", made.path, *signer, *extended, *options.split(), stdin=request)
    return made


def forge(certificate: Certificate) -> Certificate:
    """Returns a copy with a wrong signature."""
    der, copy = ssl.PEM_cert_to_DER_cert(certificate.path.read_text()), replace(certificate, path=_new_path())
    copy.path.write_text(ssl.DER_cert_to_PEM_cert(der[:-1] + bytes([der[-1] ^ 1])))
    return copy


def bundle(*certificates: Certificate) -> str:
    path = _new_path()
    path.write_text("".join(f"# A comment\n{one.path.read_text()}" for one in certificates))
    return str(path)


def directory(certificate: Certificate) -> str:
    path = _new_path().with_suffix("")
    path.mkdir()
    (path / "authority.pem").symlink_to(certificate.path)
    _openssl("rehash", path)
    return str(path)
