# shellcheck shell=bash
# Sourced by the checks of the playbooks: the collection, and an inventory of the lab's hosts.
# shellcheck source=common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# shellcheck source=../../../scripts/conda.sh
. "$lab/../../scripts/conda.sh"
# shellcheck disable=SC1091
[ ! -f "$lab/local.env" ] || . "$lab/local.env"
work=${LAB_WORK:-$(mktemp -d)}
mkdir -p "$work"
# Clients trust only this authority.
authority=$work/secrets/loadbalancer/ca.pem
# The hosts don't reach MongoDB's repository. This archive has bin/mongod, mongodump and mongorestore.
mongodb=${LAB_MONGODB_ARCHIVE:-${LAB_DIR:-/var/lib/squall-lab}/mongodb.tar.gz}

# Without an Ansible of its own, this machine has that of scripts/lint-ansible.sh.
PATH=$PATH:${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/ansible-lint-venv/bin

# Makes the archive of MongoDB from conda-forge's packages, unless it is there.
pack_mongodb() {
    [ ! -e "$mongodb" ] || return 0
    conda_install "$work/mongodb" mongodb=7.0 mongo-tools &&
        mkdir -p "$(dirname "$mongodb")" &&
        (cd "$work" && tar -I 'gzip -1' -cf "$mongodb.part" mongodb/bin/mongo{d,dump,restore} mongodb/lib/*.so*) &&
        mv "$mongodb.part" "$mongodb" &&
        rm -r "$work/mongodb"
}

install_collection() {
    cat >"$work/ansible.cfg" <<END
[defaults]
collections_path = $work/collections
host_key_checking = false
callback_result_format = yaml
forks = 10
# The hosts need the processor time that Ansible would spend on polling its workers.
internal_poll_interval = 0.02
[ssh_connection]
pipelining = true
ssh_args = -i ${LAB_DIR:-/var/lib/squall-lab}/key -o UserKnownHostsFile=/dev/null -o ControlMaster=auto -o ControlPersist=60s -o ServerAliveInterval=5
END
    export ANSIBLE_CONFIG=$work/ansible.cfg
    ansible-galaxy collection install --force -p "$work/collections" "$lab/../../deploy/ansible" >/dev/null
}

# Variables for all hosts. Paths are relative to where the playbooks are started, as in the manual.
lab_variables() {
    cat <<END
all:
  vars:
    ansible_user: root
    ansible_python_interpreter: /usr/bin/python3
    squall_packages_dir: $(realpath --relative-to=. "$packages")
    mongodb_archive: $(realpath --relative-to=. "$mongodb")
END
}

# Three hosts as in the collection's example.
cluster_inventory() { # more variables, one line each
    lab_variables
    printf '    %s\n' 'squall_backup_archive: true' "$@"
    cat <<'END'
  hosts:
    n1: { ansible_host: 10.231.0.11 }
    n2: { ansible_host: 10.231.0.12 }
    n3: { ansible_host: 10.231.0.13 }
squall: { hosts: &nodes { n1: , n2: , n3: } }
mongodb: { hosts: *nodes }
rabbitmq: { hosts: *nodes }
postgresql: { hosts: *nodes }
loadbalancer: { hosts: *nodes }
END
}

# A leader, three voters, and all nodes ready.
healthy() {
    local i status
    status=$(on 1 squall cluster status)
    echo "$status"
    [ "$(grep -cE '^ +n[123] +yes ' <<<"$status")" = 3 ] && grep -q ': leader n[123],' <<<"$status" || return 1
    for i in 1 2 3; do on "$i" "curl -fsS http://10.231.0.1$i:8080/healthz/ready >/dev/null" || return 1; done
}

# Repeats a command until it succeeds.
within() { # seconds, command…
    local deadline=$((SECONDS + $1))
    until "${@:2}"; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 1
    done
}

eventually() { # command…
    within 120 "$@"
}

becomes_healthy() {
    eventually healthy
}

# Through a load balancer, as a user elsewhere does.
runs_an_action_through_the_balancer() { # number of its host, by default the first
    on 2 "export ST2_BASE_URL=https://10.231.0.$((10 + ${1:-1})):443"'
        ST2_AUTH_TOKEN=$(st2 auth st2admin -t -p "$(cat /var/lib/squall/admin-password)") && export ST2_AUTH_TOKEN
        timeout 60 st2 run core.local cmd="id -un" | grep -q "stdout: stanley"'
}

play() { # playbook, options
    ansible-playbook -i "$work/inventory.yml" "squall.squall.$1" "${@:2}" | tee "$work/$1.log"
}

# Succeeds if the last run of a playbook changed nothing.
changed_nothing() { # playbook
    ! grep -E 'changed=[1-9]' "$work/$1.log"
}

# Succeeds if a playbook fails for this reason, before it has changed anything.
refuses() { # reason, playbook, options
    ! play "${@:2}" && tr -s ' \n' ' ' <"$work/$2.log" | grep -E "$1" >/dev/null && changed_nothing "$2"
}

# Runs load.py with a command.
load() {
    python3 "$lab/checks/load.py" "$("$lab/lab.sh" dir)/shared/load" --authority "$authority" "$@"
}

install_load() {
    local dir
    dir=$("$lab/lab.sh" dir)/shared/load
    rm -rf "$dir" && install -d -m 777 "$dir" && cp -r "$lab/checks/pack" "$dir/lab" &&
        on 1 "eval \"\$(squall env)\"; st2 pack install file://$dir/lab" &&
        on 1 'st2 auth st2admin -t -p "$(cat /var/lib/squall/admin-password)"' >"$dir/token"
}

# Runs a command while clients use an address, and checks what became of their work.
under_load() { # address, options of load.py, --, command…
    local options=() clients dir status=0
    dir=$("$lab/lab.sh" dir)/shared/load
    while [ "$1" != -- ]; do options+=("$1") && shift; done
    rm -f "$dir"/{started,booted,stop}
    load "${options[@]}" >"$work/load.log" 2>&1 &
    clients=$!
    eventually test -e "$dir/started" && "${@:2}" || status=1
    touch "$dir/stop"
    wait "$clients" || status=1
    cat "$work/load.log"
    return $status
}

# The doctor finds no fault, no way to lose commits, no lost member, and no difference between the nodes.
doctor_is_content() {
    local report status=0
    report=$(on 1 squall doctor) || status=1
    echo "$report"
    [ $status = 0 ] && ! grep -E '^WARN +(commits|redundancy|logins|ssh key):' <<<"$report"
}

servers_require_tls() {
    local i
    for i in 1 2 3; do
        on "$i" "! ss -Hltn | grep ':5672 ' &&
            psql -w 'host=10.231.0.1$i user=squall sslmode=disable' 2>&1 | grep 'no encryption' &&
            python3 -c 'import pymongo; pymongo.MongoClient(serverSelectionTimeoutMS=3000).server_info()' 2>&1 |
            grep -E 'connection closed|reset by peer'" || return 1
    done
}

write_secret() { # value
    on 1 "eval \"\$(squall env)\"; st2 key set lab_secret $1 --encrypt >/dev/null"
}

secret_is() { # value
    on 1 'eval "$(squall env)"; st2 key get lab_secret --decrypt -a value' | grep -q "$1"
}
