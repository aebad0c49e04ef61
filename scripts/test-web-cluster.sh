#!/usr/bin/env bash
# Breaks the cluster of `make cluster` while a browser has its pages open, and checks what they say. The cluster is new,
# and is removed afterwards.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/node.sh
. scripts/node.sh
if [ -e target/cluster/env ]; then
    echo "test-web-cluster: a trial cluster is running: make cluster-down removes it" >&2
    exit 1
fi
trap 'make cluster-down' EXIT
make cluster
(cd web && npm run test:cluster)
