"""A single action or sensor: reads the request, prepares the process, runs the code, writes the result and exits.

The control socket carries frames of an 8-byte little-endian length and JSON. The request is an object:

    file_path   absolute
    pack, user, parameters, config, log_level
    env         variables to set (null removes one)
    path        first entries of sys.path, in order
    limits      {"nofile": n, "as": bytes, "cpu": seconds, …}
    become      {"uid": n, "gid": n, "groups": [n, …]} of the user to run as, if this process has to change to it
    packages    packages that are still being installed, for `pending_packages`, if there are any

A request with `"kind": "sensor"` has only `file_path`, `pack`, `log_level`, `env`, `path`, `limits`, `become` and
`packages` of these, and `sensor` then uses the socket. For an action, the response is
`{"result": …, "status": true|false|null}`, or none if it failed. Before that, `{"waits": true|false}` reports the
beginning and end of waiting for packages, which doesn't count towards the timeout.
"""

import json
import os
import struct
import sys
import threading
import time
from types import FrameType
from typing import Any, Callable, Dict, Optional

from squall_host import action as actions
from squall_host import environment_restart, imports, pending_packages, result_encoding, shutdown, tracebacks
from squall_host.action_files import ActionFiles
from squall_host.import_path import ImportPath

FRAME = struct.Struct("<Q")
# Exit code for a returned status that is neither a boolean nor `None`.
INVALID_STATUS_CODE = 220

# Seconds between the signal for exceeding the processor time and the kill.
CPU_GRACE_SECONDS = 2

MAX_READ_BYTES = 1 << 20

_decoder = json.JSONDecoder()

# Held while a frame is written.
_writing = threading.Lock()

# Directory of this SDK's packages.
_SDK = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


def run(control: int, request_fd: Optional[int] = None, files: Optional[ActionFiles] = None) -> int:
    """Runs the request from `control`, up to its exit handlers. Returns the exit code, with which the caller ends the
    process through `shutdown`.

    `request_fd` holds the request if it was read from `control` before this interpreter was started. `files` are those
    that the warm interpreter keeps.
    """
    code = 1
    try:
        request = _receive(control, request_fd)
        if request.get("kind") == "sensor":
            if files:
                files.close()
            _prepare(request, None)
            return _run_sensor(request, control)
        code = run_action(request, control, files)
    except SystemExit as stop:
        code = exit_code(stop)
    except BaseException as error:
        if files:
            # Tracebacks import modules, which may be the pack's.
            files.close()
        print_exception(error)
    shutdown.join_threads()
    shutdown.run_exit_handlers()
    return code


def _receive(control: int, request_fd: Optional[int]) -> Dict[str, Any]:
    if request_fd is not None:
        with open(request_fd, "rb") as file:
            return json.loads(file.read())
    request = _decoder.raw_decode(_read_frame(control).decode())[0]
    # First of all, because whoever requests an action may choose its variables, and whoever writes a pack its files.
    user = request.pop("become", None)
    if user:
        os.setgroups(user["groups"])
        os.setgid(user["gid"])
        os.setuid(user["uid"])
    variables = request.get("env") or {}
    replaces_library = imports.preloaded and imports.give_way(request.get("path", []))
    if replaces_library or environment_restart.is_needed(variables):
        environment_restart.restart(control, json.dumps(request).encode(), variables)
    return request


def _run_sensor(request: Dict[str, Any], control: int) -> int:
    # Imported here because most requests are actions. A warm interpreter for sensors has already loaded it.
    from squall_host import sensor

    return sensor.run(request, control)


def run_action(request: Dict[str, Any], control: int, files: Optional[ActionFiles]) -> int:
    """Prepares this process, runs the action and writes the response. Returns the exit code."""
    _prepare(request, control)
    try:
        instance = actions.load(request, files)
        output = instance.run(**request["parameters"])
    except actions.LoadError as error:
        sys.stderr.write(str(error))
        return 1
    try:
        answer = result_encoding.answer(output)
    except result_encoding.InvalidStatus as error:
        sys.stderr.write(str(error))
        return INVALID_STATUS_CODE
    _write_frame(control, answer)
    return 0


def _wait_reporter(control: Optional[int]) -> Callable[[bool], None]:
    def report(waits: bool) -> None:
        if control is None:
            return
        try:
            _write_frame(control, json.dumps({"waits": waits}).encode())
        except OSError:
            # The node has closed the socket and is about to stop this process.
            pass

    return report


def _prepare(request: Dict[str, Any], control: Optional[int]) -> None:
    """Prepares the environment. An action reports on `control` when it waits for packages."""
    variables = request.get("env", {})
    for name, value in variables.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value
    if "TZ" in variables:
        time.tzset()
    limits = request.get("limits")
    first = request.get("path", [])
    if limits:
        _limit(limits)
        imports.give_way(first)
    directory = request["file_path"].rpartition("/")[0]
    path = [*first, _SDK]
    for entry in sys.path:
        if entry not in path:
            path.append(entry)
    path.append(directory)
    sys.path[:] = path
    if imports.preloaded:
        sys.path = ImportPath(path)
    if request.get("packages"):
        pending_packages.expect(request["packages"], directory, _wait_reporter(control))
    sys.argv[:] = [request["file_path"]]


def _limit(limits: Dict[str, int]) -> None:
    """Sets resource limits. To be called before the pack's directories are on the import path."""
    import resource
    import signal

    imports.preloaded.update(("resource", "signal"))
    for name, value in limits.items():
        which = getattr(resource, "RLIMIT_" + name.upper())
        most = value
        if name == "cpu":
            # At the soft limit, the author gets a traceback of where the time went. Code that ignores the signal is
            # killed at the hard limit.
            signal.signal(signal.SIGXCPU, _out_of_time)
            most += CPU_GRACE_SECONDS
        ceiling = resource.getrlimit(which)[1]
        if ceiling != resource.RLIM_INFINITY:
            most = min(most, ceiling)
        resource.setrlimit(which, (min(value, most), most))


def _out_of_time(_number: int, _frame: Optional[FrameType]) -> None:
    raise TimeoutError("the action has used all of the processor time that it may use")


def exit_code(stop: SystemExit) -> int:
    """Returns the interpreter's exit code for a `SystemExit`."""
    if stop.code is None:
        return 0
    if isinstance(stop.code, int):
        return stop.code & 0xFF
    sys.stderr.write("%s\n" % (stop.code,))
    return 1


def print_exception(error: BaseException) -> None:
    """Prints the traceback without frames of this SDK."""
    print(tracebacks.text(error), end="", file=sys.stderr)


def _read_frame(fd: int) -> bytes:
    size = FRAME.unpack(_read_exactly(fd, FRAME.size))[0]
    return _read_exactly(fd, size)


def _read_exactly(fd: int, size: int) -> bytes:
    first = os.read(fd, min(size, MAX_READ_BYTES))
    if len(first) == size:
        return first
    data, piece = bytearray(first), first
    while len(data) < size:
        if not piece:
            raise EOFError("the node closed the control socket")
        piece = os.read(fd, min(size - len(data), MAX_READ_BYTES))
        data += piece
    return bytes(data)


def _write_frame(fd: int, payload: bytes) -> None:
    data = memoryview(FRAME.pack(len(payload)) + payload)
    with _writing:
        while data:
            data = data[os.write(fd, data):]
