#!/usr/bin/env bash
# Installs missing programs for building (`build`), packages (`dist`, optionally with the processor `x86_64` or `aarch64`),
# the Helm chart (`chart`), a trial cluster (`cluster`), the fault lab (`jepsen`), lints (`lint`), tests (`test`), those in a
# virtual machine (`cgroups`), on booted hosts (`hosts`), behind load balancers (`balancers`) or in Kubernetes (`kubernetes`).
# The packages of Debian and Ubuntu need root or sudo. Programs that they lack come from conda-forge,
# and go to ~/.cache/squall.
#
# Tests run against other versions of the servers if variables name them, with the versions of conda-forge:
#   SQUALL_TEST_MONGODB_VERSION (5.0 to 8.3), SQUALL_TEST_RABBITMQ_VERSION (3.10 to 4.2),
#   SQUALL_TEST_POSTGRES_VERSION (11 to 18), SQUALL_TEST_REDIS_VERSION (6.2 to 8.8)
# For ZooKeeper, SQUALL_TEST_ZOOKEEPER_DIR is the directory of an unpacked release.
# `make test-versions` runs the tests of each server with its oldest and newest version.
set -euo pipefail
what=${1:-build}
processor=${2:-$(uname -m)}
cd "$(dirname "$0")/.."
# shellcheck source=scripts/cargo.sh
. scripts/cargo.sh
# shellcheck source=scripts/conda.sh
. scripts/conda.sh
# shellcheck source=scripts/node.sh
. scripts/node.sh
# shellcheck source=scripts/mdbook.sh
. scripts/mdbook.sh
# shellcheck source=deploy/helm/tools.sh
. deploy/helm/tools.sh
cache=$HOME/.cache/squall

if ! command -v cargo >/dev/null; then
    echo "a Rust toolchain is missing: see https://rustup.rs" >&2
    exit 1
fi

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

has_browser() { [ -n "${CHROMIUM:-}" ] || command -v chromium-headless-shell >/dev/null; }
is_ubuntu() { grep -qsE '^ID(_LIKE)?=.*ubuntu' /etc/os-release; }

packages=()
command -v cc >/dev/null || packages+=(gcc libc6-dev)
python3 -c 'import venv, ensurepip' 2>/dev/null || packages+=(python3 python3-venv)
command -v curl >/dev/null || packages+=(curl ca-certificates)
command -v git >/dev/null || packages+=(git)
if [ "$what" = lint ]; then
    command -v shellcheck >/dev/null || packages+=(shellcheck)
fi
if [ "$what" = test ]; then
    # The pages of the web UI.
    has_browser || is_ubuntu || packages+=(chromium-headless-shell fonts-dejavu-core)
    # Readers of the completions and manual pages of `st2`, and tools that tests and actions call.
    for program in zsh fish tcsh groff:groff-base openssl pkill:procps busybox:busybox-static; do
        command -v "${program%:*}" >/dev/null || packages+=("${program#*:}")
    done
    # A second SSH server for the tests of the remote runners.
    [ -x /usr/sbin/dropbear ] || packages+=(dropbear-bin)
    command -v ssh >/dev/null || packages+=(openssh-client)
    # The interpreter of Ansible's modules and of the usages' nodes, which must be one that every user can run.
    /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || packages+=(python3 python3-venv)
    # Remote commands as root, for users that only the tests' sshd knows.
    command -v sudo >/dev/null || packages+=(sudo)
    # A sender of webhooks.
    command -v prometheus-alertmanager >/dev/null || packages+=(prometheus-alertmanager)
    # An LDAP server for logins.
    command -v slapd >/dev/null || [ -x /usr/sbin/slapd ] || packages+=(slapd)
    # A pooler in front of PostgreSQL.
    command -v pgbouncer >/dev/null || [ -x /usr/sbin/pgbouncer ] || packages+=(pgbouncer)
    # A Kerberos realm, and the library with which a host checks its tickets.
    [ -x /usr/sbin/krb5kdc ] || packages+=(krb5-kdc)
    [ -x /usr/sbin/kadmin.local ] || packages+=(krb5-admin-server)
    [ -e /usr/lib/python3/dist-packages/gssapi ] || packages+=(python3-gssapi)
