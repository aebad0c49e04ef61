#!/usr/bin/env bash
# Builds the programs for packages, then makes the packages: build-dist.sh [PROCESSOR]
#
# PROCESSOR is x86_64 or aarch64, by default this machine's. For another one, scripts/deps.sh installs a cross compiler.
# The variables of scripts/dist.sh apply, except DIST_BINARIES.
set -euo pipefail
# The compiler sees paths without symbolic links.
cd -P "$(dirname "$0")/.."
here=$(uname -m)
processor=${1:-$here}
profile=shipped
target=${CARGO_TARGET_DIR:-$HOME/.cache/squall/target}
mkdir -p "$target"
target=$(cd -P "$target" && pwd)
export CARGO_TARGET_DIR=$target
cargo=${CARGO:-cargo}

# The same bytes wherever the sources, the dependencies and the toolchain are. Of several rules that apply, the last one
# counts.
sysroot=$(rustc --print sysroot)
commit=$(rustc -vV | sed -n 's/^commit-hash: //p')
flags=() c_flags=()
for rule in "$PWD=/squall" "${CARGO_HOME:-$HOME/.cargo}=/cargo" "$target=/target" \
    "$sysroot/lib/rustlib/src/rust=/rustc/$commit"; do
    flags+=("--remap-path-prefix=$rule")
    c_flags+=("-ffile-prefix-map=$rule")
done
CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${flags[*]}")
export CARGO_ENCODED_RUSTFLAGS CFLAGS="${CFLAGS:-} ${c_flags[*]}"
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
export SOURCE_DATE_EPOCH
# Otherwise the crate const-random, which the MongoDB driver's macros need, takes another number for each build.
export CONST_RANDOM_SEED=squall
# Otherwise the programs would link an AWS-LC that is installed on this machine.
export AWS_LC_SYS_USE_SYSTEM=0

build() { # cargo's options
    "$cargo" build --locked --profile "$profile" "$@"
}

if [ "$processor" = "$here" ]; then
    build -p squall -p st2
    DIST_BINARIES=$target/$profile exec scripts/dist.sh
fi

triple=$processor-unknown-linux-gnu compiler=$processor-linux-gnu
name=${triple//-/_}
export "CARGO_TARGET_${name^^}_LINKER=$compiler-gcc" "CC_$name=$compiler-gcc" "AR_$name=$compiler-ar"
if [ -d "$sysroot/lib/rustlib/$triple/lib" ]; then
    build --target "$triple" -p squall -p st2
else
    # Compiles the standard library, too. Toolchains of releases only do so if they are told to allow it.
    RUSTC_BOOTSTRAP=1 build --target "$triple" -Z build-std=std,panic_unwind -p squall -p st2
fi
# This one runs here: it writes the completions and manual pages.
build -p st2
export DIST_BINARIES=$target/$triple/$profile DIST_NATIVE_ST2=$target/$profile/st2 DIST_STRIP=$compiler-strip
kinds=(deb rpm tarball)
# The root file system is made by running the packages' scripts in it.
if [ -e "/proc/sys/fs/binfmt_misc/qemu-$processor" ]; then
    kinds+=(image)
else
    echo "no image for $processor: this machine can't run its programs (Debian's package qemu-user-static)" >&2
fi
exec scripts/dist.sh "${kinds[@]}"
