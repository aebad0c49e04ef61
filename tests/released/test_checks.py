"""The checks fail when they should."""

from __future__ import annotations

import shutil
import tempfile
import unittest
from pathlib import Path

from contract import Comparison, Json
from pages import ROOT
from unchanged import is_unchanged, unchanged_sdk_files
from verdict import problems, read_exceptions

TEXT = {"type": "string"}
NAMED = {"type": "object", "properties": {"name": TEXT}}


def document(request: Json = True, response: Json = True, **fields: Json) -> Json:
    operation = {
        "requestBody": {"content": {"application/json": {"schema": request}}},
        "responses": {"200": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Key"}}}}},
    }
    return {"paths": {"/keys": {"put": operation | fields}}, "components": {"schemas": {"Key": response}}}


def breaks(old: Json, new: Json) -> list[str]:
    return [f"{place} {change}" for _, found in Comparison(old, new).results() for place, change in found]


class Contract(unittest.TestCase):
    def assert_one_way(self, old: Json, new: Json, expected: str) -> None:
        self.assertEqual(breaks(old, new), [expected])
        self.assertEqual(breaks(new, old), [])

    def test_requests_may_only_allow_more(self) -> None:
        cases: list[tuple[Json, Json, str]] = [
            (NAMED, {"type": "object"}, ".name is gone"),
            (NAMED, NAMED | {"required": ["name"]}, " requires name"),
            (NAMED, NAMED | {"additionalProperties": False}, " refuses other fields"),
            ({"type": "number"}, {"type": "integer"}, " no longer accepts number"),
            (TEXT, TEXT | {"minLength": 1}, " has a stricter minLength"),
            (TEXT, TEXT | {"pattern": "a"}, " must match a"),
            (TEXT, TEXT | {"enum": ["a"]}, " accepts only listed values"),
        ]
        for old, new, change in cases:
            self.assert_one_way(document(request=old), document(request=new), f"PUT /keys body{change}")

    def test_responses_may_only_promise_more(self) -> None:
        cases: list[tuple[Json, Json, str]] = [
            ({"items": NAMED}, {"items": {"type": "object"}}, ".*.name is gone"),
            (NAMED | {"required": ["name"]}, NAMED, " may lack name"),
            (NAMED, {"anyOf": [NAMED, {"type": "null"}]}, " may be null"),
            ({"enum": [1, 2]}, {"oneOf": [{"const": 1}]}, " has lost the value 2"),
        ]
        for old, new, change in cases:
            self.assert_one_way(document(response=old), document(response=new), f"Key{change}")

    def test_operations_keep_their_parts(self) -> None:
        self.assert_one_way(document(), document() | {"paths": {}}, "PUT /keys is gone")
        self.assert_one_way(document(), document(responses={}), "PUT /keys 200 is gone")
        limited = document(parameters=[{"in": "query", "name": "limit"}])
        self.assert_one_way(limited, document(), "PUT /keys parameters.query.limit is gone")


class Verdict(unittest.TestCase):
    def test_exactly_the_exceptions_fail(self) -> None:
        exceptions = read_exceptions("[e2e a]\nfails with = 403\ncorrects = A hole.", "e2e")
        self.assertEqual(problems({"a": "got 403", "b": None}, exceptions), [])
        self.assertEqual(problems({"a": "got 403", "b": ""}, exceptions), ["broken: b"])
        self.assertEqual(problems({"a": None}, exceptions), ["excepted, but passes: a"])
        self.assertEqual(problems({"a": "got 500"}, exceptions), ["excepted, but fails in another way: a"])
        self.assertEqual(problems({"b": None}, exceptions), ["excepted, but didn't run: a"])
        self.assertEqual(problems({}, {}), ["no test ran"])

    def test_an_exception_needs_a_reason(self) -> None:
        self.assertRaises(ValueError, read_exceptions, "[e2e a]\nfails with = 403", "e2e")

    def test_an_exception_that_any_hang_would_match_is_rejected(self) -> None:
        for text in ("not within 60s: execution", "timed out", "TIMEOUT", "got 403\n  deadline has elapsed"):
            with self.subTest(text), self.assertRaisesRegex(ValueError, "accepts any timeout"):
                read_exceptions(f"[e2e a]\nfails with = {text}\ncorrects = A hole.", "e2e")
        self.assertIn("a", read_exceptions("[e2e a]\nfails with = timed out, but is held by a freeze\ncorrects = A hole.", "e2e"))


class UnchangedTest(unittest.TestCase):
    def test_part_is_left_out_only_if_its_tests_are_the_same(self) -> None:
        for part, name, addition, expected in [
            ("sdk", "sdk/python/tests/test_sensor.py", "", True),
            ("sdk", "sdk/python/tests/test_sensor.py", "assert True\n", False),
            ("sdk", "sdk/python/tests/test_removed.py", "", False),
            ("manual", "README.md", "More prose.\n", True),
            ("manual", "README.md", "```console\n$ st2 key list\n```\n", False),
            ("manual", "tests/manual/examples.py", "assert True\n", False),
            ("openapi", "README.md", "", False),
        ]:
            with self.subTest(part=part, name=name, addition=addition), tempfile.TemporaryDirectory() as released:
                copy = Path(released, name)
                copy.parent.mkdir(parents=True, exist_ok=True)
                if (ROOT / name).exists():
                    shutil.copy(ROOT / name, copy)
                with copy.open("a") as file:
                    file.write(addition)
                self.assertEqual(is_unchanged(part, Path(released)), expected)

    def test_sdk_file_runs_if_anything_that_it_imports_has_changed(self) -> None:
        files = {"host.py": "", "test_a.py": "", "test_b.py": "import test_a", "test_c.py": "import test_b", "test_d.py": ""}
        for changed, expected in [("test_a.py", ["test_d.py"]), ("test_b.py", ["test_a.py", "test_d.py"]), ("host.py", [])]:
            with self.subTest(changed), tempfile.TemporaryDirectory() as released, tempfile.TemporaryDirectory() as current:
                for name, text in files.items():
                    Path(released, name).write_text(text)
                    Path(current, name).write_text("pass" if name == changed else text)
                self.assertEqual(unchanged_sdk_files(Path(released), Path(current)), expected)
