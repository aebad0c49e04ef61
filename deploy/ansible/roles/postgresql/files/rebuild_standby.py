#!/usr/bin/python3
"""Has Patroni copy the database again if this host's standby needs write-ahead log (WAL) that the primary has deleted.

Patroni itself lets such a standby retry forever. A rebuild discards the standby's data, so it takes proof from a running
primary: a standby that is only slow or disconnected is left alone. The argument is Patroni's configuration file.
"""

import http.client
import json
import os
import re
import ssl
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import psycopg2
import yaml

# Seconds.
CALL_TIMEOUT = 10


def call_patroni(config, method, path):
    """Returns the body of the response, whatever its status."""
    context = ssl.create_default_context(cafile=config["ctl"]["cacert"])
    context.load_cert_chain(config["ctl"]["certfile"], config["ctl"]["keyfile"])
    address = config["restapi"]["connect_address"]
    with closing(http.client.HTTPSConnection(address, context=context, timeout=CALL_TIMEOUT)) as connection:
        connection.request(method, path)
        return connection.getresponse().read().decode()


def segment_numbers(file_names, segment_bytes):
    """Returns the positions of WAL files in the log, regardless of their timelines."""
    names = (name for name in file_names if re.fullmatch("[0-9A-F]{24}", name))
    return {(int(name[8:16], 16) << 32) // segment_bytes + int(name[16:], 16) for name in names}


def oldest_segment(config, primary):
    """Returns the number of the primary's oldest WAL segment, and the size of a segment."""
    login = dict(config["postgresql"]["authentication"]["rewind"], host=primary["host"], port=primary["port"])
    user = login.pop("username")
    with closing(psycopg2.connect(dbname="postgres", user=user, connect_timeout=CALL_TIMEOUT, **login)) as connection:
        cursor = connection.cursor()
        cursor.execute(
            "SELECT pg_is_in_recovery(), ARRAY(SELECT pg_ls_dir('pg_wal', false, false)),"
            " pg_size_bytes(current_setting('wal_segment_size'))"
        )
        is_standby, file_names, segment_bytes = cursor.fetchone()
    if is_standby:
        raise ConnectionError(f"{primary['name']} isn't the primary yet")
    return min(segment_numbers(file_names, segment_bytes)), segment_bytes


def first_missing_segment(config, segment_bytes):
    """Returns the first segment that recovery won't find on this host."""
    data_dir = Path(config["postgresql"]["data_dir"])
    present = segment_numbers(os.listdir(data_dir / "pg_wal"), segment_bytes)
    try:
        checkpoint = (data_dir / "backup_label").read_text()
    except FileNotFoundError:
        command = [f"{config['postgresql']['bin_dir']}/pg_controldata", data_dir]
        checkpoint = subprocess.check_output(command, env={"LC_ALL": "C"}, text=True)
    (segment,) = segment_numbers(re.findall(r"file:? +([0-9A-F]{24})", checkpoint), segment_bytes)
    while segment in present:
        segment += 1
    return segment


def needed_segment(config, segment_bytes):
    """Returns the next segment that the standby needs from the primary, or nothing if no standby is running."""
    status = json.loads(call_patroni(config, "GET", "/patroni"))
    log = status.get("xlog", {})
    if log.get("replayed_location"):
        return max(log["received_location"], log["replayed_location"]) // segment_bytes
    # A rewound primary can't report its position before it has caught up.
    return first_missing_segment(config, segment_bytes) if status["state"] == "starting" else None


def check(config):
    cluster = json.loads(call_patroni(config, "GET", "/cluster"))
    primary = next((member for member in cluster["members"] if member["role"] == "leader"), None)
    if not primary or primary["name"] == config["name"] or cluster.get("pause"):
        return
    # Both positions only advance, so in this order a working standby never appears to be behind.
    oldest, segment_bytes = oldest_segment(config, primary)
    needed = needed_segment(config, segment_bytes)
    if needed is not None and needed < oldest:
        response = call_patroni(config, "POST", "/reinitialize")
        print(f"The standby needs {oldest - needed} WAL segments that {primary['name']} has deleted: {response}")


if __name__ == "__main__":
    try:
        check(yaml.safe_load(Path(sys.argv[1]).read_text()))
    except (OSError, http.client.HTTPException, psycopg2.Error) as error:
        sys.exit(f"Can't check the standby: {error}")
