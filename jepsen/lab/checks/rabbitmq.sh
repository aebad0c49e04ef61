#!/usr/bin/env bash
# The role rabbitmq on three hosts, with the oldest and the newest supported version from conda-forge, or those that
# LAB_RABBITMQ_VERSIONS lists. The preflight refuses an older one.
# shellcheck source=members.sh
. "$(dirname "$0")/members.sh"
# shellcheck source=packages.sh
. "$(dirname "$0")/packages.sh"

# Installs a version where the hosts find it under the same path, with the system's directories for its files.
provide_rabbitmq() {
    [ ! -e "$prefix/complete" ] || return 0
    conda_install "$prefix" "rabbitmq-server=$version" &&
        sed -i --follow-symlinks 's/^SYS_PREFIX=.*/SYS_PREFIX=/' "$prefix/lib/rabbitmq/sbin/rabbitmq-defaults" &&
        touch "$prefix/complete"
}

# The package has what RabbitMQ's own adds to the programs: a user, a unit, and commands that run as that user.
add_repository() { # number of the host, version of the package
    # The epoch makes apt prefer it to Debian's.
    on "$1" bash -es "$prefix" <<'END' && offer_packages "$1" "1:$2"
mkdir -p packages/rabbitmq-server/{DEBIAN,usr/sbin,usr/lib/systemd/system}
cd packages/rabbitmq-server
for program in rabbitmqctl rabbitmq-queues rabbitmq-server; do
    install -m 755 /dev/stdin usr/sbin/$program <<SCRIPT
#!/bin/sh
[ "\$(id -u)" != 0 ] || exec runuser -u rabbitmq -- "\$0" "\$@"
cd /var/lib/rabbitmq && LANG=C.UTF-8 PATH=$1/bin:\$PATH exec $1/lib/rabbitmq/sbin/$program "\$@"
SCRIPT
done
cat >usr/lib/systemd/system/rabbitmq-server.service <<UNIT
[Service]
Type=notify
NotifyAccess=all
User=rabbitmq
TimeoutStartSec=600
Restart=on-failure
RestartSec=10
ExecStart=/usr/sbin/rabbitmq-server
ExecStop=/usr/sbin/rabbitmqctl shutdown
[Install]
WantedBy=multi-user.target
UNIT
install -m 755 /dev/stdin DEBIAN/postinst <<SCRIPT
#!/bin/sh -e
useradd --system --user-group --home-dir /var/lib/rabbitmq rabbitmq
install -d -o rabbitmq -g rabbitmq /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq
SCRIPT
END
}

add_repositories() { # version of the package
    local host
    for host in 1 2 3; do add_repository $host "$1" || return 1; done
}

# One queue of each type that the nodes use.
declare_queues() {
    on 1 'cat >/tmp/queues.json && chmod 644 /tmp/queues.json && rabbitmqctl import_definitions /tmp/queues.json' <<'END'
{"queues": [
    {"vhost": "/", "name": "recent", "durable": true, "auto_delete": false, "arguments": {}},
    {"vhost": "/", "name": "jobs", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}}
]}
END
}

queue_runs_on_all() {
    on 3 rabbitmqctl --quiet list_queues name online | grep ^jobs | grep -F 10.231.0.11 | grep -F 10.231.0.12 | grep -F 10.231.0.13
}

# The role asks the broker whether the password is new, and then leaves the user that nodes are logged in as alone.
changes_the_password() {
    ansible-playbook -i "$work/inventory.yml" -e rabbitmq_password=changed -e squall_uses_interim_users=true "$work/role.yml" &&
        on 2 "rabbitmqctl authenticate_user squall-interim changed &&
            rabbitmqctl authenticate_user squall $(cat "$work/secrets/rabbitmq")"
}

install_collection
{
    lab_variables
    cat <<'END'
  hosts:
    n1: { ansible_host: 10.231.0.11 }
    n2: { ansible_host: 10.231.0.12 }
    n3: { ansible_host: 10.231.0.13 }
squall: { hosts: {} }
rabbitmq: { hosts: { n1: , n2: , n3: } }
END
} >"$work/inventory.yml"
echo '[{ hosts: rabbitmq, gather_facts: false, timeout: 1800, roles: [squall.squall.rabbitmq] }]' >"$work/role.yml"

for version in ${LAB_RABBITMQ_VERSIONS:-3.10 4.2}; do
    prefix=$("$lab/lab.sh" dir)/shared/rabbitmq-$version
    fresh_hosts 3
    step "get RabbitMQ $version" provide_rabbitmq
    step "offer it as 3.9.27" add_repositories 3.9.27
    step "install refuses that" refuses 'need RabbitMQ 3.10 or newer, not 3.9.27' install
    step "offer it as $version" add_repositories "$version"
    step "install" play install
    step "the broker is of that version" on 1 "rabbitmqctl version | grep '^$version\\.'"
    step "declare queues" declare_queues
    step "the quorum queue runs on all members" eventually queue_runs_on_all
    step "install again" play install
    step "the second run changed nothing" changed_nothing install
    "$lab/lab.sh" off 3
    step "remove a lost machine" play remove_node -e node=n3
    "$lab/lab.sh" new 3
    step "offer the package to a new one" add_repository 3 "$version"
    step "install it" play install
    step "the quorum queue runs there too" queue_runs_on_all
    step "make two brokers wait for an empty one" strand_brokers
    step "install repairs the brokers" play install
    step "the quorum queue runs on all members again" queue_runs_on_all
    step "a new password goes to the interim user" changes_the_password
done
