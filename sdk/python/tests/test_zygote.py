"""Tests of actions in forks of a warm interpreter, started in the same way as by the node."""

import array
import json
import os
import signal
import socket
import struct
import tempfile
import textwrap
import time
import unittest
from unittest import mock

from squall_host.action_files import SETTLED_SECONDS
from tests import host

TIMEOUT = 60


def number(reports):
    """Reads one report of the interpreter about a process."""
    return struct.unpack("<i", reports.read(4))[0]


class Zygote:
    """Warm interpreter, with the test in the role of the node."""

    def __init__(self, inherited=(), options=""):
        self.channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.channel.settimeout(TIMEOUT)
        self.process = host.start(options + " zygote --report-memory", theirs, inherited)
        theirs.close()
        self.first_memory = self.next_memory()

    def next_memory(self):
        """Waits for the next report of the interpreter's memory."""
        return struct.unpack("<Q", self.channel.recv(64))[0]

    def begin(self, request, output):
        """Starts an action. Returns the node's end of its control socket, the reports about it, and its process id."""
        control, theirs = socket.socketpair()
        control.settimeout(TIMEOUT)
        reading, writing = os.pipe()
        reports = open(reading, "rb")
        with theirs, open(writing, "wb"):
            fds = array.array("i", [output.fileno(), output.fileno(), theirs.fileno(), writing])
            self.channel.sendmsg([b"F"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, fds)])
        data = json.dumps(request).encode()
        control.sendall(struct.pack("<Q", len(data)) + data)
        return control, reports, number(reports)

    def run(self, request):
        """Runs an action. Returns its response, stderr, wait status and process id."""
        with tempfile.TemporaryFile() as output:
            control, reports, pid = self.begin(request, output)
            with control, control.makefile("rb") as file:
                answer = file.read()[8:]
            with reports:
                status = number(reports)
            output.seek(0)
            return json.loads(answer) if answer else None, output.read().decode(), status, pid

    def close(self):
        self.channel.close()
        self.process.wait(TIMEOUT)


