#!/usr/bin/env bash
# Runs a command of scripts/test.sh with sudo, and leaves no files of root's in the user's directories.
set -euo pipefail
if [ "$(id -u)" != 0 ]; then
    exec sudo --preserve-env env PATH="$PATH" HOME="$HOME" "$0" "$@"
fi
# shellcheck source=scripts/processes.sh
. scripts/processes.sh
export USERS_TEST_RUN=${USERS_TEST_RUN:-$OWNER_OF_TEST_PROCESSES}
own_processes "$0" "$@"
# The user's run can't kill root's processes.
{ tail --pid="$USERS_TEST_RUN" --follow /dev/null && kill $$; } &
# The user couldn't remove root's files from the run's temporary directory.
unset TMPDIR SQUALL_TEST_PREPARED_DIR
# PostgreSQL gives up root's privileges, and then can't enter the user's home.
work=$(mktemp -d)
chmod 755 "$work"
mkdir "$work/.cache"
ln -s "$HOME/.cache/squall" "$work/.cache/squall"
owner=$SUDO_UID:$SUDO_GID
clean_up() {
    end_processes
    remove_test_data "$work/servers" "$work"
    chown -hR --from=0 "$owner" target "$CARGO_TARGET_DIR"
}
trap clean_up EXIT
# Git trusts the repositories of the user that these name.
unset SUDO_UID SUDO_GID SUDO_USER SUDO_COMMAND
HOME=$work SQUALL_TEST_SERVERS_DIR=$work/servers PYTHONDONTWRITEBYTECODE=1 "$@"
