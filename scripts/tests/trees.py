"""Temporary directories and git repositories with given files."""

from __future__ import annotations

import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def directory(files: dict[str, str]) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as name:
        root = Path(name).resolve()
        for path, text in files.items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_text(text)
        yield root


def git(root: Path, *arguments: str) -> None:
    settings = "-c user.name=Ana -c user.email=ana@example.org -c commit.gpgSign=false -c tag.gpgSign=false"
    subprocess.run(["git", *settings.split(), *arguments], cwd=root, check=True, capture_output=True)


@contextmanager
def repository(files: dict[str, str]) -> Iterator[Path]:
    with directory(files) as root:
        git(root, "init")
        git(root, "add", ".")
        git(root, "commit", "--message", "Add the files")
        yield root
