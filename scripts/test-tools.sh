# shellcheck shell=bash
# Sourced by ./test and scripts/coverage: installs the programs that tests need.

. ./scripts/database.sh
. ./scripts/media-server.sh

websockets_version=17.4
wasm_target=wasm32-unknown-unknown

# Installs Debian packages, if that is possible without asking for a password.
install_packages() {
    local become=()
    if [ "$(id -u)" != 0 ]; then
        command -v sudo >/dev/null && sudo -n true 2>/dev/null || return 1
        become=(sudo -n)
    fi
    command -v apt-get >/dev/null || return 1
    echo "installing $*" >&2
    "${become[@]}" apt-get update -qq &&
        "${become[@]}" env DEBIAN_FRONTEND=noninteractive \
            apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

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

# A tool that cannot be installed is no error here: the tests that need it report themselves as skipped.
install_test_tools() {
    PATH="$PATH:/usr/sbin:$PWD/target/nginx/usr/sbin:$PWD/target/nats-server/usr/sbin"
    local tool missing=()
    for tool in ip:iproute2 nft:nftables node:nodejs openssl:openssl prlimit:util-linux python3:python3; do
        command -v "${tool%:*}" >/dev/null || missing+=("${tool#*:}")
    done
    [[ -n "${TEST_CHROMIUM:-}" ]] || command -v chromium >/dev/null || missing+=(chromium)
    python3 -m pip --version >/dev/null 2>&1 || missing+=(python3-pip)
    have_postgres || missing+=(postgresql)
    ((${#missing[@]} == 0)) || install_packages "${missing[@]}" || echo "cannot install ${missing[*]}" >&2

    # These packages are unpacked, because installing them would start a server.
    for tool in nginx nats-server; do
        command -v "$tool" >/dev/null && continue
        mkdir -p "target/$tool"
        (cd "target/$tool" && apt-get download -qq "$tool" && dpkg --extract "$tool"_*.deb .) || echo "cannot download $tool" >&2
    done

    install_media_server || echo "cannot install MediaMTX" >&2
    install_kubernetes || echo "cannot install kube-apiserver and etcd" >&2
    install_wasm_target || echo "cannot install Rust's target $wasm_target" >&2

    # Debian 12's package is too old for the sample client.
    export PYTHONPATH="$PWD/target/python${PYTHONPATH:+:$PYTHONPATH}"
    if ! "${TEST_PYTHON:-python3}" -c 'import websockets.sync.client' 2>/dev/null; then
        PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore "${TEST_PYTHON:-python3}" -m pip install --quiet \
            --target target/python "websockets==$websockets_version" || echo "cannot install websockets" >&2
    fi
}