fi
if [ "$what" = hosts ]; then
    for program in debootstrap systemd-nspawn:systemd-container ip:iproute2 apt-cacher-ng ssh:openssh-client openssl; do
        command -v "${program%:*}" >/dev/null || packages+=("${program#*:}")
    done
fi
if [ "$what" = balancers ]; then
    for program in haproxy nginx ip:iproute2 openssl; do
        PATH=$PATH:/usr/sbin command -v "${program%:*}" >/dev/null || packages+=("${program#*:}")
    done
fi
if [ "$what" = dist ]; then
    command -v readelf >/dev/null || packages+=(binutils)
    if [ "$processor" != "$(uname -m)" ]; then
        cross=${processor//_/-}
        command -v "$processor-linux-gnu-gcc" >/dev/null ||
            packages+=("gcc-$cross-linux-gnu" "libc6-dev-$([ "$processor" = aarch64 ] && echo arm64 || echo amd64)-cross")
    fi
    command -v dpkg-deb >/dev/null || packages+=(dpkg)
    command -v rpmbuild >/dev/null || packages+=(rpm)
    # Root file systems of container images.
    command -v mmdebstrap >/dev/null || packages+=(mmdebstrap)
fi
if [ "$what" = cgroups ]; then
    if [ "$(uname -m)" != x86_64 ]; then
        echo "the guest runs this machine's programs, which must be for x86_64" >&2
        exit 1
    fi
    command -v qemu-system-x86_64 >/dev/null || packages+=(qemu-system-x86)
    command -v busybox >/dev/null || packages+=(busybox-static)
    command -v strip >/dev/null || packages+=(binutils)
    [ -x /usr/bin/python3 ] || packages+=(python3)
fi
if [ "$what" = kubernetes ]; then
    for program in containerd runc catatonit mmdebstrap openssl prometheus etcd:etcd-server strip:binutils pgrep:procps; do
        command -v "${program%:*}" >/dev/null || packages+=("${program#*:}")
    done
    [ -x /usr/lib/cni/bridge ] || packages+=(containernetworking-plugins)
fi
# The servers of a cluster, for the tests, the fault lab and `make cluster`.
if [[ $what =~ ^(cluster|jepsen|kubernetes|test)$ ]]; then
    [ -x /usr/lib/rabbitmq/bin/rabbitmq-server ] || packages+=(rabbitmq-server)
    command -v redis-server >/dev/null || packages+=(redis-server)
    [ -e /usr/share/java/zookeeper.jar ] || packages+=(zookeeper)
    command -v java >/dev/null || packages+=(default-jre-headless)
    command -v initdb >/dev/null || ls /usr/lib/postgresql/*/bin/initdb >/dev/null 2>&1 || packages+=(postgresql)
    command -v haproxy >/dev/null || [ -x /usr/sbin/haproxy ] || packages+=(haproxy)
    command -v nft >/dev/null || [ -x /usr/sbin/nft ] || packages+=(nftables)
    command -v ip >/dev/null || [ -x /usr/sbin/ip ] || packages+=(iproute2)
fi
# Nodes check the health of Patroni's etcd.
if [ "$what" = test ]; then
    command -v etcd >/dev/null || packages+=(etcd-server)
fi
# Programs with which the fault lab slows disks and networks down, and observes the nodes.
if [[ $what =~ ^(jepsen|test)$ ]]; then
    command -v strace >/dev/null || packages+=(strace)
    command -v vde_switch >/dev/null || packages+=(vde-switch)
    command -v wirefilter >/dev/null || packages+=(vde-wirefilter)
    # The hosts on which scripts run.
    [ -x /usr/sbin/sshd ] || packages+=(openssh-server)
    # The alerting rules and the queries of the dashboard.
    command -v prometheus >/dev/null || packages+=(prometheus)
fi
if [ ${#packages[@]} -gt 0 ]; then
    echo "installing ${packages[*]}"
    if ! command -v apt-get >/dev/null || ! as_root true; then
        echo "that takes apt-get, and root or sudo: install these packages or their equivalents, and try again" >&2
        exit 1
    fi
    # The packages' own services stay off, because all servers here run on private ports.
    policy=/usr/sbin/policy-rc.d
    if [ ! -e $policy ]; then
        printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
        as_root chmod +x $policy
        trap 'as_root rm -f /usr/sbin/policy-rc.d' EXIT
    fi
    as_root env DEBIAN_FRONTEND=noninteractive apt-get update -q
    # One unknown name would keep apt from installing any of the others.
    known=$(apt-cache pkgnames) available=()
    for package in "${packages[@]}"; do
        if grep -qxF "$package" <<<"$known"; then available+=("$package"); else echo "apt has no package $package" >&2; fi
    done
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${available[@]}"
fi

# A test installs Postfix in a private view of this machine, because the package would replace its mail server.
if [ "$what" = test ] && command -v apt-get >/dev/null; then
    mkdir -p "$cache/postfix"
    [ -s "$cache/postfix/postfix.deb" ] || (
        cd "$cache/postfix"
        apt-get download -q postfix || { as_root apt-get update -q && apt-get download -q postfix; }
        mv postfix_*.deb postfix.deb
    )
    # Its dependencies differ between releases of Debian.
    needs=$(dpkg-deb --field "$cache/postfix/postfix.deb" Depends)
    read -ra names <<<"$(sed -E 's/[ :][^,]*//g; s/,/ /g' <<<"${needs//, /,}")"
    if [ "$(dpkg-query --show --showformat '${db:Status-Status}\n' "${names[@]}" 2>&1 | sort -u)" != installed ]; then
        as_root apt-get update -q
        as_root env DEBIAN_FRONTEND=noninteractive apt-get satisfy -qy --no-install-recommends "$needs"
    fi
fi

# The guest's kernel. Its package is only unpacked, because installing it would change how this machine boots.
guest=$cache/guest
if [ "$what" = cgroups ] && [ ! -s "$guest/vmlinuz" ]; then
    as_root apt-get update -q
    kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/^ *Depends: \(linux-image-.*\)/\1/p')
    rm -rf "$guest"
    mkdir -p "$guest"
    (cd "$guest" && apt-get download -q "${kernel:?the kernel of the guest is a package of Debian}")
    dpkg-deb --fsys-tarfile "$guest"/*.deb | tar -C "$guest" -x ./boot
    mv "$guest"/boot/vmlinuz-* "$guest/vmlinuz"
    rm -rf "${guest:?}/boot" "$guest"/*.deb
fi

if [[ $what =~ ^(cluster|jepsen|kubernetes|test)$ ]] && ! command -v mongod >/dev/null && [ ! -x "$cache/mongod/bin/mongod" ]; then
    conda_install "$cache/mongod" mongodb=7.0
fi
if [[ $what =~ ^(kubernetes|test)$ ]]; then
    command -v vault >/dev/null || [ -x "$cache/vault/bin/vault" ] || conda_install "$cache/vault" vault=2.0.1
fi
if [[ $what =~ ^(chart|kubernetes|test)$ ]]; then
    [ -x "$helm_dir/bin/helm" ] || conda_install "$helm_dir" "kubernetes-helm=$helm_version" || command -v helm
fi
if [ "$what" = test ] && [ ! -x "$cache/powershell/bin/pwsh" ]; then
    conda_install "$cache/powershell" powershell=7.6.6 || echo "PowerShell can't be installed, so its tests are skipped" >&2
fi
# Unlike Debian 12's sshd, this one bans clients after failed logins.
if [ "$what" = test ] && [ ! -x "$cache/openssh-10.5p1/bin/sshd" ]; then
    conda_install "$cache/openssh-10.5p1" openssh=10.5p1 || echo "OpenSSH 10 can't be installed, so its tests are skipped" >&2
fi
if [ "$what" = kubernetes ] && [ ! -x "$kubernetes_dir/bin/kubelet" ]; then
    conda_install "$kubernetes_dir" kubernetes-{server,node,client}="$kubernetes_version" coredns=1.8.4
fi
if [ "$what" = test ]; then
    required=$(sed -n 's/^nextest-version = "\(.*\)"/\1/p' .config/nextest.toml)
    installed=$(nextest --version 2>/dev/null | awk 'NR == 1 { print $2 }' || true)
    printf '%s\n' "$required" "$installed" | sort --version-sort --check=quiet ||
        conda_install "$cache/nextest" "cargo-nextest=$required"
fi

# Chosen versions of servers, each in a directory of its own.
if [ "$what" = test ]; then
    for server in mongodb:mongodb rabbitmq:rabbitmq-server postgres:postgresql redis:redis-server; do
        name=${server%%:*} package=${server#*:}
        variable=SQUALL_TEST_${name^^}_VERSION
        version=${!variable:-}
        dir=$cache/servers/$name-$version
        if [ -n "$version" ] && [ ! -s "$dir/version" ]; then
            # Old packages of PostgreSQL need the time zones, but don't depend on them.
            conda_install "$dir" "$package=$version" tzdata
            # The exact version, from the name of the package's record. Only a complete installation has this file.
            record=$(echo "$dir/conda-meta/$package"-[0-9]*.json)
            record=${record##*/"$package"-}
            echo "${record%-*}" >"$dir/version"
        fi
    done
