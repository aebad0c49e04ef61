#!/usr/bin/env bash
# The playbooks on three fresh hosts: a healthy cluster in one run, no change in the next, a node that is lost,
# and servers that `install` repairs.
# shellcheck source=members.sh
. "$(dirname "$0")/members.sh"

misses_members() {
    local server
    ! ansible-playbook -i "$work/inventory.yml" -e squall_operation=install -e squall_members_timeout=0 \
        squall.squall.preflight squall.squall.check_members | tee "$work/members.log" || return 1
    for server in MongoDB RabbitMQ etcd PostgreSQL; do
        tr -s ' \n' ' ' <"$work/members.log" | grep -oE "$server lacks members: [a-z' @]*(n3|10.231.0.13)" || return 1
    done
}

# Leaves a broker that crashes at every start.
damage_broker() { # number of the host
    on "$1" "echo damaged >/var/lib/rabbitmq/mnesia/rabbit@10.231.0.1$1/cluster_nodes.config && ! systemctl start rabbitmq-server"
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory "" >"$work/inventory.yml"

step "install --check on fresh hosts" play install --check
step "install" play install
step "the cluster is healthy" healthy
step "run an action through the load balancer" runs_an_action_through_the_balancer
step "install again" play install
step "the second run changed nothing" changed_nothing install
step "install --check" play install --check
step "--check would change nothing" changed_nothing install
"$lab/lab.sh" off 3
step "run an action while a node is lost" runs_an_action_through_the_balancer
"$lab/lab.sh" on 3
step "the cluster is healthy again" becomes_healthy
"$lab/lab.sh" off 1
step "run an action while the machine with the primaries is lost" eventually runs_an_action_through_the_balancer 2
"$lab/lab.sh" on 1
step "the cluster is healthy once more" becomes_healthy
step "it can lose a machine" eventually has_redundancy

step "stop the servers of a host" on 3 systemctl stop mongod patroni rabbitmq-server etcd
step "its node reports the lost redundancy" eventually lacks_redundancy 3 3 bus failover store workflow
# If that host had PostgreSQL's primary, there may be none until its lease has expired.
step "the playbooks' last check names each member" eventually misses_members
step "damage its broker" damage_broker 3
step "install repairs the servers" play install
step "the cluster can lose a machine again" eventually has_redundancy
step "make two brokers wait for an empty one" strand_brokers
step "install repairs the brokers" play install
step "the cluster can lose a machine once more" eventually has_redundancy
