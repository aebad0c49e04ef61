#!/bin/bash
# Waits for the API, and applies the manifest. Arguments go to `st2 apply`.
set -euo pipefail
# The files of a ConfigMap are links, which an upload doesn't follow.
mkdir -p /tmp/apply
cp -rL /run/squall/apply/..data/. /tmp/apply
cd /tmp/apply

is_ready() {
    python3 -c '
import http.client, sys
server = http.client.HTTPConnection(sys.argv[1], timeout=5)
server.request("GET", "/healthz/ready")
sys.exit(server.getresponse().status != 200)' "${ST2_BASE_URL#http://}" 2>/dev/null
}
# The Job has a deadline.
until is_ready; do
    echo "Waiting for $ST2_BASE_URL/healthz/ready"
    sleep 3
done

if [ -z "${ST2_API_KEY:-}" ]; then
    if ! ST2_AUTH_TOKEN=$(st2 auth st2admin --only-token --password="${ADMIN_PASSWORD%$'\n'}"); then
        echo "can't log in as st2admin. If that user has another password or none, set apply.apiKeySecret" >&2
        exit 1
    fi
    export ST2_AUTH_TOKEN
fi
exec st2 apply --yes "$@"
