# shellcheck shell=sh disable=SC2154
# Follows a script that launch.sh has prepared, from the offsets that the node already has.

s_dir=$s_parent/$s_name
announce ready "$s_parent" "$s_boot"
await_go || exit

find_ends
exec 3</dev/null 4</dev/null
if ! is_own "$s_dir" || [ ! -r "$s_dir/stdout" ] || [ ! -r "$s_dir/stderr" ]; then
    [ "$s_boot" = "$s_former_boot" ] || report rebooted
    report missing
fi
exec 3<"$s_dir/stdout" 4<"$s_dir/stderr"
[ "$s_stdout_offset" = 0 ] || dd bs="$s_stdout_offset" count=1 <&3 >/dev/null || exit
[ "$s_stderr_offset" = 0 ] || dd bs="$s_stderr_offset" count=1 <&4 >/dev/null || exit

# After a crash of the host, `ready` proves nothing: the rename may not have reached the disk.
if [ "$s_boot" = "$s_former_boot" ] && mv "$s_dir/ready" "$s_dir/never"; then
    # shellcheck disable=SC1091
    . "$s_dir/removal"
fi

report_any_end() {
    for s_state in "$s_dir"/code.* "$s_dir/late" "$s_dir/never"; do
        [ ! -e "$s_state" ] || report "${s_state##*/}"
    done
}

while report_any_end; [ "$s_boot" = "$s_former_boot" ] && is_supervised "$s_dir"; do
    tick || exit
    pause
done
# The supervisor may have recorded the script's end just before it exited.
report_any_end
[ "$s_boot" = "$s_former_boot" ] || report rebooted
[ -e "$s_dir/supervisor" ] || report missing
report unsupervised
