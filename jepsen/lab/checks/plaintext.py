"""Prints the files that contain a long line of a text, in clear, encoded or compressed. Exits with 1 if there are none."""

import argparse
import base64
import re
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

import zstandard

# The beginning of a frame of Zstandard or gzip, and PostgreSQL's text for bytes.
PACKED = re.compile(rb"\x28\xb5\x2f\xfd|\x1f\x8b\x08|\\x(?:[0-9a-f]{2}){32,}")
CHUNK_BYTES = 1024
MAX_DEPTH = 4


def forms(text: bytes) -> Iterator[bytes]:
    """Yields the forms in which a long line may be stored, also as a part of a longer text in Base64."""
    for line in text.splitlines():
        if len(line) > 30 and not line.startswith(b"-"):
            yield from (line, line.hex().encode(), line.hex().upper().encode())
            yield from (base64.b64encode(line[start : start + 27]) for start in range(3))


def unpack(data: bytes, found: re.Match[bytes]) -> bytes:
    """Returns as much of a frame as can be read."""
    if found[0].startswith(b"\\x"):
        return bytes.fromhex(found[0][2:].decode())
    is_gzip = found[0].startswith(b"\x1f")
    decoder = zlib.decompressobj(wbits=31) if is_gzip else zstandard.ZstdDecompressor().decompressobj()
    parts = []
    for start in range(found.start(), len(data), CHUNK_BYTES):
        try:
            parts.append(decoder.decompress(data[start : start + CHUNK_BYTES]))
        except (zlib.error, zstandard.ZstdError):
            break
        if decoder.eof:
            break
    return b"".join(parts)


def contains(data: bytes, needles: list[bytes], depth: int = 0) -> bool:
    if any(needle in data for needle in needles):
        return True
    return depth < MAX_DEPTH and any(contains(unpack(data, found), needles, depth + 1) for found in PACKED.finditer(data))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("text", type=Path)
    parser.add_argument("places", nargs="+", type=Path, help="files and directories")
    arguments = parser.parse_args()
    needles = list(forms(arguments.text.read_bytes()))
    if not needles or not all(place.exists() for place in arguments.places):
        parser.error("the text has no long line, or a place doesn't exist")
    files = [path for place in arguments.places for path in [place, *place.rglob("*")] if path.is_file()]
    found = [str(path) for path in files if contains(path.read_bytes(), needles)]
    print(f"{len(found)} of {len(files)} files", *found, sep="\n")
    sys.exit(not found)


if __name__ == "__main__":
    main()