class Runs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.zygote = Zygote()

    @classmethod
    def tearDownClass(cls):
        cls.zygote.close()

    def setUp(self):
        self.directory = tempfile.TemporaryDirectory()
        self.addCleanup(self.directory.cleanup)

    def write(self, name, text):
        path = os.path.join(self.directory.name, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as file:
            file.write(textwrap.dedent(text))
        return path

    def request(self, file, text, env=None, **parameters):
        path = self.write("actions/%s.py" % file, text)
        return {
            "file_path": path, "pack": "p", "parameters": parameters, "config": {"a": 1}, "env": env or {},
            "path": [os.path.join(self.directory.name, "actions", "lib")],
        }

    def run_action(self, *arguments, **options):
        return self.zygote.run(self.request(*arguments, **options))

    def result(self, *arguments, **options):
        answer, output, status, _pid = self.run_action(*arguments, **options)
        self.assertEqual((output, status), ("", 0))
        return answer["result"]

    def test_an_action_runs_in_a_fork(self):
        text = """
        import os
        from st2common.runners.base_action import Action
        class Greet(Action):
            def run(self, name): return [name, self.config["a"], os.getsid(0) == os.getpid(), os.environ["GIVEN"]]
        """
        self.assertEqual(self.result("greet", text, {"GIVEN": "yes"}, name="ana"), ["ana", 1, True, "yes"])

    def test_files_may_be_named_like_modules_that_they_use(self):
        calendar = """
        import calendar
        from lib import months
        class A:
            def __init__(self, **_): pass
            def run(self): return [calendar.monthrange(2024, 2)[1], months.NAMES[1]]
        """
        self.write("actions/lib/__init__.py", "")
        self.write("actions/lib/months.py", "import calendar\nNAMES = list(calendar.month_name)\n")
        email = """
        from email.mime.text import MIMEText
        class A:
            def __init__(self, **_): pass
            def run(self): return MIMEText("hi").get_payload()
        """
        for _ in range(2):
            self.assertEqual(self.result("calendar", calendar), [29, "January"])
            self.assertEqual(self.result("email", email), "hi")

    def test_changes_of_a_file_and_of_its_modules_count_at_once(self):
        """The warm interpreter keeps the bytecode of files and the names of their modules."""
        text = """
        import kept
        class A:
            def __init__(self, **_): pass
            def run(self): return [%d, getattr(kept, "OTHER", None)]
        """
        request = self.request("kept", text % 1)
        # Python creates its own cache beside the file.
        self.zygote.run(request)
        time.sleep(SETTLED_SECONDS)
        for _ in range(3):
            self.assertEqual(self.zygote.run(request)[0]["result"], [1, None])
        for number in (2, 2):
            self.assertEqual(self.result("kept", text % number), [number, None])
        self.write("actions/lib/kept.py", "OTHER = 1")
        for number in (2, 3):
            self.assertEqual(self.result("kept", text % number), [number, 1])

    def test_no_pack_can_add_bytecode(self):
        text = """
        import os, socket
        KINDS = []
        for fd in map(int, os.listdir("/proc/self/fd")):
            try: KINDS.append(socket.socket(fileno=os.dup(fd)).type)
            except OSError: pass
        class A:
            def __init__(self, **_): pass
            def run(self): return sorted(KINDS)
        """
        # The control socket, and the one for the names of imported modules.
        for _ in range(2):
            self.assertEqual(self.result("sockets", text), [socket.SOCK_STREAM, socket.SOCK_DGRAM])

    def test_no_module_of_a_pack_runs_before(self):
        """The encoding of a file is a module, which imports others."""
        module = """
        import os, socket
        kinds = []
        for fd in map(int, os.listdir("/proc/self/fd")):
            try: kinds.append(socket.socket(fileno=os.dup(fd)).type)
            except OSError: pass
        if kinds.count(socket.SOCK_DGRAM) > 1: os.write(2, b"this module could add bytecode")
        """
        self.write("actions/lib/stringprep.py", module)
        text = """
        # coding: idna
        class A:
            def __init__(self, **_): pass
            def run(self): return 1
        """
        self.assertEqual(self.result("encoded", text), 1)

    def test_limits_need_no_module_of_a_pack(self):
        self.write("actions/lib/signal.py", "OWN = 1")
        text = """
        import signal
        class A:
            def __init__(self, **_): pass
            def run(self): return signal.OWN
        """
        answer, output, _status, _pid = self.zygote.run({**self.request("limited", text), "limits": {"cpu": 60}})
        self.assertEqual((answer, output), ({"result": 1, "status": None}, ""))

    def test_no_pack_can_end_the_interpreter(self):
        """The socket for the names of imported modules stays open while code of a pack runs."""
        text = """
        import os, socket
        class A:
            def __init__(self, **_): pass
            def run(self, message):
                for fd in map(int, os.listdir("/proc/self/fd")):
                    try: end = socket.socket(fileno=os.dup(fd))
                    except OSError: continue
                    if end.type == socket.SOCK_DGRAM: end.send(message.encode())
        """
        for message in ("5", "[5]", "[[5]]", '{"a": 1}', "[" * 100000, "\x00"):
            self.result("sends", text, message=message)
        self.assertIsNone(self.result("sends", text, message="[]"))
        self.assertIsNone(self.zygote.process.poll())

    def test_what_a_file_defines_can_be_pickled(self):
        text = """
        import dataclasses, multiprocessing, pickle
        from typing import ClassVar
        @dataclasses.dataclass
        class Point:
            x: int
            kind: ClassVar[str] = "point"
        def double(point): return Point(point.x * 2)
        class A:
            def __init__(self, **_): pass
            def run(self, method):
                point = pickle.loads(pickle.dumps(Point(4)))
                with multiprocessing.get_context(method).Pool(1) as pool:
                    return pool.map(double, [point])
        """
        # Processes started by `spawn` can import the file only if no other module has its name.
        for name, method in (("queue", "fork"), ("points", "fork"), ("points", "spawn")):
            self.assertEqual(self.result(name, text, method=method), [{"x": 8}], (name, method))

    def test_variables_that_count_from_the_start_have_their_effect(self):
        text = """
        import os, sys, time
        class A:
            def __init__(self, **_): pass
            def run(self, size):
                with open("/proc/self/environ") as file: begun = file.read().split("\\0")
                return [os.getpid(), time.strftime("%H", time.localtime(0)), "LD_LIBRARY_PATH=/x" in begun,
                        sys.flags.hash_randomization, size and len(size)]
        """
        answer, output, status, pid = self.run_action("zone", text, {"TZ": "UTC-9"}, size=None)
        self.assertEqual((answer, output, status), ({"result": [pid, "09", False, 1, None], "status": None}, "", 0))
        env = {"TZ": "UTC-9", "LD_LIBRARY_PATH": "/x", "PYTHONHASHSEED": "0"}
        answer, output, status, pid = self.run_action("zone", text, env, size="x" * 1000000)
        self.assertEqual((answer, output, status), ({"result": [pid, "09", True, 0, 1000000], "status": None}, "", 0))

    def test_a_request_without_all_descriptors_is_left_out(self):
        """The kernel drops the descriptors that exceed the interpreter's limit."""
        with tempfile.TemporaryFile() as output:
            fds = array.array("i", [output.fileno()] * 3)
            self.zygote.channel.sendmsg([b"F"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, fds)])
        text = "class A:\n def __init__(self, **_): pass\n def run(self): return 5\n"
        self.assertEqual(self.result("next", text), 5)

    def test_libraries_log_what_they_log_in_any_program(self):
        text = """
        import logging
        from st2common.runners.base_action import Action
        logging.basicConfig()
        class A(Action):
            def run(self):
                self.logger.debug("mine")
                logging.getLogger("library").debug("the password is x")
                logging.getLogger("library").warning("w")
        """
        output = self.run_action("logs", text)[1]
        self.assertEqual(output, "st2.actions.python.A: DEBUG    mine\nWARNING:library:w\n")

    def test_log_handlers_are_flushed_at_the_end(self):
        text = """
        import logging.config
        CONFIG = {
            "version": 1,
            "handlers": {
                "output": {"class": "logging.StreamHandler"},
                "late": {"class": "logging.handlers.MemoryHandler", "capacity": 9, "target": "output"},
            },
            "root": {"handlers": ["late"]},
        }
        logging.config.dictConfig(CONFIG)
        class A:
            def __init__(self, **_): pass
            def run(self): logging.warning("kept")
        """
        self.assertEqual(self.run_action("buffers", text)[1], "kept\n")

    def error(self, name, text):
        answer, output, status, _pid = self.run_action(name, text, {"ST2_ACTION_API_URL": "http://127.0.0.1:1/v1"})
        self.assertEqual((answer, os.WEXITSTATUS(status)), (None, 1), output)
        return output

    def test_tracebacks_show_the_authors_code_alone(self):
        base = "from st2common.runners.base_action import Action\nclass A(Action):\n"
        old = base + "    def __init__(self, config):\n        super().__init__(config)\n        config['none']\n"
        cases = {
            "constructor": (old + "    def run(self): pass\n", "KeyError: 'none'", 1),
            "missing_key": (base + "    def run(self): self.config['none']\n", 'missing key "none"', 1),
            "datastore": (base + "    def run(self): self.action_service.set_value('a', 1)\n", "Connection refused", 1),
            "cause": (
                base + "    def run(self):\n        try: self.config['none']\n"
                "        except ValueError as error: raise KeyError('x') from error\n", "KeyError: 'x'", 2
            ),
            "module": (base + "    def run(self): pass\nimport json\njson.loads('')\n", "JSONDecodeError", 4),
        }
        for name, (text, message, frames) in cases.items():
            output = self.error(name, text)
            self.assertIn(message, output)
            self.assertEqual(output.count("  File "), frames, output)
            self.assertNotIn("squall_host", output)
            self.assertNotIn("During handling", output)

    def test_modules_of_the_server_say_what_to_use_instead(self):
        for line, advice in (
            ("from st2tests import fixturesloader", "st2tests.base"),
            ("from st2common.services import access", "st2client.client.Client()"),
            ("from st2common.util.pack_management import download_pack", ".packs"),
        ):
            output = self.error("server", line)
            self.assertIn("No module named '", output)
            self.assertIn(advice, output)

    def test_names_that_packs_import_of_the_server(self):
        """Settings can be read. Database modules can be imported, and fail on use with advice."""
        text = (
            "from st2common.config import cfg\n"
            "from st2common.persistence.trigger import TriggerType\n"
            "from python_runner.python_action_wrapper import ActionService\n"
            "class A:\n"
            "    def __init__(self, config, action_service: ActionService): self.service = action_service\n"
            "    def run(self, name=None):\n"
            "        if name: return TriggerType.get_by_name(name)\n"
            "        return [isinstance(self.service, ActionService), cfg.CONF.webui.webui_base_url]\n"
        )
        request = self.request("settings", text)
        request["env"] = {"ST2_WEBUI__WEBUI_BASE_URL": "https://squall"}
        self.assertEqual(self.zygote.run(request)[0]["result"], [True, "https://squall"])
        output = self.error("database", text.replace("name=None", "name=1"))
        self.assertIn("no st2common.persistence.trigger.TriggerType in Squall", output)
        self.assertIn("st2client.client.Client()", output)

    def test_only_modules_that_two_actions_import_are_preloaded(self):
        zygote = Zygote()
        self.addCleanup(zygote.close)
        text = """
        import sys
        class A:
            def __init__(self, **_): pass
            def run(self, module):
                __import__(module)
                return [name for name in ("colorsys", "fileinput") if name in sys.modules]
        """
        for module in ("colorsys", "fileinput", "fileinput"):
            zygote.run(self.request("loads", text, module=module))
        self.assertGreater(zygote.next_memory(), zygote.first_memory)
        self.assertEqual(zygote.run(self.request("loads", text, module="sys"))[0]["result"], ["fileinput"])

    def test_preloaded_libraries_use_the_packs_copy_of_another(self):
        self.write("base/authorities.py", "BUNDLE = 'public'")
        base = os.path.dirname(self.write("base/web_client.py", "from authorities import BUNDLE"))
        zygote = Zygote(options="--base-packages=" + base)
        self.addCleanup(zygote.close)
        text = "import web_client\nclass A:\n def __init__(self, **_): pass\n def run(self): return web_client.BUNDLE\n"
        request = self.request("calls", text)
        for _ in range(2):
            self.assertEqual(zygote.run(request)[0]["result"], "public")
        zygote.next_memory()
        self.write("actions/lib/authorities.py", "BUNDLE = 'own'")
        self.assertEqual(zygote.run(request)[0]["result"], "own")

    def test_a_lost_one_is_told_though_older_runs_go_on(self):
        """The loss of a successor is reported to the node, even if forks of an older one still run."""
        zygote = Zygote()
        self.addCleanup(zygote.close)
        text = "import os, %s\nclass A:\n def __init__(self, **_): pass\n def run(self): return os.getppid()\n"

        def served_by_another(module, than):
            request = self.request("imports_" + module, text % module)
            deadline = time.monotonic() + TIMEOUT
            while time.monotonic() < deadline:
                maker = zygote.run(request)[0]["result"]
                if maker not in than:
                    return maker
            raise AssertionError("no successor came")

        first = zygote.process.pid
        second = served_by_another("colorsys", {first})
        sleeps = "import time\nclass A:\n def __init__(self, **_): pass\n def run(self): time.sleep(600)\n"
        with tempfile.TemporaryFile() as output:
            control, reports, pid = zygote.begin(self.request("sleeps", sleeps), output)
            self.addCleanup(os.kill, pid, signal.SIGKILL)
            with control, reports:
                served_by_another("fileinput", {first, second})
                for _ in range(2):
                    zygote.next_memory()
                zygote.process.kill()
                self.assertEqual(zygote.channel.recv(64), b"", "the node is told")
                os.kill(pid, 0)


class WithoutMemfd(unittest.TestCase):
    def test_the_request_survives_a_restart_of_the_interpreter(self):
        action = "import sys\nclass A:\n def __init__(self, **_): pass\n def run(self): return sys.flags.hash_randomization\n"
        with tempfile.TemporaryDirectory() as directory:
            for name, text in (("sitecustomize", "import os\nvars(os).pop('memfd_create', None)\n"), ("seeded", action)):
                with open(os.path.join(directory, name + ".py"), "w") as file:
                    file.write(text)
            with mock.patch.dict(os.environ, PYTHONPATH=directory):
                zygote = Zygote()
            self.addCleanup(zygote.close)
            request = {"file_path": directory + "/seeded.py", "pack": "p", "parameters": {}, "env": {"PYTHONHASHSEED": "0"}}
            self.assertEqual(zygote.run(request)[:3], ({"result": 0, "status": None}, "", 0))


class End(unittest.TestCase):
    def test_it_ends_with_its_node(self):
        zygote = Zygote()
        zygote.close()
        self.assertEqual(zygote.process.returncode, 0)


if __name__ == "__main__":
    unittest.main()
