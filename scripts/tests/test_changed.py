"""`make test-changed` chooses by the table of subjects and by the crates' dependencies."""

import subprocess
import sys
import unittest
from contextlib import chdir, contextmanager
from pathlib import Path, PurePosixPath

from changed_tests import changed_files, choose, default_commit, explain
from subjects import Module, parse_subjects, table_problems
from trees import directory, git, repository
from workspace import Workspace

SCRIPT = Path(__file__).resolve().parents[1] / "changed_tests.py"
TEST = "#[test]\nfn works() {}\n"
TABLE = """
[basics]
folders = ["core", "node"]
modules = ["e2e::start"]

[hosts]
folders = ["core/src/{hosts,keys.rs}", "core/tests/contract"]
modules = ["e2e::fleet::{keys,locks}"]
main = ["start::works"]

[web]
folders = ["web"]
checks = ["web"]
"""


def crate(name, dependencies=""):
    return f'[package]\nname = "{name}"\nedition = "2024"\n{dependencies}'


FILES = {
    "Cargo.toml": '[workspace]\nresolver = "3"\nmembers = ["core", "middle", "node", "other", "tests"]',
    "core/Cargo.toml": crate("base"),
    "core/src/lib.rs": "",
    "core/src/hosts/mod.rs": "",
    "core/tests/main.rs": "mod contract;",
    "core/tests/contract/mod.rs": TEST,
    "middle/Cargo.toml": crate("middle", '[dependencies]\nbase = { path = "../core" }'),
    "middle/src/lib.rs": "",
    "node/Cargo.toml": crate("node", '[dependencies]\nmiddle = { path = "../middle" }'),
    "node/src/main.rs": "",
    "node/tests/main.rs": TEST,
    "other/Cargo.toml": crate("other"),
    "other/src/lib.rs": "",
    "tests/Cargo.toml": crate("e2e", 'autotests = false\n[[test]]\nname = "main"'),
    "tests/subjects.toml": TABLE,
    "tests/tests/main.rs": "//! Tests.\n\nmod fleet;\nmod start;\n",
    "tests/tests/start.rs": "use crate::fleet::locks::wait;\n" + TEST,
    "tests/tests/fleet/mod.rs": "mod bed;\nmod keys;\nmod locks;\n",
    "tests/tests/fleet/bed.rs": "",
    "tests/tests/fleet/keys.rs": TEST,
    "tests/tests/fleet/locks.rs": TEST,
    "tests/tests/fleet/pack/pack.yaml": "",
}


@contextmanager
def project():
    with repository(FILES) as root, chdir(root):
        git(root, "branch", "--move", "--force", "main")
        yield root


class ChoiceTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(project())
        cls.workspace, cls.subjects = Workspace(), parse_subjects(TABLE)

    def choose(self, *files):
        return choose(self.workspace, self.subjects, list(map(PurePosixPath, files)))

    def modules(self, *files):
        return " ".join(map(str, self.choose(*files).all_modules()))

    def test_code_selects_its_crate_the_units_of_dependents_and_its_closest_subject(self):
        choice = self.choose("core/src/hosts/mod.rs")
        self.assertEqual(self.modules("core/src/hosts/mod.rs"), "base e2e::fleet::keys e2e::fleet::locks e2e::start::works")
        programs = sorted(target.id for target in self.workspace.targets if choice.needs(target))
        self.assertEqual(programs, ["base/lib/base", "base/test/main", "e2e/test/main", "middle/lib/middle", "node/bin/node"])
        self.assertIn("(package(=node) - kind(test))", choice.to_filter())
        self.assertIn("the subjects: basics, web", explain(choice, self.subjects))
        self.assertEqual(self.modules("core/src/lib.rs"), "base e2e::start")

    def test_file_of_tests_selects_the_modules_that_use_it(self):
        for file, modules in [
            ("fleet/keys.rs", "e2e::fleet::keys"),
            ("fleet/locks.rs", "e2e::fleet::locks e2e::start"),
            ("fleet/bed.rs", "e2e::fleet e2e::start"),
            ("fleet/pack/pack.yaml", "e2e::fleet e2e::start"),
            ("fleet/deleted.rs", ""),
            ("main.rs", ""),
        ]:
            with self.subTest(file):
                self.assertEqual(self.modules(f"tests/tests/{file}"), modules)
        self.assertEqual(self.modules("node/tests/main.rs"), "node")

    def test_tests_that_the_table_names_count_as_code(self):
        self.assertEqual(self.choose("core/tests/contract/mod.rs").dependents, {"middle", "node"})

    def test_other_files_select_checks(self):
        for file, check in [("web/src/page.ts", "web"), ("core/README.md", "links"), ("tests/tests/main.rs", "selection")]:
            with self.subTest(file):
                self.assertEqual((self.choose(file).checks, self.modules(file)), ({check}, ""))

    def test_deleted_test_has_all_programs_built(self):
        self.assertEqual(self.choose("tests/tests/fleet/deleted.rs").checks, {"selection"})

    def test_file_without_a_subject_is_named(self):
        self.assertIn("subjects.toml: notes.txt\nNo test runs.", explain(self.choose("notes.txt"), self.subjects))


