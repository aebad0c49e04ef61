#!/usr/bin/env python3
"""Runs the parts of squall-bench, and fills the tables of docs/reference/benchmarks.md and the README from their output.

A table stands between `<!-- bench: NAME -->` and `<!-- /bench -->`. Results are kept in target/bench.
"""

import argparse
import hashlib
import json
import os
import platform
import re
import subprocess
import sys
import time
from dataclasses import asdict, dataclass, replace
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
RESULTS = ROOT / "target/bench"
PAGES = [ROOT / "docs/reference/benchmarks.md", ROOT / "README.md"]
BLOCK = re.compile(r"(<!-- bench: ([\w-]+) -->\n).*?(<!-- /bench -->)", re.DOTALL)
# The exit status of a part that has measured everything, and missed a target. It fails the run, but its figures are published.
MISSED_STATUS = 3


@dataclass(frozen=True)
class Row:
    label: str
    part: str
    # The start of a line of the part's output. `#` is a figure, and `*` skips text within the line.
    pattern: str
    # The other cells, with `{}` for each figure.
    cells: str


def latency(label: str, part: str, line: str) -> Row:
    return Row(label, part, line + ": p50 # ms, p99 # ms", "{} / {} ms")


def installation(work: str) -> Row:
    return Row(work, "installation", f"installation at 100 %, {work}: # ms*, # ms*; # times", "{} | {} | {}")


def alert_latency(label: str, rules: int) -> Row:
    pattern = f"alert to started command, {rules} rules*: p50 # ms*a bare shell: p50 # ms"
    return Row(label, "installation", pattern, "{} ms; {} ms")


def limit(label: str) -> Row:
    return Row(label, "limits", f"limit of the machine, {label.strip('`')}: # ms, # per second", "{} ms | {}")


def throughput(label: str, action: str) -> Row:
    return Row(label, "throughput", f"executions/s, {action}: #, *; # ms of the node's CPU", "{}; {} ms")


def context(label: str, shape: str) -> Row:
    return Row(label, "workflow-context", f"context of 10 MB, {shape}: # times", "{} times its size")


def growth(label: str, workload: str) -> Row:
    return Row(label, "workflow-growth", f"{workload}: # times", "{} times that of a tenth of the size")


def waits(label: str, when: str) -> Row:
    pattern = f"100000 waiting workflows, {when}: *, # % of a core*; # MB without program pages"
    return Row(label, "waits", pattern, "{} % of a core; {} MB")


def elements(setting: str) -> Row:
    costs = ": # ms among 100, # ms among 10000;*"
    pattern = f'*"{setting.split()[-1]}"*\n  10 keys{costs}\n  a key for each{costs}'
    return Row(f"`{setting}`", "elements", pattern, "{} / {} | {} / {}")


def oversized(case: str, outcome: str = "rejected") -> Row:
    pattern = f"{case}, 16 at once: all {outcome} within # s, peak # MB;* max # ms"
    return Row(case, "oversized", pattern, "{} | {} | {}")


NOOP = latency("request to result, p50 / p99: `core.noop`", "latency", "POST to terminal state, noop")
NOOPS = throughput("executions per second; the node's CPU time for each: `core.noop`", "noop")
TEN_TASKS = latency("… a workflow of ten", "workflows", "workflow of 10 tasks in sequence, POST to terminal state")
IDLE = Row("idle memory, as `top` shows it (RES)", "idle", "idle resident memory*: # MB", "{} MB")
FAILOVER = latency("leader killed until another has committed, p50 / p99", "cluster-failover", "leader killed*")
RESULT = "measurement | result"

