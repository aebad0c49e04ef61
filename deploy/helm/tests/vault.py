"""A Vault in the lab, to which the pods of a release log in with their service account."""

import os
import re
from contextlib import contextmanager
from pathlib import Path

from chart import run, server
from release import wait_for

ADDRESS = "10.244.0.1:8200"


def vault(*arguments, **options):
    return run("vault", *arguments, env={**os.environ, "VAULT_ADDR": f"http://{ADDRESS}", "VAULT_TOKEN": "root"}, **options)


def put(password):
    return vault("kv", "put", "secret/shop/db", f"password={password}")


@contextmanager
def running(release):
    with server("vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", f"-dev-listen-address={ADDRESS}"):
        wait_for("Vault", lambda: put("first-walnut"))
        release.kubectl("create", "serviceaccount", "vault")
        account = f"--serviceaccount={release.namespace}:vault"
        release.kubectl("create", "clusterrolebinding", "vault", "--clusterrole=system:auth-delegator", account)
        token = release.kubectl("create", "token", "vault", "--duration=12h").strip()
        vault("auth", "enable", "kubernetes")
        api = ("kubernetes_host=https://10.244.0.1:6443", f"kubernetes_ca_cert=@{os.environ['LAB']}/cert.pem")
        vault("write", "auth/kubernetes/config", *api, f"token_reviewer_jwt={token}")
        vault("policy", "write", "squall", "-", input='path "secret/data/shop/*" { capabilities = ["read"] }')
        bounds = ("bound_service_account_names=squall", f"bound_service_account_namespaces={release.namespace}")
        vault("write", "auth/kubernetes/role/squall", *bounds, "token_policies=squall", "token_ttl=1m")
        yield


@contextmanager
def sealed():
    vault("operator", "seal")
    yield
    log = Path(os.environ["LAB"], "logs/vault.log").read_text()
    vault("operator", "unseal", re.search(r"Unseal Key: (\S+)", log)[1])
