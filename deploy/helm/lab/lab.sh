#!/usr/bin/env bash
# A Kubernetes cluster of one machine, in namespaces of its own and without a route to the outside. Requires root.
#
#   lab.sh up           starts the cluster, with the image of the programs in SQUALL_TEST_BIN_DIR
#   lab.sh image TAG    adds the present programs as squall:TAG
#   lab.sh run COMMAND  runs a command in the lab, with helm, kubectl and the cluster's DNS
#   lab.sh down         ends all processes of the lab, and deletes its files and control groups
#
# SQUALL_TEST_KUBERNETES_DIR is the directory for its files. Keep the path short, because it holds sockets.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=deploy/helm/tools.sh
. "$here/../tools.sh"
export LAB=${SQUALL_TEST_KUBERNETES_DIR:-/tmp/squall-kubernetes}
export KUBECONFIG=$LAB/kubeconfig KUBECACHEDIR=$LAB/cache PATH=$PATH:/usr/sbin:$HOME/.cache/squall/mongod/bin:$HOME/.cache/squall/vault/bin

fail() {
    echo "$1" >&2
    exit 1
}

# Prints the id of the lab's first process. The command line tells it from a process that has reused the id.
first_process() {
    [ -s "$LAB/pid" ] && pgrep --parent "$(cat "$LAB/pid")" --full "init.sh $LAB\$"
}

run() {
    local pid
    pid=$(first_process) || fail "the lab isn't running"
    nsenter --target "$pid" --net --mount --pid --uts --ipc \
        env --chdir="$PWD" -u http_proxy -u https_proxy -u HTTP_PROXY -u HTTPS_PROXY "$@"
}

# Creates a control group below the caller's in each hierarchy, so that the caller's limits apply to the pods.
create_control_groups() {
    local controllers path mount group
    while IFS=: read -r _ controllers path; do
        if [ -n "$controllers" ]; then
            mount=$(findmnt -fn -t cgroup -O "$controllers" -o TARGET) || continue
        else
            mount=$(findmnt -fn -t cgroup2 -o TARGET) || continue
        fi
        group=$mount${path%/}/squall-kubernetes-$$
        mkdir "$group"
        echo "$group $mount $controllers" >>"$LAB/cgroups"
        # By default, all of the lab's servers together would get the processor time of one process.
        if [ -e "$group/cpu.shares" ]; then echo 8192 >"$group/cpu.shares"; fi
        if [ "$controllers" = cpuset ]; then
            cp "$group"/../cpuset.{cpus,mems} "$group/"
        fi
    done </proc/self/cgroup
}

image() {
    "$here/image.sh" "$LAB/image.tar" "$@"
    run ctr --namespace k8s.io images import "$LAB/image.tar"
    rm "$LAB/image.tar"
}

up() {
    [ "$(id -u)" = 0 ] || fail "the lab requires root"
    [ ! -e "$LAB" ] || fail "$LAB exists: run \`$0 down\` first"
    mkdir -m 755 "$LAB" "$LAB/logs"
    touch "$LAB/cgroups"
    trap 'tail -n 15 "$LAB"/logs/*.log >&2 || true; down' EXIT
    create_control_groups
    (
        while read -r group _; do echo $BASHPID >"$group/cgroup.procs"; done <"$LAB/cgroups"
        exec setsid env -i PATH="$PATH" HOME="$LAB" KUBECONFIG="$KUBECONFIG" LANG=C.UTF-8 \
            unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc "$here/init.sh" "$LAB"
    ) </dev/null >"$LAB/logs/init.log" 2>&1 &
    echo $! >"$LAB/pid"
    # Each wait of init.sh has a deadline.
    until [ -e "$LAB/ready" ]; do
        kill -0 $! 2>/dev/null || fail "the lab didn't start"
        sleep 0.5
    done
    image "$(sed -n 's/^appVersion: "\(.*\)"/\1/p' "$here/../squall/Chart.yaml")"
    trap - EXIT
}

down() {
    local pid group deadline=$((SECONDS + 60))
    [ -e "$LAB/cgroups" ] || return 0
    # The kernel ends the namespace's other processes with it, which releases their mounts and interfaces.
    if pid=$(first_process); then kill -KILL "$pid"; fi
    while read -r group _; do
        until [ ! -d "$group" ] || find "$group" -depth -type d -delete 2>/dev/null; do
            ((SECONDS < deadline)) || fail "$group still has processes"
            sleep 0.2
        done
    done <"$LAB/cgroups"
    rm -rf --one-file-system "$LAB"
}

case ${1:-} in
up | down | run | image) "$@" ;;
*) fail "usage: $0 up | image TAG | run COMMAND | down" ;;
esac
