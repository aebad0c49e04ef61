"""Creates the Secrets that ADMIN_SECRET and CA_SECRET name, unless they exist."""

import json
import os
import secrets
import ssl
import subprocess
import sys
from http import HTTPStatus
from http.client import HTTPSConnection
from pathlib import Path

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")


def create(name, kind, data):
    context = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
    host, port = os.environ["KUBERNETES_SERVICE_HOST"], int(os.environ["KUBERNETES_SERVICE_PORT"])
    server = HTTPSConnection(host, port, context=context, timeout=30)
    # With the release's labels, Argo CD would prune the Secret.
    secret = {"metadata": {"name": name}, "type": kind, "stringData": data}
    headers = {"Authorization": "Bearer " + (ACCOUNT / "token").read_text(), "Content-Type": "application/json"}
    server.request("POST", f"/api/v1/namespaces/{(ACCOUNT / 'namespace').read_text()}/secrets", json.dumps(secret), headers)
    response = server.getresponse()
    if response.status == HTTPStatus.CREATED:
        print(f"Created the Secret {name}.")
    elif response.status == HTTPStatus.CONFLICT:
        print(f"Kept the Secret {name}.")
    else:
        sys.exit(f"can't create the Secret {name}: {response.status} {response.read().decode()}")


if name := os.environ.get("ADMIN_SECRET"):
    create(name, "Opaque", {"password": secrets.token_hex(16)})
if name := os.environ.get("CA_SECRET"):
    ca = Path("/tmp/ca")
    subprocess.run(["squall", "cluster", "init-ca", "--dir", ca], check=True, stdout=subprocess.DEVNULL)
    create(name, "kubernetes.io/tls", {"tls.crt": (ca / "ca.pem").read_text(), "tls.key": (ca / "ca.key").read_text()})
