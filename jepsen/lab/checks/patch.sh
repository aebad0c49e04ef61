#!/usr/bin/env bash
# The recipe for patch night upgrades and reboots three hosts behind HAProxy, while a client uses them.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
# shellcheck source=packages.sh
. "$(dirname "$0")/packages.sh"

# Host 1 has the node and the load balancer. The others are web1 to web3.
web=(2 3 4)
work=$(mktemp -d)

release() { # version
    local host
    for host in "${web[@]}"; do offer_packages "$host" "$1"; done
}

prepare_web_host() { # number, public key
    on "$1" bash -es "'$2'" <<'END'
useradd -m deploy
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy
install -D -o deploy -m 600 <(echo "$1") ~deploy/.ssh/authorized_keys
rm /etc/apt/sources.list
# The packages refuse their upgrade on a host that has /srv/broken.
for name in shop postgresql-lab; do
    install -D <(printf '#!/bin/sh\ntest ! -e /srv/broken\n') "/root/packages/$name/DEBIAN/preinst"
done
cat >/etc/systemd/system/shop.service <<'UNIT'
[Service]
ExecStart=python3 -m http.server --directory /srv 80
[Install]
WantedBy=multi-user.target
UNIT
cat >/etc/systemd/system/count-boots.service <<'UNIT'
[Unit]
Before=ssh.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'echo booted >>/srv/boots'
ExecStop=sleep 3
[Install]
WantedBy=multi-user.target
UNIT
systemctl enable --now shop count-boots
END
    offer_packages "$1" 1
    on "$1" 'apt-get update -q && apt-get install -qy shop postgresql-lab'
}

prepare_hosts() {
    local key host
    key=$(on 1 'st2 ssh-key create web | grep -o "ssh-ed25519 .*"')
    for host in "${web[@]}"; do prepare_web_host "$host" "$key"; done
    on 1 bash -es "'$key'" <<'END'
echo "$1" >>.ssh/authorized_keys
st2 host set lb --address squall-lab-1 --user root --key web
cat >>/etc/haproxy/haproxy.cfg <<'CONFIG'
frontend shop
    bind 127.0.0.1:8000
    default_backend web
backend web
    retries 0
CONFIG
for i in 1 2 3; do
    st2 host set "web$i" --address "squall-lab-$((i + 1))" --user deploy --key web --groups web
    echo "    server web$i squall-lab-$((i + 1)):80 check" >>/etc/haproxy/haproxy.cfg
done
systemctl restart haproxy
END
}

# Checks a command's output on web1, web2 and web3.
hosts_answer() { # expected answers, command
    local host answers=()
    for host in "${web[@]}"; do answers+=("$(on "$host" "$2")"); done
    echo "expected $1, got ${answers[*]}"
    [ "${answers[*]}" = "$1" ]
}
have_booted() { hosts_answer "$1" 'wc -l </srv/boots'; }
have_version() { hosts_answer "$2" "dpkg-query -Wf '\${Version}' $1"; }

all_are_in_the_balancer() {
    on 1 'for i in $(seq 60); do
        [ "$(echo show stat | socat - /run/haproxy/admin.sock | grep -c "^web,web.*,UP,")" != 3 ] || exit 0; sleep 0.5; done; exit 1'
}

last_run() { on 1 'st2 execution list --action patching.patch -n 1 -j | grep -om1 "[0-9a-f]\{24\}"'; }

ends_as() { # status
    on 1 "timeout 600 st2 execution tail $(last_run) >/dev/null; st2 execution get $(last_run) --attr status | grep $1"
}

fresh_hosts 4
"$lab/lab.sh" copy 1 "$packages"/squall*_"$(dpkg --print-architecture)".deb /root
step "install" on 1 'apt-get update -q && apt-get install -qy --no-install-recommends /root/squall*.deb haproxy socat'
step "run an action" runs_an_action 1
step "prepare the hosts" prepare_hosts
write_pack patch-night.md "$work/patching"
tar -C "$work" -c patching | on 1 'tar -x -C /srv'
step "install the recipe's pack" on 1 'st2 pack install /srv/patching'
step "start the client" on 1 'systemd-run --unit client sh -c "for i in \$(seq 9000); do
    curl -sIm 10 http://127.0.0.1:8000/ | grep -m1 ^HTTP || echo none; sleep 0.2; done >/srv/answers"'

step "offer version 2" release 2
step "patch" on 1 'timeout 600 st2 run patching.patch'
step "each host has rebooted once" have_booted "2 2 2"
step "each host is upgraded" have_version shop "2 2 2"
step "the pack's file has held the database back" have_version postgresql-lab "1 1 1"
step "no execution has failed" on 1 '! st2 execution list --showall -n 100 --attr status -j | grep status | grep -v succeeded'
step "all hosts are in the balancer" all_are_in_the_balancer

step "offer version 3" release 3
step "break web2" on 3 'touch /srv/broken'
step "patch" on 1 'st2 run patching.patch --async'
step "the run fails" ends_as failed
step "only web1 has rebooted" have_booted "3 2 2"
step "web2 is back in the balancer" all_are_in_the_balancer
step "repair web2" on 3 'rm /srv/broken'
step "repeat what is left" on 1 "timeout 600 st2 execution re-run $(last_run) --failed-only"
step "web1 hasn't rebooted again" have_booted "3 3 3"
step "each host is upgraded" have_version shop "3 3 3"

step "patch" on 1 'st2 run patching.patch --async'
step "web1 shuts down" on 1 'timeout 120 sh -c "while curl -sm 2 -o /dev/null http://squall-lab-2/; do sleep 0.1; done"'
step "kill the node" on 1 'systemctl kill --signal KILL squall && systemctl restart squall'
step "the node is ready again" becomes_ready 1
step "the run succeeds" ends_as succeeded
step "each host has rebooted once" have_booted "4 4 4"
step "all hosts are in the balancer" all_are_in_the_balancer
step "no request of the client has failed" on 1 'systemctl stop client && grep -q 200 /srv/answers && ! grep -v 200 /srv/answers'
