#!/bin/bash
# Takes over a data directory that a node has written as another user. Without root, that takes a copy of each entry,
# which fsGroup has made readable. An interrupted run continues at the next start.
set -euo pipefail
shopt -s dotglob nullglob
cd /var/lib/squall

# An entry is moved away only once its copy is complete.
finish() {
    [ -e "$1" ] || [ -L "$1" ] || mv -T .adopt-new "$1"
    rm -rf ".adopt-old.$1" || echo "warning: can't delete $PWD/.adopt-old.$1" >&2
}

adopt() {
    rm -rf .adopt-new
    if ! cp -RPT --preserve=mode,timestamps,links -- "$1" .adopt-new; then
        rm -rf .adopt-new
        echo "can't copy $PWD/$1 for user $UID. That needs free space, and a volume that supports fsGroup." \
            "Otherwise, mount the volume in a pod with root, and run: chown -R $UID $PWD" >&2
        exit 1
    fi
    sync --file-system .
    mv -T -- "$1" ".adopt-old.$1"
    finish "$1"
}

for old in .adopt-old.*; do finish "${old#.adopt-old.}"; done
[ -d raft ] && [ ! -O raft ] || exit 0
# Some volumes show the same owner for all files.
rm -rf .adopt-new
touch .adopt-new
owner=$(stat -c %u .adopt-new)
rm .adopt-new
[ "$(stat -c %u raft)" != "$owner" ] || exit 0

echo "Taking over the files of user $(stat -c %u raft)"
for entry in *; do
    case $entry in raft | lost+found | .adopt-*) continue ;; esac
    if [ "$(stat -c %u -- "$entry")" != "$owner" ] && ! mountpoint -q -- "$entry"; then adopt "$entry"; fi
done
# Its owner shows whether the work is done.
adopt raft
