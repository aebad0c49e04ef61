"""Checks of the chart that need no cluster."""

import base64
import os
import re
import runpy
import tempfile
import tomllib
import unittest
from pathlib import Path

import yaml
from chart import CHART, CLUSTER, CONTENT, ISOLATED, OPTIONS, ROOT, CommandError, render, run, template

EVERYTHING = (CLUSTER, CONTENT, OPTIONS)
VARIANTS = [(), (ISOLATED, "--set=rbac.enabled=true"), (CLUSTER, "--set=pools.default.enabled=false"), EVERYTHING]


def pod_of(workload):
    return workload["spec"]["template"]["spec"]


def effective_config(objects, workload):
    """Returns the configuration as `squall` reads it from the files and variables of the workload's pods."""
    pod = pod_of(workload)
    volumes = {volume["name"]: volume for volume in pod["volumes"]}
    fields = {"metadata.name": workload["metadata"]["name"] + "-0", "status.podIP": "127.0.0.1"}
    env = {}
    for variable in pod["containers"][0]["env"]:
        value = variable.get("value") or fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda reference: env[reference[1]], value)
    with tempfile.TemporaryDirectory() as root:
        for mount in pod["containers"][0]["volumeMounts"]:
            Path(root + mount["mountPath"]).mkdir(parents=True)
        for source in volumes["squall-secrets"]["projected"]["sources"]:
            (item,) = source["secret"]["items"]
            secret = objects.get("Secret/" + source["secret"]["name"])
            # Of the Secrets outside of the chart, only MongoDB's URL is parsed.
            content = base64.b64decode(secret["data"][item["key"]]) if secret else b"mongodb://127.0.0.1:1"
            Path(root, "run/squall/secrets", item["path"]).write_bytes(content)
        text = objects["ConfigMap/" + volumes["squall-config"]["configMap"]["name"]]["data"]["squall.toml"]
        file = Path(root, "squall.toml")
        file.write_text(text.replace("/run/squall/", root + "/run/squall/"))
        return tomllib.loads(run(os.environ["SQUALL_TEST_BIN_DIR"] + "/squall", "config", "--config", file, env=env))


