#!/usr/bin/env bash
# The playbooks with a host down, and with damaged backups: they finish, or change nothing.
# shellcheck source=members.sh
. "$(dirname "$0")/members.sh"

# Writes a backup as the playbooks of 0.2.0 did.
write_dumps() { # directory
    mkdir -p "$1" &&
        on 1 'runuser -u postgres -- pg_dump --format=custom squall' >"$1/workflows.dump" &&
        on 1 "/opt/mongodb/bin/mongodump --host 127.0.0.1 --ssl --sslCAFile /etc/squall-servers/ca.pem --username admin \
            --password $(cat "$work/secrets/mongodb-admin") --authenticationDatabase admin --db squall --gzip --archive" \
            >"$1/resources.dump" &&
        on 1 'tar -C /var/lib/squall -c htpasswd admin-password datastore-key.json' | tar -C "$1" -x
}

refuses_half_of() { # file of a backup
    rm -rf "$work/cut" && cp -a "$(dirname "$1")" "$work/cut" &&
        truncate -s $(($(stat -c %s "$1") / 2)) "$work/cut/$(basename "$1")" &&
        refuses 'Nothing was changed.*end of file' restore -e "backup=$work/cut"
}

renews_the_others() {
    local before
    before=$(on 2 cat /etc/squall/cert.pem)
    ! play renew_certificates && [ "$(on 2 cat /etc/squall/cert.pem)" != "$before" ]
}

step "pack MongoDB" pack_mongodb
fresh_hosts 3
install_collection
cluster_inventory 'postgresql_standby_wal_size: 64MB' >"$work/inventory.yml"
step "install" play install

write_secret dumped
step "write dumps" write_dumps "$work/dumps"
write_secret archived
"$lab/lab.sh" off 1
step "the others carry on" eventually on 2 'curl -fsS http://10.231.0.12:8080/healthz/ready'
step "back up without the first host" play backup
step "it says what the backup lacks" grep 'of n1' "$work/backup.log"
step "remove_node names a misspelled host" refuses 'no host n33' remove_node -e node=n33
step "restore names a missing directory" refuses 'no directory /missing' restore -e backup=/missing
for playbook in install upgrade restore rebuild; do
    step "$playbook refuses" refuses "reach n1" $playbook
done
step "remove_node keeps the majority" refuses majority remove_node -e node=n2
step "renew_certificates renews the others, and fails" renews_the_others
primary=$(postgresql_host Leader 2)
step "write more WAL than the new primary keeps" write_wal "$primary"
"$lab/lab.sh" on 1
step "the former primary becomes a standby by itself" within 240 both_standbys_stream "$primary"
step "the cluster is healthy" becomes_healthy

write_secret live
for file in "$work"/backups/*Z/squall-backup.tar.gz "$work"/dumps/{resources,workflows}.dump; do
    step "restore refuses half of ${file##*/}" refuses_half_of "$file"
done
step "restore --check" play restore --check
step "the data is untouched" secret_is live
step "cordon a node" on 1 squall cluster cordon n3
step "restore the dumps" play restore -e "backup=$work/dumps"
step "the data is that of the dumps" secret_is dumped
step "the replaced data is kept" on 1 'squall restore --dry-run /var/lib/squall/before-restore-*/squall-backup.tar.gz'
step "the cordon is kept" eventually on 3 'curl -s http://10.231.0.13:8080/healthz/ready | grep cordon'
step "restore the archive" play restore
step "the data is that of the archive" secret_is archived
step "upgrade" play upgrade
step "it says why nothing changed" grep 'Still .*no newer release' "$work/upgrade.log"
