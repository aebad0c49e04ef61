#!/usr/bin/env bash
# Checks this commit, and builds the files of its release in target/releases: release.sh [PROCESSOR]. Publishes nothing.
#
# TAG: a git tag that must match the version.
# DIST_BINARIES: directory of prebuilt programs for this machine, which are packaged instead of a new build. Only their
#   version is checked, not their commit.
# DIST_KINDS and DIST_FAST apply as in scripts/dist.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=scripts/venv.sh
. scripts/venv.sh
# shellcheck source=deploy/helm/tools.sh
. deploy/helm/tools.sh
processor=${1:-$(uname -m)}
prebuilt=${DIST_BINARIES:-}
if ! [[ $processor =~ ^(x86_64|aarch64)$ ]]; then
    echo "release: the processor must be x86_64 or aarch64, not $processor" >&2
    exit 2
elif [ -n "$prebuilt" ] && [ "$processor" != "$(uname -m)" ]; then
    echo "release: DIST_BINARIES works only for this machine's processor" >&2
    exit 2
fi
version=$(python3 scripts/check_release.py --tag="${TAG:-}" ${prebuilt:+--programs="$prebuilt"})

scripts/deps.sh dist "$processor"
scripts/deps.sh chart
tools=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/release-venv
venv_install "$tools" ansible-core==2.19.15 'cyclonedx-python-lib[json-validation]==11.12.0'

# The directory gets its name only when it is complete.
out=$PWD/target/releases/$version-$processor${prebuilt:+-rehearsal}
export DIST_OUT=$out.partial DIST_VERSION=$version
rm -rf "$out" "$DIST_OUT"
mkdir -p "$DIST_OUT"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# An export has none of the files that git ignores.
git -c tar.umask=022 archive HEAD deploy | tar -x -C "$work"
install -m 644 LICENSE "$work/deploy/helm/squall"
install -m 644 LICENSE "$work/deploy/ansible"
helm package "$work/deploy/helm/squall" --destination "$DIST_OUT"
ANSIBLE_HOME=$work/home LC_ALL=C.UTF-8 PYTHONWARNINGS=ignore \
    "$tools/bin/ansible-galaxy" collection build "$work/deploy/ansible" --output-path "$DIST_OUT"

bill=$DIST_OUT/squall-$version-$processor.cdx.json
python3 scripts/bill_of_materials.py "$version" "$processor-unknown-linux-gnu" >"$bill"
"$tools/bin/python" -c '
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
sys.exit(JsonStrictValidator(SchemaVersion.V1_6).validate_str(sys.stdin.read()))' <"$bill"

# The packages come last, because scripts/dist.sh writes the checksums of all files in the directory.
if [ -n "$prebuilt" ]; then
    scripts/dist.sh
else
    scripts/build-web.sh
    scripts/build-dist.sh "$processor"
fi
mv "$DIST_OUT" "$out"
echo "Squall $version is in $out${prebuilt:+, with the prebuilt programs from $prebuilt}. Nothing was published."
