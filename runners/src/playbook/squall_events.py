"""An Ansible callback plug-in that sends the events of a playbook to the node, as lines of JSON (see `events.rs`)."""

from __future__ import annotations

import contextlib
import ctypes
import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import uuid
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import connection_loader
from ansible.template import Templar

EVENTS_DESCRIPTOR = 3
PR_SET_PDEATHSIG = 1
MAX_PIECE_CHARS = 32_768
MAX_REASON_CHARS = 1000
MAX_CACHED_ROUTES = 20_000
ROUTE_TIMEOUT_SECONDS = 30
# Messages of ssh that show that no command was sent.
NO_LOGIN = re.compile(
    "connect to host|Could not resolve|Permission denied|Host key verification|banner exchange|kex_exchange|forwarding failed"
)
# Actions that start no process.
INTERNAL_ACTIONS = set(
    "add_host assert debug fail group_by include include_role include_tasks include_vars meta pause set_fact set_stats".split()
)
# The settings of a login. Passwords aren't among them, because the node stores these.
LOGIN_SETTINGS = (
    "become become_exe become_flags become_method become_user connection port private_key_file remote_addr remote_user "
    "ssh_args ssh_common_args ssh_executable ssh_extra_args"
).split()


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "squall_events"

    def __init__(self) -> None:
        super().__init__()
        self.node = socket.socket(fileno=os.dup(EVENTS_DESCRIPTOR))
        os.set_inheritable(EVENTS_DESCRIPTOR, False)
        self.mark_variable = os.environ["SQUALL_MARK_VARIABLE"]
        # A task may run Ansible itself, which has no connection to the node.
        os.environ.pop("ANSIBLE_STDOUT_CALLBACK", None)
        self.play: Any = None
        self.last_play_id: str | None = None
        # The hosts of plays with `meta` tasks, which Ansible leaves out of its statistics.
        self.meta_hosts: list[str] = []
        self.run_id = uuid.uuid4()
        end_workers_with_this_process()
        try:
            apply_ssh_defaults(Path(__file__).with_name("ssh_defaults.json"))
        except (OSError, subprocess.SubprocessError) as error:
            self.send("refused", reason=f"The node's SSH settings (node_ssh_settings) can't be used: {error}.")

    def send(self, event: str, **fields: object) -> None:
        """Sends an event. A task starts only once the node has recorded it, so without the node Ansible must end."""
        with contextlib.suppress(OSError):
            self.node.sendall(json.dumps({"event": event, **fields}, ensure_ascii=False).encode(errors="replace") + b"\n")
            if event != "started" or self.node.recv(1):
                return
        # Ansible would ignore an exception.
        os.kill(os.getpid(), signal.SIGKILL)

    def send_text(self, event: str, result: Any, text: str) -> None:
        for start in range(0, len(text), MAX_PIECE_CHARS):
            self.send(event, host=result._host.name, text=text[start : start + MAX_PIECE_CHARS])

    def mark(self, task: Any) -> str:
        """Each task has its own, so that a stop spares the daemons of completed tasks."""
        return uuid.uuid5(self.run_id, task._uuid).hex

    def v2_playbook_on_start(self, playbook: Any) -> None:
        self.last_play_id = next((play._uuid for play in reversed(playbook.get_plays())), None)

    def v2_playbook_on_play_start(self, play: Any) -> None:
        if self.play is None and (unknown := unknown_in_limit(play.get_variable_manager()._inventory)):
            self.send("refused", reason=f'"limit" names "{unknown}", but the inventory has no such host or group.')
        self.play = play
        self.send("batch", is_last_play=play._uuid == self.last_play_id)
        self.send("heading", text=f"PLAY {play.get_name().strip()}")

    def v2_playbook_on_no_hosts_matched(self) -> None:
        self.send("heading", text="No hosts matched.")

    def v2_playbook_on_no_hosts_remaining(self) -> None:
        self.send("aborted")

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        self.send("heading", text=f"TASK {task.get_name()}")
        if task.action.rpartition(".")[2] == "meta" and not task.implicit and not self.meta_hosts:
            self.meta_hosts = [host.name for host in self.play.get_variable_manager()._inventory.get_hosts(self.play.hosts)]

    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        self.send("heading", text=f"HANDLER {task.get_name()}")

    def v2_runner_on_start(self, host: Any, task: Any) -> None:
        job, address = (None, None) if action_of(task) in INTERNAL_ACTIONS else self.prepare_job(host, task)
        self.send("started", host=host.name, task=task.get_name(), job=job, address=address)

    def prepare_job(self, host: Any, task: Any) -> tuple[dict[str, object], str | None]:
        """Marks the processes of a task, and returns what it takes to end them, and their host's address."""
        job: dict[str, object] = {"host": host.name, "mark": self.mark(task), "login": None}
        address = None
        # A login may depend on the item of a loop. Whatever fails here, the node must learn of the task.
        with contextlib.suppress(Exception):
            job["host"], login = resolve_login(self.play, host, task)
            address = address_of(str(job["host"]), login)
            # `raw` takes no environment, so its processes can't be found.
            if action_of(task) != "raw":
                add_variable(task, {self.mark_variable: self.mark(task)})
                job["login"] = login
            job["route"] = route_of(str(job["host"]), login)
        return job, address

    def v2_runner_on_ok(self, result: Any) -> None:
        self.finish(result, "changed" if result.is_changed() else "ok")

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        self.finish(result, "ignored" if ignore_errors else "failed")

    def v2_runner_on_unreachable(self, result: Any) -> None:
        self.finish(result, "unreachable")

    def v2_runner_on_skipped(self, result: Any) -> None:
        items = [result._result, *items_of(result)]
        is_unchecked = any("check mode" in str(item.get("msg", "")).lower() for item in items)
        self.finish(result, "unchecked" if is_unchecked else "skipped")

    def v2_runner_item_on_ok(self, result: Any) -> None:
        self.log_item(result, "changed" if result.is_changed() else "ok")

    def v2_runner_item_on_failed(self, result: Any) -> None:
        self.log_item(result, "failed")

    def v2_runner_retry(self, result: Any) -> None:
        self.log(result, f"retrying: {result._task.get_name()}", has_failed=False)

    def v2_on_file_diff(self, result: Any) -> None:
        for item in items_of(result) or [result._result]:
            if item.get("changed") and item.get("diff"):
                self.send_text("diff", result, self._get_diff(item["diff"]))

    def v2_playbook_on_stats(self, stats: Any) -> None:
        for host in stats.processed or self.meta_hosts:
            self.send("recap", host=host, tasks=stats.summarize(host))

    def log_item(self, result: Any, state: str) -> None:
        self.log(result, f"{state}: {result._task.get_name()} ({self._get_item_label(result._result)})", state == "failed")

    def log(self, result: Any, headline: str, has_failed: bool) -> None:
        """Like Ansible's own log, this has the output of a task only if it has failed, or if printing is its purpose."""
        values = dict(result._result)
        self._handle_warnings(values)
        lines = [headline]
        if has_failed:
            names = ("censored", "stdout", "module_stdout", "stderr", "module_stderr", "msg")
            lines += [as_text(values[name]) for name in names if values.get(name)]
        elif action_of(result._task) == "debug" and not result.is_skipped() and not items_of(result):
            self._clean_results(values, result._task.action)
            shown = {name: as_text(value) for name, value in values.items() if not name.startswith("_ansible")}
            lines += [text if name == "msg" else f"{name}: {text}" for name, text in shown.items()]
        self.send_text("stderr" if has_failed else "stdout", result, "\n".join(lines) + "\n")

    def finish(self, result: Any, state: str) -> None:
        task, has_failed = result._task, state in ("failed", "ignored", "unreachable")
        self.log(result, f"{state}: {task.get_name()}", has_failed)
        items = items_of(result) or [result._result]
        cause = next((item for item in items if item.get("failed") or item.get("unreachable")), result._result)
        self.send(
            "finished",
            host=result._host.name,
            task=task.get_name(),
            state=state,
            reason=reason_of(cause) if has_failed else "",
            code=cause["rc"] if isinstance(cause.get("rc"), int) else None,
            is_fatal=any(getattr(part, "any_errors_fatal", False) for part in (task, self.play)),
            is_disconnected=state == "unreachable" and not NO_LOGIN.search(str(cause.get("msg"))),
            is_detached=bool(task.async_val) and state in ("ok", "changed") and not all(item.get("finished") for item in items),
        )


