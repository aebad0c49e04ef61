"""Stands in for cert-manager: writes the Secret that the chart's Certificate asks for, with OpenSSL."""

import os
from pathlib import Path

from chart import CLUSTER, render, run


def issue(release):
    """Issues or renews the certificate. Returns the name of its Secret."""
    spec = render(CLUSTER, "--set=certificateAuthority.certManager=true")["Certificate/squall-ca"]["spec"]
    options = spec["privateKey"]
    assert spec["isCA"] and (options["algorithm"], options["encoding"]) == ("ECDSA", "PKCS8"), spec
    key, certificate = (Path(os.environ["LAB"], f"authority.{ending}") for ending in ("key", "crt"))
    if not key.exists() or options["rotationPolicy"] != "Never":
        run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", f"ec_paramgen_curve:P-{options['size']}", "-out", key)
    days = int(spec["duration"].split("h")[0]) // 24
    request = ["-config=/dev/null", f"-key={key}", f"-subj=/CN={spec['commonName']}", f"-days={days}"]
    for extension in (
        "keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign",
        "basicConstraints=critical,CA:TRUE",
        "subjectKeyIdentifier=hash",
    ):
        request.append(f"-addext={extension}")
    run("openssl", "req", "-x509", *request, "-out", certificate)
    files = (f"--from-file=tls.key={key}", f"--from-file=tls.crt={certificate}", f"--from-file=ca.crt={certificate}")
    secret = ("secret", "generic", spec["secretName"], "--type=kubernetes.io/tls", *files)
    release.kubectl("apply", "-f-", input=release.kubectl("create", *secret, "--dry-run=client", "-oyaml"))
    return spec["secretName"]