TABLES: dict[str, tuple[str, list[Row]]] = {
    "limits": ("operation | one at a time | per second", [
        limit("`fdatasync`"),
        limit("`sh -c true`"),
        limit("a bare fork in Python"),
    ]),
    "node": (RESULT, [
        NOOP,
        latency("… `core.local true`", "latency", "POST to terminal state, core.local true"),
        latency("… a trivial Python action", "latency", "POST to terminal state, Python, warm"),
        latency("… a workflow of one task", "workflows", "workflow of 1 task, POST to terminal state"),
        TEN_TASKS,
        NOOPS,
        throughput("… `core.local true`", "core.local true"),
        throughput("… Python", "Python, warm"),
        Row("CPU time of Python actions that import `requests`: 30 packs in turn", "python-packs",
            "Python actions of 30 packs in turn: # times", "{} times that of one pack"),
        Row("… without a warm interpreter", "python-packs",
            "Python action that isn't warm: # times", "{} times that of bare Python"),
        Row("webhooks to completed executions, with 100 rules on their trigger and 1,000 on others", "rules",
            "webhook to execution ended, 1000 + 100 rules: # events/s", "{} per second"),
        alert_latency("alert to started command, p50; a bare shell: among 1,000 rules", 1_000),
        alert_latency("… among 10,000 rules", 10_000),
        Row("1,000 concurrent workflows of ten tasks", "workflows",
            "1000 workflows of 10 tasks at once:* all ended after # s", "{} s"),
        Row("a task with 10,000 items", "workflows", "workflow of 10000 items: # s", "{} s"),
        Row("restart to ready, p50", "idle", "start to ready: p50 # ms", "{} ms"),
        IDLE,
        Row("idle memory, without program pages", "idle", "idle memory without program pages*: # MB", "{} MB"),
    ]),
    "installation": ("work | CPU time, ms | at ten times the size | ratio", [
        *map(installation, ["an alert", "a Python action", "an SSH command", "an HTTP request"]),
        *map(installation, ["a page of executions", "a page of events", "a page of rules"]),
        *map(installation, ["the activity of a team's rules", "a team's schedules", "a round of the mix"]),
        *map(installation, ["a second without requests", "an alert after that pause"]),
    ]),
    "history": ("request | p50", [
        Row("last page of 200,000 executions", "history", "last page of 200,000 executions: p50 # ms", "{} ms"),
        Row("first page of 1,000,000 executions of 100 teams: member / administrator", "teams",
            "first page of 1000000 executions of 100 teams, rows: member p50 # ms*administrator p50 # ms", "{} / {} ms"),
        Row("… with the tasks of workflows", "teams",
            "first page of 1000000 executions of 100 teams, with tasks: member p50 # ms*administrator p50 # ms",
            "{} / {} ms"),
        Row("list of 1,000 schedules: with 20,000 / 1,000,000 executions", "schedules",
            "list of 1000 schedules: with 20000 executions p50 # ms*with 1000000 executions p50 # ms", "{} / {} ms"),
    ]),
    "workflows": ("load | added cost", [
        context("peak memory for a context of 10 MB: one string", "text"),
        context("… a list of strings", "lines"),
        context("… a list of small objects", "records"),
        waits("100,000 workflows that wait for a signal", "after their start"),
        waits("… after a restart", "after a restart"),
        Row("… checking them once during that restart", "waits",
            "100000 waiting workflows, the check after a restart: # s", "{} s of CPU time"),
        growth("CPU time for 500 items with a callback URL each", "500 callback URLs"),
        growth("… batches over 2,000 hosts, with as many choices", "2000 hosts in batches with choices"),
        growth("… a workflow that calls itself 1,000 times", "1000 levels of recursion"),
    ]),
    "parameters": ("workload | CPU time", [
        Row(label, "parameters", f"{line}: # times", "{} times that " + baseline) for label, line, baseline in [
            ("a task of a workflow with 6,000 host records", "task of a workflow with 6000 records", "with one record"),
            ("an execution with 7 MB of records and a secret", "parameter of 7 MB of records", "with a string of 7 MB"),
            ("a repeated request for its status", "status with 7 MB of records", "of a small execution"),
            ("… for a list that contains it", "list with 7 MB of records", "of small executions"),
        ]
    ]),
    "elements": ("setting | 10 keys | a key for each", [
        *(elements(f"while_running: {mode}") for mode in ["run", "skip", "queue", "replace"]),
        *map(elements, ["cancel_when", "once_within", "once_after", "threshold", "missing_for", "max_rate"]),
    ]),
    "rules-and-search": ("workload | CPU time, ms | baseline, ms | ratio", [
        Row(label, part, f"{line}: # ms, baseline # ms; ratio #", "{} | {} | {}") for label, part, line in [
            ("an event beside 1,000 rules with `while_running`", "many-rules", "an event*while_running"),
            ("… with `for_each`", "many-rules", "an event*for_each"),
            ("registering 400 rules of one webhook", "many-rules", "400 rules of one webhook"),
            ("`contains` in 200,000 executions", "search", "contains in 200000 executions"),
            ("`filter` in 200,000 executions", "search", "filter in 200000 executions"),
        ]
    ]),
    "oversized": ("input | all done, s | peak memory, MB | slowest `core.noop` meanwhile, ms", [
        oversized("many small objects"),
        oversized("YAML aliases in a pack"),
        oversized("a repeated text in a workflow"),
        oversized("a workflow that calls itself"),
        oversized("the largest event, for an action", "processed"),
        oversized("the largest event, for a workflow", "processed"),
    ]),
    "fleet": (RESULT, [
        Row("Squall, a workflow of edition 2", "fleet", "fleet of 200 hosts, Squall: # s", "{} s"),
        Row("`ssh` with ControlMaster", "fleet", "fleet of 200 hosts, ssh: # s", "{} s"),
        Row("Ansible's `raw`", "fleet", "fleet of 200 hosts, Ansible: # s", "{} s"),
        Row("the node's CPU time for 50 logins, with 10,000 more names in `known_hosts`", "fleet",
            "50 logins with 10000 more known hosts: # times", "{} times as much"),
        Row("200 registered hosts, against their plain addresses", "hosts",
            "200 registered hosts against plain addresses: # times", "{} times as long"),
        Row("a command on one host among 10,000, against one among ten", "hosts",
            "one host among 10000 against one among 10: # times the time, # times", "{} times as long, {} times the CPU"),
    ]),
    "remote-steps": (RESULT, [
        Row("a step on a kept connection with a round trip of 200 ms, against `core.remote`", "remote-steps",
            "a step against core.remote, with a round trip of 200 ms: # times", "{} times as long"),
        Row("three steps on 200 hosts, against scripts that end with their node", "remote-steps",
            "3 steps on 200 hosts against scripts that end with their node: # times", "{} times as long"),
        Row("the node's CPU time for these", "remote-steps", "the node's CPU time for these steps: # times", "{} times as much"),
    ]),
    "copy": (RESULT, [
        Row("`core.copy` of 2 GiB, against a pipe of two `ssh` commands", "copy",
            "a copy of 2048 MiB against a pipe of two ssh commands: # times", "{} times as long"),
        Row("growth of the node's memory", "copy", "growth of the node's memory during these copies: # MB", "{} MB"),
    ]),
    "rollout": (RESULT, [
        Row("an item among 1,000 hosts, against one among 100", "rollout",
            "an item of a rollout among 1000 hosts against one among 100: # times the node's CPU, # times",
            "{} times the CPU, {} times the storage"),
    ]),
    "cluster": (RESULT, [
        latency(NOOP.label, "cluster-latency", "cluster, POST to terminal state, noop"),
        Row("executions per second, from 48 connections", "cluster-latency", "cluster, executions/s, noop: # (", "{}"),
        Row("200 concurrent workflows of ten tasks", "cluster-workflows",
            "cluster: 200 workflows of 10 tasks at once:* all ended after # s", "{} s"),
        FAILOVER,
    ]),
    "headlines": ("Measurement | Squall | For comparison", [
        replace(alert_latency("From an alert to its started command, among 1,000 rules (median)", 1_000),
                cells="{} ms | {} ms to start a bare shell"),
        Row("A Python action that imports `requests` and `yaml`, from request to result (median)", "python",
            "Python action importing requests and yaml, warm: p50 # ms*\na fresh interpreter that imports them: p50 # ms",
            "{} ms | {} ms for `python` to import them"),
        Row("Five commands on 200 hosts behind a jump host", "fleet",
            "fleet of 200 hosts, Squall: # s*\nfleet of 200 hosts, ssh: # s*\n*\nfleet of 200 hosts, Ansible: # s",
            "{} s | {} s with `ssh`, {} s with Ansible"),
        replace(IDLE, label="Memory of an idle node, as `top` shows it", cells="{} MB | –"),
    ]),
}
ROWS = [row for _, rows in TABLES.values() for row in rows]
PUBLISHED_PARTS = list(dict.fromkeys(row.part for row in ROWS))


