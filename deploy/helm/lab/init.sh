#!/usr/bin/env bash
# The first process of the lab's namespaces: init.sh DIR. Isolates them from the machine, and starts the servers.
set -euo pipefail
if [ $$ != 1 ]; then
    echo "use lab.sh, which creates the namespaces" >&2
    exit 1
fi
here=$(cd "$(dirname "$0")" && pwd)
lab=$1
address=10.244.0.1
cd "$lab"

start() { # name, command
    "${@:2}" >"logs/$1.log" 2>&1 &
}

wait_for() {
    local deadline=$((SECONDS + 300))
    until "$@" >logs/wait.log 2>&1; do
        if ((SECONDS > deadline)); then
            echo "timed out: $*" >&2
            exit 1
        fi
        sleep 1
    done
}

# Replaces a file for the lab only.
cover() { # path, content
    echo "$2" >"covers/${1##*/}"
    mount --bind -o ro "covers/${1##*/}" "$1"
}

isolate() {
    mkdir covers lib logs/node
    hostname lab
    cover /etc/resolv.conf "nameserver $address"$'\nsearch svc.cluster.local cluster.local'
    cover /etc/hosts "127.0.0.1 localhost lab"
    mount -t tmpfs -o mode=755 tmpfs /run
    mount --bind lib /var/lib
    mount --bind logs/node /var/log

    # Of the kernel's settings, only those of the network belong to a namespace. The kubelet expects these values of the
    # others, and would set them for the whole machine.
    mount --bind /proc/sys/net /proc/sys/net
    mount --rbind /proc/sys /proc/sys
    mount -o remount,bind,ro /proc/sys
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
        kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        cover "/proc/sys/${setting%=*}" "${setting#*=}"
    done

    # New mounts show the lab's control groups as the roots, so the kubelet sees no others.
    umount --lazy /sys
    mount -t sysfs -o ro sysfs /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    while read -r _ target controllers; do
        mkdir -p "$target"
        if [ -n "$controllers" ]; then
            mount -t cgroup -o "${controllers/name=/none,name=}" cgroup "$target"
        else
            mount -t cgroup2 cgroup2 "$target"
            # A group of version 2 passes controllers on only if it has no processes of its own.
            mkdir "$target/servers"
            echo 1 >"$target/servers/cgroup.procs"
        fi
    done <cgroups
    mount --make-rshared /

    ip link set lo up
    ip link add pods address 02:00:00:00:00:01 type bridge
    ip address add $address/24 dev pods
    ip link set pods up
    ip route add 10.96.0.0/24 dev pods
}

start_databases() {
    local postgres=(/usr/lib/postgresql/*/bin) as_nobody=(setpriv --reuid nobody --regid nogroup --clear-groups)
    mkdir mongodb rabbitmq
    start mongodb mongod --dbpath mongodb --bind_ip $address --nounixsocket --replSet lab --wiredTigerCacheSizeGB 0.25

    printf '%s\n' "default_user = squall" "default_pass = lab-password" >rabbitmq/rabbitmq.conf
    start rabbitmq env RABBITMQ_{MNESIA,LOG}_BASE="$lab/rabbitmq" RABBITMQ_CONFIG_FILE="$lab/rabbitmq/rabbitmq.conf" \
        RABBITMQ_ENABLED_PLUGINS_FILE="$lab/rabbitmq/plugins" \
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+sbwt none +sbwtdcpu none +sbwtdio none" /usr/lib/rabbitmq/bin/rabbitmq-server

    install -d -o nobody /var/lib/postgresql
    echo lab-password >/run/password
    "${as_nobody[@]}" "${postgres[-1]}/initdb" -D /var/lib/postgresql -U squall --pwfile /run/password -A md5 --no-sync
    echo "host all all all md5" >>/var/lib/postgresql/pg_hba.conf
    start postgresql "${as_nobody[@]}" "${postgres[-1]}/postgres" -D /var/lib/postgresql -h $address -k '' \
        -c dynamic_shared_memory_type=mmap

    wait_for python3 "$here/initiate_replica_set.py" $address
    wait_for env PGPASSWORD=lab-password "${postgres[-1]}/createdb" -h $address -U squall squall
    wait_for bash -c ": </dev/tcp/$address/5672"
}

start_control_plane() (
    umask 077
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=lab -keyout key.pem -out cert.pem \
        -addext "subjectAltName=IP:$address,IP:10.96.0.1,DNS:kubernetes.default.svc"
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >tokens.csv
    kubectl config set-cluster lab --server https://$address:6443 --certificate-authority cert.pem --embed-certs
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context lab --cluster lab --user admin
    kubectl config use-context lab

    start etcd etcd --data-dir /run/etcd
    start api-server kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address \
        --tls-cert-file cert.pem --tls-private-key-file key.pem --token-auth-file tokens.csv --authorization-mode RBAC \
        --service-account-key-file key.pem --service-account-signing-key-file key.pem \
        --service-account-issuer https://kubernetes.default.svc --service-cluster-ip-range 10.96.0.0/24 \
        --kubelet-preferred-address-types InternalIP
    wait_for kubectl get --raw /readyz
    common=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
    start controller-manager kube-controller-manager "${common[@]}" --root-ca-file cert.pem \
        --service-account-private-key-file key.pem --flex-volume-plugin-dir /run/volume-plugins
    start scheduler kube-scheduler "${common[@]}"
)

start_node() {
    install -D -t /run/cni-config "$here/config/pods.conflist"
    start containerd containerd --config "$here/config/containerd.toml"
    wait_for ctr version
    start kubelet kubelet --config "$here/config/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip $address
    # The size of the connection table is a setting of the whole machine.
    start proxy kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/24 --conntrack-max-per-core 0 --oom-score-adj 0
    start dns coredns -conf "$here/config/Corefile"
    wait_for kubectl wait --for condition=Ready node/lab
}

# Unlike host paths, local volumes get the pod's fsGroup, as those of a cloud do.
create_volumes() {
    for number in {1..40}; do
        mkdir -p "/var/lib/volumes/$number"
        sed "s/@NUMBER@/$number/" "$here/config/volume.yaml"
    done | kubectl create -f -
}

isolate
start_databases &
databases=$!
start_control_plane
start_node
create_volumes
wait $databases
touch ready
wait
