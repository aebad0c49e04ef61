"""Installs the chart in the lab, and uses its pods. The lab must also have the image squall:next."""

import json
import os
import re
import unittest

import authority
import metrics
import vault
import yaml
from chart import CHART, CLUSTER, CONTENT, ISOLATED, OPTIONS, VAULT, CommandError, render, run
from release import Release, wait_for

UNTIL_RELEASED = "until [ -e /tmp/go ]; do sleep 1; done"


def setUpModule():
    assert os.environ.get("KUBECONFIG") == f"{os.environ.get('LAB')}/kubeconfig", "run these with `make test-kubernetes`"


def cluster_status(release):
    return release.kubectl("exec", "squall-0", "--", "squall", "cluster", "status")


def delete_leader(release):
    release.kubectl("delete", "pod", re.search(r"leader (squall-\d)", cluster_status(release))[1])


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
            self.check_mistakes(release)
            self.check_restore(release)
            self.check_rollback_to_restore(release)

    def test_node_with_root_keeps_secrets_from_actions(self):
        with Release("isolated", "baseline") as release:
            release.install()
            release.helm("upgrade", CHART, CONTENT, ISOLATED, "--set=config.system.user_required=true")
            wait_for("a login", release.log_in)
            self.assertEqual(release.shell("id -un"), "stanley")
            self.assertEqual(release.shell("find -L /run/squall/secrets /var/lib/squall/*key* -type f -readable"), "")
            self.assertEqual(release.shell("find /var/lib/squall -maxdepth 2 -type d -writable; true"), "")
            self.check_content(release)

            release.helm("rollback", "1")
            wait_for("a login", release.log_in)
            self.assertEqual(release.result(release.start("shop.greet"))["result"], "welcome")
            self.assertEqual(release.shell("find /var/lib/squall -mindepth 1 ! -user stanley"), "")

    def test_cluster_serves_through_changes(self):
        with Release("cluster") as release, vault.running(release):
            release.install(CLUSTER, CONTENT, VAULT)
            wait_for_members(release, 3, 3)
            self.assertIn("runner-default", release.shell("hostname"))
            self.assertIn("runner-dmz", release.shell("hostname", "dmz_1"))
            self.check_content(release)
            self.check_secrets(release)
            self.check_leader_deletion(release)
            self.check_upgrade_and_rollback(release)
            self.check_autoscaling(release)
            self.check_drain(release)
            self.check_restore(release)
            self.check_more_voters(release)

    def test_cluster_follows_the_renewal_of_its_authority(self):
        with Release("renewal") as release:

            def certificates():
                return {release.kubectl("exec", pod, "--", "cat", "/var/lib/squall/pki/cert.pem") for pod in release.pods()}

            values = f"certificateAuthority.secretName={authority.issue(release)},config.cluster.name=renewal"
            release.install(CLUSTER, CONTENT, f"--set={values},pools.dmz_1.enabled=false,pools.default.replicas=1")
            before = certificates()
            with release.under_load():
                authority.issue(release)
                wait_for("new certificates", lambda: certificates().isdisjoint(before))
                # Only new connections use them.
                delete_leader(release)
                wait_for_members(release, 3, 1)

    def check_content(self, release):
        def greeting():
            return release.result(release.start("shop.greet"))["result"]

        self.assertIn("greeter", [role["name"] for role in release.get("rbac/roles")])
        self.assertNotIn("has no configuration", release.kubectl("logs", "job/squall-apply"))
        self.assertEqual(greeting(), "hello")
        release.upgrade(r"--set=packs.configs.shop\.yaml.greeting=welcome")
        self.assertEqual(greeting(), "welcome")

    def check_mistakes(self, release):
        for value, message in {
            r"packs.configs.shop\.yaml.greeting=4815162342": 'shop.yaml is invalid: "greeting" is not of type',
            r"packs.configs.other\.yaml=text": "other.yaml: the file contains a string",
            r"rbac.roles.greeter\.yaml.permission_grants[0].permission_types={action_lisst}": "action_lisst",
        }.items():
            with self.assertRaisesRegex(CommandError, "squall-apply"):
                release.upgrade("--set", value)
            log = release.kubectl("logs", "job/squall-apply")
            self.assertIn(message, log)
            self.assertNotIn("4815162342", log)
        self.assertEqual(release.get("configs/shop")["values"]["greeting"], "welcome")

    def check_secrets(self, release):
        for password, other in (("first-walnut", "second-walnut"), ("second-walnut", "first-walnut")):
            vault.put(password)
            shown = f"******** {password.upper()}"
            for pool in ("default", "dmz_1"):
                self.assertEqual(release.result(release.start("shop.show", pool))["stdout"], shown)
            self.assertEqual(release.result(release.start("shop.flow"))["output"]["stdout"], shown)
            for pod in release.pods("app.kubernetes.io/component=server"):
                self.assertEqual([release.deliver(pod, token) for token in (password, other)], [202, 401])
        with vault.sealed():
            execution = release.start("shop.show", "dmz_1")
            wait_for("the reason", lambda: "Vault is sealed" in str(release.get(f"executions/{execution}/wait")))
            release.kubectl("delete", "pods", "-lsquall/pool=dmz_1")
            wait_for_members(release, 3, 3)
        self.assertEqual(release.result(execution)["stdout"], shown)
        history = str(release.get("executions?show_secrets=true"))
        self.assertIn("WALNUT", history)
        self.assertNotIn("walnut", history + release.kubectl("logs", "-lsquall/node", "--tail=-1"))

    def check_autoscaling(self, release):
        def scaling(**settings):
            return "--set=" + ",".join(f"pools.dmz_1.autoscaling.{key}={value}" for key, value in settings.items())

        keda = scaling(enabled="true", prometheusUrl=f"http://{metrics.ADDRESS}")
        objects = render(CLUSTER, keda, "--set=metrics.serviceMonitor.enabled=true", f"--namespace={release.namespace}")
        (scaler,) = (found for found in objects.values() if found["kind"] == "ScaledObject")

        def wait_for_demand(count):
            query = scaler["spec"]["triggers"][0]["metadata"]["query"]
            wait_for(f"a demand of {count}", lambda: metrics.query(query) == [count])

        with metrics.prometheus(release, objects["ServiceMonitor/squall"]), metrics.adapter(release):
            # KEDA's query has a value for a pool without pods, and counts the executions that wait for it.
            release.upgrade("--set=pools.dmz_1.replicas=0")
            wait_for_members(release, 3, 2)
            wait_for_demand(0)
            executions = [release.start("core.local", "dmz_1", cmd=UNTIL_RELEASED, timeout=1800) for _ in range(3)]
            wait_for_demand(3)

            release.upgrade(scaling(enabled="true", provider="hpa", executionsPerPod=2, scaleDownDelaySeconds=0))
            wait_for_members(release, 3, 4)
            wait_for_demand(3)
            with release.under_load():
                for pod in release.pods("squall/pool=dmz_1"):
                    release.kubectl("exec", pod, "--", "touch", "/tmp/go")
                for execution in executions:
                    release.result(execution)
                wait_for_members(release, 3, 3)
            wait_for_demand(0)
            release.upgrade(scaling(enabled="false"), "--set=pools.dmz_1.replicas=1")

    def check_leader_deletion(self, release):
        with release.under_load():
            delete_leader(release)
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
        release.kubectl("exec", pod, "--", "rm", "-f", "/tmp/go")
        execution = release.start("core.local", "dmz_1", cmd=UNTIL_RELEASED, timeout=600)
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
        self.assertIn("datastore-key.json in the pod squall-0", release.kubectl("logs", "job/second"))
        self.assertNotRegex(release.kubectl("logs", "job/squall-restore"), "files-only|Nothing was changed")
        release.upgrade("--set=restore.archive=")
        wait_for("a login", release.log_in)
        self.assertEqual(release.get("keys/token?decrypt=true")["value"], "before")
        self.assertEqual(release.result(release.start("shop.greet"))["result"], "welcome")

    def check_rollback_to_restore(self, release):
        deployed = json.loads(run("helm", "history", "squall", "-n", release.namespace, "-ojson"))[-1]["revision"]
        with self.assertRaisesRegex(CommandError, "only stops the nodes"):
            release.helm("rollback")
        self.assertEqual(release.shell("echo up"), "up")
        release.helm("rollback", str(deployed))
        release.upgrade()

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
