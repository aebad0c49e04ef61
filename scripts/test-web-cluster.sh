#!/usr/bin/env bash
# Tests the web UI on the cluster of `make cluster`: test-web-cluster.sh [handover] [hosts] [faults]; all by default. Each gets a
# new cluster, which is removed afterwards.
#
# handover: turns a script into an action, schedules it, and shares it with a new user.
# hosts: generates a key, adds hosts behind a jump host, and recovers from a changed host key.
# faults: breaks the cluster while pages are open, and checks what they say.
#
# SQUALL_TEST_BIN_DIR: directory of programs that are already built, with the UI embedded.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/node.sh
. scripts/node.sh
if [ -e target/cluster/env ]; then
    echo "test-web-cluster: a trial cluster is running: make cluster-down removes it" >&2
    exit 1
fi
[ $# -gt 0 ] || set -- handover hosts faults
trap 'scripts/cluster.sh down' EXIT
for name in "$@"; do
    if [ -n "${SQUALL_TEST_BIN_DIR:-}" ]; then scripts/cluster.sh up; else make cluster; fi
    if [ "$name" != handover ]; then
        (cd web && npm run test:cluster -- "$name")
    else
        SQUALL_TEST_URL=http://127.0.0.1:${TRIAL_PORT:-21000} \
            SQUALL_TEST_PASSWORD=$(cat target/cluster/nodes/n1/data/admin-password) scripts/test-web.sh "$name"
    fi
    scripts/cluster.sh down
done
