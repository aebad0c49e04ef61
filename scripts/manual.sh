#!/usr/bin/env bash
# Maintains the manual. The programs are those in `SQUALL_TEST_BIN_DIR`, by default the debug build.
#   scripts/manual.sh test        checks links, generated pages and the reference of steps, and runs the examples against a node
#   scripts/manual.sh run PAGE... runs only these recipes, such as docs/recipes/poll-a-job.md
#   scripts/manual.sh generate    writes the generated pages
set -euo pipefail
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
programs=${SQUALL_TEST_BIN_DIR:-$target/debug}
export PYTHONDONTWRITEBYTECODE=1
# shellcheck source=scripts/venv.sh
. scripts/venv.sh

python_with_yaml() { # arguments...
    local python=python3 tools=$target/manual-venv
    if ! python3 -c 'import yaml' 2>/dev/null; then
        python=$tools/bin/python
        if ! "$python" -c 'import yaml' 2>/dev/null; then
            python3 -m venv --clear "$tools"
            "$tools/bin/pip" install --quiet PyYAML
        fi
    fi
    "$python" "$@"
}

generate() {
    python_with_yaml scripts/generate_reference.py "$programs" "$@"
}

run_examples() { # recipes...
    local ansible=$target/debian-ansible-venv
    # Debian 12's version, which the end-to-end tests also install there.
    (flock 9 && venv_install "$ansible" ansible-core==2.14.18) 9>"$ansible.lock"
    PATH=$PATH:$ansible/bin python3 tests/manual/examples.py "$programs" "$@"
}

case ${1:-} in
test)
    python3 tests/manual/links.py
    generate --check
    python_with_yaml tests/manual/steps_reference.py "$programs"
    python3 tests/manual/expressions.py "$programs"
    run_examples
    ;;
run) run_examples "${@:2}" ;;
generate) generate ;;
*)
    echo "usage: $0 test|run PAGE...|generate" >&2
    exit 2
    ;;
esac
