#!/usr/bin/env bash
# Starts a node of the last release and one of today's sources, each on an empty data directory, and opens a shell with
# the commands `old`, `new` and `both`. They run a command with that node's programs and login: `both st2 pack list`.
#   scripts/compare.sh [COMMAND...]    runs COMMAND instead of the shell; the nodes stop when it ends
# Both nodes get the SQUALL_… variables of the caller. The commands also get DATA_DIR.
set -euo pipefail
caller=$PWD
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
# shellcheck source=scripts/last-release.sh
. scripts/last-release.sh
START_TIMEOUT=60

build_programs
scripts/build-web.sh
scripts/build-debug.sh --quiet

work=$(mktemp -d) nodes=()
# Actions may run as another user.
chmod 755 "$work"
mkdir "$work/bin"
trap 'kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT
password=$(od -An -N12 -tx1 /dev/urandom | tr -d ' ')

start() { # name, directory of the programs
    local port url token deadline=$((SECONDS + START_TIMEOUT))
    port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
    url=http://127.0.0.1:$port
    SQUALL_ADMIN_PASSWORD=$password "$2/squall" dev --data-dir "$work/$1" --listen "127.0.0.1:$port" >"$work/$1.log" 2>&1 &
    nodes+=($!)
    until token=$("$2/st2" --skip-config --url "$url" auth st2admin -t -p "$password" 2>/dev/null); do
        if [ $SECONDS -gt $deadline ] || ! kill -0 $! 2>/dev/null; then cat "$work/$1.log" >&2 && exit 1; fi
        sleep 0.2
    done
    install -m 700 /dev/stdin "$work/bin/$1" <<END
#!/usr/bin/env bash
export PATH=${2@Q}:\$PATH DATA_DIR=${work@Q}/$1 ST2_CONFIG_FILE=${work@Q}/$1.ini ST2_BASE_URL=$url ST2_AUTH_TOKEN=$token
exec "\$@"
END
    install -m 600 /dev/null "$work/$1.ini"
    echo "$1: $("$2/squall" -V) at $url, with its log in $work/$1.log" >&2
}
unset "${!ST2_@}"
start old "$former"
start new "$CARGO_TARGET_DIR/debug"
install /dev/stdin "$work/bin/both" <<'END'
#!/bin/sh
for node in old new; do
    echo "== $node"
    $node "$@" || echo "exit status $?"
done
END
[ $# -gt 0 ] || echo "Sign in as st2admin with $password, or try: both st2 run core.local cmd=date. To stop, type exit." >&2
cd "$caller"
PATH=$work/bin:$PATH "${@:-bash}"
