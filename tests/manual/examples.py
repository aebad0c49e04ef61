"""Runs the examples of the manual against a node, in one shell, as a reader would.

* A `yaml`, `python` or `text` block whose first line is a comment with a file name is saved under that name.
* In a `console` block, lines that start with `$ ` are commands, which must succeed. Other lines must occur in the
  command's output, in order; `...` matches any text.
* An ID in the expected output matches any ID, and stands for that ID in the later commands of the page.
* `list` and `get` commands are repeated until their output matches, because events are processed asynchronously.
* A `text` block that starts with `To: ` is a mail, which must arrive exactly once. It is matched like output.
* Other blocks, such as `sh`, aren't run.

Usage: examples.py PROGRAMS [RECIPE...]. If recipes are named, only they are run.
"""

from __future__ import annotations

import os
import re
import select
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field
from pathlib import Path

from fleet import missing_requirement, running_fleet
from mail import MailServer, running_mail_server
from pages import ROOT, Block, code_blocks

WALKTHROUGHS = ["README.md", "docs/getting-started/first-steps.md", "docs/getting-started/tutorial.md", "docs/guides/sensors.md"]
# Each recipe creates a pack of its own.
RECIPES = sorted(str(page.relative_to(ROOT)) for page in ROOT.glob("docs/recipes/*.md"))
# These recipes log in to the hosts of `fleet.py`.
FLEET_RECIPES = ["docs/recipes/approve-a-diff.md", "docs/recipes/renew-a-certificate.md", "docs/recipes/roll-out-to-a-fleet.md"]
FLEET_RECIPES.append("docs/recipes/copy-a-backup.md")
# It turns roles on, so it gets a node of its own.
PROTECTION_RECIPE = "docs/recipes/protect-production.md"
FLEET_RECIPES.append(PROTECTION_RECIPE)
# Its first mail follows the next full minute, so the other recipes run in the meantime.
CRONTAB_RECIPE = "docs/recipes/replace-a-crontab.md"
# The files on these pages are added to a copy of the tutorial's pack.
PACK_ADDITIONS = [
    "docs/guides/chatops.md",
    "docs/guides/webhooks.md",
    "docs/guides/workflows.md",
    "docs/guides/writing-packs.md",
    "docs/reference/action-chains.md",
    "docs/reference/actions.md",
    "docs/reference/approvals.md",
    "docs/reference/criteria.md",
    "docs/reference/datastore.md",
    "docs/reference/inquiries.md",
    "docs/reference/orquesta.md",
    "docs/reference/policies.md",
    "docs/reference/rules.md",
    "docs/reference/timers.md",
]
# These pages show the demo's rule.
DEMO_PAGES = WALKTHROUGHS[:2]
DEMO_RULE = "packs/demo/rules/disk_full.yaml"
# The walkthroughs run after this, which must not switch the demo off.
REGISTER_EXAMPLES = "$ st2 pack register examples"
COPY_PACK = "$ cp -r ~/squall-tutorial/alerts ~/alerts && cd ~/alerts"
CHECK_ADDITIONS = """\
$ squall pack validate .
webhooks/push.yaml:... [unused-webhook]
webhooks/tickets.yaml:... [unused-webhook]
The pack alerts is valid, with 2 warnings
$ echo '{name: kernel, runner_type: action-chain, entry_point: chains/kernel.yaml}' >actions/kernel.yaml
$ st2 pack install "file://$PWD"
$ st2 run alerts.kernel
$ st2 run alerts.disk_usage --key stdout
Filesystem ...
$ st2 run alerts.check_hosts hosts=web1,web2 --key output.replies
['hello web1', 'hello web2']
$ st2 action-alias match 'old logs in /var/log'
| old_logs ...
$ st2 workflow inspect --file actions/workflows/confirm.yaml
No errors found...
"""

# Generous, for machines that are busy with other work.
COMMAND_TIMEOUT = 120.0
STOP_TIMEOUT = 40.0
POLL_INTERVAL = 0.1
ID = re.compile(r"\b[0-9a-f]{24}\b")
FILE_NAME = re.compile(r"# ([\w/.-]+\.(?:yaml|py|txt)|files/\w+)\n")
QUERY = re.compile(r"st2 \S+ (list|get)\b")


class ExampleError(Exception):
    """An example that doesn't behave as its page says."""


@dataclass
class Command:
    line: int
    text: str
    expected: list[str] = field(default_factory=list)


def commands(block: Block) -> list[Command]:
    found: list[Command] = []
    for number, line in enumerate(block.text.splitlines(), block.line):
        if line.startswith("$ "):
            found.append(Command(number, line[2:]))
        elif found[-1].text.endswith("\\"):
            found[-1].text += "\n" + line
        else:
            found[-1].expected.append(line)
    return found


def is_mail(block: Block) -> bool:
    return block.language == "text" and block.text.startswith("To: ")


