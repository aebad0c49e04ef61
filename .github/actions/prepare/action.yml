name: Prepare
description: Prepares a Rust container for the targets of the Makefile, which install everything else.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup component add clippy rustfmt
