"""Writes images in the format of `docker save`: image_archive.py FILE TAG DOCKERFILE PAUSE_LAYER LAYER..."""

import hashlib
import io
import json
import platform
import shlex
import sys
import tarfile
from pathlib import Path


def read_settings(dockerfile):
    settings = {"Env": []}
    for line in Path(dockerfile).read_text().replace("\\\n", " ").splitlines():
        instruction, _, rest = line.partition(" ")
        if instruction == "ENV":
            settings["Env"] += shlex.split(rest)
        elif instruction in ("ENTRYPOINT", "CMD"):
            settings[instruction.title()] = json.loads(rest)
        elif instruction == "WORKDIR":
            settings["WorkingDir"] = rest
    return settings


def add_file(archive, content, name=None):
    """Adds a file, and returns its name, which is its digest by default."""
    entry = tarfile.TarInfo(name or hashlib.sha256(content).hexdigest())
    entry.size = len(content)
    archive.addfile(entry, io.BytesIO(content))
    return entry.name


def add_image(archive, name, settings, layers):
    """Adds an image, and returns its entry for the manifest."""
    digests = [add_file(archive, Path(layer).read_bytes()) for layer in layers]
    config = {
        "os": "linux",
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
        "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}" for digest in digests]},
    }
    return {"RepoTags": [name], "Config": add_file(archive, json.dumps(config).encode()), "Layers": digests}


def main(file, tag, dockerfile, pause_layer, *layers):
    with tarfile.open(file, "w") as archive:
        manifest = [
            add_image(archive, f"squall:{tag}", read_settings(dockerfile), layers),
            add_image(archive, "localhost/pause:lab", {"Entrypoint": ["/catatonit", "-P"]}, [pause_layer]),
        ]
        add_file(archive, json.dumps(manifest).encode(), "manifest.json")


if __name__ == "__main__":
    main(*sys.argv[1:])
