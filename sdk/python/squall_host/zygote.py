"""Warm interpreter that forks a process for each action or sensor.

Once ready, it sends a datagram of one byte. If the node asks for the size of its memory, it sends that instead (eight
bytes, little-endian), and again whenever it has preloaded modules.

For each process, the node sends a datagram with four descriptors: stdout, stderr and control socket of
the new process, and a pipe for two reports of four bytes (little-endian): the process id, or a negative error number if
the fork failed, and later the wait status.

When the node ends, the forked processes are killed with their sessions. Pack code is never imported here, because all
later forks would share the side effects. Other modules that two actions import are preloaded in a successor (`imports`),
which is forked from here and serves the socket once it is ready. Its predecessor then only waits for its own forks. If
the successor crashes, this interpreter ends as well, and the node starts a new one.
"""

# The modules `signal` and `socket` add enums and classes to these, which would make each fork more expensive.
import _signal as signal
import _socket as socket
import errno
import gc
import json
import os
import select
import struct
import sys
import time
from typing import Dict, Iterable, NamedTuple, NoReturn, Optional, Set, Tuple

from squall_host import child, imports, rehearsal, shutdown
from squall_host.action_files import ActionFiles

REPORT = struct.Struct("<i")
MEMORY = struct.Struct("<Q")
DESCRIPTORS = struct.Struct("4i")
CONTROL_BYTES = socket.CMSG_SPACE(DESCRIPTORS.size)

# Maximum number of attempts to create a successor, seconds by which the delay between them grows, and the timeout in
# seconds for one attempt.
MAX_ATTEMPTS = 30
RETRY_STEP_SECONDS = 1.0
IMPORT_TIMEOUT_SECONDS = 60
READY = b" ready"
# Interval between checks while there are modules to preload.
PRELOAD_CHECK_MILLISECONDS = 200


class PendingSuccessor(NamedTuple):
    """Successor that is still importing its modules."""

    pid: int
    # Pipe on which it reports `READY`, or the name of a module whose import has side effects.
    answer_fd: int
    lifeline_fd: int
    modules: Set[str]
    deadline: float


def serve(fd: int, reports_memory: bool = False) -> NoReturn:
    """Serves requests until the node closes the socket."""
    channel = socket.socket(fileno=fd)
    channel.setblocking(True)
    os.set_inheritable(fd, False)
    # It has had its effect on this interpreter, and isn't meant for the programs that actions start.
    os.environ.pop("LD_BIND_NOW", None)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    imports.before_fork()
    rehearsal.rehearse()
    first = PrimaryZygote(channel, reports_memory)
    channel.send(MEMORY.pack(_memory("self")) if reports_memory else b"H")
    first.serve()


class Zygote:
    """Interpreter that forks processes for actions and sensors."""

    def __init__(self, channel: socket.socket, report_fd: int, files: ActionFiles) -> None:
        self.channel = channel
        # Descriptor to which actions write the names of modules that they have imported.
        self.report_fd = report_fd
        self.files = files
        # Pipes for the reports about the forked processes, by process id.
        self.running: Dict[int, int] = {}
        self.known = frozenset(sys.modules)
        self.wake_read, self.wake_write = os.pipe()
        os.set_blocking(self.wake_write, False)
        os.set_blocking(self.wake_read, False)
        # Descriptors that forked processes must not inherit. Closing a socket by its number is faster than by its object.
        self.private = [channel.fileno(), files.reader, self.wake_read, self.wake_write]
        # Number of descriptors with which a fork begins, including those that the node has inherited and passed on. A fork
        # has its control socket in place of the pipe for action files.
        self.fork_descriptors = 0
        # Maximum time in milliseconds to wait for events.
        self.timeout: Optional[int] = None
        self.poll = select.poll()
        self.poll.register(channel, select.POLLIN)
        self.poll.register(self.wake_read, select.POLLIN)
        self.poll.register(files.reader, select.POLLIN)

    def serve(self) -> NoReturn:
        """Serves requests until the node closes the socket, and then exits."""
        signal.set_wakeup_fd(self.wake_write, warn_on_full_buffer=False)
        gc.collect()
        self.fork_descriptors = shutdown.count_descriptors() - len(self.private)
        gc.freeze()
        try:
            while self.serve_ready():
                pass
        except (BrokenPipeError, ConnectionResetError):
            pass
        for pid in self.running:
            _kill(pid)
        os._exit(0)

    def serve_ready(self) -> bool:
        """Handles pending events. Returns `False` when the node has closed the socket."""
        ready = dict(self.poll.poll(self.timeout))
        if self.wake_read in ready:
            os.read(self.wake_read, 512)
            self.reap()
        if self.files.reader in ready:
            self.files.receive()
        self.handle_ready(ready)
        events = ready.get(self.channel.fileno(), 0)
        if events & select.POLLIN:
            return self._fork_one()
        return not events

    def handle_ready(self, ready: Dict[int, int]) -> None:
        """Handles the other descriptors in `ready`. For subclasses."""

    def stop_accepting(self) -> None:
        """Stops serving requests, and only waits for the forked processes."""
        self.poll.modify(self.channel, 0)

    def reap(self) -> None:
        while True:
            try:
                pid, status = os.waitpid(-1, os.WNOHANG)
            except ChildProcessError:
                return
            if pid == 0:
                return
            reports = self.running.pop(pid, None)
            if reports is not None:
                _report(reports, status)
                os.close(reports)
            else:
                self.on_unknown_child_exit(pid)

    def on_unknown_child_exit(self, pid: int) -> None:
        """Handles the end of a child that was not forked for a request. For subclasses."""

    def _fork_one(self) -> bool:
        try:
            data, fds = _receive(self.channel)
        except BlockingIOError:
            # While a successor takes over, both interpreters are notified of the same request.
            return True
        if not data:
            return False
        if not fds:
            # This process has too many open files. The node sees that the pipe is closed, and starts a new interpreter.
            return True
        reports = fds[3]
        try:
            pid = os.fork()
        except OSError as error:
            _report(reports, -(error.errno or errno.EAGAIN))
            _close(fds)
            return True
        if pid == 0:
            # Does not return.
            self._become_child(fds)
        _close(fds[:3])
        self.running[pid] = reports
        if not _report(reports, pid):
            # No task of the node waits for this process, so it must not go on running.
            _kill(pid)
        return True

    def _become_child(self, fds: Tuple[int, ...]) -> NoReturn:
        code = 1
        try:
            os.setsid()
            signal.set_wakeup_fd(-1)
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            signal.signal(signal.SIGINT, signal.default_int_handler)
            stdout, stderr, control, reports = fds
            os.dup2(stdout, 1)
            os.dup2(stderr, 2)
            for fd in (stdout, stderr, reports, *self.private, *self.running.values()):
                os.close(fd)
            imports.after_fork()
            code = child.run(control, files=self.files)
            imports.report(self.report_fd, self.known)
            shutdown.leave(code, self.known, self.fork_descriptors)
        except shutdown.InterpreterExit:
            # The socket's finalizer would close its number, which may belong to a file of the pack by now.
            self.channel.detach()
            raise
        except BaseException:
            try:
                import traceback

                traceback.print_exc()
            finally:
                os._exit(code)


