# shellcheck shell=bash
# Sourced by the checks that give hosts packages of their own, in place of those of repositories that the lab can't reach.

# Lets a host's apt find a package for each directory in /root/packages. Each holds the package's files.
offer_packages() { # number of the host, version
    on "$1" bash -es "$2" <<'END'
mkdir -p /srv/repository
cd /root/packages
for name in *; do
    mkdir -p "$name/DEBIAN"
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: lab\nDescription: lab\n' "$name" "$1" | tee "$name/DEBIAN/control"
    deb=/srv/repository/$name.deb
    dpkg-deb -Znone -b "$name" "$deb" >/dev/null
    printf 'Filename: %s.deb\nSize: %s\nSHA256: %s\n\n' "$name" "$(stat -c %s "$deb")" "$(sha256sum <"$deb" | cut -c -64)"
done >/srv/repository/Packages
echo 'deb [trusted=yes] file:/srv/repository ./' >/etc/apt/sources.list.d/lab.list
END
}
