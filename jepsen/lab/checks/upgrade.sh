#!/usr/bin/env bash
# An upgrade of the Debian package waits for a local job, a remote job and a playbook, and loses no tick.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

fresh_hosts 1
"$lab/lab.sh" copy 1 "$packages"/squall*_"$(dpkg --print-architecture)".deb /root
step "install" on 1 'apt-get update -q && apt-get install -qy --no-install-recommends /root/squall*.deb ansible-core'
step "run an action" runs_an_action 1
step "build a later package" on 1 'dpkg-deb -R squall_*.deb later && echo later >>later/usr/bin/squall &&
    sed -i "/^Version:/s/$/+1/" later/DEBIAN/control && dpkg-deb -Znone -b later later.deb'
step "start three jobs and a schedule" on 1 'set -e
    ssh-keygen -q -t ed25519 -N "" -f key && cat key.pub >>.ssh/authorized_keys
    install -m 666 /dev/null /srv/log
    job="echo began >>/srv/log; sleep 300; echo ended >>/srv/log"
    echo "[{hosts: all, remote_user: root, gather_facts: false, tasks: [{raw: \"$job\"}]}]" >/srv/play.yml
    echo "{name: tick, enabled: true, action: {ref: core.noop},
        trigger: {type: core.st2.IntervalTimer, parameters: {unit: seconds, delta: 10}}}" >tick.yaml
    st2 rule create tick.yaml
    st2 run -a core.local cmd="$job" timeout=900
    st2 run -a core.remote cmd="$job" timeout=900 hosts=127.0.0.1 username=root private_key="$(cat key)"
    st2 run -a core.playbook playbook=/srv/play.yml inventory=127.0.0.1, private_key="$(cat key)"
    timeout 120 sh -c "until [ \$(grep -c began /srv/log) = 3 ]; do sleep 1; done"'
step "apt doesn't wait" on 1 'apt-get install -qy ./later.deb && ! grep ended /srv/log && squall restart --status | grep core.playbook'
step "the later program runs" on 1 'for i in $(seq 600); do
    tail -c 6 "/proc/$(systemctl show --value -p MainPID squall)/exe" | grep -aq later && exit; sleep 1; done; exit 1'
step "the node is ready again" becomes_ready 1
step "each job has succeeded once" on 1 '[ "$(echo $(cat /srv/log))" = "began began began ended ended ended" ] &&
    ! st2 execution list -n 100 | grep -E "core.(local|remote|playbook)" | grep -v succeeded'
step "no tick is lost" on 1 'timeout 120 python3 -c "
import datetime, json, subprocess, time
restarted, ticks = time.time(), [0]
while max(ticks) < restarted + 10:
    time.sleep(1)
    runs = json.loads(subprocess.check_output(\"st2 execution list -j -n 100 --action core.noop --status succeeded\".split()))
    ticks = [datetime.datetime.fromisoformat(run[\"start_timestamp\"]).timestamp() for run in runs]
assert len(ticks) == round((max(ticks) - min(ticks)) / 10) + 1, ticks"'