def apply_ssh_defaults(source: Path) -> None:
    """Puts the node's settings (see `ssh_defaults.rs`) before Ansible's `ssh_args`, so that any other `-F` replaces them."""
    if not source.exists() or not shutil.which("ssh"):
        return
    defaults, config = json.loads(source.read_bytes()), source.with_name("ssh_config")
    config.write_text("\n".join(defaults["first"]))
    probe = ["ssh", "-G", "-v", "-F", str(config), "squall.invalid"]
    log = subprocess.run(probe, stdin=subprocess.DEVNULL, capture_output=True, timeout=ROUTE_TIMEOUT_SECONDS, check=False).stderr
    read = {path.decode("unicode_escape").encode("latin-1") for path in re.findall(rb"configuration data ([^\r\n]+)", log)}
    for file in defaults["required_files"]:
        if os.fsencode(file) not in read:
            raise OSError(f"ssh doesn't read {file} as user {os.getuid()}; check its path, owner and permissions")
    # If the files are read twice, the defaults must wait for the second pass.
    block = "Match final all" if b"re-parsing configuration" in log else "Match all"
    config.write_text("\n".join([*defaults["first"], block, *defaults["last"]]))
    os.environ["ANSIBLE_SSH_ARGS"] = f"-F {shlex.quote(str(config))} {ssh_option({}, 'ssh_args')}"


