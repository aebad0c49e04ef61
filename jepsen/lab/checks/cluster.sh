#!/usr/bin/env bash
# The playbooks on three fresh hosts: a healthy cluster in one run, no change in the next, and a node that is lost.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory "" >"$work/inventory.yml"

step "install --check on fresh hosts" play install --check
began=$SECONDS
step "install" play install
duration=$((SECONDS - began))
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
step "the installation took less than five minutes" test "$duration" -lt 300
