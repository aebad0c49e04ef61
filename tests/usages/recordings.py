"""The results of the releases: a file for each family, with a line for each usage and result.

The fields of a line are the usage, the releases that gave the result, `works` or `fails`, and the result.
"""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path

from .usage import Observation

DIRECTORY = Path(__file__).with_name("recordings")
# Observations by usage and release.
Recordings = dict[str, dict[str, Observation]]


def family(name: str) -> str:
    return name.partition("/")[0]


def read(directory: Path = DIRECTORY) -> Recordings:
    recordings: Recordings = {}
    for path in directory.glob("*.tsv"):
        for line in filter(None, path.read_text(encoding="utf-8").split("\n")):
            name, releases, verdict, text = line.split("\t")
            for release in releases.split(","):
                recordings.setdefault(f"{path.stem}/{name}", {})[release] = Observation(verdict == "works", text)
    return recordings


def write(recordings: Recordings, directory: Path = DIRECTORY) -> None:
    files = defaultdict(list)
    for name, by_release in sorted(recordings.items()):
        releases = defaultdict(list)
        for release, observation in sorted(by_release.items()):
            releases[observation].append(release)
        for observation, same in releases.items():
            fields = [name.partition("/")[2], ",".join(same), "works" if observation.works else "fails", observation.text]
            files[directory / f"{family(name)}.tsv"].append("\t".join(fields) + "\n")
    directory.mkdir(exist_ok=True)
    for path in set(directory.glob("*.tsv")) - files.keys():
        path.unlink()
    for path, lines in files.items():
        path.write_text("".join(lines), encoding="utf-8")