@dataclass(frozen=True)
class Subject:
    """The program and the machine that all results must share."""

    version: str
    sha256: str
    machine: str

    @staticmethod
    def of(program: Path) -> "Subject":
        version = subprocess.check_output([program, "--version"], text=True).split()[1]
        model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
        processor = model[1] if model else platform.machine()
        memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
        machine = f"{len(os.sched_getaffinity(0))} cores ({processor}) with {memory:.0f} GiB of memory"
        return Subject(version, hashlib.sha256(program.read_bytes()).hexdigest(), machine)

    @staticmethod
    def recorded() -> "Subject":
        return Subject(**json.loads((RESULTS / "subject.json").read_text()))

    def record(self) -> None:
        path = RESULTS / "subject.json"
        if path.exists() and self != Subject.recorded():
            sys.exit(f"{RESULTS} has results of another program or machine. Remove it to start again.")
        RESULTS.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(asdict(self)))


def run_part(part: str, bin_dir: Path) -> bool:
    Subject.of(bin_dir / "squall").record()
    outcome, output = RESULTS / f"{part}.json", RESULTS / f"{part}.txt"
    outcome.unlink(missing_ok=True)
    names = part.split("-", 1) if part.startswith("cluster-") else [part]
    print(f"== {part}", flush=True)
    begin = time.monotonic()
    with output.open("w") as file:
        status = subprocess.call([bin_dir / "squall-bench", "--bin-dir", bin_dir, *names], stdout=file, stderr=file)
    seconds = round(time.monotonic() - begin)
    # A build may have replaced the program meanwhile.
    Subject.of(bin_dir / "squall").record()
    outcome.write_text(json.dumps({"status": status, "seconds": seconds}))
    print(f"{output.read_text()}== {part} {'failed' if status else 'completed'} after {seconds} s", flush=True)
    return status == 0


