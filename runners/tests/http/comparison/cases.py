"""Starts the servers of all cases, asks them with `requests`, and prints what the runner must do as a line of JSON."""

import json
import os
import sys
import warnings
from collections.abc import Iterator
from dataclasses import dataclass, field

import requests
from certificates import CA, NAMES, SIGNS, Certificate, bundle, directory, forge, issue
from servers import TIMEOUT, http_proxy, listen, origin, refusing_proxy, socks4_proxy, socks5_proxy, tls


@dataclass
class Case:
    name: str
    url: str
    environment: dict[str, str] = field(default_factory=dict)
    verify: bool = True
    proxy: str = ""
    # A part of the runner's error, if both clients fail.
    refused: str = ""
    # A part of the runner's error, if `requests` may connect, depending on the machine's OpenSSL.
    unsupported: str = ""


ROOT = issue(None, CA, SIGNS)
SERVER = issue(ROOT, NAMES)
TRUSTED = [ROOT]


def trust(certificate: Certificate) -> Certificate:
    TRUSTED.append(certificate)
    return certificate


def https(*chain: Certificate, **options: str) -> str:
    return f"https://{listen(origin, tls(*chain, **options))}/"


def server_certificates() -> Iterator[Case]:
    yield Case("by address", https(SERVER).replace("localhost", "127.0.0.1"))
    yield Case("self-signed", https(trust(issue(None, NAMES))))
    yield Case("self-signed with CA:TRUE", https(trust(issue(None, NAMES, CA))))
    yield Case("self-signed with SHA-1", https(trust(issue(None, NAMES, options="-sha1"))), unsupported="SHA-256")
    for flags in ([], [CA]):
        valid = issue(ROOT, NAMES, CA, SIGNS) if flags else SERVER
        yield Case(f"issued {flags}", https(valid))
        for name, certificate, error in [
            ("forged", forge(valid), "signature is wrong"),
            ("untrusted", issue(None, NAMES, *flags), "REQUESTS_CA_BUNDLE"),
            ("expired", issue(ROOT, NAMES, *flags, options="-days -1"), "Renew"),
            ("other name", issue(ROOT, "subjectAltName=DNS:a.example", *flags), "a.example"),
            ("for clients", issue(ROOT, NAMES, "extendedKeyUsage=clientAuth", *flags), "serverAuth"),
            ("key not for TLS", issue(ROOT, NAMES, "keyUsage=cRLSign", *flags), "digitalSignature"),
        ]:
            yield Case(f"{name} {flags}", https(certificate), refused=error)
    for name, certificate, error in [
        ("version 1", issue(ROOT), "subjectAltName"),
        ("common name only", issue(ROOT, "basicConstraints=CA:FALSE"), "subjectAltName"),
        ("unknown critical extension", issue(ROOT, NAMES, "1.2.3.4=critical,ASN1:NULL"), "not critical"),
        ("SHA-1", issue(ROOT, NAMES, options="-sha1"), "SHA-256"),
    ]:
        yield Case(name, https(certificate), refused=error)
        for version in ("TLSv1_2", "TLSv1_3"):
            yield Case(f"{name}, {version}", https(certificate, version=version), verify=False)
    yield Case("critical policy", https(issue(ROOT, NAMES, "certificatePolicies=critical,1.2.3")), unsupported="not critical")


def chains() -> Iterator[Case]:
    middle = issue(ROOT, CA, SIGNS)
    server = issue(middle, NAMES)
    yield Case("chain", https(server, middle))
    yield Case("chain in disorder", https(server, ROOT, SERVER, middle))
    yield Case("intermediate missing", https(server), refused="must send its intermediate")
    yield Case("intermediate in the bundle", https(issue(trust(issue(ROOT, CA, SIGNS)), NAMES)))
    for name, issuer, error in [
        ("server as intermediate", SERVER, "Reissue"),
        ("intermediate may not sign", issue(ROOT, CA, "keyUsage=digitalSignature"), "may not issue"),
        ("chain too long", issue(trust(issue(None, CA + ",pathlen:0", SIGNS)), CA, SIGNS), "pathlen"),
        ("trusted server as root", trust(issue(None, NAMES)), "CA:TRUE"),
        ("root for clients", trust(issue(None, CA, SIGNS, "extendedKeyUsage=clientAuth")), "may not issue"),
        ("root expired", trust(issue(None, CA, SIGNS, options="-days -1")), "a current one"),
        ("root for other names", trust(issue(None, CA, SIGNS, "nameConstraints=permitted;DNS:a.example")), "NameConstraint"),
    ]:
        yield Case(name, https(issue(issuer, NAMES, CA, SIGNS), issuer), refused=error)


