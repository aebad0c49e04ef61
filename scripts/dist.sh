#!/usr/bin/env bash
# Makes the packages of a release from built programs: dist.sh [deb] [rpm] [tarball] [image]; all of them by default.
#
# DIST_BINARIES: directory of the programs squall and st2, by default that of the release build. Their processor
#   architecture is that of the packages.
# DIST_NATIVE_ST2, DIST_STRIP: for programs of another processor, a program st2 that runs here, and their `strip`.
# DIST_OUT (target/dist), DIST_VERSION (the workspace's).
# DIST_KINDS ("deb rpm tarball image"): what is made without arguments.
# DIST_FAST=1: hardly any compression, for tests on this machine.
# SOURCE_DATE_EPOCH: time of all files, by default that of the last commit.
set -euo pipefail
cd "$(dirname "$0")/.."

binaries=${DIST_BINARIES:-${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}/release}
out=${DIST_OUT:-$PWD/target/dist}
version=${DIST_VERSION:-$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -n 1)}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
# Lists of files in the packages are sorted, which depends on the language.
export LC_ALL=C
kinds=("$@")
[ $# -gt 0 ] || read -ra kinds <<<"${DIST_KINDS:-deb rpm tarball image}"

case $(od -An -tu2 -j18 -N2 "$binaries/squall" | tr -d ' ') in
62) deb=amd64 rpm=x86_64 ;;
183) deb=arm64 rpm=aarch64 ;;
*)
    echo "dist: packages for the processor of $binaries/squall aren't known" >&2
    exit 1
    ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"
notices=$work/notices
write_notices() {
    mkdir "$notices"
    python3 -B scripts/third_party_notices.py $rpm-unknown-linux-gnu >"$notices/THIRD-PARTY-NOTICES"
    cp "$(rustc --print sysroot)/share/doc/rust/COPYRIGHT-library.html" "$notices/rust-standard-library.html"
}
layout() { # prefix
    [ -d "$notices" ] || write_notices
    if [ ! -d "$work$1" ]; then
        deploy/packages/layout.sh "$binaries" "$notices" "$1" "$work$1"
        find "$work$1" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
    fi
}
for kind in "${kinds[@]}"; do
    case $kind in
    deb)
        layout /usr
        deploy/packages/deb.sh "$work/usr" "$version" $deb "$out"
        ;;
    rpm)
        layout /usr
        deploy/packages/rpm.sh "$work/usr" "$version" $rpm "$out"
        ;;
    tarball)
        layout /usr/local
        deploy/packages/tarball.sh "$work/usr/local" "$version" $deb "$out"
        ;;
    image) deploy/packages/image.sh "$out" "$version" $deb "$out" ;;
    *)
        echo "dist: '$kind' is none of deb, rpm, tarball, image" >&2
        exit 2
        ;;
    esac
done
sums=$(cd "$out" && find . -maxdepth 1 -type f ! -name SHA256SUMS -printf '%P\n' | sort | xargs sha256sum)
echo "$sums" >"$out/SHA256SUMS"
echo "packages in $out:"
ls -sh "$out"
