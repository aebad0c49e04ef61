#!/usr/bin/env bash
# Tests the resource limits of actions in a virtual machine with control groups of version 2, whatever this machine has.
# QEMU emulates the processor, so this needs neither KVM nor root. The guest has Debian's kernel, no disk and no network.
#
# `test-cgroups.sh 1` uses version 1 instead, if the kernel has it.
# SQUALL_TEST_PROGRAM is the runners' test program, if it is built already.
set -euo pipefail
cd "$(dirname "$0")/.."
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}

version=${1:-2}
tests=(bounds::memory_is_bounded bounds::processes_are_bounded bounds::daemons_of_a_run_that_is_stopped_end_with_it)
case $version in
1) ;;
2) tests+=(cgroups_v2::) ;;
*)
    echo "usage: $0 [1|2]" >&2
    exit 2
    ;;
esac

program=${SQUALL_TEST_PROGRAM:-}
if [ -z "$program" ]; then
    program=$(cargo build --workspace --locked --test runners_tests --message-format json-render-diagnostics |
        sed -n 's/.*"executable":"\([^"]*runners_tests[^"]*\)".*/\1/p')
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
mkdir -p "$root"/{bin,dev,etc,proc,sys,tmp,usr/bin,usr/lib}

# The guest's files: BusyBox, the tests, Python for the tests of Python actions, and the libraries of all these.
cp "$(command -v busybox)" "$root/bin/busybox"
strip -o "$root/tests" "$program"
cp -L /usr/bin/python3 "$root/usr/bin/python3"
library=$(/usr/bin/python3 -c 'import os; print(os.path.dirname(os.__file__))')
tar -C / -c --exclude 'config-*' --exclude test "${library#/}" | tar -C "$root" -x
{ ldd "$root/bin/busybox" "$program" /usr/bin/python3 "$library"/lib-dynload/*.so 2>/dev/null || true; } |
    sed -n 's|^\t[^/]*\(/[^ ]*\) (0x.*|\1|p' | sort -u | xargs cp -L --parents -t "$root"
echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
"$program" --list "${tests[@]}" | sed -n 's/: test$//p' >"$root/names"
cp scripts/test-cgroups-init.sh "$root/init"
(cd "$root" && find . | busybox cpio -o -H newc -R 0:0 >"$work/initramfs" 2>/dev/null)

# With -icount the guest's clock counts instructions, so the timeouts of tests don't depend on this machine's load.
timeout --foreground 1h qemu-system-x86_64 -accel tcg -icount shift=1,sleep=off -m 768 -nodefaults -nic none -display none \
    -no-reboot -serial stdio -kernel "$HOME/.cache/squall/guest/vmlinuz" -initrd "$work/initramfs" \
    -append "console=ttyS0 loglevel=1 panic=-1 mitigations=off cryptomgr.notests CGROUP_VERSION=$version" </dev/null |
    tee "$work/console"
count=$(wc -l <"$root/names")
[ "$count" -gt 0 ] && grep -q "^$count passed, 0 failed" "$work/console"