class Successor(Zygote):
    """Interpreter with preloaded modules.

    Its creator writes to `lifeline_fd` when it is replaced. The end of that pipe means that the creator has ended.
    """

    def __init__(self, channel: socket.socket, report_fd: int, files: ActionFiles, lifeline_fd: int) -> None:
        super().__init__(channel, report_fd, files)
        self.lifeline_fd = lifeline_fd
        self.private.append(lifeline_fd)
        self.poll.register(lifeline_fd, select.POLLIN)
        self.is_retired = False

    def handle_ready(self, ready: Dict[int, int]) -> None:
        if self.lifeline_fd in ready:
            if not os.read(self.lifeline_fd, 1):
                # The forked processes continue, as after any crash of an interpreter. This one must not wait for them:
                # the node only starts a new interpreter after the socket is closed.
                os._exit(1)
            self.stop_accepting()
            self.is_retired = True
        if self.is_retired and not self.running:
            os._exit(0)


class PrimaryZygote(Zygote):
    """Interpreter that the node started, which creates the successors."""

    def __init__(self, channel: socket.socket, reports_memory: bool) -> None:
        self.reports_memory = reports_memory
        self.report_reader, report_fd = imports.datagram_pipe()
        super().__init__(channel, report_fd, ActionFiles())
        self.private.append(self.report_reader)
        self.poll.register(self.report_reader, select.POLLIN)
        # Modules that any action has imported, and those that a second one has. Only the latter are preloaded, because
        # that costs as much as an action's own import.
        self.seen: Set[str] = set()
        self.reported: Set[str] = set()
        # Top-level names of modules whose import has side effects.
        self.refused: Set[str] = set()
        self.attempts = 0
        self.not_before = 0.0
        self.pending: Optional[PendingSuccessor] = None
        # Successor that serves requests: process id, `lifeline_fd`, and names of the imported modules.
        self.current: Optional[Tuple[int, int, Set[str]]] = None
        # Replaced successors that wait for their last forks: `lifeline_fd` by process id.
        self.retired: Dict[int, int] = {}

    def handle_ready(self, ready: Dict[int, int]) -> None:
        if self.report_reader in ready:
            self._read_report()
        elif self.timeout is None:
            return
        if self.pending is not None:
            self._check_pending(self.pending, ready)
        elif self._wanted() and time.monotonic() >= self.not_before:
            self._start_successor()
        is_busy = self.pending is not None or self._wanted()
        self.timeout = PRELOAD_CHECK_MILLISECONDS if is_busy else None

    def on_unknown_child_exit(self, pid: int) -> None:
        if self.current is not None and pid == self.current[0]:
            os._exit(1)
        lifeline_fd = self.retired.pop(pid, None)
        if lifeline_fd is not None:
            self._forget(lifeline_fd)

    def _read_report(self) -> None:
        try:
            names = json.loads(os.read(self.report_reader, imports.MAX_BYTES))
        except (BlockingIOError, ValueError, RecursionError):
            return
        # The message may come from code of a pack.
        if isinstance(names, list):
            imported = {name for name in names if isinstance(name, str)}
            self.reported |= imported & self.seen
            if len(self.seen) < imports.MAX_NAMES:
                self.seen |= imported

    def _wanted(self) -> bool:
        """Returns `True` if there are modules to preload that the current interpreter lacks."""
        if self.attempts >= MAX_ATTEMPTS:
            return False
        has = self.current[2] if self.current is not None else self.known
        return any(name not in has and name.partition(".")[0] not in self.refused for name in self.reported)

    def _start_successor(self) -> None:
        self.attempts += 1
        self.not_before = time.monotonic() + self.attempts * RETRY_STEP_SECONDS
        names = {name for name in self.reported if name.partition(".")[0] not in self.refused}
        answers, answer = os.pipe()
        theirs, ours = os.pipe()
        try:
            pid = os.fork()
        except OSError:
            _close((answers, answer, theirs, ours))
            return
        if pid == 0:
            _close((answers, ours))
            self._become_successor(names, answer, theirs)
        _close((answer, theirs))
        self.private += [answers, ours]
        self.poll.register(answers, select.POLLIN)
        self.pending = PendingSuccessor(pid, answers, ours, names, time.monotonic() + IMPORT_TIMEOUT_SECONDS)

    def _become_successor(self, names: Set[str], answer: int, lifeline_fd: int) -> NoReturn:
        try:
            signal.set_wakeup_fd(-1)
            # The successor serves the same channel.
            self.private.remove(self.channel.fileno())
            _close(self.private)
            _close(self.running.values())
            files = self.files.copy()
            self.files.close()
            # Sorted, so that packages are imported before their submodules.
            refused = imports.load(sorted(names))
            if refused is None:
                successor = Successor(self.channel, self.report_fd, files, lifeline_fd)
                os.write(answer, READY)
                os.close(answer)
                successor.serve()
            os.write(answer, refused.encode())
        except shutdown.InterpreterExit:
            # This is a fork of the successor.
            raise
        except BaseException:
            pass
        os._exit(1)

    def _check_pending(self, pending: PendingSuccessor, ready: Dict[int, int]) -> None:
        is_overdue = time.monotonic() > pending.deadline
        if pending.answer_fd not in ready and not is_overdue:
            return
        answer = b"" if is_overdue else os.read(pending.answer_fd, 256)
        self.poll.unregister(pending.answer_fd)
        self._forget(pending.answer_fd)
        self.pending = None
        if answer == READY:
            if self.current is None:
                self.stop_accepting()
            else:
                self._replace(self.current[0], self.current[1])
            self.current = (pending.pid, pending.lifeline_fd, pending.modules)
            if self.reports_memory:
                # The socket has room for `MAX_ATTEMPTS` reports. Pages that both processes share count twice.
                self.channel.send(MEMORY.pack(_memory("self") + _memory(str(pending.pid))))
            return
        _kill(pending.pid)
        self._forget(pending.lifeline_fd)
        if answer:
            self.refused.add(answer.decode())
        else:
            # The successor crashed or took too long. The responsible module is unknown, so there are no further
            # attempts.
            self.attempts = MAX_ATTEMPTS

    def _replace(self, pid: int, lifeline_fd: int) -> None:
        self.retired[pid] = lifeline_fd
        try:
            os.write(lifeline_fd, b"r")
        except OSError:
            # The successor has just ended, which `on_unknown_child_exit` handles next.
            pass

    def _forget(self, fd: int) -> None:
        self.private.remove(fd)
        os.close(fd)


