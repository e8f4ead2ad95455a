# shellcheck shell=bash
# Sourced by ./test and by other scripts: installs the programs that tests need.

. ./scripts/database.sh
. ./scripts/media-server.sh
. ./scripts/packages.sh

bun_version=1.4.4
websockets_version=17.4
wasm_target=wasm32-unknown-unknown

# The examples need it. Where rustup cannot add it, conda-forge's Rust builds them.
install_wasm_target() {
    [[ ! -d "$(rustc --print target-libdir --target "$wasm_target")" ]] || return 0
    rustup target add "$wasm_target" 2>/dev/null && return
    local place="$PWD/target/wasm-rust"
    [[ -x "$place/bin/cargo" ]] || micromamba create -q -y -p "$place" -c conda-forge rust=1.96 "rust-std-$wasm_target=1.96" >&2 || return
    export TEST_WASM_TOOLCHAIN="$place/bin"
}

# A real API server and its controllers, for the autoscaler's driver. Debian has no package of them.
install_kubernetes() {
    local place="$PWD/target/kubernetes"
    PATH="$PATH:$place/bin"
    command -v kube-apiserver >/dev/null && command -v etcd >/dev/null && return
    command -v micromamba >/dev/null && micromamba create -q -y -p "$place" -c conda-forge kubernetes-server=1.34 etcd >&2
}

# The package is unpacked, because installing it would start the server. A fresh machine has no list of packages yet.
unpack_server() {
    PATH="$PATH:/usr/sbin:$PWD/target/$1/usr/sbin"
    command -v "$1" >/dev/null && return
    mkdir -p "target/$1"
    (
        cd "target/$1" && { apt-get download -qq "$1" || { apt-get update -qq && apt-get download -qq "$1"; }; } &&
            dpkg --extract "$1"_*.deb .
    ) || echo "cannot download $1" >&2
}

install_websockets() {
    # Debian 12's package is too old for the sample client.
    export PYTHONPATH="$PWD/target/python${PYTHONPATH:+:$PYTHONPATH}"
    if ! "${TEST_PYTHON:-python3}" -c 'import websockets.sync.client' 2>/dev/null; then
        PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore "${TEST_PYTHON:-python3}" -m pip install --quiet \
            --target target/python "websockets==$websockets_version" || echo "cannot install websockets" >&2
    fi
}

# The libraries of benches/peers/microservices. scripts/lint needs their types.
install_microservices_libraries() {
    local place=benches/peers/microservices
    cmp -s "$place/package-lock.json" "$place/node_modules/.installed" && return
    npm ci --prefix "$place" --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null &&
        cp "$place/package-lock.json" "$place/node_modules/.installed"
}

# Everything that scripts/microservices needs. Fails, and names the tool, if one cannot be installed.
install_microservices_tools() {
    PATH="$PATH:$PWD/target/redis:$PWD/target/bun/package/bin"
    local tool missing=()
    have_postgres || missing+=(postgresql)
    command -v npm >/dev/null || missing+=(npm)
    python3 -m pip --version >/dev/null 2>&1 || missing+=(python3-pip)
    command -v redis-server >/dev/null || command -v redis-check-rdb >/dev/null || missing+=(redis-tools)
    ((${#missing[@]} == 0)) || install_packages "${missing[@]}" || { echo "cannot install ${missing[*]}" >&2 && return 1; }

    # Debian's package redis-server has only this link, and a service that it would start.
    command -v redis-server >/dev/null || { mkdir -p target/redis && ln -sf "$(command -v redis-check-rdb)" target/redis/redis-server; }
    unpack_server nats-server
    # Debian has no package of Bun, so this is its makers' build.
    command -v bun >/dev/null || (
        mkdir -p target/bun && cd target/bun &&
            tar -xzf "$(npm pack --silent "@oven/bun-linux-$(uname -m | sed s/x86_64/x64/)@$bun_version")"
    )
    for tool in redis-server nats-server bun; do
        command -v "$tool" >/dev/null || { echo "cannot install $tool" >&2 && return 1; }
    done
    install_websockets
    export PYTHONPATH="$PWD/scripts:$PWD/scripts/writes:$PYTHONPATH" PYTHONDONTWRITEBYTECODE=1
    python3 -c 'import websockets.sync.client' && install_microservices_libraries
}

# A tool that cannot be installed is no error here: the tests that need it report themselves as skipped.
install_test_tools() {
    install_build_tools
    PATH="$PATH:/usr/sbin"
    local tool missing=()
    for tool in ip:iproute2 nft:nftables node:nodejs openssl:openssl prlimit:util-linux python3:python3; do
        command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
    done
    [[ -n "${TEST_CHROMIUM:-}" ]] || command -v chromium >/dev/null || missing+=(chromium)
    python3 -m pip --version >/dev/null 2>&1 || missing+=(python3-pip)
    have_postgres || missing+=(postgresql)
    ((${#missing[@]} == 0)) || install_packages "${missing[@]}" || echo "cannot install ${missing[*]}" >&2

    unpack_server nginx
    unpack_server nats-server
    install_media_server || echo "cannot install MediaMTX" >&2
    install_kubernetes || echo "cannot install kube-apiserver and etcd" >&2
    install_wasm_target || echo "cannot install Rust's target $wasm_target" >&2
    install_websockets
}
