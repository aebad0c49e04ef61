"""A run of tests doesn't depend on who starts it, and leaves no process behind."""

import os
import signal
import subprocess
import unittest
from contextlib import contextmanager
from pathlib import Path

from trees import directory

ROOT = Path(__file__).resolve().parents[2]
HEAD = '#!/bin/bash\nset -euo pipefail\n. scripts/processes.sh\nown_processes "$0" "$@"\n'
# Like a paused node: its parent has ended, it has left the session, and SIGTERM doesn't end it.
DAEMON = "setsid -f sh -c 'trap \"\" TERM; echo $$; exec >&-; kill -STOP $$; exec sleep 60' | head -n 1\n"


@contextmanager
def running(body, **options):
    with directory({"run.sh": HEAD + body}) as folder:
        (folder / "run.sh").chmod(0o755)
        with subprocess.Popen([folder / "run.sh"], cwd=ROOT, stdout=subprocess.PIPE, text=True, **options) as run:
            yield run


class ProcessesTest(unittest.TestCase):
    def assert_has_ended(self, pid):
        if Path(f"/proc/{pid}").exists():
            os.kill(pid, signal.SIGKILL)
            self.fail("the daemon has stayed")

    def test_daemon_ends_with_the_run_which_keeps_its_status(self):
        with running(DAEMON + "exit 3") as run:
            daemon = int(run.stdout.readline())
            self.assertEqual(run.wait(30), 3)
        self.assert_has_ended(daemon)

    def test_daemon_ends_when_the_run_gets_sigterm_during_a_command(self):
        with running(DAEMON + "sleep 60") as run:
            daemon = int(run.stdout.readline())
            run.terminate()
            self.assertEqual(run.wait(30), -signal.SIGTERM)
        self.assert_has_ended(daemon)

    def test_settings_of_the_caller_are_not_inherited(self):
        def set_signals():
            signal.signal(signal.SIGHUP, signal.SIG_DFL)
            signal.signal(signal.SIGUSR2, signal.SIG_IGN)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])

        body = "sed -nE 's/^Sig(Blk|Ign):\\s+.*(.{7})/\\2/p' /proc/self/status; umask; echo ${ST2_API_URL:-} ${LC_ALL:-} $LANG"
        environment = {**os.environ, "ST2_API_URL": "https://production", "LC_ALL": "C", "LANG": "C"}
        with running(body, preexec_fn=set_signals, umask=0o077, env=environment) as run:
            self.assertEqual(run.communicate(timeout=30)[0].split(), ["0000000", "0000000", "0022", "C.UTF-8"])
