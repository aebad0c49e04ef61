#!/usr/bin/env bash
# Lays out the files of both packages: layout.sh BINARIES NOTICES PREFIX OUT
#
# BINARIES holds the programs squall and st2. OUT/squall and OUT/squall-cli receive the trees that the packages install
# below /. Programs go to PREFIX/bin, units and similar files to PREFIX/lib. NOTICES holds the third-party notices.
set -euo pipefail
binaries=$1 notices=$2 prefix=$3 out=$4
here=$(cd "$(dirname "$0")" && pwd)
node=$out/squall client=$out/squall-cli

program() { # source, target
    install -D -m 755 "$1" "$2"
    # For programs that were built with names for a debugger.
    "${DIST_STRIP:-strip}" --strip-unneeded "$2"
}

rm -rf "$node" "$client"
program "$binaries/squall" "$node$prefix/bin/squall"
program "$binaries/st2" "$client$prefix/bin/st2"

# The commands of StackStorm's administrators.
install -m 755 "$here"/bin/st2* "$node$prefix/bin/"
install -D -m 644 -t "$node$prefix/lib/squall" "$here"/bin/*.sh
# A development build doesn't embed the web UI and the manual. It names the folder in which it looks for them.
if grep -qF lib/squall/development-web "$binaries/squall"; then
    cp -R --no-preserve=mode "$here/../../web/dist" "$node$prefix/lib/squall/development-web"
fi

install -D -m 644 -t "$node$prefix/lib/systemd/system" "$here"/../systemd/*.service
install -D -m 644 -t "$node$prefix/lib/squall" "$here"/../systemd/*.conf
sed -i "s|/usr/local/|$prefix/|" "$node$prefix"/lib/systemd/system/*.service "$node$prefix"/lib/squall/*.conf
install -D -m 644 "$here/files/squall.sysusers" "$node$prefix/lib/sysusers.d/squall.conf"
install -D -m 644 "$here/files/squall.tmpfiles" "$node$prefix/lib/tmpfiles.d/squall.conf"
install -D -m 644 "$here/files/squall.toml" "$node/etc/squall/squall.toml"
install -D -m 644 "$here/files/copyright" "$node$prefix/share/doc/squall/copyright"
install -D -m 644 "$here/files/copyright" "$client$prefix/share/doc/squall-cli/copyright"
install -m 644 "$here/../../LICENSE" "$notices"/* "$node$prefix/share/doc/squall/"
install -m 644 "$here/../../LICENSE" "$notices"/* "$client$prefix/share/doc/squall-cli/"

# The client describes itself; a client for another processor can't be asked, so one that runs here may stand in.
describe=${DIST_NATIVE_ST2:-$binaries/st2}
completions=$client$prefix/share
mkdir -p "$completions"/{bash-completion/completions,zsh/site-functions,fish/vendor_completions.d,man/man1}
"$describe" --generate-completion bash >"$completions/bash-completion/completions/st2"
"$describe" --generate-completion zsh >"$completions/zsh/site-functions/_st2"
"$describe" --generate-completion fish >"$completions/fish/vendor_completions.d/st2.fish"
"$describe" --generate-man "$completions/man/man1" >/dev/null
install -D -m 644 -t "$node$prefix/share/man/man8" "$here"/man/*.8
find "$out" -path '*/share/man/*' -type f -exec gzip -9n {} +

# The same modes whatever the umask is.
find "$node" "$client" -type d -exec chmod 755 {} +
find "$node" "$client" -type f ! -perm -100 -exec chmod 644 {} +
