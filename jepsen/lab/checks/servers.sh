#!/usr/bin/env bash
# The optional servers on one host, whose address is a name: first Redis and nginx, then ZooKeeper and HAProxy.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

inventory() { # coordinator, load balancer
    lab_variables
    cat <<END
    loadbalancer_program: $2
  hosts: { squall1: { ansible_host: 10.231.0.11, squall_address: squall-lab-1 } }
squall: { hosts: &host { squall1: } }
$1: { hosts: *host }
loadbalancer: { hosts: *host }
END
}

ready_with() { # coordinator
    on 1 "curl -fsS http://127.0.0.1:8080/healthz/ready && grep -q 'backend = \"$1\"' /etc/squall/squall.toml"
}

redirects() {
    on 1 'curl -sI http://10.231.0.11/api/v1/ | grep -i "^location: https://10.231.0.11/api/v1/" &&
        curl -ksf https://10.231.0.11/healthz/serving'
}

tells_readiness() {
    on 1 'curl -ksf https://10.231.0.11/healthz/ready | grep "store: ok"'
}

install_collection
for servers in "redis nginx" "zookeeper haproxy"; do
    read -r coordinator balancer <<<"$servers"
    fresh_hosts 1
    inventory "$coordinator" "$balancer" >"$work/inventory.yml"
    step "install $coordinator and $balancer" play install
    step "the node is ready with $coordinator" ready_with "$coordinator"
    step "$balancer redirects to TLS" redirects
    step "$balancer passes the node's readiness on" tells_readiness
    step "run an action" runs_an_action 1
    step "install again" play install
    step "the second run changed nothing" changed_nothing install
done
