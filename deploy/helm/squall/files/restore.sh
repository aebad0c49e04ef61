#!/bin/bash
# Waits until all nodes have stopped, and restores an archive. Arguments go to `squall restore`.
set -euo pipefail
trap 'echo "The nodes are stopped. To start them, upgrade the release with --reuse-values --set restore.archive="' EXIT
squall restore --dry-run "$@" >/dev/null
# The name has an address for each node, including those that are draining. The Job has a deadline.
while getent hosts "$NODES" >/dev/null; do
    echo "Waiting for the nodes to stop"
    sleep 3
done
squall restore --no-hints "$@"
