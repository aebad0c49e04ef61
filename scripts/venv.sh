# shellcheck shell=bash
# Sourced by scripts that install tools from PyPI.

# Creates a virtual environment with these packages, unless the directory already has one.
venv_install() { # directory, packages...
    [ "$(cat "$1/complete" 2>/dev/null)" != "${*:2}" ] || return 0
    python3 -m venv --clear "$1" && "$1/bin/pip" install --quiet --disable-pip-version-check "${@:2}" &&
        echo "${*:2}" >"$1/complete"
}
