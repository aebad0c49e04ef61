#!/usr/bin/env bash
# On a fresh node from the Debian packages, a script becomes a colleague's button in the browser, without a restart.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

fresh_hosts 1
work=$(mktemp -d)
debs=("$packages"/squall*_"$(dpkg --print-architecture)".deb)
"$lab/lab.sh" copy 1 "${debs[@]}" /root
step "install" on 1 'apt-get update -q && apt-get install -qy /root/squall*.deb'
step "the node is ready" becomes_ready 1
# The node listens only on loopback. A proxy makes it reachable, so that its configuration stays as it was installed.
address=$(on 1 'echo "$SSH_CONNECTION"' | cut -d' ' -f3):8000
step "start a proxy" on 1 "systemd-run --socket-property=ListenStream=$address /lib/systemd/systemd-socket-proxyd 127.0.0.1:8080"
# The test exports and validates the resulting pack on this machine.
for deb in "${debs[@]}"; do dpkg-deb -x "$deb" "$work"; done
started=$(on 1 systemctl show -p InvocationID squall)
SQUALL_TEST_PASSWORD=$(on 1 cat /var/lib/squall/admin-password)
export SQUALL_TEST_PASSWORD SQUALL_TEST_URL=http://$address SQUALL_TEST_BIN_DIR=$work/usr/bin
step "from a script to a colleague's button" "$lab/../../scripts/test-web.sh" handover
step "the node wasn't restarted" test "$started" = "$(on 1 systemctl show -p InvocationID squall)"
