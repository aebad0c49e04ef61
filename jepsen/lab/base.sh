# shellcheck shell=bash
# The base system of the lab's hosts: a release of Debian with an SSH server. Hosts are overlays above it.

make_base() {
    local base=$LAB_DIR/base-$LAB_RELEASE draft=$LAB_DIR/base-$LAB_RELEASE.new
    rm -rf "$draft"
    mkdir -p "$LAB_DIR"
    say "making the base system of $LAB_RELEASE"
    debootstrap --variant=minbase \
        --include=systemd-sysv,dbus,python3,openssh-server,iproute2,ca-certificates,sudo,procps,curl \
        "$LAB_RELEASE" "$draft" "$LAB_MIRROR" >"$base.log" 2>&1 || fail "debootstrap failed: see $base.log"
    configure_base "$draft"
    rm -rf "$base"
    mv "$draft" "$base"
}

configure_base() { # directory
    local root=$1 unit
    [ -f "$LAB_DIR/key" ] || ssh-keygen -q -t ed25519 -N '' -C squall-lab -f "$LAB_DIR/key"
    install -D -m 600 "$LAB_DIR/key.pub" "$root/root/.ssh/authorized_keys"
    echo "deb $LAB_MIRROR $LAB_RELEASE main" >"$root/etc/apt/sources.list"
    # The hosts needn't read the lists of packages again.
    cp /etc/resolv.conf "$root/etc/"
    chroot "$root" apt-get update -q >/dev/null || fail "the mirror's lists of packages can't be read"
    echo "Acquire::http::Proxy \"http://$LAB_GATEWAY:$LAB_CACHE_PORT\";" >"$root/etc/apt/apt.conf.d/90lab"
    # Each host gets its own.
    : >"$root/etc/machine-id"
    rm -f "$root/etc/hostname" "$root/etc/resolv.conf"
    # The machine's own clock, disks and timers are none of the hosts' business.
    for unit in apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer \
        systemd-timesyncd.service; do
        ln -sf /dev/null "$root/etc/systemd/system/$unit"
    done
}
