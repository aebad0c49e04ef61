#!/bin/busybox sh
# shellcheck shell=sh
# First process of the guest of test-cgroups.sh. Runs each test in /names in a process and a control group of its own.
/bin/busybox --install -s /bin
export PATH=/usr/bin:/bin SQUALL_TEST_GUEST=1
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
cd /sys/fs/cgroup || exit
if [ "$CGROUP_VERSION" = 2 ]; then
    mount -t cgroup2 cgroup2 "$PWD"
    echo '+memory +pids +cpu' >"$PWD/cgroup.subtree_control"
    hierarchies=$PWD
else
    mount -t tmpfs tmpfs "$PWD"
    hierarchies="$PWD/memory $PWD/pids $PWD/cpu"
    for hierarchy in $hierarchies; do
        mkdir "$hierarchy"
        mount -t cgroup -o "${hierarchy##*/}" cgroup "$hierarchy"
    done
fi
cd /

run() (
    for hierarchy in $hierarchies; do
        mkdir "$hierarchy/$1" && echo 0 >"$hierarchy/$1/cgroup.procs" || exit
    done
    exec /tests --exact --include-ignored --nocapture "$1"
)

echo "Linux $(uname -r), control groups of version $CGROUP_VERSION"
passed=0 failed=0
while read -r name; do
    # A test that skips itself has found no control groups.
    if run "$name" </dev/null >/output 2>&1 && ! grep -q SKIPPED /output; then
        passed=$((passed + 1))
        echo "ok    $name"
    else
        failed=$((failed + 1))
        echo "FAIL  $name"
        cat /output
    fi
done </names
echo "$passed passed, $failed failed"
reboot -f
