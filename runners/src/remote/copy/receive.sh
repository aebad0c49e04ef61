# shellcheck shell=sh disable=SC2154
# Stores `s_size` bytes in a private directory beside the destination, and reports their checksum. The file gets its mode
# and its name only when the node says "commit". If the input ends before that, nothing remains.

check_destination() {
    [ ! -d "$1" ] || fail "It is a directory. To copy into it, end the destination with a slash."
    [ ! -e "$1" ] || [ -f "$1" ] || fail "It exists, and isn't a regular file."
}

# The node sends nothing after the content until it has the checksum. A buffered read therefore can't swallow its next
# message.
receive() {
    if [ "$s_size" = 0 ]; then
        true
    elif dd if=/dev/null iflag=count_bytes,fullblock status=none 2>/dev/null; then
        dd bs=128k count="$s_size" iflag=count_bytes,fullblock status=none
    else
        head -c "$s_size"
    fi
}

# Removes what this login's killed copies have left here. A copy holds its lock for as long as one of its processes lives.
remove_stale() {
    for s_old in ./.st2-*; do
        # shellcheck disable=SC3067
        [ ! -f "$s_old/$s_lock" ] || (
            s_old=${PWD%/}/${s_old#./}
            cd -P "$s_old" && [ "$PWD" = "$s_old" ] && [ -O . ] && flock -n "$s_lock" true &&
                rm -f data "$s_lock" && cd .. && rmdir "$s_old"
        )
    done
}

umask 077
cd -P "$s_directory" 2>/dev/null || fail "Its directory doesn't exist, or the login may not enter it."
check_destination "./$s_name"
# A lost node's transfer may still be open. Removing its temporary file keeps it from committing.
rm -rf "./$s_prefix".*
# Locks may not work across the machines that share a file system. Each machine therefore names its locks, and removes
# only its own stale directories.
s_lock=lock.$({ uname -n; cat /etc/machine-id; } 2>/dev/null | cksum 2>/dev/null)
if [ "$s_lock" = lock. ]; then s_lock=; else remove_stale 2>/dev/null; fi
s_temporary=${PWD%/}/$s_prefix.$s_mark
trap 'exit 1' HUP INT TERM PIPE
# A second signal must not interrupt the removal, and NFS can't remove a directory with an open file.
trap 'trap "" HUP INT TERM PIPE; exec 9>&-; rm -rf "$s_temporary"' EXIT
mkdir "$s_temporary" || exit
# The owner of the parent could replace the directory with a link.
cd -P "$s_temporary" && [ "$PWD" = "$s_temporary" ] || exit 1
# The lock file is renamed only once it is locked. A directory without a lock file never counts as stale.
exec 9>new
{ flock -n 9 && mv new "$s_lock"; } 2>/dev/null
say ready
receive >data || exit
[ "$(($(wc -c <data)))" = "$s_size" ] || fail "The transfer has ended early."
# A crash of the host must not leave an incomplete file under the final name.
{ ! command -v sync >/dev/null || sync data; } &
s_sum=$(digest <data) && wait $! || exit
say received "$s_sum"
read -r s_word && [ "$s_word" = commit ] || exit 1
check_destination "../$s_name"
chmod "$s_mode" data && mv -f data "../$s_name" || exit
cd .. && sync . 2>/dev/null
say committed
