"""Compiles the files whose paths come as a JSON list on standard input, and prints their errors. Runs none of them."""

import json
import resource
import sys

MAX_MEMORY_BYTES = 2 << 30

try:
    resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
except (OSError, ValueError):
    pass  # A lower limit applies already.

errors = []
for index, path in enumerate(json.load(sys.stdin.buffer)):
    try:
        with open(path, "rb") as file:
            compile(file.read(), path, "exec", dont_inherit=True)
    except Exception as error:
        reason = getattr(error, "msg", None) or str(error) or type(error).__name__
        errors.append(
            {
                "index": index,
                "line": max(getattr(error, "lineno", None) or 1, 1),
                "column": max(getattr(error, "offset", None) or 1, 1),
                "message": "Python %d.%d can't compile the file: %s" % (*sys.version_info[:2], reason[:300]),
            }
        )
json.dump(errors, sys.stdout)
