"""A running node, and the ways in which its users reach it."""

from __future__ import annotations

import base64
import http.client
import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from . import machine
from .usage import Files, Json, Site, is_at_least
from .waiting import TIMEOUT, until

CONFIG = "/etc/squall/squall.toml"
DATA = Path("/var/lib/squall")
PACKS = DATA / "packs"
LOG = Path("/srv/node.log")
PORT = 8080
ADMIN, PASSWORD = "st2admin", "the administrator's password"
COMPLETED = ("succeeded", "failed", "timeout", "canceled", "abandoned")
ENVIRONMENT = {
    "SQUALL_ADMIN_PASSWORD": PASSWORD,
    "SQUALL_LISTEN__COMBINED": f"127.0.0.1:{PORT}",
    "SQUALL_CONTENT__BASE_REQUIREMENTS": "[]",
    "SQUALL_SSH__KEY_FILE": str(machine.KEY),
    "SQUALL_SSH__KNOWN_HOSTS": "/srv/ssh/known_hosts",
}


@dataclass(frozen=True)
class Response:
    status: int
    body: Json


class RefusedError(Exception):
    """A request that the node has rejected."""

    def __init__(self, response: Response) -> None:
        self.status = response.status
        self.reason = str(response.body.get("faultstring") if isinstance(response.body, dict) else response.body)
        super().__init__(f"{self.status} {self.reason}")


class Node:
    def __init__(self, site: Site, version: str) -> None:
        self.site, self.version = site, version
        # An empty value leaves a setting at its default.
        self.environment = {name: value for name, value in {**os.environ, **ENVIRONMENT, **site.environment}.items() if value}
        self.credentials: dict[str, dict[str, str]] = {}

    def has(self, release: str) -> bool:
        """Returns `True` if the node has the features of a release."""
        return is_at_least(self.version, release)

    def start(self, files: Files) -> None:
        DATA.mkdir()
        machine.write(Path("/"), {CONFIG: ""})
        for step in self.site.before_start:
            step(self)
        with LOG.open("w") as log:
            command = ["squall", "server", "--config", CONFIG]
            process = subprocess.Popen(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.credentials[ADMIN] = {"Authorization": "Basic " + base64.b64encode(f"{ADMIN}:{PASSWORD}".encode()).decode()}

        def log_in() -> str | None:
            if process.poll() is not None:
                raise RuntimeError(f"The node has exited:\n{LOG.read_text()}")
            try:
                response = self.request("POST", "/auth/v1/tokens", {})
            except ConnectionError:
                return None
            return response.body["token"] if response.status == 201 else None

        self.credentials[ADMIN] = {"X-Auth-Token": until("the node", log_in)}
        until("the system packs", lambda: self.request("GET", "actions/core.local").status == 200)
        machine.write(PACKS, files)
        packs = sorted(Path(name).parent.name for name in files if name.endswith("/pack.yaml") and not name.startswith("/"))
        if packs:
            self.call("POST", "packs/register", {"packs": packs, "fail_on_failure": False})
        for step in self.site.after_start:
            step(self)

    def add_user(self, name: str) -> None:
        self.credentials[name] = {"St2-Api-Key": self.call("POST", "apikeys", {"user": name})["key"]}

    def request(self, method: str, path: str, body: Json = None, user: str = ADMIN) -> Response:
        """Sends a request. A relative path belongs to the API, and a body that isn't bytes is sent as JSON."""
        headers = {"Content-Type": "application/octet-stream" if isinstance(body, bytes) else "application/json"}
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        connection = http.client.HTTPConnection("127.0.0.1", PORT, timeout=TIMEOUT)
        try:
            connection.request(
                method, path if path.startswith("/") else f"/api/v1/{path}", data, headers | self.credentials[user]
            )
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        is_json = text and "json" in response.getheader("Content-Type", "")
        return Response(response.status, json.loads(text) if is_json else text)

    def call(self, method: str, path: str, body: Json = None, user: str = ADMIN) -> Json:
        """Like `request`, but returns the body, or raises `RefusedError`."""
        response = self.request(method, path, body, user)
        if response.status >= 300:
            raise RefusedError(response)
        return response.body

    def begin(self, action: str, parameters: Json = None, user: str = ADMIN) -> str:
        return str(self.call("POST", "executions", {"action": action, "parameters": parameters or {}}, user)["id"])

    def wait(self, execution: str, statuses: tuple[str, ...] = COMPLETED) -> Json:
        def read() -> Json:
            found = self.call("GET", f"executions/{execution}")
            return found if found["status"] in statuses else None

        return until("the execution", read)

    def has_completed(self, execution: str) -> bool:
        return self.call("GET", f"executions/{execution}")["status"] in COMPLETED

    def run(self, action: str, parameters: Json = None, user: str = ADMIN) -> Json:
        return self.wait(self.begin(action, parameters, user))

    def inquiry(self, execution: str) -> str | None:
        """Returns the inquiry for which a workflow waits, or `None` if it completes without one."""

        def find() -> list[str | None]:
            pending = [task["id"] for task in self.call("GET", f"executions/{execution}/children") if task["status"] == "pending"]
            return pending or ([None] if self.has_completed(execution) else [])

        return until("an inquiry", find)[0]

    def send(self, url: str, body: Json) -> str:
        """Calls a webhook, and returns its event once the rules have handled it."""
        before = {event["id"] for event in self.events(url)}
        until("the webhook", lambda: self.request("POST", f"webhooks/{url}", body).status != 404)
        is_handled = ("processed", "processing_failed")
        new = until("the rules", lambda: [it for it in self.events(url) if it["id"] not in before and it["status"] in is_handled])
        return str(new[0]["id"])

    def events(self, url: str) -> list[Json]:
        hook = self.request("GET", f"webhooks/{url}")
        return list(self.call("GET", f"triggerinstances?trigger={hook.body['ref']}")) if hook.status == 200 else []

    def enforcements(self, event: str) -> list[Json]:
        return list(self.call("GET", f"ruleenforcements?trigger_instance={event}"))

    def shell(self, script: str, directory: Path, user: str = ADMIN) -> subprocess.CompletedProcess[str]:
        """Runs commands on the node's machine, with `st2` logged in. Their stderr is part of stdout."""
        directory.mkdir(parents=True, exist_ok=True)
        names = {"X-Auth-Token": "ST2_AUTH_TOKEN", "St2-Api-Key": "ST2_API_KEY"}
        login = {names[header]: value for header, value in self.credentials.get(user, {}).items()}
        return subprocess.run(
            ["bash", "-ec", f"exec 2>&1\n{script}"],
            cwd=directory,
            env=self.environment | login | {"ST2_BASE_URL": f"http://127.0.0.1:{PORT}", "COLUMNS": "120"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            encoding="utf-8",
            timeout=TIMEOUT,
        )

    def administer(self, script: str) -> None:
        """Runs commands that must succeed."""
        if (ended := self.shell(script, Path("/srv"))).returncode != 0:
            raise RuntimeError(f"{script}: {ended.stdout}")
