#!/usr/bin/env bash
# MongoDB from packages on one host with Debian 13: the refusal without a source, a crash, and the log's rotation. The hosts
# don't reach MongoDB's repository, so the packages are made here: the archive's server, and a unit without `Restart=`.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"
# shellcheck source=packages.sh
. "$(dirname "$0")/packages.sh"

add_repository() {
    "$lab/lab.sh" copy 1 "$mongodb" /root/mongodb.tar.gz && on 1 bash -e <<'END' && offer_packages 1 7.0.0
mkdir -p packages/mongodb-{database-tools,org-server/{DEBIAN,usr/lib/{mongodb,systemd/system}}}
cd packages/mongodb-org-server
tar -C usr/lib/mongodb -xzf /root/mongodb.tar.gz --strip-components=1
cat >usr/lib/systemd/system/mongod.service <<UNIT
[Service]
User=mongodb
ExecStart=/usr/lib/mongodb/bin/mongod --config /etc/mongod.conf
[Install]
WantedBy=multi-user.target
UNIT
install -m 755 /dev/stdin DEBIAN/postinst <<SCRIPT
#!/bin/sh -e
useradd --system --user-group mongodb
install -d -o mongodb -g mongodb /var/lib/mongodb /var/log/mongodb
SCRIPT
END
}

server_process() {
    on 1 systemctl show --value --property=MainPID mongod
}

runs_as_another_process() { # former process
    [[ $(server_process) != @(0|"$1") ]] && on 1 'grep -c "Waiting for connections" /var/log/mongodb/mongod.log | grep -x 2'
}

step "pack MongoDB" pack_mongodb
LAB_RELEASE=trixie fresh_hosts 1
install_collection
{
    lab_variables | grep -v mongodb_archive
    cat <<'END'
  hosts: { db1: { ansible_host: 10.231.0.11 } }
squall: { hosts: {} }
mongodb: { hosts: { db1: } }
END
} >"$work/inventory.yml"

step "install refuses a system for which MongoDB has no packages" refuses 'no packages for Debian 13.*Set mongodb_archive' install
step "give the host a repository with MongoDB" add_repository
step "install" play install
step "install again" play install
step "the second run changed nothing" changed_nothing install
crashed=$(server_process)
step "crash the server" on 1 kill -KILL "$crashed"
step "it runs again" eventually runs_as_another_process "$crashed"
step "the rotation's timer runs" on 1 systemctl is-active logrotate.timer
step "the log is rotated" on 1 'logrotate --force /etc/logrotate.conf && zgrep -q "Waiting for connections" /var/log/mongodb/mongod.log.1.gz &&
    ! grep "Waiting for connections" /var/log/mongodb/mongod.log'
