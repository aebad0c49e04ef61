#!/usr/bin/env bash
# The tar archive: its script installs Squall, upgrades it without ending a job, and removes it.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

fresh_hosts 1
"$lab/lab.sh" copy 1 "$packages"/squall-*-linux-"$(dpkg --print-architecture)".tar.gz /root
step "install" on 1 'tar -xzf /root/squall-*.tar.gz && squall-*/install.sh'
step "run an action" runs_an_action 1
step "start a job that runs until it is told to end" on 1 'install -m 666 /dev/null /srv/log &&
    st2 run -a core.local timeout=900 cmd="echo began >>/srv/log; until [ -e /srv/end ]; do sleep 1; done; echo ended >>/srv/log" &&
    timeout 120 sh -c "until grep -q began /srv/log; do sleep 1; done"'
step "install a later program, which doesn't wait" on 1 'echo later >>$(echo squall-*/files/usr/local/bin/squall) &&
    squall-*/install.sh && squall restart --status | grep core.local'
step "the later program runs once the job has ended" on 1 'touch /srv/end; for i in $(seq 120); do
    tail -c 6 "/proc/$(systemctl show --value -p MainPID squall)/exe" | grep -aq later && exit; sleep 1; done; exit 1'
step "the node is ready again" becomes_ready 1
step "the job has succeeded" on 1 '[ "$(echo $(cat /srv/log))" = "began ended" ] &&
    ! st2 execution list | grep core.local | grep -v succeeded'
step "install while the node is stopped" on 1 'systemctl stop squall && squall-*/install.sh'
step "run another action" runs_an_action 1
step "remove" on 1 'squall-*/install.sh --remove && ! command -v squall && ! systemctl is-active --quiet squall'
