#!/usr/bin/env bash
# Makes the Debian packages: deb.sh LAYOUT VERSION ARCHITECTURE OUT
#
# LAYOUT holds the trees of layout.sh, made for the prefix /usr. The same input gives the same bytes.
set -euo pipefail
layout=$1 version=$2 architecture=$3 out=$4
here=$(cd "$(dirname "$0")" && pwd)
compression=xz
[ -z "${DIST_FAST:-}" ] || compression=none

# Returns the oldest glibc that has all functions which a program uses.
glibc() {
    readelf --wide --version-info "$1" | grep -oE 'GLIBC_[0-9.]+' | sort -uV | tail -n 1 | cut -d_ -f2
}

# Returns the size of a tree in KiB as Debian's own tools count it. What `du` says depends on the file system.
installed_size() {
    find "$1" -path "$1/DEBIAN" -prune -o -type f -printf '%s\n' -o -printf '1\n' |
        awk '{ size += int(($1 + 1023) / 1024) } END { print size }'
}

package() { # name, program, dependencies, further fields
    local name=$1 program=$layout/$1/usr/bin/$2 depends=$3 tree=$layout/$1 control=$layout/$1/DEBIAN
    mkdir -p "$control"
    {
        echo "Package: $name"
        echo "Version: $version"
        echo "Architecture: $architecture"
        echo "Maintainer: the authors of Squall <squall@localhost>"
        echo "Section: admin"
        echo "Priority: optional"
        echo "Installed-Size: $(installed_size "$tree")"
        echo "Depends: libc6 (>= $(glibc "$program")), libgcc-s1${depends:+, $depends}"
        # The same commands.
        echo "Conflicts: st2"
        cat "$here/deb/$name.control"
    } >"$control/control"
    if [ -d "$tree/etc" ]; then
        (cd "$tree" && find etc -type f -printf '/%p\n' | sort) >"$control/conffiles"
        chmod 644 "$control/conffiles"
    fi
    (cd "$tree" && find . -path ./DEBIAN -prune -o -type f -printf '%P\n' | sort | xargs -d '\n' md5sum) >"$control/md5sums"
    local script
    for script in preinst postinst prerm postrm; do
        if [ -f "$here/deb/$name.$script" ]; then
            install -m 755 "$here/deb/$name.$script" "$control/$script"
        fi
    done
    chmod 755 "$control"
    chmod 644 "$control/control" "$control/md5sums"
    dpkg-deb --root-owner-group -Z"$compression" --build "$tree" "$out/${name}_${version}_$architecture.deb"
    rm -r "$control"
}

# The RPM packages are made from the same trees, without this file.
install -D -m 644 "$here/deb/needrestart.conf" "$layout/squall/etc/needrestart/conf.d/squall.conf"
package squall squall "squall-cli (>= $version), openssh-client, python3, systemd | systemd-standalone-sysusers"
rm -r "$layout/squall/etc/needrestart"
package squall-cli st2 ""