def match_output(expected: list[str], output: str) -> dict[str, str] | None:
    """Returns the actual ID for each ID in `expected`, or `None` if the output doesn't match."""
    ids: dict[str, str] = {}
    remaining = iter(output.splitlines())
    for line in expected:
        if line == "...":
            continue
        pattern = ID.sub("([0-9a-f]{24})", ".*".join(map(re.escape, line.split("..."))))
        found = next(filter(None, (re.fullmatch(pattern, actual.rstrip()) for actual in remaining)), None)
        if found is None:
            return None
        ids.update(zip(ID.findall(line), found.groups()))
    return ids


def read_until(process: subprocess.Popen[bytes], pattern: str) -> re.Match[str]:
    """Reads a process's output until it contains the pattern."""
    assert process.stdout
    deadline = time.monotonic() + COMMAND_TIMEOUT
    output = b""
    while not (found := re.search(pattern, output.decode(errors="replace"))):
        is_readable = select.select([process.stdout], [], [], max(0.0, deadline - time.monotonic()))[0]
        chunk = os.read(process.stdout.fileno(), 65536) if is_readable else b""
        if not chunk:
            raise ExampleError(f"{process.args!r} {'exited' if is_readable else 'timed out'}:\n{output.decode(errors='replace')}")
        output += chunk
    return found