fi

# The web UI needs a newer Node.js than Debian 12 and Ubuntu 24.04 have. The programs can be built without it.
if [[ $what =~ ^(build|cluster|dist|lint|test)$ ]] && ! has_node; then
    conda_install "$cache/node" nodejs=26 || [[ $what =~ ^(build|cluster)$ ]]
    hash -r
fi

# The generator of the manual, which is compiled only if conda-forge can't provide it.
# Packages must contain the manual; other builds work without it.
if [[ $what =~ ^(build|cluster|dist|test)$ ]] && ! has_mdbook; then
    conda_install "$mdbook_dir" "mdbook=$mdbook_version" ||
        cargo install --locked --root "$mdbook_dir" --no-default-features --features search "mdbook@$mdbook_version" ||
        [[ $what =~ ^(build|cluster)$ ]]
fi

# Ubuntu has Chromium only as a snap, so it gets the build that belongs to the tests' version of Playwright.
install_browser() (
    export PLAYWRIGHT_BROWSERS_PATH=$cache/chromium
    cd web && install_modules &&
        as_root env DEBIAN_FRONTEND=noninteractive "$(command -v node)" node_modules/playwright-core/cli.js install-deps chromium &&
        node node_modules/playwright-core/cli.js install --only-shell chromium &&
        mkdir -p "$cache/chromium/bin" &&
        ln -sf "$(find "$cache/chromium" -type f -name '*headless[-_]shell' -print -quit)" "$cache/chromium/bin/chromium-headless-shell"
)
if [ "$what" = test ] && ! has_browser; then
    install_browser || echo "Chromium can't be installed: set CHROMIUM to a browser, or its tests are skipped" >&2
fi

if [ "$what" = dist ] && [ "$processor" != "$(uname -m)" ]; then
    # The standard library for the other processor. Cargo can compile it from the toolchain's component rust-src.
    libraries=$(rustc --print sysroot)/lib/rustlib
    if ! [ -d "$libraries/$processor-unknown-linux-gnu/lib" ] && ! rustup target add "$processor-unknown-linux-gnu" &&
        ! [ -d "$libraries/src/rust/library" ]; then
        echo "the toolchain has no standard library for $processor, and no source of it" >&2
        exit 1
    fi
fi
