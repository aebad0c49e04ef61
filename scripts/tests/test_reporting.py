"""The report of a test run judges skips, and adds up CPU time."""

from __future__ import annotations

import io
import unittest
from contextlib import redirect_stdout

from test_report import RECORDINGS, report
from trees import directory


class ReportTest(unittest.TestCase):
    def test_only_missing_recordings_excuse_a_skip(self) -> None:
        for missing, failure, succeeds in [
            ([RECORDINGS], "", True),
            ([RECORDINGS], "<failure/>", False),
            (["root"], "", False),
            (["root", RECORDINGS], "", False),
            ([RECORDINGS, "root"], "", False),
        ]:
            files = {
                "rust.xml": f'<testcase classname="e2e" name="golden">{failure}</testcase>',
                "rust.skipped": "".join(f"e2e\tgolden\t{name}\tget it\n" for name in missing),
            }
            with self.subTest(missing=missing, failure=failure), directory(files) as results:
                self.assertEqual(report(results, allows_skips=False), succeeds)
                self.assertEqual("e2e golden" in (results / "skipped.txt").read_text(), not failure)

    def test_cpu_time_is_ranked_by_module(self) -> None:
        rows = "e2e\tflat\t3\t0\ne2e\trules::a\t1.5\t0.5\ne2e\trules::timers::b\t2\t0.5\ne2e\ttruncated\n"
        with directory({"cpu.tsv": rows}) as results:
            self.assertTrue(report(results, allows_skips=False))
            lines = (results / "cpu-by-module.txt").read_text().splitlines()
            self.assertEqual(lines, ["   4.5 s    2 tests  e2e rules", "   3.0 s    1 tests  e2e"])

    def test_costly_tests_are_named_on_request(self) -> None:
        rows = "e2e\trules::cheap\t9\t1\ne2e\trules::costly\t9\t1.5\n"
        for is_requested in [True, False]:
            with directory({"cpu.tsv": rows}) as results, redirect_stdout(io.StringIO()) as output:
                self.assertTrue(report(results, allows_skips=False, names_costly_tests=is_requested))
            self.assertEqual("10.5 s  e2e rules::costly" in output.getvalue(), is_requested)
            self.assertNotIn("rules::cheap", output.getvalue())
