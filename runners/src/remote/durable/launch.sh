# shellcheck shell=sh disable=SC2154
# Prepares a script, starts it on the node's word, and supervises it. This shell outlives the connection.
# The script's state is the name of one empty file: ready, then running, then code.N or late. Or ready, then never.

# Not in a condition, where `set -e` has no effect.
(eval "$s_files")
# shellcheck disable=SC2181
if [ $? != 0 ]; then
    announce no-files
    exit
fi

prepare() {
    find_birth $$
    echo "$$ $s_birth" >"$s_dir/supervisor" && printf '%s\n' "$s_removal" >"$s_dir/removal" &&
        true >"$s_dir/stdout" && true >"$s_dir/stderr" && true >"$s_dir/ready" &&
        mkfifo "$s_dir/stdout.pipe" "$s_dir/stderr.pipe"
}

s_dir=
for s_parent in $s_parents; do
    s_dir=$s_parent/$s_name
    mkdir -m 700 "$s_dir" "/dev/shm/$s_name.ends"
    if is_own "$s_dir"; then
        prepare && break
        rm -rf "$s_dir"
    fi
    s_dir=
done
if [ -z "$s_dir" ]; then
    rmdir "/dev/shm/$s_name.ends"
    eval "$s_removal"
    announce no-room
    exit
fi
find_ends
exec 3<"$s_dir/stdout" 4<"$s_dir/stderr"

# Unlike an ignored signal, a trapped one isn't passed on to the script.
trap : HUP INT PIPE TERM
announce ready "$s_parent" "$s_boot"
if ! await_go; then
    mv "$s_dir/ready" "$s_dir/never" && eval "$s_removal"
    exit
fi
# This fails if another node has taken over, and renamed the file first.
mv "$s_dir/ready" "$s_dir/running" || exit

# Stores the beginning of a stream, up to the limit or until the disk is full, and its last bytes. Never blocks the script.
keep() {
    exec >/dev/null 3<&- 4<&-
    trap '' HUP INT TERM XFSZ
    (ulimit -f "$s_blocks"; exec tee -a "$s_dir/$1") <"$s_dir/$1.pipe" |
        { true >"$s_ends/$1.end" && exec tail -c "$s_end_bytes" >"$s_ends/$1.end"; exec cat; }
}

# Sets `s_now` in hundredths of a second. Without /proc, each call counts as a second.
read_clock() {
    if read -r s_uptime _ </proc/uptime; then
        s_now=${s_uptime%.*}${s_uptime#*.}
    else
        s_now=$((${s_now:-0} + 100))
    fi
}

# Ends the script's processes, with the same three tries as a node.
sweep() {
    if [ -n "$s_sweep_first" ]; then
        /bin/sh -c "$s_sweep_first; $s_sweep"
        s_swept=$?
        [ $s_swept = 3 ] || return $s_swept
    fi
    printf %s "$s_password" | eval "$s_as_root"' -c "$s_sweep_final; $s_sweep"' ||
        /bin/sh -c "$s_sweep_without_root; $s_sweep"
}

# Waits until $1 seconds have passed since the script began.
await_second() {
    while [ $(((s_now - s_began) / 100)) -lt "$1" ]; do
        sleep 1
        read_clock
    done
}

# Whoever creates `stopping` first, this shell or a node, sends SIGTERM. A second one would end the script's cleanup.
enforce_limit() {
    exec >/dev/null 3<&- 4<&-
    trap '' HUP INT TERM
    await_second "$s_limit"
    mkdir "$s_dir/stopping" || [ ! -d "$s_dir/stopping" ] || await_second $((s_limit + s_grace / 100 + 1))
    true >"$s_ends/overdue"
    sweep || true >"$s_ends/stuck"
}

follow() {
    trap exit USR1
    while { exec >/dev/null; pause; } & wait $!; do
        tick || exit
    done
}

# Interrupts the wait for the output, because a daemon may hold it open. The wait ends once the output has been silent
# for about a second. It lasts at most a minute, and at most half of the remaining time. While a node is stopping the
# processes, they may print during their whole grace period.
limit_wait() {
    exec >/dev/null
    read_clock
    s_since=$s_now s_last='' s_silent=0
    s_most=$(((s_limit - (s_now - s_began) / 100) / 2))
    [ $s_most -lt 60 ] || s_most=60
    while pause && s_size=$(wc -c "$s_dir/stdout" "$s_dir/stderr"); do
        if [ "$s_size" = "$s_last" ]; then s_silent=$((s_silent + 1)); else s_last=$s_size s_silent=0; fi
        read_clock
        if [ -e "$s_dir/stopping" ] && [ $((s_now - s_since)) -lt "$s_grace" ]; then continue; fi
        if [ $s_silent -ge 4 ] || [ $(((s_now - s_since) / 100)) -gt $s_most ]; then break; fi
    done
    while kill -s USR1 $$; do sleep 1; done
}

read_clock
s_began=$s_now
keep stdout & s_stdout=$!
keep stderr & s_stderr=$!
enforce_limit & s_clock=$!
follow & s_follower=$!

# In the foreground, because a background job would ignore SIGINT. Its own session keeps `kill 0` from reaching this shell.
s_setsid=
! command -v setsid >/dev/null || s_setsid=setsid
printf %s "$s_input" | (
    # shellcheck disable=SC2016
    [ -e /proc/self ] || /bin/sh -c 'echo $PPID' >"$s_dir/pid"
    exec >"$s_dir/stdout.pipe" 2>"$s_dir/stderr.pipe" 3<&- 4<&-
    exec $s_setsid "${s_shell:-${SHELL:-/bin/sh}}" -c "$s_line"
)
s_state=code.$?

if [ -e "$s_ends/overdue" ]; then s_state=late; else kill -s KILL $s_clock; fi
wait $s_clock
trap : USR1
limit_wait & s_timer=$!
wait $s_stdout $s_stderr
kill -s KILL $s_timer
trap '' USR1
mv "$s_dir/running" "$s_dir/$s_state"

kill -s USR1 $s_follower
while wait $s_follower; kill -0 $s_follower; do :; done
report "$s_state"
