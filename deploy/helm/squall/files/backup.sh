#!/bin/bash
# Writes an archive to /backups, then deletes all but the newest KEEP of this release. Arguments go to `squall backup`.
set -euo pipefail
shopt -s nullglob
cd /backups
# Remains of backups that were killed.
find . -maxdepth 1 -name "$PREFIX-????????T??????Z.tar.gz.squall-part" -mtime +0 -exec rm -rf {} +
squall backup --no-hints "$PREFIX-$(date -u +%Y%m%dT%H%M%SZ).tar.gz" "$@"
printf '%s\n' "$PREFIX"-????????T??????Z.tar.gz | head -n "-$KEEP" | xargs -r rm -v --
if [[ $* != *--with-key* ]]; then
    echo "The archive doesn't contain the datastore's key, which a restore needs. Keep a copy of $KEY_PLACE."
fi
echo "Archives:"
ls -sh -- "$PREFIX"-????????T??????Z.tar.gz
