# shellcheck shell=bash
# Sourced in the repository's root by the scripts that run tests, so that a run doesn't depend on who starts it, and leaves no
# process behind.

# Starts the script again, as the ancestor of all its processes, even of daemons.
own_processes() { # script, arguments...
    if [ "${OWNER_OF_TEST_PROCESSES:-}" != $$ ]; then OWNER_OF_TEST_PROCESSES=$$ exec python3 scripts/subreaper.py "$@"; fi
    umask 022
    unset "${!ST2_@}" "${!LC_@}" LANGUAGE
    export LANG=C.UTF-8
    trap end_processes EXIT
}

# Kills the script's children. It then adopts theirs, until none is left. A node would outlast SIGTERM while it is paused, or
# waits for its servers.
end_processes() {
    local round
    for ((round = 0; round < 200; round++)); do
        pkill -KILL --parent $$ || return 0
        sleep 0.05
    done
} 2>/dev/null

# Removes the directories of tests and servers, with the mounts and networks that killed tests have left.
remove_test_data() { # directories...
    local dir network link
    for dir; do
        while read -r network; do
            for link in /run/netns/"$network"*; do ip netns delete "${link##*/}" || true; done
            for link in /sys/class/net/"$network"*; do ip link delete "${link##*/}" || true; done
        done < <(grep -hsxE 'sq[0-9a-f]{4}' "$dir"/private/*/network) 2>/dev/null
        findmnt --list --noheadings --output TARGET | awk -v dir="$dir/" 'index($0, dir) == 1' | xargs -r -d '\n' umount --lazy
        rm -rf "$dir" || true
    done
}
