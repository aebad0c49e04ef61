"""Sends events and writes keys until the file `stop` appears, then checks what became of every accepted event."""

import argparse
import collections
import http.client
import itertools
import json
import os
import ssl
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

APPROVALS = 2
# Seconds.
WRITE_INTERVAL = float(os.environ.get("LAB_WRITE_INTERVAL", "0.25"))
PATIENCE = 180
LONGEST_RUN = 3600
WRITES_PER_EVENT = 8


def eventually(what, attempt):
    deadline = time.monotonic() + PATIENCE
    while not (result := attempt()):
        if time.monotonic() > deadline:
            sys.exit(f"FAIL: gave up waiting for {what}")
        time.sleep(1)
    return result


def longest_pause(times):
    return max(later - earlier for earlier, later in itertools.pairwise(sorted(times)))


class Clients:
    def __init__(self, options):
        self.options = options
        self.token = (options.dir / "token").read_text().strip()
        self.log = options.dir / f"{uuid.uuid4().hex}.log"
        self.log.touch()
        self.log.chmod(0o666)
        self.accepted, self.writes = {}, []
        self.sent, self.keys = {}, {}
        self.tls = ssl.create_default_context(cafile=options.authority)
        self.tls.verify_flags |= ssl.VERIFY_X509_STRICT

    def call(self, method, path, body=None, **headers):
        """Returns the response, or nothing if the call failed."""
        headers |= {"X-Auth-Token": self.token, "Content-Type": "application/json"}
        connection = http.client.HTTPSConnection(self.options.address, context=self.tls, timeout=10)
        try:
            connection.request(method, f"/api/v1/{path}", body and json.dumps(body), headers)
            response = connection.getresponse()
            return json.load(response) if response.status < http.client.MULTIPLE_CHOICES else None
        except ssl.SSLCertVerificationError as error:
            sys.exit(f"FAIL: {error}")
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def send(self, kind):
        event = {"id": f"e{uuid.uuid4().hex}", "log": str(self.log), "kind": kind}
        key = {"Idempotency-Key": event["id"]}
        self.sent[event["id"]] = time.time()
        eventually("a webhook", lambda: self.call("POST", "webhooks/work", event, **key) is not None)
        self.accepted[event["id"]] = time.time()

    def write(self, number):
        name = f"{self.log.stem}-{number}"
        if self.call("PUT", f"keys/{name}", {"name": name, "value": str(number)}):
            self.writes.append(time.time())
            self.keys[name] = str(number)

    def stored_keys(self):
        found = {}
        while page := self.call("GET", f"keys?prefix={self.log.stem}&limit=100&offset={len(found)}"):
            found |= {key["name"]: key["value"] for key in page}
        return page is not None and found

    def runs(self):
        """Returns event, task, host and time of each run of a task."""
        return [line.split() for line in self.log.read_text().splitlines()]

    def approvals(self):
        waiting = self.call("GET", "inquiries") or []
        return len(waiting) == APPROVALS and waiting

    def work(self):
        for _ in range(APPROVALS):
            self.send("approval")
        eventually("the approvals", self.approvals)
        with ThreadPoolExecutor(64) as pool:
            calls = []
            for number in range(int(LONGEST_RUN / WRITE_INTERVAL)):
                if (self.options.dir / "stop").exists():
                    break
                calls.append(pool.submit(self.write, number))
                if number % WRITES_PER_EVENT == 0:
                    calls.append(pool.submit(self.send, "quick" if number % (2 * WRITES_PER_EVENT) else "slow"))
                if any(task == "second" for _, task, _, _ in self.runs()):
                    (self.options.dir / "started").touch()
                time.sleep(WRITE_INTERVAL)
            # A pause that hasn't ended counts too.
            self.writes.append(time.time())
            for call in calls:
                call.result()
        for approval in eventually("the approvals that were waiting", self.approvals):
            body = {"id": approval["id"], "response": {"continue": True}}
            eventually("a response", lambda body=body: self.call("PUT", f"inquiries/{body['id']}", body))

    def ended_workflows(self):
        found = []
        for offset in itertools.count(0, 100):
            query = f"action=lab.work&limit=100&offset={offset}&include_attributes=id,status,parameters"
            page = self.call("GET", f"executions?{query}") or []
            own = [workflow for workflow in page if workflow["parameters"]["log"] == str(self.log)]
            if not own:
                break
            found += own
        ended = all(workflow["status"] in ("succeeded", "failed") for workflow in found)
        return ended and {workflow["parameters"]["id"] for workflow in found} == set(self.accepted) and found

    def faults(self):
        workflows = eventually("the end of a workflow for each event", self.ended_workflows)
        runs = self.runs()
        if len(workflows) != len(self.accepted):
            yield f"{len(self.accepted)} events started {len(workflows)} workflows"
        counts = collections.Counter((event, task) for event, task, _, _ in runs)
        yield from (f"{task} ran {count} times" for task, count in counts.items() if count > 1)
        hosts = {(event, task): host for event, task, host, _ in runs}
        if missing := self.keys.items() - eventually("the keys", self.stored_keys).items():
            yield f"acknowledged writes are lost: {sorted(missing)}"
        abandoned, lost = 0, self.options.lost
        # Once the hosts are back, their failure excuses nothing.
        booted = self.options.dir / "booted"
        booted_at = booted.stat().st_mtime if booted.exists() else float("inf")
        late = {(event, task) for event, task, _, at in runs if float(at) > booted_at}
        for workflow in workflows:
            event = workflow["parameters"]["id"]
            if workflow["status"] == "succeeded" and counts[event, "first"] and counts[event, "second"]:
                continue
            tasks = self.call("GET", f"executions/{workflow['id']}/children") or []
            names = [task["context"]["orquesta"]["task_id"] for task in tasks if task["status"] == "abandoned"]
            # A host can lose its power before the task has written its line.
            places = [hosts.get((event, name)) for name in names]
            abandoned += len(names)
            was_interrupted = len(names) == 1 and places[0] in (*lost, None) and (event, names[0]) not in late
            if not (lost and was_interrupted and self.sent[event] < booted_at):
                yield f"workflow {workflow['id']} {workflow['status']}, with tasks abandoned on {places}"
        writes, events = longest_pause(self.writes), longest_pause(self.accepted.values())
        steps = longest_pause(float(at) for _, task, _, at in runs if task == "second")
        print(f"{len(self.keys)} writes, {len(workflows)} workflows, {abandoned} abandoned tasks. Longest pauses:", end=" ")
        print(f"writes {writes:.1f} s, events {events:.1f} s, workflows {steps:.1f} s")
        if writes > self.options.writes or steps > self.options.workflows:
            yield f"writes may pause for {self.options.writes} s, and workflows for {self.options.workflows} s"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dir", type=Path, help="a directory that the hosts share, with the file `token`")
    parser.add_argument("address", help="a load balancer")
    parser.add_argument("--authority", required=True, help="the only certificate that the clients trust")
    parser.add_argument("--lost", nargs="+", default=[], help="the hosts whose actions may be abandoned")
    parser.add_argument("--writes", type=float, default=6, help="longest pause of writes, in seconds")
    parser.add_argument("--workflows", type=float, default=45, help="longest pause of workflows, in seconds")
    clients = Clients(parser.parse_args())
    clients.work()
    sys.exit("\n".join(f"FAIL: {fault}" for fault in clients.faults()) or None)


if __name__ == "__main__":
    main()
