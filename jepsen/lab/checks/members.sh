# shellcheck shell=bash
# Sourced by the checks that examine or move the members of a cluster's servers.
# shellcheck source=ansible.sh
. "$(dirname "${BASH_SOURCE[0]}")/ansible.sh"

# Runs Python with the variable `admin`, a connection to a host's MongoDB.
mongodb_admin() { # number of the host, statement
    on "$1" python3 - <<END
import pymongo
admin = pymongo.MongoClient("127.0.0.1", directConnection=True, tls=True, tlsCAFile="/etc/squall-servers/ca.pem",
                            username="admin", password="$(cat "$work/secrets/mongodb-admin")").admin
$2
END
}

patroni() { # arguments of patronictl
    on 1 patronictl -c /etc/patroni/config.yml "$@"
}

# Takes one step towards this host being PostgreSQL's primary. Only the synchronous standby can take over.
leads_postgresql() { # number of the host
    local members leader standby
    members=$(patroni list -f tsv)
    leader=$(awk -F '\t' '$4 == "Leader" { print $2 }' <<<"$members")
    standby=$(awk -F '\t' '$4 == "Sync Standby" { print $2 }' <<<"$members")
    [ -n "$leader" ] && [ -n "$standby" ] && [ "$(grep -cE 'running|streaming' <<<"$members")" = 3 ] || return 1
    [ "$leader" != "n$1" ] || return 0
    patroni switchover --force --leader "$leader" --candidate "$standby" squall
    return 1
}

take_primaries() { # number of the host
    eventually leads_postgresql "$1" &&
        eventually mongodb_admin "$1" 'admin.command("isMaster")["ismaster"] or admin.command("replSetStepUp")' &&
        becomes_healthy
}

# Prints the number of the host whose PostgreSQL has a role: Leader, Sync Standby or Replica.
postgresql_host() { # role, number of the host to ask
    on "${2:-1}" patronictl -c /etc/patroni/config.yml list -f tsv |
        awk -F '\t' -v role="$1" '$4 == role { print substr($2, 2); found = 1 } END { exit !found }'
}

sql() { # number of the host, statements
    on "$1" 'cd / && timeout 240 runuser -u postgres -- psql --no-psqlrc -Atq --set ON_ERROR_STOP=1' <<<"$2"
}

# Fills 320 MB of write-ahead log, and lets the primary delete what it needn't keep.
write_wal() { # number of the primary's host
    sql "$1" "$(printf "SELECT pg_logical_emit_message(false, 'lab', '%s'), pg_switch_wal(); CHECKPOINT;\n" {1..20})"
}

both_standbys_stream() { # number of the primary's host
    [ "$(sql "$1" "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND application_name ~ '^n'")" = 2 ]
}

# Leaves two brokers that wait for the third, which stopped last and has lost its data.
strand_brokers() {
    local i
    for i in 2 3 1; do on $i systemctl stop rabbitmq-server || return 1; done
    on 1 'rm -r /var/lib/rabbitmq/mnesia/*' || return 1
    for i in 2 3; do on $i systemctl start --no-block rabbitmq-server || return 1; done
}

# The doctor, the cluster's status and the gauge agree.
has_redundancy() {
    on 1 "squall cluster status | grep '^Redundancy: ok' && squall doctor | grep -E '^ok +redundancy:'" &&
        [ "$(components_in_state 1 ok)" = "bus failover raft store workflow" ]
}

lacks_redundancy() { # number of the host to ask, number of the faulty host, components in alphabetical order
    [ "$(components_in_state "$1" lost)" = "${*:3}" ] &&
        on "$1" "squall cluster status | grep '^Redundancy: lost' &&
            squall doctor | grep -E '^WARN +redundancy:.*(10.231.0.1$2|n$2)'"
}

components_in_state() { # number of the host, state
    on "$1" 'curl -fsS http://127.0.0.1:8080/metrics' |
        sed -nE "/^squall_redundancy.*state=\"$2\".* 1(\.0)?$/ s/.*component=\"([a-z]+)\".*/\1/p" | sort | xargs
}
