#!/usr/bin/env bash
# Boots Debian hosts on this machine: lab.sh base | up N | down | on I | boot I… | off I… | new I | ssh I COMMAND… | copy I FILE… DIRECTORY
# `on` waits until all services have started, and `boot` doesn't. `dir` shows where everything is.
#
# local.env beside this file may set:
#   LAB_DIR (/var/lib/squall-lab)                 base systems, disks of the hosts, cache of packages
#   LAB_RELEASE (trixie)                          Debian's release for `base` and `up`: trixie is 13, bookworm is 12
#   LAB_MIRROR (http://deb.debian.org/debian)     where Debian's packages come from
#   LAB_CPU_SHARES (1024)                         weight of all hosts together against the rest of the machine
#   LAB_DATA_SIZE                                 size of a file system in memory for each host's /var/lib/squall
#
# The hosts and this machine share the directory $LAB_DIR/shared.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck disable=SC1091
[ ! -f "$here/local.env" ] || . "$here/local.env"
LAB_DIR=${LAB_DIR:-/var/lib/squall-lab}
LAB_RELEASE=${LAB_RELEASE:-trixie}
LAB_MIRROR=${LAB_MIRROR:-http://deb.debian.org/debian}
LAB_CPU_SHARES=${LAB_CPU_SHARES:-1024}
LAB_DATA_SIZE=${LAB_DATA_SIZE:-}
export LAB_DIR LAB_RELEASE LAB_MIRROR LAB_CPU_SHARES LAB_DATA_SIZE

# shellcheck source=base.sh
. "$here/base.sh"
# shellcheck source=network.sh
. "$here/network.sh"
# shellcheck source=host.sh
. "$here/host.sh"

say() { echo "lab: $*" >&2; }
fail() {
    say "$*"
    exit 1
}

# Waits until a process has ended. After ten seconds, it is killed.
await_end() { # process
    local i
    for ((i = 0; i < 110; i++)); do
        [ -e "/proc/$1" ] || return 0
        [ $i != 100 ] || kill -KILL "$1" || true
        sleep 0.1
    done
    fail "process $1 doesn't end"
}

up() { # number of hosts
    local i
    [ -d "$LAB_DIR/base-$LAB_RELEASE" ] || make_base
    down
    # Hosts that are started or replaced later keep this release.
    ln -sfn "base-$LAB_RELEASE" "$LAB_DIR/booted"
    install -d -m 1777 "$LAB_DIR/shared"
    create_network
    start_package_cache
    for ((i = 1; i <= $1; i++)); do create_host "$i" "$1"; done
    for ((i = 1; i <= $1; i++)); do start_host "$i"; done
    for ((i = 1; i <= $1; i++)); do await_host "$i"; done
}

# Puts a fresh machine with the same address in the place of a host.
replace_host() { # number
    local hosts=("$LAB_DIR"/hosts/*/)
    remove_host "$1"
    create_host "$1" ${#hosts[@]}
    start_host "$1"
    await_host "$1"
}

# Ends the hosts at the same time, so that none notices the loss of another.
cut_power() { # numbers
    local host job jobs=()
    for host in "$@"; do
        kill_host "$host" &
        jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job"; done
}

down() {
    local disk
    for disk in "$LAB_DIR"/hosts/*/; do
        [ ! -d "$disk" ] || remove_host "$(basename "$disk")"
    done
    stop_package_cache
    remove_network
}

[ "$(id -u)" = 0 ] || fail "needs root"
case ${1:-} in
base) make_base ;;
up) up "${2:?number of hosts}" ;;
down) down ;;
on) start_host "${2:?number of the host}" && await_host "$2" ;;
boot) for host in "${2:?number of the host}" "${@:3}"; do start_host "$host"; done ;;
off) cut_power "${2:?number of the host}" "${@:3}" ;;
new) replace_host "${2:?number of the host}" ;;
ssh) on_host "${@:2}" ;;
copy) copy_to_host "${@:2}" ;;
dir) echo "$LAB_DIR" ;;
*) fail "usage: $0 base | up N | down | on I | boot I… | off I… | new I | ssh I COMMAND… | copy I FILE… DIRECTORY" ;;
esac
