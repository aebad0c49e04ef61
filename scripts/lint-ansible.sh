#!/usr/bin/env bash
# Checks the Ansible collection with ansible-lint, which also checks the syntax of all playbooks, and runs its tests.
# That takes half a minute, so a collection that hasn't changed since it was last found clean isn't checked again.
set -euo pipefail
cd "$(dirname "$0")/.."
tools=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/ansible-lint-venv
# shellcheck source=scripts/venv.sh
. scripts/venv.sh
venv_install "$tools" ansible-core==2.19.15 ansible-lint==26.11.0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The names of modules and roles are only known in a directory with the collection's name.
mkdir -p "$work/ansible_collections/squall"
cp -a deploy/ansible "$work/ansible_collections/squall/squall"
cd "$work/ansible_collections/squall/squall"
content=$(find . -type f ! -name '*.pyc' -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum)
if [ "$(cat "$tools/clean" 2>/dev/null)" = "$content" ]; then exit; fi
export ANSIBLE_COLLECTIONS_PATH=$work ANSIBLE_HOME=$work/home PATH=$tools/bin:$PATH PYTHONWARNINGS=ignore
ansible-lint --offline --nocolor -q
ansible-playbook -i localhost, tests/distributions.yml </dev/null >"$work/log" 2>&1 || { cat "$work/log"; exit 1; }
PYTHONPATH=$work python -B -m unittest discover --quiet --start-directory tests
echo "$content" >"$tools/clean"
