"""Lookup `credential`: keys and certificates that are created once and kept on the controller."""

import fcntl
import ipaddress
import os
from datetime import datetime, timedelta, timezone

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
  - The files may be encrypted with ansible-vault.
options:
  _terms:
    description:
      - The directory, then what to return.
      - V(authority) is the certificate of the servers' authority.
      - V(server), followed by an address, is that host's certificate with its key.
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

AUTHORITY_NAME = "Authority of Squall's servers"
AUTHORITY_VALIDITY = timedelta(days=30 * 365)
SERVER_VALIDITY = timedelta(days=10 * 365)
CLOCK_SKEW = timedelta(days=1)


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
        .issuer_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, AUTHORITY_NAME)]))
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - CLOCK_SKEW)
        .not_valid_after(now + validity)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(authority.public_key()), False)
    )
    for extension, critical in extensions:
        builder = builder.add_extension(extension, critical)
    return builder.sign(authority, hashes.SHA256()).public_bytes(formats.Encoding.PEM)


def authority_certificate(key):
    unused = ("content_commitment", "key_encipherment", "data_encipherment", "key_agreement")
    usage = x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=True,
        crl_sign=True,
        encipher_only=False,
        decipher_only=False,
        **dict.fromkeys(unused, False),
    )
    return sign(AUTHORITY_NAME, key, key, AUTHORITY_VALIDITY, [(x509.BasicConstraints(True, 0), True), (usage, True)])


def alternative_name(address):
    try:
        return x509.IPAddress(ipaddress.ip_address(address))
    except ValueError:
        return x509.DNSName(address)


def server_certificate(address, authority):
    key = new_key()
    names = x509.SubjectAlternativeName([alternative_name(address), alternative_name("127.0.0.1")])
    # Members are also each other's clients.
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    return sign(address, key, authority, SERVER_VALIDITY, [(names, False), (usage, False)]) + private_text(key)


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
        directory, kind, address = self._loader.path_dwim(terms[0]), terms[1], str(terms[-1])

        def authority():
            text = self.kept(f"{directory}/servers/ca.key", lambda: private_text(new_key()))
            return formats.load_pem_private_key(text, None)

        name, create = {
            "authority": ("servers/ca.pem", lambda: authority_certificate(authority())),
            "server": (f"servers/hosts/{address}.pem", lambda: server_certificate(address, authority())),
            "ssh": ("ssh-key", ssh_key),
        }[kind]
        os.makedirs(directory, mode=0o700, exist_ok=True)
        # Each host's task runs in a process of its own.
        lock = os.open(directory, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return [self.kept(f"{directory}/{name}", create).decode()]
        finally:
            os.close(lock)
