#!/bin/bash
# Keeps actions, which run as stanley, away from the files of a node that runs as root.
set -euo pipefail
cd /var/lib/squall
# A node without root has left its keys to stanley. The owner of raft shows that, so it changes last.
if [ -d raft ] && [ ! -O raft ]; then
    find . -xdev ! -path ./raft ! -user root -exec chown -h 0:0 {} +
    chown 0:0 raft
fi
# Every user may write to a new volume.
chmod 2775 .
chmod 01777 /tmp
chmod 00700 /root
install -d -m 2750 -o stanley -g stanley /home/stanley
