"""The third-party notices have each library's own license texts."""

from __future__ import annotations

import unittest

from third_party_notices import library_notices, render
from trees import directory


class NoticesTest(unittest.TestCase):
    def test_own_and_bundled_texts_are_printed_once(self) -> None:
        files = {"a/LICENSE": "same terms", "a/zlib/COPYING": "bundled", "a/license.rs": "fn main", "b/NOTICE.md": "same  terms"}
        with directory(files) as root:
            text = render(notice for name in "ba" for notice in library_notices(name, "MIT", root / name))
        self.assertRegex(text, r"a \(MIT\)\nb \(MIT\)\n-+\nsame terms")
        self.assertEqual([text.count(part) for part in ["same", "bundled", "fn main"]], [1, 1, 0])

    def test_library_without_files_gets_a_standard_text_or_fails(self) -> None:
        with directory({"LICENSE": "../LICENSE"}) as root:
            [notice] = library_notices("a", "MIT", root, ["Ana"])
            self.assertEqual(notice.component, "a (MIT), by Ana")
            self.assertIn("Permission is hereby granted", notice.text)
            with self.assertRaisesRegex(SystemExit, "a has no license file"):
                library_notices("a", "Unknown-1.0", root)
