# shellcheck shell=sh

# Prints the SHA-256 of its input as the first word. OpenSSL is several times as fast as most builds of sha256sum.
digest() {
    if openssl dgst -sha256 -r </dev/null >/dev/null 2>&1; then
        openssl dgst -sha256 -r
    elif command -v sha256sum >/dev/null; then
        sha256sum
    else
        fail "The host has neither openssl nor sha256sum."
    fi
}
