# shellcheck shell=bash
# Pins the generator of the manual, and puts it on the PATH. scripts/deps.sh installs it.
mdbook_version=0.5.2
mdbook_dir=$HOME/.cache/squall/mdbook-$mdbook_version
export PATH=$mdbook_dir/bin:$PATH

has_mdbook() { [ "$(mdbook --version 2>/dev/null)" = "mdbook v$mdbook_version" ]; }
