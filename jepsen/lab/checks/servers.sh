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

is_trusted_with() { # certificate
    curl -fsS --noproxy '*' --cacert "$1" --resolve squall-lab-1:443:10.231.0.11 https://squall-lab-1/healthz/serving
}

# Gives the load balancer a certificate as the playbooks of 0.3.0 did.
sign_own_certificate() { # load balancer
    on 1 "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=squall-lab-1 \
        -addext subjectAltName=DNS:squall-lab-1 -keyout key.pem -out cert.pem &&
        cat cert.pem key.pem >/etc/ssl/squall.pem && systemctl reload $1 && cat cert.pem" >"$work/own.pem"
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
    step "clients can verify the certificate" is_trusted_with "$authority"
    step "switch to a self-signed one" sign_own_certificate "$balancer"
    step "renew the certificates" play renew_certificates
    step "the self-signed one is kept" eventually is_trusted_with "$work/own.pem"
    step "replace it" play renew_certificates -e loadbalancer_replace_certificate=true
    step "the authority's is back" eventually is_trusted_with "$authority"
done
