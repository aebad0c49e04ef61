"""The comparison fails when it should."""

from __future__ import annotations

import tempfile
import unittest
from pathlib import Path

from . import recordings
from .comparison import EXCEPTIONS, InvalidExceptionsError, problems, read_changes, recording_problems
from .upgrade_notes import read_notes
from .usage import Observation

RIGHT, WRONG, REFUSED = Observation(True, "whole"), Observation(True, "split"), Observation(False, "403")
RECORDED = {
    "lists/long": {"0.4.0": RIGHT, "0.5.0": WRONG},
    "lists/short": {"0.4.0": RIGHT, "0.5.0": RIGHT},
    "lists/old": {"0.4.0": RIGHT, "0.5.0": REFUSED},
    "other/short": {"0.4.0": RIGHT, "0.5.0": RIGHT},
}
TODAY = dict.fromkeys(RECORDED, RIGHT)
EXCEPTION = {"usages": "lists/lo*", "releases": "0.5.0", "old": "split", "new": "whole", "unchanged": "lists/short"}
EXCEPTION |= {"wrong because": "One element became two pieces.", "noted": "A long list stays in one piece"}
NOTES = """
## Upgrade to 0.6.0
### Results
| A [long list](lists.md#long) stays in `one` piece | |
### Changed defaults
| Mail about an outage is combined | |
## Upgrade to 0.5.0
| A short list keeps its order | |
"""
DEFAULT = {"wrong because": "", "changed default": "summaries of mail", "noted": "Mail about an outage is combined"}
ONLY_RESULT = {"usages": "lists/old", "releases": "0.4.0", "old": "whole", "new": "403"}


def exception(changes: dict[str, str]) -> str:
    return "[Split]\n" + "".join(f"{key} = {value}\n" for key, value in (EXCEPTION | changes).items())


def check(today: dict[str, Observation], changes: dict[str, str] | None = None) -> list[str]:
    """Returns the first line of each problem."""
    try:
        found = problems(today, RECORDED, read_changes(exception(changes or {}), NOTES))
    except InvalidExceptionsError as error:
        found = str(error).splitlines()
    return [problem.splitlines()[0].removeprefix("exception [Split]: ") for problem in found]


