//! `scripts/select_tests.py` selects this package beside a library whose unit tests it builds. The dependencies then have
//! the same features as in a build of the whole workspace, and aren't compiled a second time.
