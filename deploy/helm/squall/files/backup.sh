#!/bin/bash
# Writes an archive to /backups, then deletes all but the newest KEEP of this release. Arguments go to `squall backup`.
set -euo pipefail
shopt -s nullglob
cd /backups
# Remains of backups that were killed.
find . -maxdepth 1 -name "$PREFIX-????????T??????Z.tar.gz.squall-part" -mtime +0 -exec rm -rf {} +
squall backup "$PREFIX-$(date -u +%Y%m%dT%H%M%SZ).tar.gz" "$@"
printf '%s\n' "$PREFIX"-????????T??????Z.tar.gz | head -n "-$KEEP" | xargs -r rm -v --
echo "Archives:"
ls -sh -- "$PREFIX"-????????T??????Z.tar.gz
