"""Paths and commands that all tests of the chart use."""

import os
import subprocess
from contextlib import contextmanager
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
CHART = HERE.parent / "squall"
CLUSTER, CONTENT, OPTIONS, VAULT = (f"--values={HERE}/values/{name}.yaml" for name in ("cluster", "content", "options", "vault"))
ISOLATED = f"--values={HERE.parent}/examples/isolated-actions.yaml"


class CommandError(AssertionError):
    pass


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=900, **options)
    if done.returncode != 0:
        raise CommandError(f"{command[0]} {command[1]} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


@contextmanager
def server(*command):
    """Runs a program in the lab during the block."""
    with open(f"{os.environ['LAB']}/logs/{command[0]}.log", "w") as log:
        with subprocess.Popen(command, stdout=log, stderr=log) as process:
            try:
                yield
            finally:
                process.kill()


def template(*arguments, release="squall"):
    # Helm gets no cluster to contact.
    return run("helm", "template", release, CHART, "--kubeconfig=/dev/null", "--namespace=ops", *arguments)


def render(*arguments, release="squall"):
    """Returns the objects by KIND/NAME."""
    objects = [found for found in yaml.load_all(template(*arguments, release=release), yaml.CSafeLoader) if found]
    by_name = {f"{found['kind']}/{found['metadata']['name']}": found for found in objects}
    assert len(by_name) == len(objects), "two objects have the same name"
    return by_name