class Rendering(unittest.TestCase):
    def test_variants_pass_lint_and_render_the_same_twice(self):
        for values in [*VARIANTS, (CONTENT, "--set=restore.archive=a.tar.gz,restore.keySecret.name=key")]:
            with self.subTest(values):
                run("helm", "lint", "--strict", CHART, *values)
                self.assertEqual(template(*values), template(*values, "--is-upgrade"))

    def test_rbac_is_configured_only_if_a_value_says_so(self):
        for values, expected in [((), None), (("--set=rbac.enabled=false",), False), (VARIANTS[1], True)]:
            with self.subTest(values):
                texts = [(found.get("data") or {}).get("squall.toml") for found in render(*values).values()]
                settings = {tomllib.loads(text).get("rbac", {}).get("enable") for text in texts if text}
                self.assertEqual(settings, {expected})

    def test_squall_accepts_each_configuration_and_one_workload_serves_the_default_pool(self):
        for values in VARIANTS:
            with self.subTest(values):
                objects = render(*values)
                nodes = [found for found in objects.values() if found["kind"] in ("StatefulSet", "Deployment")]
                configs = [effective_config(objects, node) for node in nodes]
                pools = [config["runners"]["pools"] for config in configs if "runner" in config["node"]["roles"]]
                self.assertEqual(pools.count(["default"]), 1)

    def test_schema_knows_the_sections_of_the_configuration(self):
        objects = render()
        schema = yaml.safe_load((CHART / "values.schema.json").read_text())
        sections = effective_config(objects, objects["StatefulSet/squall"])
        self.assertCountEqual(schema["definitions"]["config"]["properties"], sections)

    def test_pool_settings_override_only_that_pool(self):
        objects = render(*EVERYTHING)
        default, dmz = (objects[name] for name in sorted(objects) if name.startswith("Deployment/"))
        for pool, slots, zone, image in ((default, 30, "inner", "squall@sha256:"), (dmz, 5, "dmz", "squall:tools")):
            container, config = pod_of(pool)["containers"][0], effective_config(objects, pool)
            self.assertEqual(config["runners"]["max_concurrent"], slots)
            self.assertEqual(config["secrets"]["vault"]["kubernetes"]["role"], 'a "b" \\ <ü>')
            self.assertNotIn("rule_enforcements_ttl", config["garbage_collector"])
            self.assertEqual([found["value"] for found in container["env"] if found["name"] == "ZONE"], [zone])
            self.assertIn({"name": "TEAM", "value": "ops"}, container["env"])
            self.assertIn(image, container["image"])
            self.assertEqual(container["securityContext"]["readOnlyRootFilesystem"], pool is default)
            self.assertTrue(pod_of(pool)["automountServiceAccountToken"])
            self.assertNotIn("replicas", pool["spec"])
        self.assertGreater(pod_of(dmz)["terminationGracePeriodSeconds"], 3600)

    def test_changes_restart_only_the_pods_that_need_it(self):
        def pods(*values):
            found = render(CLUSTER, CONTENT, *values)
            return [found[name]["spec"]["template"] for name in ("StatefulSet/squall", "Deployment/squall-runner-default")]

        before = pods()
        for change, restarts in {
            r"pools.gpu.replicas=1,packs.configs.a\.yaml.b=c,rbac.roles.a\.yaml.name=a": [False, False],
            "pools.default.config.log.level=debug": [False, True],
            "rabbitmq.url=amqp://other": [True, True],
        }.items():
            self.assertEqual([old != new for old, new in zip(before, pods("--set", change))], restarts, change)

    def test_long_and_odd_names_stay_valid_and_distinct(self):
        pools = f"--set=pools.dmz-1.replicas=1,pools.{'p' * 63}.replicas=1,pools.7.replicas=1"
        for release in ("1.0", "r" * 53):
            for found in render(CLUSTER, CONTENT, pools, release=release).values():
                self.assertRegex(found["metadata"]["name"], r"^[a-z][a-z0-9-]{0,61}[a-z0-9]$")

    def test_mistakes_are_rejected_by_name(self):
        for message, *values in [
            ("replicaCount", "replicaCount=3"),
            ("runnners", "config.runnners.max_concurrent=1"),
            ("StackStorm's chart", "st2actionrunner.replicas=3"),
            ("packs.configs.*ends in .yaml", "packs.configs.jira.url=a"),
            ("pools.Big.*lowercase", "pools.Big.replicas=1", CLUSTER),
            ("manifest.*pack", "apply.manifest.pack={jira}"),
            ("the role greter", r"rbac.assignments.ana\.yaml.roles={greeter,greter}", CONTENT),
            ("repository", "image.repository=squall:1"),
            ("postgresql.url, rabbitmq.url", "mongodb.url=mongodb://db"),
            ("a cluster needs", "server.replicas=3"),
            ("pools.gpu needs a cluster", "pools.gpu.replicas=1"),
            ("ingress.hosts", "ingress.enabled=true"),
            ("backup.existingClaim", "backup.enabled=true"),
            ("user_required", "rbac.enabled=true"),
            ("rbac.enabled", r"rbac.roles.a\.yaml.name=a"),
            ("config.node.stop_timeout", "config.node.stop_timeout=1h"),
            ("replicas", "server.replicas=2", CLUSTER),
            ("not both", "mongodb.urlSecret.name=db", CLUSTER),
            ("prometheusUrl", "pools.default.autoscaling.enabled=true", CLUSTER),
            ("exceeds", "pools.default.autoscaling.minReplicas=11", *EVERYTHING),
        ]:
            with self.subTest(values), self.assertRaisesRegex(CommandError, message):
                template("--set", *values)

    def test_pods_that_share_a_volume_share_an_selinux_level(self):
        def contexts(*values):
            found = render(CONTENT, "--set=restore.archive=a.tar.gz", *values)
            workloads = (
                found["StatefulSet/squall"],
                found["Job/squall-restore"],
                found["CronJob/squall-backup"]["spec"]["jobTemplate"],
            )
            return [pod_of(workload)["securityContext"] for workload in workloads]

        def level(*values):
            (shared,) = {context.get("seLinuxOptions", {}).get("level") for context in contexts(*values)}
            return shared

        self.assertRegex(level(ISOLATED), r"^s0:c\d+,c\d+$")
        self.assertNotEqual(level(), level("--namespace=other"))
        self.assertEqual(level("--set=server.podSecurityContext.seLinuxOptions.level=s0:c1"), "s0:c1")
        self.assertIsNone(level("--set=podSecurityContext.runAsUser=null"))
        self.assertIsNone(level("--api-versions=security.openshift.io/v1"))
        for context in contexts("--set=platformAssignsIds=true"):
            self.assertCountEqual(context, ["runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"])

    def test_restore_stops_runners_with_and_without_pruning(self):
        def specs(kind, *values):
            objects = render(*EVERYTHING, "--set=restore.archive=a.tar.gz", *values)
            return [found["spec"] for found in objects.values() if found["kind"] == kind]

        self.assertEqual([spec["replicas"] for spec in specs("Deployment")], [0, 0])
        (scaler,) = specs("ScaledObject")
        self.assertEqual((scaler["minReplicaCount"], scaler["triggers"][0]["metadata"]["query"]), (0, "vector(0)"))
        self.assertEqual(specs("Deployment", "--is-upgrade"), [])

    def test_rollout_that_would_take_the_majority_is_rejected(self):
        objection = runpy.run_path(str(CHART / "files/check_voters.py"))["objection"]
        for wanted, up in (3, []), (3, [0, 1, 2]), (3, [0, 1]), (5, [0, 1, 2]), (5, [1, 2, 3, 4]), (5, [0, 2, 3]):
            self.assertIsNone(objection(wanted, up), up)
        for wanted, up in (3, [1, 2]), (3, [0, 2]), (5, [1, 2]), (5, [0, 3, 4]):
            self.assertIn("majority", objection(wanted, up), up)
        self.assertIn("remove voters first", objection(3, [0, 1, 2, 3, 4]))
        arguments = pod_of(render(CLUSTER)["Job/squall-check-voters"])["containers"][0]["args"]
        self.assertEqual(arguments[:2], ["3", "squall-0.squall-nodes.ops.svc.cluster.local.:8080"])
        self.assertNotIn("Job/squall-check-voters", render(CLUSTER, "--set=checkVoters=false"))

    def test_numbers_that_helm_rounds_are_rejected(self):
        with self.assertRaisesRegex(CommandError, r"packs.configs.a.yaml.ids.1: .*quotes"):
            template('--set-json=packs.configs={"a.yaml": {"ids": [9007199254740991, 123456789012345678]}}')

    def test_alerts_are_current_valid_and_limited_to_the_release(self):
        original = (ROOT / "deploy/monitoring/alerts.yml").read_text()
        self.assertTrue(original == (CHART / "files/alerts.yml").read_text(), f"copy alerts.yml to {CHART}/files")
        objects = render(*EVERYTHING)
        alerts = objects["PrometheusRule/squall"]["spec"]
        (scaler,) = (found for found in objects.values() if found["kind"] == "ScaledObject")
        rules = alerts["groups"][0]["rules"]
        rules.append({"record": "scaler", "expr": scaler["spec"]["triggers"][0]["metadata"]["query"]})
        for rule in rules:
            self.assertNotRegex(rule["expr"], r'\b(squall_\w+|up)\b(?!{job="ops/squall")')
        run("promtool", "check", "rules", "/dev/stdin", input=yaml.safe_dump(alerts))

    def test_examples_of_the_manual_render(self):
        examples = re.findall(
            r"^```yaml\n(?!# prometheus)(.*?)^```", (ROOT / "docs/operations/kubernetes.md").read_text(), re.M | re.S
        )
        self.assertTrue(examples)
        with tempfile.TemporaryDirectory() as directory:
            files = [Path(directory, str(number)) for number in range(len(examples))]
            for file, example in zip(files, examples):
                file.write_text(example)
            objects = render(*(f"--values={file}" for file in files))
        effective_config(objects, objects["StatefulSet/squall"])

    def test_chart_has_the_version_of_the_programs(self):
        version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual([chart["version"], chart["appVersion"]], [version, version])
