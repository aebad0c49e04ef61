# shellcheck shell=bash
# One host of the lab: an overlay above the base system, booted by systemd-nspawn in a network namespace.

create_host() { # number, number of hosts
    local dir=$LAB_DIR/hosts/$1 i
    mkdir -p "$dir"/{disk,work,root}
    connect_host "$1"
    mkdir -p "$dir/disk/etc/dpkg/dpkg.cfg.d"
    # A host without power keeps this machine's page cache, so dpkg's syncs would only cost time.
    echo force-unsafe-io >"$dir/disk/etc/dpkg/dpkg.cfg.d/lab"
    host_name "$1" >"$dir/disk/etc/hostname"
    {
        echo "127.0.0.1 localhost"
        for ((i = 1; i <= $2; i++)); do echo "$(host_address "$i") $(host_name "$i")"; done
    } >"$dir/disk/etc/hosts"
}

# systemd-nspawn exits with 133 when its host asks for a reboot.
# shellcheck disable=SC2016
NSPAWN_WITH_REBOOTS='while systemd-nspawn "$@"; [ $? = 133 ]; do :; done'

start_host() { # number
    local dir=$LAB_DIR/hosts/$1 group binds=("--bind=$LAB_DIR/shared")
    # The namespace outlives the host, and with it a virtual address.
    ip -n "$(host_name "$1")" -4 address flush dev eth0
    ip -n "$(host_name "$1")" address add "$(host_address "$1")/24" dev eth0
    ip link set "lab$1" up
    mountpoint -q "$dir/root" ||
        mount -t overlay -o "lowerdir=$LAB_DIR/booted/,upperdir=$dir/disk,workdir=$dir/work" squall-lab "$dir/root"
    if [ -n "$LAB_DATA_SIZE" ] && ! mountpoint -q "$dir/data"; then
        mkdir -p "$dir/data"
        mount -t tmpfs -o "size=$LAB_DATA_SIZE" squall-lab "$dir/data"
    fi
    # It belongs to this machine, so it keeps its content while the host is off.
    ! mountpoint -q "$dir/data" || binds+=("--bind=$dir/data:/var/lib/squall")
    (
        # A control group of its own in each hierarchy, so that hosts don't disturb each other.
        for group in /sys/fs/cgroup/{systemd,unified,cpu,cpuacct}; do
            [ -e "$group/cgroup.procs" ] || continue
            mkdir -p "$group/squall-lab/$1"
            echo "$BASHPID" >"$group/squall-lab/$1/cgroup.procs"
        done
        echo "$LAB_CPU_SHARES" >/sys/fs/cgroup/cpu/squall-lab/cpu.shares 2>/dev/null || true
        # MongoDB keeps keys in memory that is never swapped out, and keepalived adds an address.
        exec setsid sh -c "$NSPAWN_WITH_REBOOTS" - --quiet --register=no --keep-unit --boot --machine="$(host_name "$1")" \
            --directory="$dir/root" --network-namespace-path="/run/netns/$(host_name "$1")" --resolv-conf=off \
            --timezone=off --link-journal=no --console=pipe --system-call-filter=@memlock \
            --capability=CAP_NET_ADMIN "${binds[@]}" </dev/null >>"$dir/console" 2>&1
    ) &
    echo $! >"$dir/pid"
}

# Waits until the host has booted.
await_host() { # number
    local deadline=$((SECONDS + 120))
    until on_host "$1" timeout 60 systemctl is-system-running --wait >/dev/null 2>&1 ||
        [ "$(on_host "$1" systemctl is-system-running 2>/dev/null)" = degraded ]; do
        [ $SECONDS -lt $deadline ] || fail "host $1 doesn't boot: see $LAB_DIR/hosts/$1/console"
        sleep 0.5
    done
}

# Ends a host at once, like a power failure. Its disk stays.
kill_host() { # number
    local dir=$LAB_DIR/hosts/$1 pid
    pid=$(cat "$dir/pid" 2>/dev/null) || return 0
    if grep -qa systemd-nspawn "/proc/$pid/cmdline" 2>/dev/null; then
        # Otherwise this machine's kernel would close the host's connections, and refuse new ones at once.
        ip link set "lab$1" down || true
        pkill -KILL -P "$(pgrep -P "$pid")" || true
        await_end "$pid"
    fi
    rm -f "$dir/pid"
}

remove_host() { # number
    local dir=$LAB_DIR/hosts/$1 group
    kill_host "$1"
    ! mountpoint -q "$dir/root" || umount "$dir/root"
    ! mountpoint -q "$dir/data" || umount "$dir/data"
    disconnect_host "$1"
    for group in /sys/fs/cgroup/{systemd,unified,cpu,cpuacct}; do
        [ ! -d "$group/squall-lab/$1" ] || find "$group/squall-lab/$1" -depth -type d -exec rmdir {} + || true
    done
    rm -rf "$dir"
}

SSH_OPTIONS=(-q -i "$LAB_DIR/key" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=5
    -o BatchMode=yes)

on_host() { # number, command
    # shellcheck disable=SC2029
    ssh "${SSH_OPTIONS[@]}" "root@$(host_address "$1")" "${@:2}"
}

copy_to_host() { # number, files, directory on the host
    scp "${SSH_OPTIONS[@]}" "${@:2:$#-2}" "root@$(host_address "$1"):${!#}"
}
