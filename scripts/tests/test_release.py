"""`make release` accepts only a commit that is ready, and lists what the programs contain."""

from __future__ import annotations

import unittest

from bill_of_materials import crates, npm_packages
from check_release import ROOT, changelog_problems, find_problems, read_version, version_problems
from trees import directory, git, repository

CHART = "deploy/helm/squall/Chart.yaml"
READY = {
    "Cargo.toml": 'version = "1.10.0"\n',
    "Cargo.lock": 'name = "squall"\nversion = "1.10.0"\n',
    CHART: 'version: 1.10.0\nappVersion: "1.10.0"\n',
    "deploy/ansible/galaxy.yml": "version: 1.10.0\n",
    "CHANGELOG.md": "# Changelog\n\n## 1.10.0\n\n### Rules\n\n* A change.\n\n## Releases\n\n| 1.9.0 | `abc123` | 8 |\n",
    "scripts/last-release.sh": "release=abc123\n",
}


class ReleaseTest(unittest.TestCase):
    def test_versions_in_this_repository_agree(self) -> None:
        self.assertEqual(list(version_problems(ROOT, read_version(ROOT))), [])

    def test_this_repository_compares_with_its_last_release(self) -> None:
        self.assertEqual([problem for problem in changelog_problems(ROOT, read_version(ROOT)) if "compares" in problem], [])

    def test_each_mistake_in_a_file_is_reported_once(self) -> None:
        for name, right, wrong, message in [
            ("Cargo.toml", "1.10.0", "1.10.0-dev", "MAJOR.MINOR.PATCH"),
            ("Cargo.lock", "1.10.0", "1.9.0", "cargo update"),
            (CHART, " 1.10.0", " 1.9.0", "version is 1.9.0"),
            (CHART, '"1.10.0"', '"1.9.0"', "appVersion is 1.9.0"),
            ("deploy/ansible/galaxy.yml", "version", "name", "version is missing"),
            ("CHANGELOG.md", "1.10.0", "1.10.0 (unreleased)", "must be '## 1.10.0'"),
            ("CHANGELOG.md", "* A change.", "", "no changes"),
            ("CHANGELOG.md", "1.9.0", "1.10.0", "isn't newer"),
            ("CHANGELOG.md", "Releases", "History", "is missing"),
            ("scripts/last-release.sh", "abc123", "def456", "compares with def456"),
        ]:
            with self.subTest(message), repository(READY | {name: READY[name].replace(right, wrong)}) as root:
                [problem] = find_problems(root)
                self.assertIn(message, problem)

    def test_tag_must_match_the_version_and_the_commit(self) -> None:
        with repository(READY) as root:
            git(root, "tag", "--message", "Release", "v1.10.0")
            self.assertEqual(list(find_problems(root, "v1.10.0")), [])
            self.assertEqual(list(find_problems(root, "v2.0.0")), ["the tag must be v1.10.0, not v2.0.0"])
            git(root, "tag", "v1.10.1")
            self.assertEqual(list(find_problems(root)), ["the tag must be v1.10.0, not v1.10.1"])
            git(root, "commit", "--allow-empty", "--message", "Go on")
            self.assertEqual(list(find_problems(root)), ["the tag v1.10.0 belongs to another commit"])

    def test_uncommitted_file_is_refused(self) -> None:
        with repository(READY) as root:
            (root / "new.rs").touch()
            self.assertEqual(list(find_problems(root)), ["there are uncommitted changes:\n?? new.rs"])

    def test_outdated_and_missing_programs_are_refused(self) -> None:
        with repository(READY) as root, directory({"squall": "#!/bin/sh\necho squall 1.9.0\n"}) as programs:
            (programs / "squall").chmod(0o755)
            outdated, missing = find_problems(root, programs=programs)
            self.assertIn("reports 'squall 1.9.0'", outdated)
            self.assertIn("st2 doesn't run", missing)

    def test_bill_of_materials_lists_only_shipped_libraries(self) -> None:
        names = {library.name for library in [*crates("x86_64-unknown-linux-gnu"), *npm_packages()]}
        self.assertLessEqual({"libsqlite3-sys", "mongodb", "clap_mangen", "react", "@lezer/common"}, names)
        self.assertEqual(names & {"proptest", "protox", "windows-sys", "vitest", "model"}, set())
