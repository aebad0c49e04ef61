#!/usr/bin/env bash
# Checks all shell scripts with shellcheck, also those whose names don't end in .sh, and GitHub's workflows with actionlint.
set -euo pipefail
cd "$(dirname "$0")/.."
{
    git ls-files '*.sh'
    git grep -nIE '^#!.*\b(ba|da)?sh\b' | sed -n 's/:1:.*//p'
} | sort -u | xargs shellcheck

# shellcheck source=scripts/conda.sh
. scripts/conda.sh
version=1.7.12
tools=$HOME/.cache/squall/actionlint-$version
[ -x "$tools/bin/actionlint" ] || conda_install "$tools" actionlint=$version
"$tools/bin/actionlint"