def status_of(part: str) -> int | None:
    outcome = RESULTS / f"{part}.json"
    return int(json.loads(outcome.read_text())["status"]) if outcome.exists() else None


def figures(row: Row) -> list[str]:
    """Returns nothing unless the part has run to its end and printed the row's line."""
    if status_of(row.part) not in (0, MISSED_STATUS):
        return []
    pattern = re.escape(row.pattern).replace(r"\*", ".*?").replace(r"\#", r"([+-]?\d+(?:\.\d+)?)")
    found = re.search("^" + pattern, (RESULTS / f"{row.part}.txt").read_text(), re.MULTILINE)
    numbers = map(float, found.groups()) if found else []
    return [f"{number:,.0f}" if abs(number) >= 9.95 else f"{number:#.2g}" for number in numbers]


def block(name: str) -> str:
    if name == "subject":
        subject = Subject.recorded()
        missed = ", ".join(f"`{part}`" for part in PUBLISHED_PARTS if status_of(part) == MISSED_STATUS)
        failure = f"The run failed, because these parts missed a target: {missed}.\n" if missed else ""
        return f"Measured with `make bench`: Squall {subject.version} on {subject.machine}.\n{failure}"
    header, rows = TABLES[name]
    lines = [f"| {header} |", "|---" * len(header.split("|")) + "|"]
    lines += [f"| {row.label} | {row.cells.format(*figures(row))} |" for row in rows]
    return "\n".join(lines) + "\n"


def write() -> None:
    if missing := [f"  {row.part}: {row.pattern!r}" for row in ROWS if not figures(row)]:
        sys.exit("\n".join(["Nothing was written. No complete part has printed these figures:", *missing]))
    texts = {page: page.read_text() for page in PAGES}
    marked = {found[2] for text in texts.values() for found in BLOCK.finditer(text)}
    if unmatched := marked ^ {"subject", *TABLES}:
        sys.exit(f"Nothing was written. These lack a marker or a table: {', '.join(sorted(unmatched))}")
    for page, text in texts.items():
        page.write_text(BLOCK.sub(lambda found: f"{found[1]}\n{block(found[2])}\n{found[3]}", text))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    run = commands.add_parser("run", help="measure, and keep the output")
    run.add_argument("parts", nargs="*", metavar="PART", help=f"by default: {' '.join(PUBLISHED_PARTS)}")
    release = Path(os.environ.get("CARGO_TARGET_DIR", Path.home() / ".cache/squall/target")) / "release"
    run.add_argument("--bin-dir", type=Path, default=release, help="directory of squall, st2 and squall-bench")
    commands.add_parser("write", help="fill the tables from the kept output")
    arguments = parser.parse_args()
    if arguments.command == "write":
        write()
    elif failed := [part for part in arguments.parts or PUBLISHED_PARTS if not run_part(part, arguments.bin_dir.resolve())]:
        sys.exit(f"These parts failed: {' '.join(failed)}")


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))
