"""Installs the chart in the lab, and uses its pods. The lab must also have the image squall:next."""

import os
import re
import unittest

import yaml
from chart import CHART, CLUSTER, CONTENT, ISOLATED, OPTIONS, CommandError, render
from release import Release, wait_for


def setUpModule():
    assert os.environ.get("KUBECONFIG") == f"{os.environ.get('LAB')}/kubeconfig", "run these with `make test-kubernetes`"


def cluster_status(release):
    return release.kubectl("exec", "squall-0", "--", "squall", "cluster", "status")


def wait_for_members(release, voters, runners):
    """Waits until the members of the group are the pods, and these are ready."""

    def is_complete():
        members = dict(re.findall(r"^ +(\S+) +(yes|no) ", cluster_status(release), re.M))
        assert sorted(members) == sorted(release.pods()), members
        assert sorted(members.values()) == ["no"] * runners + ["yes"] * voters, members
        return release.kubectl("wait", "pods", "-lsquall/node", "--for=condition=Ready", "--timeout=0")

    wait_for("the members", is_complete)


class Pods(unittest.TestCase):
    def test_api_server_accepts_all_options(self):
        custom = ("ScaledObject", "ServiceMonitor", "PrometheusRule", "Issuer", "Certificate")
        objects = [found for found in render(CLUSTER, CONTENT, OPTIONS).values() if found["kind"] not in custom]
        with Release("ops") as release:
            manifests = yaml.safe_dump_all(objects)
            release.kubectl("apply", "--server-side", "--dry-run=server", "--warnings-as-errors", "-f-", input=manifests)

    def test_single_node_keeps_its_data(self):
        with Release("single") as release:
            self.assertIn("get secret squall-admin", release.install())
            password = release.log_in()
            execution = release.start("core.local", cmd="id -u")
            self.assertEqual(release.result(execution)["stdout"], 10001)
            with self.assertRaisesRegex(CommandError, "between a single node and a cluster"):
                release.upgrade(CLUSTER)

            release.helm("uninstall")
            release.install(CONTENT)
            self.assertEqual(release.log_in(), password)
            self.assertEqual(release.result(execution)["stdout"], 10001)
            self.check_content(release)
            self.check_restore(release)

    def test_node_with_root_keeps_secrets_from_actions(self):
        with Release("isolated", "baseline") as release:
            release.install(CONTENT, ISOLATED, "--set=config.system.user_required=true")
            self.assertEqual(release.shell("id -un"), "stanley")
            self.assertEqual(release.shell("find -L /run/squall/secrets /var/lib/squall/*key* -type f -readable"), "")
            self.assertEqual(release.shell("find /var/lib/squall -maxdepth 2 -type d -writable; true"), "")
            self.check_content(release)

            release.kubectl("exec", "squall-0", "--", "chown", "-R", "10001:10001", "/var/lib/squall")
            release.helm("upgrade", CHART, CONTENT)
            wait_for("a login", release.log_in)
            self.assertEqual(release.result(release.start("shop.greet"))["result"], "hello")

    def test_cluster_serves_through_changes(self):
        with Release("cluster") as release:
            release.install(CLUSTER, CONTENT)
            wait_for_members(release, 3, 3)
            self.assertIn("runner-default", release.shell("hostname"))
            self.assertIn("runner-dmz", release.shell("hostname", "dmz_1"))
            self.check_content(release)
            self.check_leader_deletion(release)
            self.check_upgrade_and_rollback(release)
            self.check_drain(release)
            self.check_restore(release)
            self.check_more_voters(release)

    def check_content(self, release):
        def greeting():
            return release.result(release.start("shop.greet"))["result"]

        self.assertIn("greeter", [role["name"] for role in release.get("rbac/roles")])
        wait_for("the configuration", lambda: greeting() == "hello")
        release.upgrade(r"--set=packs.configs.shop\.yaml.greeting=welcome")
        wait_for("the changed configuration", lambda: greeting() == "welcome")

    def check_leader_deletion(self, release):
        with release.under_load():
            release.kubectl("delete", "pod", re.search(r"leader (squall-\d)", cluster_status(release))[1])
            wait_for_members(release, 3, 3)

    def check_upgrade_and_rollback(self, release):
        def images():
            return set(release.kubectl("get", "pods", "-lsquall/node", "-ojsonpath={..spec.containers[*].image}").split())

        before = images()
        with release.under_load():
            release.upgrade("--set=image.tag=next,apply.manifest.keys.release=second")
            wait_for_members(release, 3, 3)
        self.assertEqual((images(), release.get("keys/release")["value"]), ({"squall:next"}, "second"))
        with release.under_load():
            release.helm("rollback")
            wait_for_members(release, 3, 3)
        self.assertEqual((images(), release.get("keys/release")["value"]), (before, "first"))

    def check_drain(self, release):
        (pod,) = release.pods("squall/pool=dmz_1")
        execution = release.start("core.local", "dmz_1", cmd="until [ -e /tmp/go ]; do sleep 1; done", timeout=600)
        wait_for("the action", lambda: release.get(f"executions/{execution}")["status"] == "running")
        release.kubectl("scale", "deployment", "-lsquall/pool=dmz_1", "--replicas=0")
        wait_for("the signal", lambda: "stopping" in release.kubectl("logs", pod))
        release.kubectl("exec", pod, "--", "touch", "/tmp/go")
        release.result(execution)
        wait_for_members(release, 3, 2)
        release.upgrade("--set=pools.dmz_1.enabled=false")

    def check_restore(self, release):
        release.back_up("first")
        release.call("PUT", "/api/v1/keys/token", {"name": "token", "value": "before", "secret": True})
        (archive,) = release.back_up("second")
        release.call("PUT", "/api/v1/keys/token", {"name": "token", "value": "after", "secret": True})
        release.upgrade(f"--set=restore.archive={archive}")
        release.upgrade("--set=restore.archive=")
        wait_for("a login", release.log_in)
        self.assertEqual(release.get("keys/token?decrypt=true")["value"], "before")
        self.assertEqual(release.result(release.start("shop.greet"))["result"], "welcome")

    def check_more_voters(self, release):
        release.upgrade("--set=server.replicas=5")
        wait_for_members(release, 5, 2)
        with self.assertRaisesRegex(CommandError, "remove voters first"):
            release.upgrade("--set=server.replicas=3")
        release.kubectl("exec", "squall-0", "--", "squall", "cluster", "transfer", "squall-0")
        for number in (4, 3):
            release.kubectl("scale", "statefulset/squall", f"--replicas={number}")
            release.kubectl("wait", "--for=delete", f"pod/squall-{number}", "--timeout=10m")
            release.kubectl("exec", "squall-0", "--", "squall", "cluster", "remove", f"squall-{number}")
        release.upgrade("--set=server.replicas=3")
        wait_for_members(release, 3, 2)
