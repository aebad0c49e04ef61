# shellcheck shell=sh disable=SC2154
# Reports the boot id. If `s_requests` is true and the boot id is still `s_old`, it first requests the reboot.

read -r s_boot </proc/sys/kernel/random/boot_id || fail "The host has no boot id. Only Linux hosts can be rebooted."

# This marker exists once this execution has requested the reboot. It prevents a second request, which could fail while
# the host shuts down.
s_marker=/tmp/.st2-$s_execution-$s_old.reboot

is_requested() {
    # shellcheck disable=SC3067
    [ -d "$s_marker" ] && [ -O "$s_marker" ]
}

if [ "$s_boot" != "$s_old" ]; then
    rmdir "$s_marker" 2>/dev/null
    say up "$s_boot"
elif is_requested; then
    say requested "$s_boot"
elif "$s_requests"; then
    # The loss of the node must not end this shell between the marker and the request.
    trap '' HUP PIPE
    mkdir "$s_marker" 2>/dev/null
    PATH=$PATH:/usr/sbin:/sbin
    as_root reboot >&2 || {
        s_code=$?
        rmdir "$s_marker" 2>/dev/null
        exit "$s_code"
    }
    say requested "$s_boot"
else
    say up "$s_boot"
fi
