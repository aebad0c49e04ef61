# shellcheck shell=sh disable=SC2154
# Sends the size and mode of the file `s_path`, then its content, and then its checksum.

describe() {
    stat -L -c '%s %a %i %y' "$s_path" 2>/dev/null || stat -L -f '%z %Lp %i %Fm' "$s_path"
}

[ -e "$s_path" ] || fail "It doesn't exist, or the login may not see it."
[ -f "$s_path" ] || fail "It isn't a regular file."
[ -r "$s_path" ] || fail "Permission denied."
s_before=$(describe) || exit
exec 3<"$s_path" 4>&1
say file "$s_before"
# The checksum reads the file separately, so it also detects a change that doesn't update the modification time.
# shellcheck disable=SC2094
s_sum=$(cat <&3 >&4 & digest <"$s_path" && wait $!) || exit
[ "$(describe 2>/dev/null)" = "$s_before" ] || fail "It changed while it was being read."
say sent "$s_sum"
