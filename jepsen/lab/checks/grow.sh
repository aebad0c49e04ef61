#!/usr/bin/env bash
# Under load, a cluster with one PostgreSQL and without TLS gets three and TLS, and then new passwords.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

# No action may be abandoned. Servers restart, so pauses may be longer than after the loss of a host.
installs_under_load() {
    under_load 10.231.0.11 --writes 30 --workflows 120 -- play install
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
# The data isn't on the first host.
cluster_inventory 'squall_servers_tls: false' | sed 's/^postgresql:.*/postgresql: { hosts: { n2: } }/' >"$work/inventory.yml"
step "install" play install
step "install the work" install_load
cluster_inventory 'squall_servers_tls: true' >"$work/inventory.yml"
step "grow and switch to TLS" installs_under_load
cat "$work/load.log"
step "the servers require TLS" servers_require_tls
cluster_inventory {mongodb,rabbitmq,postgresql}'_password: another-password' >"$work/inventory.yml"
step "change the passwords" installs_under_load
cat "$work/load.log"
step "no interim user is left" on 1 '! rabbitmqctl list_users | grep interim && ! grep interim /etc/squall/squall.toml'
step "the doctor is content" eventually doctor_is_content
