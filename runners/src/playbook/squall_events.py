"""An Ansible callback plug-in that sends the events of a playbook to the node, as lines of JSON (see `events.rs`)."""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import re
import signal
import socket
import uuid
from collections.abc import Mapping
from typing import Any

from ansible import constants
from ansible.plugins.callback import CallbackBase
from ansible.template import Templar

EVENTS_DESCRIPTOR = 3
PR_SET_PDEATHSIG = 1
MAX_PIECE_CHARS = 32_768
MAX_REASON_CHARS = 1000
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
    "ssh_common_args ssh_executable ssh_extra_args"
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
        self.run_id = uuid.uuid4()
        end_workers_with_this_process()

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

    def v2_playbook_on_play_start(self, play: Any) -> None:
        self.play = play
        self.send("heading", text=f"PLAY {play.get_name().strip()}")

    def v2_playbook_on_no_hosts_matched(self) -> None:
        self.send("heading", text="No hosts matched.")

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        self.send("heading", text=f"TASK {task.get_name()}")

    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        self.send("heading", text=f"HANDLER {task.get_name()}")

    def v2_runner_on_start(self, host: Any, task: Any) -> None:
        job = None if action_of(task) in INTERNAL_ACTIONS else self.prepare_job(host, task)
        self.send("started", host=host.name, task=task.get_name(), job=job)

    def prepare_job(self, host: Any, task: Any) -> dict[str, object]:
        """Marks the processes of a task, and returns what it takes to end them."""
        job: dict[str, object] = {"host": host.name, "mark": self.mark(task), "login": None}
        # A login may depend on the item of a loop. Whatever fails here, the node must learn of the task.
        with contextlib.suppress(Exception):
            job["host"], login = resolve_login(self.play, host, task)
            # `raw` takes no environment, so its processes can't be found.
            if action_of(task) != "raw":
                add_variable(task, {self.mark_variable: self.mark(task)})
                job["login"] = login
        return job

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
        for host in stats.processed:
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
            is_disconnected=state == "unreachable" and not NO_LOGIN.search(str(cause.get("msg"))),
            is_detached=bool(task.async_val) and state in ("ok", "changed") and not all(item.get("finished") for item in items),
        )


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
        names = constants.MAGIC_VARIABLE_MAPPING[setting]
        given = {name: of_target.template(variables[name]) for name in names if name in variables}
        if not given and getattr(task, setting, None) is not None:
            given = {names[0]: of_task.template(getattr(task, setting))}
        login.update({name: str(value) for name, value in given.items() if value is not None})
    return name, login


def end_workers_with_this_process() -> None:
    """Newer versions of Ansible give each worker a session of its own, where it would go on after the node's death."""
    main, prctl = os.getpid(), ctypes.CDLL(None).prctl
    os.register_at_fork(after_in_child=lambda: os.getppid() == main and prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM)))
