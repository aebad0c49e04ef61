#!/usr/bin/env bash
# The playbooks on one host: install, run an action, run again without a change, back up, restore to a new machine.
# shellcheck source=ansible.sh
. "$(dirname "$0")/ansible.sh"

fresh_hosts 1
install_collection
{
    lab_variables
    cat <<'END'
    st2_auth_password: secret of the lab
squall:
  hosts:
    squall1:
      ansible_host: 10.231.0.11
END
} >"$work/inventory.yml"

mkdir -p "$work/empty"
step "install refuses a directory without packages" refuses 'lacks a package' install -e "squall_packages_dir=$work/empty"
step "install refuses repositories without them" refuses 'repositories lack' install -e squall_packages_dir=
step "install" play install
step "run an action with the saved login" on 1 'st2 run core.local cmd="id -un" | grep -q "stdout: stanley"'
step "install again" play install
step "the second run changed nothing" changed_nothing install
step "install --check" play install --check
step "--check would change nothing" changed_nothing install

public_key() {
    on 1 cat /home/stanley/.ssh/stanley_rsa.pub
}

on 1 'st2 key set lab_secret first --encrypt >/dev/null'
key=$(public_key)
step "back up" play backup
"$lab/lab.sh" new 1
mv "$work/backups" "$work/kept"
step "rebuild on a new machine from a backup that is elsewhere" play rebuild -e "backup=$(echo "$work"/kept/*Z)"
step "the secret can be read there" on 1 'st2 key get lab_secret --decrypt -a value | grep -q first'
step "history is there" on 1 'st2 execution list | grep -q core.local'
step "remote actions have the same key" test "$(public_key)" = "$key"