def _receive(channel: socket.socket) -> Tuple[bytes, Tuple[int, ...]]:
    """Receives a datagram and its descriptors, or none if some are missing. `socket.recv_fds` exists only since Python
    3.9.
    """
    flags = socket.MSG_DONTWAIT | socket.MSG_CMSG_CLOEXEC
    data, others, _flags, _address = channel.recvmsg(1, CONTROL_BYTES, flags)
    fds = others[0][2] if others else b""
    if len(fds) == DESCRIPTORS.size:
        return data, DESCRIPTORS.unpack(fds)
    _close(fd for (fd,) in struct.iter_unpack("i", fds[: len(fds) - len(fds) % 4]))
    return data, ()


def _memory(process: str) -> int:
    """Returns the bytes of a process's resident memory, without mapped files, or 0 if it has ended."""
    try:
        with open("/proc/%s/statm" % process, "rb") as file:
            resident, of_files = map(int, file.read().split()[1:3])
    except OSError:
        return 0
    return (resident - of_files) * os.sysconf("SC_PAGE_SIZE")


def _report(reports: int, number: int) -> bool:
    """Sends a number to the node. Returns `False` if no task waits for it."""
    try:
        os.write(reports, REPORT.pack(number))
        return True
    except BrokenPipeError:
        return False


def _close(fds: Iterable[int]) -> None:
    for fd in fds:
        os.close(fd)


def _kill(pid: int) -> None:
    for kill in (os.killpg, os.kill):
        try:
            kill(pid, signal.SIGKILL)
        except OSError:
            pass
