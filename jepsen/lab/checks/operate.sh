#!/usr/bin/env bash
# The other playbooks on a cluster of three: restarts without a failed call, certificates, a machine that is replaced, a
# backup that is restored in place and to new machines.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

# Calls the API through the load balancer until the file `stop` exists, and notes the calls that fail.
call_all_the_time() {
    on 2 'eval "$(squall env)"
        rm -f /tmp/stop && : >/tmp/failed
        until [ -e /tmp/stop ]; do
            curl -ksf -m 10 -H "X-Auth-Token: $ST2_AUTH_TOKEN" "https://10.231.0.11/api/v1/actions?limit=1" >/dev/null ||
                date >>/tmp/failed
            echo >>/tmp/calls
        done'
}

no_call_failed() {
    on 2 'touch /tmp/stop; wc -l /tmp/calls /tmp/failed; test -s /tmp/calls && ! test -s /tmp/failed'
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory "" >"$work/inventory.yml"
step "install" play install

call_all_the_time &
calls=$!
step "restart all nodes for a new setting" play install -e '{squall_config: {runners: {max_concurrent: 50}}}'
step "upgrade" play upgrade
step "renew the certificates" play renew_certificates
step "no call failed" no_call_failed
wait "$calls"
step "the cluster is healthy" becomes_healthy

step "remove a running machine" play remove_node -e node=n3
"$lab/lab.sh" new 3
step "install a new one in its place" play install
step "the cluster is healthy" becomes_healthy

write_secret first
step "back up" play backup
write_secret second
step "restore" play restore
step "the cluster is healthy" becomes_healthy
step "the secret is that of the backup" secret_is first
"$lab/lab.sh" up 3
step "rebuild the cluster on new machines" play rebuild
step "the cluster is healthy" becomes_healthy
step "the secret can be read there" secret_is first
step "the password is the former one" runs_an_action_through_the_balancer