class ComparisonTest(unittest.TestCase):
    def test_result_that_worked_on_any_release_must_stay(self) -> None:
        self.assertEqual(check(TODAY), [])
        self.assertEqual(check(TODAY | {"lists/old": REFUSED}), ["broken: lists/old"])

    def test_usage_that_works_on_no_release_may_fail_unless_it_must_work(self) -> None:
        recorded = {"lists/new": {"0.5.0": REFUSED}}
        for today, required, count in [(REFUSED, [], 0), (REFUSED, ["lists/new"], 1), (RIGHT, ["lists/new"], 0)]:
            self.assertEqual(len(problems({"lists/new": today}, recorded, [], required)), count)

    def test_disagreement_of_releases_needs_an_exception(self) -> None:
        for result in (RIGHT, WRONG):
            self.assertEqual(len(problems(TODAY | {"lists/long": result}, RECORDED, [])), 1)

    def test_exception_excuses_only_its_releases(self) -> None:
        self.assertEqual(check(TODAY | {"lists/long": Observation(True, "whole, twice")}), ["broken: lists/long"])

    def test_exception_must_be_true(self) -> None:
        for changes, expected in [
            ({"new": "403"}, "`new` isn't what has appeared in lists/long"),
            ({"usages": "lists/long lists/gone"}, "stale: no usage lists/gone has the old result on 0.5.0"),
            ({"usages": "lists/long lists/old"}, "stale: no usage lists/old has the old result on 0.5.0"),
            ({"old": "l"}, "stale: lists/long still has the result of 0.5.0"),
            ({"unchanged": "lists/old"}, "the neighbour doesn't work on 0.5.0: lists/old"),
            ({"unchanged": "lists/shrot"}, "the neighbour is an unknown usage: lists/shrot"),
            ({"unchanged": "other/short"}, "the neighbour must be of the same family: other/short"),
        ]:
            with self.subTest(expected):
                self.assertEqual(check(TODAY, changes), [expected])
        self.assertIn("broken: lists/long", check(TODAY, {"old": "lost"}))
        self.assertIn("the neighbour has changed since 0.5.0: lists/short", check(TODAY | {"lists/short": WRONG}))

    def test_exception_needs_one_permitted_reason(self) -> None:
        for changes, expected in [
            ({"wrong because": ""}, "it needs either"),
            ({"wrong because": "x"}, "a whole sentence"),
            ({"unchanged": ""}, "`unchanged` is missing"),
            ({"neighbour": "lists/short"}, "unknown key `neighbour`"),
            ({"releases": "0.4.0, 0.5.0"}, "must be versions"),
            (DEFAULT | {"wrong because": "One element became two pieces.", "usages": "routes/a"}, "it needs either"),
            (DEFAULT | {"changed default": "lists"}, "the only changed defaults"),
            (DEFAULT, "`summaries of mail` concerns only routes, not lists/lo*"),
        ]:
            with self.subTest(expected):
                [problem] = check(TODAY, changes)
                self.assertIn(expected, problem)
        self.assertEqual(len(read_changes(exception(DEFAULT | {"usages": "routes/*/outage"}), NOTES)), 1)
        self.assertRaisesRegex(InvalidExceptionsError, "already exists", read_changes, exception({}) * 2, NOTES)

    def test_exception_quotes_the_upgrade_notes(self) -> None:
        for changes, expected in [
            ({"noted": ""}, "`noted` is missing"),
            ({"noted": "list"}, "at least 5 words"),
            ({"noted": "A long list is sorted by name"}, "doesn't occur in the upgrade notes"),
            ({"noted": "A short list keeps its order"}, "a release after 0.5.0"),
            ({"noted": DEFAULT["noted"]}, "among the corrections"),
            (DEFAULT | {"noted": EXCEPTION["noted"], "usages": "routes/a"}, "among the changed defaults"),
        ]:
            with self.subTest(expected):
                [problem] = check(TODAY, changes)
                self.assertIn(expected, problem)
        self.assertTrue(read_changes(EXCEPTIONS.read_text(), read_notes()))

    def test_exception_accepts_no_timeout(self) -> None:
        self.assertEqual(check(TODAY, {"new": 'whole\n  {"timeout"'}), ["`new` accepts any timeout"])
        hung = Observation(False, "timed out waiting for the whole list", is_incomplete=True)
        self.assertIn("broken: lists/old", check(TODAY | {"lists/old": hung}, ONLY_RESULT))

    def test_exception_states_the_new_result_unless_a_release_has_it(self) -> None:
        self.assertEqual(check(TODAY, {"new": ""}), [])
        today = {"lists/old": REFUSED}
        self.assertEqual(check(today, ONLY_RESULT), [])
        self.assertEqual(
            check(today, ONLY_RESULT | {"new": ""}), ["`new` is needed, because no release has today's result of lists/old"]
        )

    def test_usages_and_recordings_must_match(self) -> None:
        self.assertEqual(list(recording_problems(RECORDED, RECORDED, ["0.4.0", "0.5.0"])), [])
        self.assertEqual(
            list(recording_problems(["a/new"], {"a/gone": {}}, ["0.5.0"])),
            ["not recorded on 0.5.0: a/new", "recorded, but no longer a usage: a/gone"],
        )

    def test_recordings_read_back(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            recordings.write(RECORDED, Path(directory))
            self.assertEqual(recordings.read(Path(directory)), RECORDED)
            self.assertEqual(Path(directory, "other.tsv").read_text(), "short\t0.4.0,0.5.0\tworks\twhole\n")
