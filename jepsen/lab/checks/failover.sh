#!/usr/bin/env bash
# Under load, each of three hosts loses its power while it has both primaries, and is replaced with an empty one.
# shellcheck source=members.sh
. "$(dirname "$0")/members.sh"

address=10.231.0.10

lose_and_replace() { # number of the host
    local other=$(($1 % 3 + 1))
    "$lab/lab.sh" off "$1" &&
        eventually on "$other" 'eval "$(squall env)"; timeout 60 st2 run lab.work id=probe log=/dev/null kind=quick' &&
        play remove_node -e "node=n$1" &&
        "$lab/lab.sh" new "$1" &&
        play install
}

logins() { # number of the host
    on "$1" 'sort /var/lib/squall/htpasswd; ssh-keygen -yf /home/stanley/.ssh/stanley_rsa'
}

add_user() {
    local i line
    line=ana:$(openssl passwd -6 secret)
    for i in 1 2 3; do on "$i" 'cat >>/var/lib/squall/htpasswd' <<<"$line"; done
}

has_address() { # number of the host
    on "$1" "ip -brief address | grep -qF ' $address/'"
}

address_follows_the_balancer() {
    local host
    for host in 1 2 3; do ! has_address $host || break; done
    has_address "$host" && on "$host" systemctl stop haproxy &&
        eventually curl -fsS -m 5 --noproxy '*' --cacert "$authority" "https://$address/healthz/serving" &&
        ! has_address "$host" && on "$host" systemctl start haproxy
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory "loadbalancer_virtual_address: $address" 'squall_listen_address: "{{ ansible_host }}"' >"$work/inventory.yml"
step "install" play install
step "the servers require TLS" servers_require_tls
step "install the work" install_load
add_user
before=$(logins 1)
for host in 1 2 3; do
    step "move the primaries to n$host" take_primaries $host
    step "lose and replace n$host" under_load $address --lost "squall-lab-$host" -- lose_and_replace $host
    cat "$work/load.log"
    step "it has the same users and SSH key" test "$(logins $host)" = "$before"
    step "the user logs in there" on $host st2 auth ana -p secret
done
step "the virtual address leaves a load balancer that has stopped" address_follows_the_balancer
step "the doctor is content" eventually doctor_is_content
