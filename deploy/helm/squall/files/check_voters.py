"""Fails if a rollout would take the majority. Arguments: the wanted number of voters, and HOST:PORT of all possible ones."""

import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException

# Longer than DNS servers cache the former address of a pod.
PATIENCE_SECONDS = 60


def is_in_group(address):
    try:
        with closing(HTTPConnection(address, timeout=5)) as node:
            node.request("GET", "/healthz/ready")
            return any(line.split()[:2] == [b"ok", b"raft:"] for line in node.getresponse().read().splitlines())
    except (OSError, HTTPException):
        return False


def objection(wanted, up):
    """Takes the ordinals of the voters that are in the group. Returns None if the rollout is safe."""
    if not up:
        return None
    if max(up) >= wanted:
        return f"the cluster has more than {wanted} voters: set server.replicas, or remove voters first"
    # Kubernetes replaces the pods from the highest ordinal down, and waits only for those that it has replaced.
    down = sorted(set(range(max(up))) - set(up))
    voters = 3 if max(up) < 3 else wanted
    if voters - len(down) - 1 <= voters // 2:
        names = " and ".join(f"voter {ordinal}" for ordinal in down)
        return f"without {names}, a restart of voter {max(up)} would take the majority: repair the cluster first"
    return None


def main(wanted, *addresses):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        up = [ordinal for ordinal, address in enumerate(addresses) if is_in_group(address)]
        reason = objection(int(wanted), up)
        if not reason:
            print(f"Voters in the group: {up or 'none'}")
            return
        if time.monotonic() > deadline:
            sys.exit(f"Nothing was changed; {reason}. To skip this check, set checkVoters=false, or roll back with --no-hooks.")
        time.sleep(3)


if __name__ == "__main__":
    main(*sys.argv[1:])
