#!/bin/sh
# Installs Squall on this machine: programs below /usr/local, the configuration in /etc/squall, a systemd unit.
# A running node restarts once its actions have ended.
# `./install.sh --remove` removes the programs and the unit; configuration and data stay.
set -eu
cd "$(dirname "$0")/files"
root=${DESTDIR:-}

if [ -z "$root" ] && [ "$(id -u)" != 0 ]; then
    echo "install.sh needs root" >&2
    exit 1
fi
running=''
if [ -z "$root" ] && [ -d /run/systemd/system ]; then running=yes; fi

if [ "${1:-}" = --remove ]; then
    if [ -n "$running" ]; then systemctl disable --now squall.service squall-api.service || true; fi
    find usr ! -type d | while read -r file; do rm -f "$root/$file"; done
    if [ -n "$running" ]; then systemctl daemon-reload; fi
    exit
fi

# Actions of earlier releases could administer this machine: those that already run here keep that.
unit=$root/usr/local/lib/systemd/system/squall.service
if [ -e "$unit" ] && ! grep -q '^ProtectSystem=' "$unit"; then
    mkdir -p "$root/etc/systemd/system/squall.service.d"
    ln -sf /usr/local/lib/squall/host-administration.conf "$root/etc/systemd/system/squall.service.d/"
fi

mkdir -p "$root/usr/local" "$root/etc/squall"
# With -f, running programs are replaced, too.
cp -af usr/local/. "$root/usr/local/"
[ -e "$root/etc/squall/squall.toml" ] || cp etc/squall/squall.toml "$root/etc/squall/"
[ -z "$root" ] || exit 0

id stanley >/dev/null 2>&1 || useradd --system --create-home --shell /bin/bash stanley
id squall >/dev/null 2>&1 || useradd --system --home-dir /var/lib/squall squall
if [ -n "$running" ]; then
    systemctl daemon-reload
    # Nodes without actions have their own unit.
    service=squall.service
    if systemctl is-enabled --quiet squall-api.service 2>/dev/null; then service=squall-api.service; fi
    systemctl enable $service
    # A node that is older than 0.5.0, or isn't ready, can't wait for its actions.
    verb=reload-or-restart
    /usr/local/bin/squall restart --status >/dev/null 2>&1 || [ $? != 3 ] || verb=restart
    systemctl is-active --quiet $service || verb=restart
    systemctl $verb $service
    [ $verb = restart ] || /usr/local/bin/squall restart --status || true
    echo "Squall runs on this machine. Log in: st2 login st2admin -p \"\$(cat /var/lib/squall/admin-password)\""
else
    echo "Start Squall: squall server --config /etc/squall/squall.toml"
fi
