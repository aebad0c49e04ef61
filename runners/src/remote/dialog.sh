# shellcheck shell=sh disable=SC2154
# The beginning of each script of a dialog. The node assigns the variables that these scripts don't set themselves.

say() {
    printf '<%s %s>' "$s_mark" "$*"
}

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# The prompt is a message, which the node answers with the password.
as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif "$s_has_password"; then
        LC_ALL=C sudo -S -p "$(say password)" -- "$@"
    else
        LC_ALL=C sudo -n -- "$@"
    fi
}

say begin >&2
