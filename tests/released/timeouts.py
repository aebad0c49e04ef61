"""Recognizes exceptions that a hang would satisfy, whatever its cause."""

from __future__ import annotations

import re

# The words in which the tests' deadlines, the test runners and the node report any timeout.
GENERAL_WORDS = set(
    """a action after an been by complete completed deadline did didn elapsed ends error exceeded execution expired failed for has
    id in incomplete killed ms not of out reason request s second seconds sigkill sigterm status t terminated test the time timed
    timeout timeouterror timeoutexpired to waiting was within""".split()
)


def accepts_any_timeout(text: str) -> bool:
    """Returns `True` if a text has words, but none that tells one timeout from another."""
    words = set(re.findall(r"[a-z]+", text.lower()))
    return bool(words) and words <= GENERAL_WORDS
