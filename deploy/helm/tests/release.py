"""A release in the lab, and clients of its API."""

import base64
import json
import threading
import time
from contextlib import closing, contextmanager
from http.client import HTTPConnection

from chart import CHART, run

WAIT_TIMEOUT = 300


def wait_for(description, condition):
    deadline = time.monotonic() + WAIT_TIMEOUT
    while True:
        try:
            if last := condition():
                return last
        except (OSError, AssertionError) as error:
            last = error
        assert time.monotonic() < deadline, f"timed out waiting for {description}: {last}"
        time.sleep(0.5)


class Release:
    """The release `squall` in a new namespace that enforces a Pod Security Standard. Helm has rights only there."""

    def __init__(self, namespace, standard="restricted"):
        self.namespace, self.headers = namespace, {}
        self.kubectl("create", "namespace", namespace)
        self.kubectl("label", "namespace", namespace, f"pod-security.kubernetes.io/enforce={standard}")
        self.kubectl("create", "rolebinding", "ana", "--clusterrole=admin", "--user=ana")
        self.kubectl("create", "secret", "generic", "postgresql", "--from-literal=password=lab-password")
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": spec}
        self.kubectl("create", "-f-", input=json.dumps(claim))

    def __enter__(self):
        return self

    def __exit__(self, _kind, error, _traceback):
        if error:
            print(self.kubectl("get", "pods"), self.kubectl("events", "--types=Warning"))
            print(self.kubectl("logs", "-lapp.kubernetes.io/name=squall", "--prefix", "--tail=40", "--ignore-errors"))
        self.kubectl("delete", "namespace", self.namespace, "--wait=false")

    def kubectl(self, *arguments, **options):
        return run("kubectl", "--namespace", self.namespace, *arguments, **options)

    def helm(self, command, *arguments):
        return run("helm", command, "squall", *arguments, "--namespace", self.namespace, "--kube-as-user=ana", "--wait")

    def install(self, *values):
        notes = self.helm("install", CHART, *values)
        # A DNS server may still remember that the name didn't exist.
        self.address = self.kubectl("get", "service/squall", "-ojsonpath={.spec.clusterIP}")
        wait_for("a login", self.log_in)
        return notes

    def upgrade(self, *values):
        self.helm("upgrade", CHART, "--reuse-values", *values)

    def log_in(self):
        password = base64.b64decode(self.kubectl("get", "secret/squall-admin", "-ojsonpath={.data.password}"))
        self.headers = {"Authorization": "Basic " + base64.b64encode(b"st2admin:" + password).decode()}
        self.headers = {"X-Auth-Token": self.call("POST", "/auth/v1/tokens", {})["token"]}
        return password

    def call(self, method, path, body=None):
        """Makes one request through the Service, without retries."""
        with closing(HTTPConnection(self.address, 8080, timeout=60)) as server:
            headers = {"Content-Type": "application/json", **self.headers}
            server.request(method, path, None if body is None else json.dumps(body), headers)
            response = server.getresponse()
            text = response.read().decode()
        assert response.status < 300, f"{method} {path}: {response.status} {text}"
        return json.loads(text)

    def deliver(self, pod, token):
        """Sends GitLab's webhook to one server, and returns the status."""
        address = self.kubectl("get", f"pod/{pod}", "-ojsonpath={.status.podIP}")
        with closing(HTTPConnection(address, 8080, timeout=60)) as server:
            server.request("POST", "/api/v1/webhooks/push", "{}", {"Content-Type": "application/json", "X-Gitlab-Token": token})
            return server.getresponse().status

    def get(self, path):
        return self.call("GET", "/api/v1/" + path)

    def start(self, action, pool=None, **parameters):
        body = {"action": action, "parameters": parameters, **({"pool": pool} if pool else {})}
        return self.call("POST", "/api/v1/executions", body)["id"]

    def result(self, execution):
        wait_for(f"execution {execution}", lambda: self.get(f"executions/{execution}").get("end_timestamp"))
        completed = self.get(f"executions/{execution}")
        assert completed["status"] == "succeeded", (completed["log"], completed["result"])
        return completed["result"]

    def shell(self, command, pool=None):
        return self.result(self.start("core.local", pool, cmd=command))["stdout"]

    def pods(self, selector="squall/node"):
        return self.kubectl("get", "pods", "-l", selector, "-ojsonpath={.items[*].metadata.name}").split()

    def back_up(self, job):
        """Runs the backup, and returns the names of the archives that exist afterwards."""
        self.kubectl("create", "job", job, "--from=cronjob/squall-backup")
        self.kubectl("wait", f"job/{job}", "--for=condition=Complete", f"--timeout={WAIT_TIMEOUT}s")
        return self.kubectl("logs", f"job/{job}").split("Archives:")[1].split()[1::2]

    @contextmanager
    def under_load(self):
        """Starts and reads executions during the block. Every call and every execution must succeed."""
        stop, executions, failures = threading.Event(), [], []

        def client():
            while not stop.wait(0.25):
                try:
                    executions.append(self.start("core.local", cmd="sleep 1"))
                    self.get(f"executions/{executions[-1]}")
                except Exception as error:
                    failures.append(f"{time.strftime('%X')} {error!r}")

        thread = threading.Thread(target=client)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        print(f"{len(executions)} executions, {len(failures)} failed calls", flush=True)
        assert executions and not failures, failures
        for execution in executions:
            self.result(execution)
