"""Checks the roles, and applies the manifest and the configurations of packs. Arguments go to `st2 apply`.

The servers mount the same configurations, but a change takes up to two minutes to reach their volumes, and they only
log mistakes. The Job's deadline ends every wait.
"""

import json
import os
import re
import subprocess
import sys
import time
from base64 import b64encode
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path

MANIFEST, CONFIGS, ROLES = (Path("/run/squall", name) for name in ("apply", "configs", "rbac"))
# The exit code for mistakes in the values. The Job doesn't try again after it.
INVALID = 3
MOUNT_TIMEOUT_SECONDS = 180


def request(method, path, headers):
    """Returns the status and the body of a response, and waits while the API is unavailable."""
    while True:
        try:
            with closing(HTTPConnection(os.environ["ST2_BASE_URL"].removeprefix("http://"), timeout=15)) as server:
                server.request(method, path, headers=headers)
                response = server.getresponse()
                if response.status != HTTPStatus.SERVICE_UNAVAILABLE:
                    return response.status, response.read()
        except (OSError, HTTPException):
            pass
        print(f"Waiting for {os.environ['ST2_BASE_URL']}{path}")
        time.sleep(3)


def log_in():
    """Returns the headers of an administrator, and gives st2 the same access."""
    if key := os.environ.get("ST2_API_KEY", "").strip():
        os.environ["ST2_API_KEY"] = key
        return {"St2-Api-Key": key}
    login = b64encode(b"st2admin:" + os.environb[b"ADMIN_PASSWORD"].removesuffix(b"\n")).decode()
    status, body = request("POST", "/auth/v1/tokens", {"Authorization": f"Basic {login}"})
    if status != HTTPStatus.CREATED:
        sys.exit(f"can't log in as st2admin ({status}). If that user has another password or none, set apply.apiKeySecret")
    os.environ["ST2_AUTH_TOKEN"] = json.loads(body)["token"]
    return {"X-Auth-Token": os.environ["ST2_AUTH_TOKEN"]}


def exists(path, headers):
    status, body = request("GET", f"/api/v1/{path}", headers)
    if status not in (HTTPStatus.OK, HTTPStatus.NOT_FOUND):
        sys.exit(f"GET /api/v1/{path} failed with {status}: {body.decode()}")
    return status == HTTPStatus.OK


def reject(mistakes):
    if mistakes := [f"error: {mistake}" for mistake in mistakes if mistake]:
        print("\n".join(mistakes))
        sys.exit(INVALID)


def mistake_of(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    return (done.stdout + done.stderr).strip().removeprefix("squall: ") if done.returncode else None


def check_syntax(file):
    if not re.fullmatch(r"[a-z0-9_]+\.yaml", file.name):
        return f"the configuration {file.name} must be named PACK.yaml, with lowercase letters, digits and '_'"
    Path("/tmp/any.yaml").write_text("{}")
    return mistake_of("squall", "pack", "validate-config", "/tmp/any.yaml", file)


def configure(file, headers):
    """Stores a configuration if its pack has a schema. Returns a mistake, without the value, which may be a secret."""
    if not exists(f"config_schemas/{file.stem}", headers):
        return None
    error = mistake_of("st2", "pack", "config", file.stem, "--file", file)
    if not error:
        return None
    attribute = re.search(r'Failed validating attribute (".*?") in config', error)
    if not attribute:
        sys.exit(f"can't store the configuration {file.name}: {error}")
    rule = re.search(r"(is not of type [\w', ]+|is a required property) for url: \S+$", error)
    reason = rule[1] if rule else "doesn't match the pack's schema"
    return f"the configuration {file.name} is invalid: {attribute[1]} {reason}"


def apply_manifest(configs, headers):
    deadline = time.monotonic() + MOUNT_TIMEOUT_SECONDS
    for file in configs:
        # Packs should start with their configuration. A mistake doesn't count yet: the new version may accept it.
        configure(file, headers)
        while not exists(f"packs/{file.stem}", headers) and not exists(f"configs/{file.stem}", headers):
            if time.monotonic() > deadline:
                print(f"warning: the servers don't have the configuration {file.name} yet")
                break
            time.sleep(1)
    # The files of a ConfigMap are links, which an upload doesn't follow.
    subprocess.run(["cp", "-rLT", MANIFEST / "..data", "/tmp/apply"], check=True)
    if subprocess.run(["st2", "apply", "--yes", *sys.argv[1:]], cwd="/tmp/apply").returncode:
        sys.exit(1)


def main():
    configs = sorted(CONFIGS.glob("[!.]*"))
    reject([ROLES.exists() and mistake_of("squall", "rbac", "check", "--dir", ROLES), *map(check_syntax, configs)])
    if not {"ST2_API_KEY", "ADMIN_PASSWORD"} & os.environ.keys():
        return
    request("GET", "/healthz/ready", {})
    headers = log_in()
    if MANIFEST.exists():
        apply_manifest(configs, headers)
    reject([configure(file, headers) for file in configs])
    for file in configs:
        if not exists(f"packs/{file.stem}", headers):
            print(f"warning: the configuration {file.name} has no effect until the pack {file.stem} is installed")


main()
