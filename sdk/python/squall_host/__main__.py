"""Command line of the host.

`zygote [module …]` imports the modules and serves forks over the socket at descriptor 3. `once [request]` runs the
single action or sensor whose control socket is at that descriptor; `request` is the descriptor of a request that was
read before. `--base-packages=DIRECTORY` before the mode names the last entry of the import path.
`--report-memory` after `zygote` makes the interpreter report its size.
"""

import os
import sys
from typing import List

CONTROL_FD = 3
BASE_PACKAGES = "--base-packages="
REPORT_MEMORY = "--report-memory"


def main(arguments: List[str]) -> None:
    # Replaces the directory of this file, which is first on the import path, with its parent, which contains the
    # packages.
    here = os.path.dirname(os.path.abspath(__file__))
    sys.path[:] = [entry for entry in sys.path if os.path.abspath(entry or ".") != here]
    sys.path.insert(0, os.path.dirname(here))
    from squall_host import base_path, imports, missing_modules

    missing_modules.install()
    if arguments and arguments[0].startswith(BASE_PACKAGES):
        imports.base_packages = arguments.pop(0)[len(BASE_PACKAGES) :]
        base_path.add(imports.base_packages, len(sys.path))
        imports.offer_distutils()
    mode, rest = (arguments or [""])[0], arguments[1:]
    if mode == "zygote":
        from importlib import import_module

        from squall_host import zygote

        for module in rest:
            if module != REPORT_MEMORY:
                import_module(module)
        zygote.serve(CONTROL_FD, reports_memory=REPORT_MEMORY in rest)
    elif mode == "once":
        from squall_host import child, shutdown

        shutdown.exit_interpreter(child.run(CONTROL_FD, request_fd=int(rest[0]) if rest else None))
    else:
        sys.exit("usage: __main__.py zygote|once")


if __name__ == "__main__":
    main(sys.argv[1:])
