#!/usr/bin/env bash
# Checks the Python code with ruff, and the types of the SDK and of the checks' tools with mypy. Tests the scripts.
set -euo pipefail
cd "$(dirname "$0")/.."
tools=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/python-lint-venv
# shellcheck source=scripts/venv.sh
. scripts/venv.sh
venv_install "$tools" ruff==0.14.10 mypy==1.19.1 types-PyYAML types-python-dateutil types-requests
"$tools/bin/ruff" check --no-cache --quiet .
"$tools/bin/mypy" --cache-dir "$tools/mypy-manual" --python-version 3.11 --strict --exclude ^scripts/tests/ \
    tests/manual tests/released tests/usages scripts
PYTHONPATH=scripts "$tools/bin/python" -B -m unittest discover --quiet --buffer --start-directory scripts/tests
cd sdk/python
"$tools/bin/mypy" --cache-dir "$tools/mypy" --python-version 3.10 --ignore-missing-imports --disallow-untyped-defs \
    -p squall_host -p st2actions -p st2client -p st2common -p st2reactor -p st2tests
