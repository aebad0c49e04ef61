# shellcheck shell=bash
# Sourced by the checks: fresh hosts, the packages of `make dist`, and short ways to say what must hold.
set -euo pipefail
lab=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
packages=${DIST_OUT:-$(cd "$lab/../.." && pwd)/target/dist}
export lab packages
if [ ! -e "$packages/SHA256SUMS" ]; then
    echo "there are no packages in $packages: make dist" >&2
    exit 1
fi

# Directory of a check's own files, if it has any.
work=
# Removes the hosts and these files. With LAB_KEEP=1, they stay.
clean_up() {
    [ -z "${LAB_KEEP:-}" ] || return 0
    "$lab/lab.sh" down
    [ -z "$work" ] || rm -rf "$work"
}

fresh_hosts() { # number
    trap clean_up EXIT
    "$lab/lab.sh" up "$1"
}

on() { # number of the host, shell command
    "$lab/lab.sh" ssh "$@"
}

# Shows a command's output only if it fails.
step() { # name, command…
    local name=$1 began=$SECONDS output
    shift
    output=$(mktemp)
    if "$@" >"$output" 2>&1; then
        echo "ok    $name ($((SECONDS - began)) s)"
        rm "$output"
    else
        cat "$output"
        rm "$output"
        echo "FAIL  $name"
        exit 1
    fi
}

# Waits for at most a minute until the node is ready.
becomes_ready() { # number of the host
    on "$1" 'for i in $(seq 300); do curl -fs -m 5 http://127.0.0.1:8080/healthz/ready && exit; sleep 0.2; done
        journalctl -u squall -n 50
        exit 1'
}

# Logs in as the first administrator and runs an action, as a user does after the installation.
runs_an_action() { # number of the host
    becomes_ready "$1" &&
        on "$1" 'st2 login st2admin -w -p "$(cat /var/lib/squall/admin-password)" >/dev/null &&
            timeout 60 st2 run core.local cmd="id -un" | grep "stdout: stanley"'
}

# Saves the blocks of a recipe that begin with a file's name.
write_pack() { # page, directory
    awk -v pack="$2" '
        /^```/ { file = ""; first = /^```(yaml|text)/; next }
        first && /^# / { file = pack "/" $2; system("mkdir -p $(dirname " file ")") }
        { first = 0 }
        file { print >file }' "$lab/../../docs/recipes/$1"
}
