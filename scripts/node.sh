# shellcheck shell=bash
# Sourced by scripts that need Node.js for the web UI: the copies of it and of Chromium that scripts/deps.sh installed
# come first.
export PATH="$HOME/.cache/squall/node/bin:$HOME/.cache/squall/chromium/bin:$PATH"

# Returns 0 if Node.js is 20.19 or later.
has_node() {
    local is_recent='process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)'
    command -v npm >/dev/null && node -e "$is_recent" 2>/dev/null
}

# Installs the npm packages of the current directory, unless they are up to date.
install_modules() {
    [ node_modules/.package-lock.json -nt package-lock.json ] || npm ci --no-audit --no-fund
}
