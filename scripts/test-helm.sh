#!/usr/bin/env bash
# Tests the Helm chart. The programs are those in `SQUALL_TEST_BIN_DIR`, by default the debug build.
#   scripts/test-helm.sh rendering    lints and renders the chart, and lets squall read the configurations
#   scripts/test-helm.sh pods         installs it in a Kubernetes cluster on this machine; requires root
# Further arguments go to unittest, such as `-k single`.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=deploy/helm/tools.sh
. deploy/helm/tools.sh
target=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
export SQUALL_TEST_BIN_DIR=${SQUALL_TEST_BIN_DIR:-$target/debug} PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=deploy/helm/tests
lab=deploy/helm/lab/lab.sh
python=$target/helm-venv/bin/python

if ! "$python" -c 'import yaml' 2>/dev/null; then
    python3 -m venv --clear "$target/helm-venv"
    "$python" -m pip install --quiet --disable-pip-version-check PyYAML==6.0.2
fi

case ${1:-} in
rendering) "$python" -m unittest test_rendering "${@:2}" ;;
pods)
    $lab up
    trap '$lab down' EXIT
    $lab image next
    $lab run "$python" -m unittest --verbose test_pods "${@:2}"
    ;;
*)
    echo "usage: $0 rendering|pods" >&2
    exit 2
    ;;
esac
