#!/usr/bin/env bash
# Assembles an archive with the images squall:TAG and localhost/pause:lab, without a registry: image.sh FILE TAG
#
# The first layer is the root file system of `make dist`, which is cached. The second has the present programs.
set -euo pipefail
file=$1 tag=$2
here=$(cd "$(dirname "$0")" && pwd)
packages=$here/../../packages
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

install -D --strip -t "$work/squall/usr/bin" "${SQUALL_TEST_BIN_DIR:?names the directory with squall and st2}"/{squall,st2}
cache=$HOME/.cache/squall/image
base=$cache/$(cat "$packages"/{*.sh,files/*,deb/*} | sha256sum | cut -c 1-12).tar
if [ ! -s "$base" ]; then
    DIST_BINARIES=$work/squall/usr/bin DIST_OUT=$work/dist DIST_FAST=1 unshare --mount "$here/../../../scripts/dist.sh" deb image
    rm -rf "$cache"
    mkdir -p "$cache"
    gunzip <"$work"/dist/squall-*-rootfs-*.tar.gz >"$base.part"
    mv "$base.part" "$base"
fi
tar -cf "$work/squall.tar" -C "$work/squall" .
tar -chf "$work/pause.tar" -C /usr/bin catatonit
python3 "$here/image_archive.py" "$file" "$tag" "$packages/files/Dockerfile" "$work/pause.tar" "$base" "$work/squall.tar"
