"""Prints the crates and npm packages in `squall` and `st2` as CycloneDX 1.6: bill_of_materials.py VERSION TARGET_TRIPLE.

Dependencies of tests, build scripts and macros aren't listed. The same sources give the same bytes.
"""

from __future__ import annotations

import base64
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[1]
LOCKED_CRATE = re.compile(r'name = "(.+)"\nversion = "(.+)"\nsource = ".+"\nchecksum = "(.+)"')


@dataclass(frozen=True, order=True)
class Library:
    ecosystem: str
    name: str
    version: str
    license: str
    algorithm: str
    checksum: str

    def to_component(self) -> dict[str, object]:
        url = f"pkg:{self.ecosystem}/{quote(self.name)}@{quote(self.version)}"
        return {
            "type": "library",
            "bom-ref": url,
            "name": self.name,
            "version": self.version,
            "purl": url,
            "licenses": [{"expression": self.license}] if self.license else [],
            "hashes": [{"alg": self.algorithm, "content": self.checksum}],
        }


def crates(target: str) -> Iterator[Library]:
    checksums = {(name, version): checksum for name, version, checksum in LOCKED_CRATE.findall((ROOT / "Cargo.lock").read_text())}
    # Unlike `cargo metadata`, this resolves features as the build of the two programs does.
    command = "cargo tree --locked --color never -p squall -p st2 --edges normal,no-proc-macro --prefix none --format {p}|{l}|"
    tree = subprocess.check_output([*command.split(), "--target", target], cwd=ROOT, text=True)
    for line in filter(None, tree.splitlines()):
        package, expression, _ = line.split("|")
        if f"({ROOT}/" not in package:
            name, version = package.split(" v")
            # Old crates separate alternative licenses with a slash.
            yield Library("cargo", name, version, re.sub(" */ *", " OR ", expression), "SHA-256", checksums[name, version])


def npm_folders() -> Iterator[tuple[Path, Library]]:
    for path, package in json.loads((ROOT / "web/package-lock.json").read_text())["packages"].items():
        if path and not package.get("dev"):
            name = package.get("name", path.rpartition("node_modules/")[2])
            algorithm, digest = package["integrity"].split("-", 1)
            checksum = base64.b64decode(digest).hex()
            folder, algorithm = ROOT / "web" / path, algorithm.replace("sha", "SHA-")
            yield folder, Library("npm", name, package["version"], package.get("license", ""), algorithm, checksum)


def npm_packages() -> Iterator[Library]:
    return (library for _, library in npm_folders())


def bill_of_materials(version: str, target: str) -> dict[str, object]:
    product = {"type": "application", "name": "squall", "version": version, "licenses": [{"expression": "Apache-2.0"}]}
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {"component": product},
        "components": [library.to_component() for library in sorted({*crates(target), *npm_packages()})],
    }


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    print(json.dumps(bill_of_materials(sys.argv[1], sys.argv[2]), indent=2))