class ChangesTest(unittest.TestCase):
    def test_committed_edited_moved_and_new_files_count(self):
        with project() as root:
            git(root, "tag", "before")
            git(root, "mv", "core/src/hosts/mod.rs", "core/src/hosts.rs")
            git(root, "commit", "--message", "Move")
            (root / "node/src/main.rs").write_text("edited")
            (root / "né w").write_text("")
            self.assertEqual(list(map(str, changed_files("HEAD"))), ["node/src/main.rs", "né w"])
            self.assertEqual(len(changed_files("before")), 4)

    def test_commits_of_a_branch_count_by_default(self):
        with project() as root:
            git(root, "switch", "--create", "feature")
            (root / "node/src/main.rs").write_text("edited")
            git(root, "commit", "--all", "--message", "Edit")
            self.assertEqual(list(map(str, changed_files(default_commit()))), ["node/src/main.rs"])

    def test_no_change_selects_nothing_and_an_unknown_commit_fails(self):
        with project():
            same, unknown = (
                subprocess.run([sys.executable, "-B", SCRIPT, *commit], capture_output=True, text=True)
                for commit in ([], ["nowhere"])
            )
        self.assertEqual((same.returncode, same.stdout), (0, ""))
        self.assertIn("Nothing has changed since main", same.stderr)
        self.assertEqual((unknown.returncode, unknown.stdout), (1, ""))
        self.assertIn("Can't compare this tree with nowhere", unknown.stderr)


class TableTest(unittest.TestCase):
    FILES = ["core/src/hosts/mod.rs", "core/src/keys.rs", "core/tests/contract/mod.rs", "node/main.rs", "web/page.ts"]
    TESTS = ["base", "e2e::start::works", "e2e::fleet::keys::works", "e2e::fleet::locks::works"]

    def problems(self, files, tests):
        with directory(dict.fromkeys(files, "")) as root, chdir(root):
            return table_problems(parse_subjects(TABLE), list(map(PurePosixPath, files)), list(map(Module.parse, tests)))

    def test_complete_table_passes(self):
        self.assertEqual(self.problems(self.FILES, self.TESTS), [])

    def test_module_in_no_row_fails(self):
        problems = self.problems(self.FILES, [*self.TESTS, "e2e::fleet::keys_2::a", "e2e::fleet::keys_2::b"])
        self.assertEqual(problems, ["tests/subjects.toml: no subject has the module e2e::fleet::keys_2."])

    def test_file_in_no_row_fails(self):
        problems = self.problems([*self.FILES, "README.md", "new/lib.rs"], self.TESTS)
        self.assertEqual(problems, ["tests/subjects.toml: no subject has the file new/lib.rs."])

    def test_mistaken_row_is_named(self):
        for row, message in [
            ("folder = []", r"\[a\] needs the key folders"),
            ("folders = []\nmodule = []", r"\[a\] has the key module, which is none of"),
            ("folders = []\nchecks = 'web'", r"checks of \[a\] must be a list"),
        ]:
            with self.subTest(row), self.assertRaisesRegex(ValueError, message):
                parse_subjects(f"[a]\n{row}")

    def test_name_that_matches_nothing_fails(self):
        self.assertEqual(
            self.problems(self.FILES[:-1], self.TESTS[:-1]),
            [
                "tests/subjects.toml: [hosts] names e2e::fleet::locks, which doesn't exist.",
                "tests/subjects.toml: [web] names web, which doesn't exist.",
            ],
        )
