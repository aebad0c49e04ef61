# shellcheck shell=bash
# Sourced by the checks of the playbooks: the collection, and an inventory of the lab's hosts.
# shellcheck source=common.sh
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
# shellcheck disable=SC1091
[ ! -f "$lab/local.env" ] || . "$lab/local.env"
work=$(mktemp -d)
# The hosts don't reach MongoDB's repository. This archive has bin/mongod, mongodump and mongorestore.
mongodb=${LAB_MONGODB_ARCHIVE:-${LAB_DIR:-/var/lib/squall-lab}/mongodb.tar.gz}

# Without an Ansible of its own, this machine has that of scripts/lint-ansible.sh.
PATH=$PATH:${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/ansible-lint-venv/bin

# Makes the archive of MongoDB from conda-forge's packages, unless it is there.
pack_mongodb() {
    local conda
    [ ! -e "$mongodb" ] || return 0
    conda=$(command -v micromamba || command -v mamba || command -v conda) &&
        "$conda" create -y -q -p "$work/mongodb" --override-channels -c conda-forge 'mongodb=7.0' mongo-tools &&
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
[ssh_connection]
pipelining = true
ssh_args = -i ${LAB_DIR:-/var/lib/squall-lab}/key -o UserKnownHostsFile=/dev/null -o ControlMaster=auto -o ControlPersist=60s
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
cluster_inventory() {
    lab_variables
    cat <<'END'
  hosts:
    n1: { ansible_host: 10.231.0.11 }
    n2: { ansible_host: 10.231.0.12 }
    n3: { ansible_host: 10.231.0.13 }
squall: { hosts: &nodes { n1: , n2: , n3: } }
mongodb: { hosts: *nodes }
rabbitmq: { hosts: *nodes }
postgresql: { hosts: { n1: } }
loadbalancer: { hosts: *nodes }
END
}

# A leader, three voters, and all nodes ready.
healthy() {
    local i status
    status=$(on 1 squall cluster status)
    echo "$status"
    [ "$(grep -cE '^ +n[123] +yes ' <<<"$status")" = 3 ] && grep -q ': leader n[123],' <<<"$status" || return 1
    for i in 1 2 3; do on "$i" 'curl -fsS http://127.0.0.1:8080/healthz/ready >/dev/null' || return 1; done
}

# Repeats a command until it succeeds, for at most two minutes.
eventually() { # command…
    local deadline=$((SECONDS + 120))
    until "$@"; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 1
    done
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
