#!/usr/bin/env bash
# The recipe for a certificate runs on a cluster behind HAProxy. Its key reaches two hosts, and is nowhere else in plaintext.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

# Hosts 1 to 3 are the cluster. The others are web1 and web2. All of them see this directory.
shared=$("$lab/lab.sh" dir)/shared/certificate

# Runs a command with the login of an administrator who uses the load balancer.
as_admin() { # shell command
    on 1 "export ST2_BASE_URL=https://10.231.0.11:443 ST2_CACERT=$shared/ca.pem ST2_AUTH_TOKEN=\$(cat $shared/token); $1"
}

prepare_hosts() {
    local key host
    cp "$authority" "$shared/ca.pem" &&
        on 1 'st2 auth st2admin -t -p "$(cat /var/lib/squall/admin-password)"' >"$shared/token" &&
        key=$(as_admin 'st2 ssh-key create web | grep -o "ssh-ed25519 .*"') || return 1
    for host in 4 5; do
        on "$host" "useradd -m deploy && echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy &&
            install -D -o deploy -m 600 <(echo '$key') ~deploy/.ssh/authorized_keys" &&
            as_admin "st2 host set web$((host - 3)) --address 10.231.0.1$host --user deploy --key web --groups shop" ||
            return 1
    done
}

both_have_the_key() {
    on 4 cat /srv/tls/key.pem >"$shared/key.pem" && on 4 cat /srv/tls/cert.pem >"$shared/cert.pem" &&
        openssl rsa -check -noout -in "$shared/key.pem" &&
        on 5 "cmp /srv/tls/key.pem $shared/key.pem && cmp /srv/tls/cert.pem $shared/cert.pem"
}

last_run() { as_admin 'st2 execution list --action certificates.renew -n 1 -j | grep -om1 "[0-9a-f]\{24\}"'; }

# Saves all that the API shows of the executions, and the answer to a download of each file.
save_responses() {
    as_admin 'bash -es' <<END
get() { curl -sS --cacert $shared/ca.pem -H "X-Auth-Token: \$ST2_AUTH_TOKEN" "\$ST2_BASE_URL/api/v1/\$1" | tee -a $shared/responses; }
for list in inquiries triggerinstances traces audit; do get \$list; done
for id in \$(get executions | grep -o '[0-9a-f]\{24\}' | sort -u); do
    for view in "" /children /failure /files /output /output/lines /result /table /workflow; do get executions/\$id\$view; done
done
for name in cert.pem key.pem; do st2 execution download $(last_run) \$name -o - >>$shared/responses 2>&1 || true; done
END
}

# The databases compress their files in ways of their own, so their dumps are searched too.
dump_databases() {
    on 1 'runuser -u postgres -- pg_dump squall' >"$shared/workflows.sql" &&
        on 1 "/opt/mongodb/bin/mongodump --host 127.0.0.1 --ssl --sslCAFile /etc/squall-servers/ca.pem --username admin \
            --password $(cat "$work/secrets/mongodb-admin") --authenticationDatabase admin --db squall --archive" \
            >"$shared/resources.dump"
}

search() { # number of the host, file with the text, places…
    on "$1" "python3 $shared/plaintext.py $shared/$2 ${*:3}"
}

lacks_the_key() { # number of the host, places…
    { search "$1" key.pem "${@:2}" || true; } | tee /dev/stderr | grep '^0 of [1-9]'
}

# Finding what isn't secret shows that the place has the run's data, and that the search can read it.
has_only() { # place, files whose content it must have…
    local file
    for file in "${@:2}"; do search 1 "$file" "$shared/$1" || return 1; done
    lacks_the_key 1 "$shared/$1"
}

machine_lacks_the_key() { # number of the host, further places…
    on "$1" 'apt-get update -q && apt-get install -qy python3-zstandard && journalctl -ao cat >/var/log/journal.txt' &&
        lacks_the_key "$1" /var/log /tmp /var/tmp /dev/shm /home "${@:2}"
}

step "pack MongoDB" pack_mongodb
fresh_hosts 5
rm -rf "$shared" && install -d -m 777 "$shared" && cp "$lab/checks/plaintext.py" "$shared"
install_collection
cluster_inventory "" >"$work/inventory.yml"
step "install" play install
step "prepare the hosts" prepare_hosts
write_pack renew-a-certificate.md "$shared/certificates"
step "install the recipe's pack" as_admin "st2 pack install $shared/certificates"

step "break web2" on 5 'touch /srv/tls'
step "the run fails" as_admin '! timeout 120 st2 run certificates.renew'
step "repair web2" on 5 'rm /srv/tls'
step "repeat what is left" as_admin "timeout 120 st2 execution re-run $(last_run) --failed-only"
step "both hosts have the same key" both_have_the_key

step "read everything from the API" save_responses
step "dump the databases" dump_databases
step "back up" play backup
cp -r "$work/backups" "$shared"
for host in 1 2 3; do
    step "n$host has it in no log or data file" machine_lacks_the_key "$host" /var/lib/{squall,mongodb,postgresql,rabbitmq}
done
for host in 4 5; do
    step "web$((host - 3)) has it in no log or temporary file" machine_lacks_the_key "$host"
done
echo "install: cannot create directory" >"$shared/error"
step "it is in no response" has_only responses error cert.pem
step "it isn't in MongoDB" has_only resources.dump error cert.pem
step "PostgreSQL has the run" grep -c "$(last_run)" "$shared/workflows.sql"
step "it isn't in PostgreSQL" has_only workflows.sql
step "it isn't in the backup" has_only backups error cert.pem
