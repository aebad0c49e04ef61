"""Imports the libraries that a pack's files always import, and prints the failures as JSON. Runs none of the files.

Standard input has the pack's `root`, its entry points (`files`), the directory of the `base` packages, the source of the
SDK's module `base_path`, and the modules of base packages that are still `pending`.
"""

import ast
import json
import os
import sys
import traceback
from pathlib import Path

SDK = {"oslo_config", "python_runner", "st2actions", "st2client", "st2common", "st2reactor", "st2tests"}


def imports_of(file):
    """Yields the module, the names and the level of each import outside of functions, `if` and `try`."""
    try:
        statements = ast.parse(file.read_bytes()).body
    except (OSError, SyntaxError, ValueError):
        return  # Validation reports these.
    for statement in statements:
        if isinstance(statement, ast.Import):
            yield from ((alias.name, (), 0) for alias in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            yield statement.module or "", tuple(alias.name for alias in statement.names), statement.level


def files_of(module, names, directories):
    """Yields the files in these directories that an import loads."""
    parts = module.split(".") if module else []
    loaded = [parts[: count + 1] for count in range(len(parts))] + [[*parts, name] for name in names]
    for path in (directory.joinpath(*one) for directory in directories for one in loaded):
        yield from filter(os.path.isfile, (path.with_suffix(".py"), path / "__init__.py"))


def libraries(root, entry_points):
    """Returns the first file for each import of a library, following the imports of the pack's own modules."""
    found, seen = {}, set()
    waiting = [(root / file, (root / file).parent) for file in reversed(entry_points)]
    while waiting:
        file, start = waiting.pop()
        if file in seen:
            continue
        seen.add(file)
        for module, names, level in imports_of(file):
            directories = list(file.parents)[level - 1 : level] if level else [root / "actions/lib", root / "lib", start]
            own = [other for other in files_of(module, names, directories) if other != file]
            waiting.extend((other, start) for other in own)
            if not own and not level and module.partition(".")[0] not in SDK:
                found.setdefault((module, names), os.path.relpath(file, root))
    return found


def main():
    request = json.load(sys.stdin)
    root = Path(request["root"])
    # Libraries may print.
    report = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    if request["base"]:
        base_path = {"__name__": "base_path"}
        exec(request["base_path"], base_path)
        base_path["add"](request["base"], len(sys.path))
    # A pack may extend its import path to any of its folders.
    own = {name for file in root.rglob("*.py") for name in (file.stem, file.parent.name)}
    found_later = SDK.union(own, request["pending"])
    failures = {}
    for (module, names), file in libraries(root, request["files"]).items():
        try:
            exec("from %s import %s" % (module, ", ".join(names)) if names else "import " + module, {})
        except BaseException as error:
            if isinstance(error, ModuleNotFoundError) and error.name in found_later:
                continue
            # The base packages are about to replace the operating system's copy.
            paths = [frame.filename for frame in traceback.extract_tb(error.__traceback__)]
            of_system = {path.partition("-packages/")[2].partition("/")[0] for path in paths if path.startswith("/usr/lib")}
            if not request["base"] and of_system.intersection(request["pending"]):
                continue
            text = "%s: %s" % (type(error).__name__, str(error).partition("\n")[0][:300])
            failure = {"file": file, "module": module, "python": sys.version.split()[0], "error": text}
            failures.setdefault(module.partition(".")[0], failure)
    json.dump(list(failures.values()), report)
    report.close()


main()
