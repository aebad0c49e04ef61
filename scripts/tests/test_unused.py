"""The search for unused dependencies and scripts finds each kind, and nothing that is used."""

from __future__ import annotations

import unittest

from find_unused import find_unused
from trees import repository

MANIFEST = """\
[package]
name = "app"
metadata.used-indirectly = ["prost", "gone"]
[dependencies]
md-5 = "1"
prost = "1"
serde = "1"
[dev-dependencies]
sqlx = "1"
tempfile = "1"
"""
FILES = {
    "Cargo.toml": '[workspace]\nmembers = ["app"]\n[workspace.dependencies]\nserde = "1"\nrand = "1"\n',
    "app/Cargo.toml": MANIFEST,
    "app/src/lib.rs": '// tempfile::tempdir\nuse md5::Md5;\nuse crate::serde::Text;\n#[path = "../../common/mod.rs"]\nmod c;\n',
    "app/nested/Cargo.toml": "",
    "app/nested/src/lib.rs": "use tempfile::TempDir;\n",
    "common/mod.rs": "mod database;\n",
    "common/database.rs": "type Pool = ::sqlx::PgPool;\n",
    "web/package.json": '{"dependencies": {"react": "1", "react-dom": "1"}}',
    "web/src/main.tsx": 'import { createRoot } from "react-dom/client";\n',
    "Makefile": "dist:\n\tscripts/build-dist.sh\n",
    "scripts/build-dist.sh": "",
    "scripts/dist.sh": "# Usage: scripts/dist.sh\n",
}


class UnusedTest(unittest.TestCase):
    def test_exactly_the_unused_items_are_reported(self) -> None:
        expected = [
            "app/Cargo.toml: remove serde, or list it in package.metadata.used-indirectly",
            "app/Cargo.toml: remove tempfile, or list it in package.metadata.used-indirectly",
            "app/Cargo.toml: remove gone from used-indirectly",
            "Cargo.toml: no crate depends on rand",
            "web/package.json: nothing imports react",
            "scripts/dist.sh: nothing runs or documents it",
        ]
        with repository(FILES) as root:
            self.assertEqual(find_unused(root), expected)