@contextmanager
def running(arguments: list[str], home: Path, environment: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a process in a group of its own, and stops that group afterwards."""
    with subprocess.Popen(
        arguments, cwd=home, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True
    ) as process:
        try:
            yield process
        finally:
            os.killpg(process.pid, signal.SIGTERM)
            try:
                process.wait(STOP_TIMEOUT)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)


@dataclass
class Terminal:
    """A shell, and the private addresses and paths that replace those in the manual."""

    shell: subprocess.Popen[bytes]
    replacements: dict[str, str]
    mail_server: MailServer
    expected_mails: list[tuple[str, Block]] = field(default_factory=list)

    def localize(self, text: str) -> str:
        for documented, private in self.replacements.items():
            text = text.replace(documented, private)
        return text

    def execute(self, command: str) -> tuple[int, str]:
        assert self.shell.stdin
        self.shell.stdin.write(f"{{ {command}\n}} </dev/null 2>&1; printf '\\n<exit %d>\\n' $?\n".encode())
        self.shell.stdin.flush()
        found = read_until(self.shell, r"\n<exit (\d+)>\n")
        return int(found[1]), found.string[: found.start()]

    def check(self, page: str, command: Command, ids: dict[str, str]) -> None:
        text = ID.sub(lambda found: ids.get(found[0], found[0]), self.localize(command.text))
        expected = [self.localize(line) for line in command.expected]
        deadline = time.monotonic() + COMMAND_TIMEOUT
        while True:
            status, output = self.execute(text)
            if status == 0 and (found := match_output(expected, output)) is not None:
                ids.update(found)
                return
            if status != 0 or not QUERY.match(text) or time.monotonic() > deadline:
                report = [f"{page}:{command.line}: $ {text}", "Expected:", *expected, f"Got exit code {status} and:", output]
                raise ExampleError("\n".join(report))
            time.sleep(POLL_INTERVAL)

    def check_mail(self, page: str, block: Block) -> None:
        expected = self.localize(block.text).splitlines()
        deadline = time.monotonic() + COMMAND_TIMEOUT
        while True:
            mails = self.mail_server.received()
            count = sum(match_output(expected, mail) is not None for mail in mails)
            if count == 1:
                return
            if count > 1 or time.monotonic() > deadline:
                raise ExampleError("\n".join([f"{page}:{block.line}: {count} mails match:", *expected, "Received:", *mails]))
            time.sleep(POLL_INTERVAL)

    def follow(self, page: str, blocks: list[Block]) -> None:
        ids: dict[str, str] = {}
        for block in blocks:
            if block.language == "console":
                for command in commands(block):
                    self.check(page, command, ids)
            elif is_mail(block):
                self.check_mail(page, block)
                self.expected_mails.append((page, block))
            elif block.language in ("yaml", "python", "text") and (name := FILE_NAME.match(block.text)):
                save = f"mkdir -p {Path(name[1]).parent} && printf %s {shlex.quote(block.text)} >{name[1]}"
                self.check(page, Command(block.line, save), ids)

    def follow_pages(self, pages: list[str]) -> None:
        for page in pages:
            self.follow(page, code_blocks((ROOT / page).read_text()))


def reader_environment(programs: Path, home: Path) -> dict[str, str]:
    """Returns the environment of a new user, in which the node needs no network."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("ST2_", "SQUALL_", "XDG_", "GIT_"))}
    identity = {f"GIT_{role}_{part}": "ana@example.org" for role in ("AUTHOR", "COMMITTER") for part in ("NAME", "EMAIL")}
    # The shim of a version manager doesn't work with another home directory.
    path = os.pathsep.join([str(programs), str(Path(sys.executable).resolve().parent), os.environ["PATH"]])
    settings = {"SQUALL_CONTENT__BASE_REQUIREMENTS": "[]", "SQUALL_CONTENT__INDEX_URLS": "[]"}
    return inherited | identity | settings | {"HOME": str(home), "PATH": path, "COLUMNS": "120", "no_proxy": "127.0.0.1"}


def check_demo_listings() -> None:
    rule = (ROOT / DEMO_RULE).read_text()
    for page in DEMO_PAGES:
        listing = next(block for block in code_blocks((ROOT / page).read_text()) if "trigger:" in block.text)
        if not rule.endswith(listing.text):
            raise ExampleError(f"{page}:{listing.line}: the rule differs from {DEMO_RULE}")


def follow_guides(terminal: Terminal) -> None:
    terminal.follow("REGISTER_EXAMPLES", [Block("console", REGISTER_EXAMPLES, 1)])
    terminal.follow_pages(WALKTHROUGHS)
    terminal.follow("COPY_PACK", [Block("console", COPY_PACK, 1)])
    terminal.follow_pages(PACK_ADDITIONS)
    terminal.follow("CHECK_ADDITIONS", [Block("console", CHECK_ADDITIONS, 1)])


def split_crontab_recipe() -> tuple[list[Block], list[Block]]:
    """Splits the recipe before its first mail, which may take at most three commands and ten lines."""
    blocks = code_blocks((ROOT / CRONTAB_RECIPE).read_text())
    setup = blocks[: next(index for index, block in enumerate(blocks) if is_mail(block))]
    typed = [command.text for block in setup if block.language == "console" for command in commands(block)]
    files = [block.text for block in setup if block.language != "console"]
    if len(typed) > 3 or sum(len(text.splitlines()) for text in typed + files) > 10:
        raise ExampleError(f"{CRONTAB_RECIPE}: the first mail takes more than three commands or ten lines")
    return setup, blocks[len(setup) :]


def follow_recipes(terminal: Terminal, recipes: list[str]) -> None:
    setup, rest = split_crontab_recipe() if CRONTAB_RECIPE in recipes else ([], [])
    go_home = Block("console", "$ cd", 1)
    terminal.follow(CRONTAB_RECIPE, [go_home, *setup])
    terminal.follow_pages([page for page in recipes if page != CRONTAB_RECIPE])
    terminal.follow(CRONTAB_RECIPE, [go_home, *rest])
    # Finds duplicates that have arrived since.
    for page, block in terminal.expected_mails:
        terminal.check_mail(page, block)


def run_examples(programs: Path, home: Path, fleet: dict[str, str] | None, mail_server: MailServer, only: list[str]) -> None:
    environment = reader_environment(programs, home) | (fleet or {}) | mail_server.environment()
    # `make run`, on a free port.
    start_node = [str(programs / "squall"), "dev", "--demo", "--listen", "127.0.0.1:0", "--log-level", "error"]
    with running(start_node, home, environment) as node, running(["bash"], home, environment) as shell:
        greeting = read_until(node, r"(?s)(?P<url>http://127\.0\.0\.1:\d+).*\n *(?P<login>[^\n]*st2 login[^\n]*)\n")
        addresses = {"http://127.0.0.1:8080": greeting["url"], "smtp://mail.example.org:587": mail_server.url}
        if fleet:
            addresses["ssh $host"] = f"ssh -F {fleet['SQUALL_SSH__CONFIG_FILE']} $host"
        terminal = Terminal(shell, {"/tmp/squall-": f"{home}/", **addresses}, mail_server)
        terminal.check("the node's greeting", Command(1, greeting["login"]), {})
        if not only:
            follow_guides(terminal)
        recipes = [page for page in only or RECIPES if fleet or page not in FLEET_RECIPES]
        is_postponed = PROTECTION_RECIPE in recipes and only != [PROTECTION_RECIPE]
        follow_recipes(terminal, [page for page in recipes if page != PROTECTION_RECIPE or not is_postponed])
    if is_postponed:
        (home / "admin").mkdir()
        run_examples(programs, home / "admin", fleet, mail_server, [PROTECTION_RECIPE])


def main() -> None:
    # Raises `SystemExit`, so that the node is stopped.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    programs, *only = sys.argv[1:]
    needs_fleet = any(page in FLEET_RECIPES for page in only or RECIPES)
    if missing := needs_fleet and missing_requirement():
        if "SQUALL_TEST_NO_SKIPS" in os.environ:
            sys.exit(f"The recipes for fleets need {missing}.")
        print(f"SKIPPED for lack of {missing}: {', '.join(FLEET_RECIPES)}", file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="manual-") as home:
        # A node that runs as root may run actions as another user.
        os.chmod(home, 0o755)
        try:
            check_demo_listings()
            hosts = running_fleet(Path(home, "servers")) if needs_fleet and not missing else nullcontext()
            with hosts as fleet, running_mail_server(Path(home, "mail")) as mail_server:
                run_examples(Path(programs).resolve(), Path(home), fleet, mail_server, only)
        except ExampleError as error:
            sys.exit(str(error))


if __name__ == "__main__":
    main()
