"""Starts the SDK's host in the same way as the node."""

import os
import subprocess
import sys

PROGRAM = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "squall_host", "__main__.py")
CONTROL_FD = 3


def start(mode, channel, inherited=(), **options):
    """Starts the host with the socket `channel` as its descriptor 3."""
    # Makes sure that descriptor 3 is in use, so that none of `subprocess`'s pipes gets it.
    holder = os.open("/dev/null", os.O_RDONLY)
    try:
        return subprocess.Popen(
            [sys.executable, "-u", "-X", "utf8", PROGRAM, *mode.split()],
            preexec_fn=lambda: os.dup2(channel.fileno(), CONTROL_FD),
            pass_fds=[CONTROL_FD, *inherited],
            start_new_session=True,
            **options
        )
    finally:
        os.close(holder)
