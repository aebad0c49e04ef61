"""Lookup `credential`: keys and certificates that are created once and kept on the controller."""

import fcntl
import hashlib
import ipaddress
import os
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from ansible.plugins.lookup import LookupBase
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives import serialization as formats
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

DOCUMENTATION = """
name: credential
short_description: Keys and certificates that are created once and kept on the controller
description:
  - The servers have an authority of their own, so that their certificates don't admit anyone to the nodes' cluster.
  - The load balancers have another, which clients trust.
  - The files may be encrypted with ansible-vault.
options:
  _terms:
    description:
      - The directory, then what to return.
      - V(authority) is the certificate of the servers' authority.
      - V(server), followed by an address, is that host's certificate with its key.
      - V(loadbalancer_authority) is the certificate of the load balancers' authority.
      - V(loadbalancer), followed by addresses, is the certificate for all of them with its key.
      - V(ssh) is a private key for remote actions.
    required: true
"""

EXAMPLES = """
certificate: "{{ lookup('squall.squall.credential', 'secrets', 'server', '10.0.0.11') }}"
"""

RETURN = """
_raw:
  description: The text, in PEM format.
  type: list
  elements: str
"""

# By the directory of their files.
AUTHORITY_NAMES = {"servers": "Authority of Squall's servers", "loadbalancer": "Authority of Squall's load balancers"}
AUTHORITY_VALIDITY = timedelta(days=30 * 365)
SERVER_VALIDITY = timedelta(days=10 * 365)
# Safari and iOS refuse a certificate that is valid for more than 825 days.
BROWSER_VALIDITY = timedelta(days=820)
RENEWAL_PERIOD = timedelta(days=180)
CLOCK_SKEW = timedelta(days=1)


class Authority(NamedTuple):
    name: str
    key: ec.EllipticCurvePrivateKey


def private_text(key, form=formats.PrivateFormat.PKCS8):
    return key.private_bytes(formats.Encoding.PEM, form, formats.NoEncryption())


def new_key():
    return ec.generate_private_key(ec.SECP256R1())


def sign(name, key, authority, validity, extensions):
    """Returns a certificate for `key`. The extensions are pairs of a value and whether it is critical."""
    now = datetime.now(timezone.utc)
    builder = (
        x509.CertificateBuilder()
        .subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name[:64])]))
        .issuer_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, authority.name)]))
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - CLOCK_SKEW)
        .not_valid_after(now + validity)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(authority.key.public_key()), False)
    )
    for extension, critical in extensions:
        builder = builder.add_extension(extension, critical)
    return builder.sign(authority.key, hashes.SHA256()).public_bytes(formats.Encoding.PEM)


def authority_certificate(authority):
    unused = ("content_commitment", "key_encipherment", "data_encipherment", "key_agreement")
    usage = x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=True,
        crl_sign=True,
        encipher_only=False,
        decipher_only=False,
        **dict.fromkeys(unused, False),
    )
    extensions = [(x509.BasicConstraints(True, 0), True), (usage, True)]
    return sign(authority.name, authority.key, authority, AUTHORITY_VALIDITY, extensions)


def alternative_name(address):
    try:
        return x509.IPAddress(ipaddress.ip_address(address))
    except ValueError:
        return x509.DNSName(address)


def server_certificate(addresses, authority, validity=SERVER_VALIDITY):
    key = new_key()
    names = x509.SubjectAlternativeName([alternative_name(address) for address in addresses])
    # Members are also each other's clients.
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    return sign(addresses[0], key, authority, validity, [(names, False), (usage, False)]) + private_text(key)


def expires_soon(text):
    certificate = x509.load_pem_x509_certificate(text)
    # Older versions of the library have only the time without a zone.
    end = getattr(certificate, "not_valid_after_utc", None) or certificate.not_valid_after.replace(tzinfo=timezone.utc)
    return end - datetime.now(timezone.utc) < RENEWAL_PERIOD


def ssh_key():
    return private_text(ed25519.Ed25519PrivateKey.generate(), formats.PrivateFormat.OpenSSH)


class LookupModule(LookupBase):
    """Reads a credential, after creating it if it is missing."""

    def kept(self, path, create):
        if not os.path.exists(path):
            os.makedirs(os.path.dirname(path), mode=0o700, exist_ok=True)
            with os.fdopen(os.open(f"{path}.part", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
                file.write(create())
            os.rename(f"{path}.part", path)
        decrypted = self._loader.get_real_file(path)
        try:
            with open(decrypted, "rb") as file:
                return file.read()
        finally:
            self._loader.cleanup_tmp_file(decrypted)

    def run(self, terms, variables=None, **kwargs):
        directory, kind, addresses = self._loader.path_dwim(terms[0]), terms[1], [str(term) for term in terms[2:]]
        # Other addresses need another certificate.
        digest = hashlib.sha256(" ".join(sorted(addresses)).encode()).hexdigest()[:16]

        def authority(owner):
            text = self.kept(f"{directory}/{owner}/ca.key", lambda: private_text(new_key()))
            return Authority(AUTHORITY_NAMES[owner], formats.load_pem_private_key(text, None))

        name, create = {
            "authority": ("servers/ca.pem", lambda: authority_certificate(authority("servers"))),
            "server": (
                f"servers/hosts/{terms[-1]}.pem",
                lambda: server_certificate([*addresses, "127.0.0.1"], authority("servers")),
            ),
            "loadbalancer_authority": ("loadbalancer/ca.pem", lambda: authority_certificate(authority("loadbalancer"))),
            "loadbalancer": (
                f"loadbalancer/issued/{digest}.pem",
                lambda: server_certificate(addresses, authority("loadbalancer"), BROWSER_VALIDITY),
            ),
            "ssh": ("ssh-key", ssh_key),
        }[kind]
        os.makedirs(directory, mode=0o700, exist_ok=True)
        # Each host's task runs in a process of its own.
        lock = os.open(directory, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            path = f"{directory}/{name}"
            if kind == "loadbalancer" and expires_soon(self.kept(path, create)):
                os.remove(path)
            return [self.kept(path, create).decode()]
        finally:
            os.close(lock)
