"""What several modules need to know about their host."""

import time
import urllib.error
import urllib.request

SERVERS_DIR = "/etc/squall-servers"
AUTHORITY = f"{SERVERS_DIR}/ca.pem"
ETCD_LOG_DIR = "/var/lib/etcd/squall/member/wal"


class NotYetError(Exception):
    """The condition that a module is waiting for doesn't hold yet."""


def read(path):
    """Returns a file's text, or nothing if there is no file."""
    try:
        with open(path, encoding="utf-8", errors="surrogateescape") as file:
            return file.read()
    except FileNotFoundError:
        return None


def started_at(module, service):
    """Returns when a service started, in seconds of the wall clock, or nothing if it doesn't run."""
    if module.run_command(["systemctl", "is-active", "--quiet", service])[0] != 0:
        return None
    command = ["systemctl", "show", "--property=ExecMainStartTimestampMonotonic", "--value", service]
    microseconds = int(module.run_command(command, check_rc=True)[1])
    return time.time() - time.monotonic() + microseconds / 1e6


def health(parameters, check):
    """Returns the report of the node at the parameters `address` and `port`, and whether it passes a check."""
    # The environment's proxy can't reach this machine's loopback address.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{parameters['address']}:{parameters['port']}/healthz/{check}", timeout=5) as response:
            return response.read().decode(errors="replace"), True
    except urllib.error.HTTPError as error:
        return error.read().decode(errors="replace"), False
    except OSError as error:
        return str(error), False


def run_patiently(module, command, seconds):
    """Repeats a command until it succeeds or the time is up. Returns its last exit code, output and errors."""
    deadline = time.monotonic() + seconds
    while True:
        result = module.run_command(command)
        if result[0] == 0 or time.monotonic() > deadline:
            return result
        time.sleep(1)


def etcdctl_command(endpoints, *arguments):
    """Returns the command line with which this host calls members of etcd."""
    identity = f"{SERVERS_DIR}/etcd.pem"
    command = ["env", "ETCDCTL_API=3", "etcdctl", f"--endpoints={','.join(endpoints)}", "--write-out=json"]
    return [*command, f"--cacert={AUTHORITY}", f"--cert={identity}", f"--key={identity}", *arguments]


def mongodb_tls():
    """Returns the options with which PyMongo reaches this host's replica set."""
    return {"tls": True, "tlsCAFile": AUTHORITY} if AUTHORITY in (read("/etc/mongod.conf") or "") else {}
