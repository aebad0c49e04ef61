# shellcheck shell=sh disable=SC2154
# Functions of launch.sh and attach.sh. The node assigns the variables that these scripts don't set themselves.
# All names begin with `s_`, because assigning to a variable of the login would change the script's environment.
# `true` creates files, because a redirection that fails for `:` ends the shell.

# Nothing that this shell prints about its own helpers may reach the node. File descriptor 5 keeps stderr until `await_go`.
exec 5>&2 2>/dev/null

say() {
    printf '\036%s %s\036' "$s_mark" "$*"
}

# Uses both streams, because a wrapper on the host may drop one.
announce() {
    say "$@"
    say "$@" >&5
}

# The node names the stream on which it has heard the announcement. All that follows goes there.
await_go() {
    read -r s_word s_stream && [ "$s_word" = go ] || return
    [ "$s_stream" = stdout ] || exec >&5
    exec 5>&-
}

# Sets `s_birth` to the start time of a live process, which tells it from a later one with the same pid.
find_birth() {
    s_birth=
    read -r s_stat <"/proc/$1/stat" || return
    # shellcheck disable=SC2086
    set -- ${s_stat##*) }
    [ "$1" = Z ] || s_birth=${20}
}

# A container shares the boot id of its machine, so its first process counts too.
read -r s_boot </proc/sys/kernel/random/boot_id
find_birth 1
s_boot=$s_boot/$s_birth

is_own() {
    # shellcheck disable=SC3067
    [ -d "$1" ] && [ -O "$1" ] && [ ! -L "$1" ]
}

is_supervised() {
    read -r s_pid s_born <"$1/supervisor" && kill -0 "$s_pid" || return
    find_birth "$s_pid"
    [ "$s_birth" = "$s_born" ]
}

# Sets `s_ends` to the directory for the last bytes of the output. It is in memory, which a full disk doesn't affect.
find_ends() {
    s_ends=/dev/shm/$s_name.ends
    is_own "$s_ends" || s_ends=$s_dir
}

# Sends the output that was added to the files since the last call. Their descriptors keep the offsets.
copy() {
    say stdout && cat <&3 && say stderr && cat <&4
}

pause() {
    # Not every `sleep` takes fractions.
    { [ "${s_ticks:-0}" -lt 150 ] && sleep 0.2; } || sleep 1
}

tick() {
    s_ticks=$((${s_ticks:-0} + 1))
    copy || return
    if [ -e "$s_ends/stuck" ]; then say stuck; else say running; fi
}

# Removes the directories that no node has come back for within a week.
tidy() {
    set -- "${s_dir%/*}"/.st2-*.run
    [ -d "$1" ] || return
    find "$@" -prune -type d -user "$(id -u)" -mtime +7 | while read -r s_old; do
        # shellcheck disable=SC1091
        ! is_own "$s_old" || is_supervised "$s_old" || { . "$s_old/removal"; rm -rf "$s_old" "/dev/shm/${s_old##*/}.ends"; }
    done
}

# Sends the rest of the output and the state $1. The directory stays until the node has stored the result.
report() {
    copy || exit
    say stdout-end
    [ ! -s "$s_ends/stdout.end" ] || cat "$s_ends/stdout.end" || exit
    say stderr-end
    [ ! -s "$s_ends/stderr.end" ] || cat "$s_ends/stderr.end" || exit
    say ended "$1"
    read -r s_word && [ "$s_word" = stored ] || exit
    eval "$s_cleanup"
    [ "$s_tidies" = false ] || tidy
    exit 0
}
