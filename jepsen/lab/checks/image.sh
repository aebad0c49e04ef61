#!/usr/bin/env bash
# The container image. The hosts have no Docker: systemd runs the image's command in its root file system, with the
# variables of the Dockerfile and without root.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

unit() {
    cat <<END
[Service]
RootDirectory=/srv/image
MountAPIVFS=yes
$(sed -n 's/^ENV /Environment=/p' "$packages/Dockerfile")
Environment=HOME=/home/stanley
ExecStart=/usr/sbin/chroot --userspec=10001:0 / /usr/bin/squall server --config /etc/squall/squall.toml
END
}

fresh_hosts 1
"$lab/lab.sh" copy 1 "$packages"/squall-*-rootfs-"$(dpkg --print-architecture)".tar.gz /root
# The image gets its devices from the host, as with Docker.
step "unpack" on 1 "mkdir -p /srv/image/dev && tar -xzf /root/squall-*-rootfs-*.tar.gz -C /srv/image --exclude='./dev/*'"
unit | on 1 'cat >/run/systemd/system/squall.service'
step "start" on 1 'systemctl daemon-reload && systemctl start squall'
step "the node is ready" becomes_ready 1
step "run an action" on 1 'ST2_BASE_URL=http://127.0.0.1:8080 chroot /srv/image sh -c "
    st2 login st2admin -p \"\$(cat /var/lib/squall/admin-password)\" && timeout 60 st2 run core.local cmd=\"cd ~ && pwd\"
" | grep "stdout: /home/stanley"'