def ssh_option(variables: Mapping[str, str], key: str) -> str:
    if not constants.config.get_configuration_definitions("connection", "ssh"):
        # Loading the plug-in defines its options.
        connection_loader.get("ssh", class_only=True)
    return str(constants.config.get_config_value(key, plugin_type="connection", plugin_name="ssh", variables=variables) or "")


def unknown_in_limit(inventory: Any) -> str | None:
    """Ansible only warns of such a name. Its own setting for an error would also apply to the hosts of each play."""
    if "ANSIBLE_HOST_PATTERN_MISMATCH" in os.environ:
        return None
    known = {*inventory.hosts, *inventory.groups, *constants.LOCALHOST}
    names = (str(pattern).lstrip("!&") for pattern in inventory._subset or [])
    return next((name for name in names if re.fullmatch(r"[\w.-]+", name) and name not in known), None)


def address_of(name: str, login: Mapping[str, str]) -> str:
    host = login.get("ansible_ssh_host") or login.get("ansible_host") or name
    port = login.get("ansible_ssh_port") or login.get("ansible_port")
    if not port:
        return host
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def route_of(name: str, login: Mapping[str, str]) -> str | None:
    """Returns a digest of the route of a login with OpenSSH, whose configuration can change while a task runs."""
    option = functools.partial(ssh_option, {"inventory_hostname": name, **login})
    program, connection = option("ssh_executable"), login.get("ansible_connection", "ssh").rpartition(".")[2]
    if connection not in ("ssh", "smart") or os.path.basename(program) != "ssh":
        return None
    settings = [f"-o{keyword}={option(key)}" for keyword, key in (("Port", "port"), ("User", "remote_user")) if option(key)]
    first, *others = (shlex.split(option(key)) for key in ("ssh_args", "ssh_common_args", "ssh_extra_args"))
    return ask_for_route(program, "-G", *first, *settings, *others[0], *others[1], "--", option("host"))


@functools.lru_cache(maxsize=MAX_CACHED_ROUTES)
def ask_for_route(*command: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=ROUTE_TIMEOUT_SECONDS, check=False)
    lines = [line for line in done.stdout.splitlines() if line.startswith((b"hostname ", b"port ", b"user ", b"proxy"))]
    return hashlib.sha256(b"\n".join(lines)).hexdigest()[:16]


def action_of(task: Any) -> str:
    return str(task.action).replace("ansible.builtin.", "").replace("ansible.legacy.", "")


def add_variable(task: Any, variable: dict[str, str]) -> None:
    """Extends the task's own environment. Reading `task.environment` would add that of its play and blocks."""
    environment = getattr(task, "_environment", None)
    if not isinstance(environment, list):
        environment = [environment] if isinstance(environment, (Mapping, str)) else []
    if variable not in environment:
        task.environment = [*environment, variable]


def items_of(result: Any) -> list[Mapping[str, Any]]:
    is_loop = result._task.loop or result._task.loop_with
    return [item for item in result._result.get("results", []) if isinstance(item, Mapping)] if is_loop else []


def as_text(value: object) -> str:
    return value.rstrip() if isinstance(value, str) else json.dumps(value, ensure_ascii=False, default=str)


def reason_of(values: Mapping[str, Any]) -> str:
    """Returns one line. Lines are left out rather than cut, because a part of a secret wouldn't be masked."""
    lines = as_text(values.get("stderr") or values.get("module_stderr") or "").splitlines()
    lines = [line for line in lines if not line.startswith(("Shared connection to ", "Connection to "))][-1:]
    lines = lines or as_text(values.get("msg") or values.get("censored") or "").splitlines()[:3]
    return " ".join(line.strip() for line in lines if len(line) <= MAX_REASON_CHARS).strip() or "See the log."


def resolve_login(play: Any, host: Any, task: Any) -> tuple[str, dict[str, str]]:
    """Returns the host on which a task runs, and the variables that log in there with the same rights."""
    manager = play.get_variable_manager()
    variables = manager.get_vars(play=play, host=host, task=task)
    of_task = of_target = Templar(loader=play.get_loader(), variables=variables)
    name = str(of_task.template(task.delegate_to or "") or host.name)
    if name != host.name:
        variables = manager.get_vars(play=play, host=manager._inventory.get_host(name) or type(host)(name), task=task)
        of_target = Templar(loader=play.get_loader(), variables=variables)
    login = {}
    for setting in LOGIN_SETTINGS:
        names = constants.MAGIC_VARIABLE_MAPPING.get(setting, [f"ansible_{setting}"])
        given = {name: of_target.template(variables[name]) for name in names if name in variables}
        if not given and getattr(task, setting, None) is not None:
            given = {names[0]: of_task.template(getattr(task, setting))}
        login.update({name: str(value) for name, value in given.items() if value is not None})
    return name, login


def end_workers_with_this_process() -> None:
    """Newer versions of Ansible give each worker a session of its own, where it would go on after the node's death."""
    main, prctl = os.getpid(), ctypes.CDLL(None).prctl
    os.register_at_fork(after_in_child=lambda: os.getppid() == main and prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM)))