def algorithms() -> Iterator[Case]:
    pss = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest"
    for key, signatures in [
        ("rsa:2048", ["-sha512", pss]),
        ("P-256", ["-sha512"]),
        ("P-384", ["-sha512"]),
        ("P-521", ["-sha256", "-sha384", "-sha512"]),
        ("ed25519", [""]),
    ]:
        owner = trust(issue(None, NAMES, CA, SIGNS, key=key))
        for version in ("TLSv1_2", "TLSv1_3"):
            yield Case(f"{key}, {version}", https(owner, version=version))
        for options in signatures:
            signed = issue(owner, NAMES, options=options)
            yield Case(f"signed by {key} {options}", https(signed))
        yield Case(f"forged for {key}", https(forge(signed)), refused="signature is wrong")
    short = https(issue(ROOT, NAMES, key="rsa:1024"))
    yield Case("short key", short, refused="2048")
    yield Case("short key", short, verify=False, unsupported="2048")
    yield Case("Ed448", https(issue(ROOT, NAMES, key="ed448")), unsupported="Ed25519")
    for version in ("TLSv1_2", "TLSv1_3"):
        yield Case(f"key exchange on P-521, {version}", https(SERVER, version=version, curve="secp521r1"))
    yield Case("ChaCha20", https(SERVER, version="TLSv1_2", ciphers="CHACHA20"))
    yield Case("CBC", https(SERVER, version="TLSv1_2", ciphers="ECDHE-ECDSA-AES128-SHA256"), unsupported="AES-GCM")
    yield Case("TLS 1.1", https(SERVER, version="TLSv1_1"), refused="TLS 1.2")
    yield Case("body ends with the connection", https(SERVER) + "unsized")
    yield Case("body ends early", https(SERVER) + "truncated", refused="end of file")


def bundles() -> Iterator[Case]:
    url, right = https(SERVER), bundle(ROOT)
    yield Case("directory", url, {"REQUESTS_CA_BUNDLE": directory(ROOT)})
    yield Case("curl's variable", url, {"REQUESTS_CA_BUNDLE": "", "CURL_CA_BUNDLE": right})
    missing = {"REQUESTS_CA_BUNDLE": right + ".missing", "CURL_CA_BUNDLE": right}
    yield Case("missing bundle", url, missing, refused="REQUESTS_CA_BUNDLE must name")
    yield Case("missing bundle", url, missing, verify=False)


def proxies() -> Iterator[Case]:
    host = listen(origin)
    plain, secure = f"http://{host}/", https(SERVER)
    one, other = f"http://{listen(http_proxy)}", f"http://{listen(http_proxy)}"
    bare, socks4, socks5, refusing = map(listen, (http_proxy, socks4_proxy, socks5_proxy, refusing_proxy))
    for proxy in [
        bare.replace("localhost", "127.0.0.1"),
        f"HTTP://{bare}/",
        f"http://dom%5Cana:p%40%3A%C3%BC@{bare}",
        f"http://ana@corp:secret@{bare}",
        f"https://ana:secret@{listen(http_proxy, tls(SERVER))}",
        f"socks4://{socks4}",
        f"socks4a://{socks4}",
        f"socks5://{socks5}",
        f"socks5h://ana:p%40@{socks5}",
    ]:
        yield from (Case("parameter", url, proxy=proxy) for url in (plain, secure))
    for environment in [
        {"HTTP_PROXY": one, "HTTPS_PROXY": other},
        {"http_proxy": one, "HTTP_PROXY": other, "https_proxy": "", "HTTPS_PROXY": other},
        {"https_proxy": one, "HTTPS_PROXY": "", "ALL_PROXY": f"socks5h://{socks5}"},
        {"all_proxy": one, "no_proxy": "*"},
        {"all_proxy": one, "no_proxy": "a.example, .LOCALHOST", "NO_PROXY": "127.0.0.1"},
        {"all_proxy": one, "no_proxy": "", "NO_PROXY": f"{host},127.0.0.9/8"},
        {"all_proxy": one, "no_proxy": "host,*.localhost,127.0.0.1"},
    ]:
        yield from (Case("variables", url, environment) for url in (plain, secure, plain.replace("localhost", "127.0.0.1")))
        yield Case("parameter before variables", plain, environment, proxy=f"http://{bare}")
    untrusted = f"https://{listen(http_proxy, tls(issue(None, NAMES)))}"
    yield Case("untrusted proxy", secure, proxy=untrusted, refused="connect to the proxy")
    yield Case("untrusted proxy", plain, proxy=untrusted, unsupported="REQUESTS_CA_BUNDLE")
    yield Case("untrusted proxy", secure, proxy=untrusted, verify=False)
    yield Case("wrong password", secure, proxy=f"http://ana:secret@{refusing}", refused="user and password")
    yield Case("proxy without TLS", secure, proxy=f"https://{refusing}", refused="http instead of https")
    yield Case("unknown scheme", plain, {"ALL_PROXY": f"ftp://ana:secret@{bare}"}, refused="variable ALL_PROXY")


def ask(case: Case, authorities: str) -> dict[str, object]:
    environment = {"REQUESTS_CA_BUNDLE": authorities, **case.environment}
    os.environ.clear()
    os.environ.update(environment)
    given = {"http": case.proxy, "https": case.proxy} if case.proxy else {}
    parameters = {"url": case.url, "verify_ssl_cert": case.verify, **{f"{scheme}_proxy": case.proxy for scheme in given}}
    try:
        body = requests.get(case.url, verify=case.verify, proxies=given, timeout=TIMEOUT).text
    except (OSError, ValueError) as error:
        assert case.refused or case.unsupported, f"requests fails for {case}: {error}"
        expected = {"error": case.refused or case.unsupported}
    else:
        assert not case.refused, f"requests connects for {case}"
        expected = {"error": case.unsupported} if case.unsupported else {"body": body}
    return {"name": case.name, "environment": environment, "parameters": parameters, "expected": expected}


def main() -> None:
    warnings.simplefilter("ignore")
    cases = [*server_certificates(), *chains(), *algorithms(), *bundles(), *proxies()]
    authorities = bundle(*TRUSTED)
    print(json.dumps([ask(case, authorities) for case in cases]), flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
