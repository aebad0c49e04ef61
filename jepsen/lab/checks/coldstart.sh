#!/usr/bin/env bash
# Under load, all three hosts lose their power, and each pair returns without the third, which is replaced or comes later.
# Then a standby falls too far behind.
# shellcheck source=members.sh
. "$(dirname "$0")/members.sh"

address=10.231.0.10
shared=$("$lab/lab.sh" dir)/shared/load

# Sends an event unless it has been accepted, and succeeds once its workflow has run the last task.
webhook_has_run() { # ID
    [ -e "$shared/$1.accepted" ] ||
        curl -fsS -m 5 --noproxy '*' --cacert "$authority" -o "$shared/$1.accepted" "https://$address/api/v1/webhooks/work" \
            -H "X-Auth-Token: $(cat "$shared/token")" -H "Idempotency-Key: $1" \
            --json "{\"id\": \"$1\", \"log\": \"$shared/$1.log\", \"kind\": \"quick\"}" || return 1
    grep -qs second "$shared/$1.log"
}

start_without() { # number of the host
    local began others=($(($1 % 3 + 1)) $((($1 + 1) % 3 + 1)))
    "$lab/lab.sh" off 1 2 3 && touch "$shared/booted" && began=$SECONDS &&
        "$lab/lab.sh" boot "${others[@]}" &&
        eventually webhook_has_run "probe$EPOCHSECONDS" &&
        echo "A webhook ran its workflow $((SECONDS - began)) s after the power returned." | tee "$work/start.log" &&
        [ $((SECONDS - began)) -le 120 ] &&
        eventually lacks_redundancy "${others[0]}" "$1" bus failover raft store workflow
}

returns_late() { # number of the host
    start_without "$1" && "$lab/lab.sh" on "$1" && becomes_healthy
}

is_replaced() { # number of the host
    start_without "$1" && play remove_node -e "node=n$1" && "$lab/lab.sh" new "$1" && play install
}

power_failure() { # name, what becomes of the third host, its number
    step "$1" under_load $address --lost squall-lab-{1,2,3} --writes 120 --workflows 120 -- "$2" "$3"
    cat "$work/start.log" "$work/load.log"
    step "the cluster can lose a machine again" eventually has_redundancy
}

# The standby keeps its replication slot, because its Patroni still runs.
keeps_bounded_wal() { # numbers of the hosts of the primary and a standby
    local kept
    on "$2" 'kill -STOP "$(pgrep -u postgres -f walreceiver)"' && write_wal "$1" &&
        kept=$(sql "$1" 'SELECT sum(size)::bigint >> 20 FROM pg_ls_waldir()') &&
        echo "The primary keeps $kept MB." && [ "$kept" -le 160 ]
}

rebuilds_itself() { # numbers of the hosts of the primary and a standby
    eventually on "$2" 'journalctl -u squall-rebuild-standby | grep "reinitialize started"' &&
        eventually both_standbys_stream "$1"
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory "loadbalancer_virtual_address: $address" 'postgresql_standby_wal_size: 64MB' >"$work/inventory.yml"
step "install" play install
step "install the work" install_load
step "the cluster can lose a machine" eventually has_redundancy

# The first host has the primaries of a new installation.
power_failure "start without n1, and replace it" is_replaced 1
power_failure "start without n2, which returns later" returns_late 2
power_failure "start without n3, which returns later" returns_late 3

primary=$(postgresql_host Leader)
standby=$(postgresql_host Replica)
step "the primary keeps a bounded WAL for a stuck standby" keeps_bounded_wal "$primary" "$standby"
step "the standby rebuilds itself" rebuilds_itself "$primary" "$standby"
step "the doctor is content" eventually doctor_is_content
