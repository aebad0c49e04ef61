"""Replaces this process with a command that adopts its orphaned descendants, and that ignores or blocks no signal.

Both properties are inherited, and a shell can change neither. Only `nohup` keeps its effect.
"""

import ctypes
import os
import signal
import sys

PR_SET_CHILD_SUBREAPER = 36

if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
    sys.exit(f"can't adopt orphaned processes: {os.strerror(ctypes.get_errno())}")
for number in signal.valid_signals() - {signal.SIGHUP, signal.SIGKILL, signal.SIGSTOP}:
    signal.signal(number, signal.SIG_DFL)
signal.pthread_sigmask(signal.SIG_SETMASK, [])
os.execvp(sys.argv[1], sys.argv[1:])
