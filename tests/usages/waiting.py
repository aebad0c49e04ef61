"""Waits for conditions."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import TypeVar

# Generous, for machines that are busy with other work.
TIMEOUT = 180.0
MAX_POLL_INTERVAL = 0.4
T = TypeVar("T")


def until(subject: str, check: Callable[[], T | None]) -> T:
    """Returns the first true result of `check`."""
    deadline, interval = time.monotonic() + TIMEOUT, 0.04
    while not (found := check()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {subject}")
        time.sleep(interval)
        interval = min(interval * 1.5, MAX_POLL_INTERVAL)
    return found
