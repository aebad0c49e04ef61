#!/usr/bin/env bash
# Makes a container image's root file system and its Dockerfile: image.sh PACKAGES VERSION ARCHITECTURE OUT
#
# PACKAGES is the directory of the Debian packages. The root file system is Debian with them and what packs need. It
# needs the program mmdebstrap; DIST_MIRROR is the mirror that Debian's own packages come from.
set -euo pipefail
packages=$1 version=$2 architecture=$3 out=$4
here=$(cd "$(dirname "$0")" && pwd)
name=squall-$version-rootfs-$architecture.tar.gz
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

cp "$packages/squall_${version}_$architecture.deb" "$packages/squall-cli_${version}_$architecture.deb" "$work/"
chmod 755 "$work"
# Without root, the node runs as stanley, with a fixed id. It writes to its data directory through group 0, so that
# actions can't when it runs as root. A node runs commands of its own user with /bin/sh, and packs expect Bash.
sed 's/^u stanley - /u stanley 10001 /' "$here/files/squall.sysusers" >"$work/users.conf"
mmdebstrap --variant=essential --architectures="$architecture" --aptopt='APT::Install-Recommends "false"' \
    --include=ca-certificates,git,openssh-client,python3,python3-venv,sudo,systemd-standalone-sysusers \
    --customize-hook="copy-in $work/squall_${version}_$architecture.deb $work/squall-cli_${version}_$architecture.deb /tmp" \
    --customize-hook='mkdir -p "$1"/etc/sysusers.d' \
    --customize-hook="upload $work/users.conf /etc/sysusers.d/squall.conf" \
    --customize-hook="chroot \"\$1\" sh -c 'dpkg -i /tmp/squall*.deb && rm /tmp/squall*.deb'" \
    --customize-hook='install -d -m 775 "$1"/var/lib/squall && ln -sf bash "$1"/bin/sh' \
    --customize-hook='find "$1"/usr/share/doc -type f ! -name copyright ! -path "$1/usr/share/doc/squall/*" -delete' \
    --customize-hook='rm -rf "$1"/usr/share/man "$1"/var/log/* "$1"/var/cache/*' \
    bookworm "$work/rootfs.tar" "${DIST_MIRROR:-http://deb.debian.org/debian}"
gzip -n ${DIST_FAST:+-1} <"$work/rootfs.tar" >"$out/$name"
# That of another processor has its name: docker build -f Dockerfile.arm64
dockerfile=$out/Dockerfile
[ "$architecture" = "$(dpkg --print-architecture)" ] || dockerfile+=.$architecture
sed "s|@ROOTFS@|$name|" "$here/files/Dockerfile" >"$dockerfile"
