#!/usr/bin/env bash
# Imports a crontab on a host with Debian's Postfix, and reads the alerts from root's mailbox.
#   postfix.sh PACKAGE PROGRAMS DIRECTORY
# It must be the first process in new namespaces for mounts, processes, the network and the host name.
set -euo pipefail
[ $$ = 1 ]
export PATH=$2:/usr/sbin:/usr/bin:/sbin:/bin HOME=$3 SQUALL_ADMIN_PASSWORD=postfix-test-1 SQUALL_CONTENT__BASE_REQUIREMENTS='[]'
mount -t tmpfs none "$3"
mount -t tmpfs none /run
cd "$3"
for folder in etc usr var; do
    mkdir -p "$folder"/{upper,work}
    mount -t overlay none -o "lowerdir=/$folder,upperdir=$3/$folder/upper,workdir=$3/$folder/work" "/$folder"
done
ip link set lo up
hostname node1
printf '127.0.0.1 localhost\n127.0.1.1 node1.example.test node1\n' >/etc/hosts
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
rm -f /var/mail/root
DEBIAN_FRONTEND=noninteractive dpkg --force-conflicts --install "$1"
postfix start

await() {
    for _ in {1..900}; do
        if "$@" >/dev/null 2>&1; then return; fi
        sleep 0.1
    done
    echo "never true: $*" >&2
    mailq >&2
    st2 outbox list >&2
    exit 1
}

squall dev --data-dir data --listen 127.0.0.1:9101 >node.log 2>&1 &
export ST2_API_URL=http://127.0.0.1:9101/api ST2_AUTH_URL=http://127.0.0.1:9101/auth
await st2 login st2admin --password "$SQUALL_ADMIN_PASSWORD"
for site in stock strict; do
    printf '0 3 * * * echo %s went wrong >&2; false\n' $site >./crontab
    squall pack new "$site" --from-crontab crontab --user root
    st2 pack install "./$site"
    st2 schedule run "$site.$(basename "$site"/rules/*.yaml .yaml)" || true
    await grep -x "$site went wrong" /var/mail/root
    postconf -e smtpd_helo_required=yes strict_rfc821_envelopes=yes smtpd_forbid_bare_newline=yes \
        smtpd_helo_restrictions=reject_invalid_helo_hostname,reject_non_fqdn_helo_hostname \
        smtpd_sender_restrictions=reject_non_fqdn_sender smtpd_data_restrictions=reject_unauth_pipelining \
        smtpd_recipient_restrictions=reject_non_fqdn_recipient,reject_unauth_destination
    postfix reload
done
[ "$(grep -c '^Subject: Failed: ' /var/mail/root)" = 2 ]
