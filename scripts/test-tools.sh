# shellcheck shell=bash
# Sourced by ./test and by other scripts: queues the missing programs that tests need, for install_wanted.

. ./scripts/packages.sh
. ./scripts/database.sh
. ./scripts/media-server.sh

node_version=26
bun_version=1.5.0
websockets_version=17.4
fastjsonschema_version=2.23.0
flit_version=4.2.0
wasm_target=wasm32-unknown-unknown

# Where rustup cannot add the target, conda-forge's older Rust builds the examples, so the SDK uses nothing newer.
install_wasm_target() {
    rustup target add "$wasm_target" 2>/dev/null && return
    have micromamba && install_from_conda wasm-rust rust=1.96 "rust-std-$wasm_target=1.96" &&
        have_wasm_target
}

have_wasm_target() {
    [[ ! -d "$(rustc --print target-libdir --target "$wasm_target")" ]] || return 0
    [[ -x target/wasm-rust/bin/cargo ]] && export TEST_WASM_TOOLCHAIN="$PWD/target/wasm-rust/bin"
}

# want_unpacked PROGRAM PACKAGE FOLDER: for packages whose installation would start a server.
want_unpacked() {
    PATH="$PATH:/usr/sbin:$PWD/$3/usr/sbin:$PWD/$3/usr/bin"
    have "$1" || want "$1, from Debian's package into $3" unpack_packages "$3" "$2"
}

want_promtool() {
    want_unpacked promtool prometheus target/lint/prometheus
}

have_node() {
    have npm && node -e "process.exit(parseInt(process.versions.node) < $node_version ? 1 : 0)" 2>/dev/null
}

# Debian's Node.js is too old.
want_node() {
    [[ ":$PATH:" != *":$PWD/target/node/bin:"* ]] && ! have_node || return 0
    PATH="$PWD/target/node/bin:$PATH"
    have_node || want_from_conda "Node.js $node_version" "Install it from https://nodejs.org" node "nodejs=$node_version"
}

# install_npm_packages SOURCE FOLDER: installs the lock file of SOURCE into FOLDER.
install_npm_packages() {
    [[ "$1" == "$2" ]] || { mkdir -p "$2" && cp "$1"/package*.json "$2"; } || return
    download npm ci --prefix "$2" --prefer-offline --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null &&
        cp "$1/package-lock.json" "$2/node_modules/.installed"
}

# want_npm_packages NAME SOURCE FOLDER
want_npm_packages() {
    want_node
    cmp -s "$2/package-lock.json" "$3/node_modules/.installed" || want "$1, from npm into $3" install_npm_packages "$2" "$3"
}

want_node_tools() {
    want_npm_packages "axe, TypeScript and ESLint" scripts/lint.d target/lint
}

# scripts/lint needs their types.
want_microservices_libraries() {
    want_npm_packages "the microservices' libraries" benches/peers/microservices benches/peers/microservices
}

want_nats_and_websockets() {
    want_unpacked nats-server nats-server target/nats-server
    want_websockets
}

want_websockets() {
    # Debian 12's package is too old for the sample client.
    export PYTHONPATH="$PWD/target/python${PYTHONPATH:+:$PYTHONPATH}"
    local python="${TEST_PYTHON:-python3}"
    "$python" -c 'import websockets.sync.client' 2>/dev/null && return
    "$python" -m pip --version >/dev/null 2>&1 || want_package python3-pip
    want "websockets, from PyPI into target/python" env PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore \
        "$python" -m pip install --quiet --target target/python "websockets==$websockets_version"
}

# The generative tester checks replies against their schemas, and its lock drill uses the Python client.
want_tester_libraries() {
    want_websockets
    local python="${TEST_PYTHON:-python3}"
    "$python" -c 'import fastjsonschema' 2>/dev/null && return
    "$python" -m pip --version >/dev/null 2>&1 || want_package python3-pip
    want "fastjsonschema, from PyPI into target/python" env PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore \
        "$python" -m pip install --quiet --target target/python "fastjsonschema==$fastjsonschema_version"
}

# These build and install the Python client without PyPI.
want_python_wheels() {
    local python="${TEST_PYTHON:-python3}"
    "$python" -m pip --version >/dev/null 2>&1 || want_package python3-pip
    compgen -G "target/wheels/websockets-$websockets_version-*" >/dev/null &&
        compgen -G "target/wheels/flit_core-$flit_version-*" >/dev/null && return
    want "websockets and flit_core, from PyPI into target/wheels" download "$python" -m pip download --quiet \
        --disable-pip-version-check --only-binary :all: --platform any --dest target/wheels \
        "websockets==$websockets_version" "flit_core==$flit_version"
}

want_s3_server() {
    PATH="$PATH:$PWD/target/seaweedfs/bin"
    have weed || want_from_conda "SeaweedFS, an S3 server for backups" "Put weed on the PATH" seaweedfs seaweedfs=4.18
}

# Debian has no package of Bun, so this is its makers' build.
install_bun() (
    mkdir -p target/bun && cd target/bun &&
        tar -xzf "$(download npm pack --silent "@oven/bun-linux-$(uname -m | sed s/x86_64/x64/)@$bun_version")"
)

# Everything that benches/drivers/microservices needs. Fails, and names the tool, if one cannot be installed.
install_microservices_tools() {
    PATH="$PATH:$PWD/target/redis:$PWD/target/bun/package/bin"
    have_postgres || want_package postgresql
    have redis-server || have redis-check-rdb || want_package redis-tools
    have bun || want "Bun, from npm into target/bun" install_bun
    want_nats_and_websockets
    want_microservices_libraries
    install_wanted || return
    # Debian's package redis-server has only this link, and a service that it would start.
    have redis-server || { mkdir -p target/redis && ln -sf "$(command -v redis-check-rdb)" target/redis/redis-server; }
    export PYTHONPATH="$PWD/benches/drivers:$PWD/benches/drivers/common:$PYTHONPATH" PYTHONDONTWRITEBYTECODE=1
}

# Everything that benches/drivers/faults needs.
install_drill_tools() {
    if ! "${TEST_PYTHON:-python3}" -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
        echo "Python 3.11 or later is missing: install it as python3, or set TEST_PYTHON" >&2
        return 2
    fi
    have cc || want_package build-essential
    want_websockets
    # These include `ws`, which the JavaScript client needs.
    want_node_tools
    install_wanted || return
    export PYTHONPATH="$PWD/benches/drivers:$PWD/benches/drivers/common:$PWD/client/python:$PYTHONPATH" PYTHONDONTWRITEBYTECODE=1
}

# For plain ./test.
want_main_test_tools() {
    local tool
    for tool in cc:build-essential make:make openssl:openssl python3:python3; do
        have "${tool%:*}" || want_package "${tool#*:}"
    done
    want_node
    [[ -n "${TEST_CHROMIUM:-}" ]] || have chromium || want_package chromium
    have_postgres || want_package postgresql
    want_unpacked nginx nginx target/nginx
}

# For ./test --all.
want_other_test_tools() {
    PATH="$PATH:/usr/sbin:$PWD/target/kubernetes/bin"
    local tool
    for tool in ip:iproute2 nft:nftables prlimit:util-linux ffmpeg:ffmpeg; do
        have "${tool%:*}" || want_package "${tool#*:}"
    done
    want_promtool
    want_unpacked nats-server nats-server target/nats-server
    want_tester_libraries
    want_python_wheels
    want_node_tools
    want_media_server
    want_s3_server
    if ! have kube-apiserver || ! have etcd; then
        want_from_conda "Kubernetes 1.34 and etcd, for the autoscaler's driver" \
            "Put kube-apiserver, kube-controller-manager and etcd on the PATH" kubernetes kubernetes-server=1.34 etcd
    fi
    have_wasm_target || want "Rust's WebAssembly target, by \`rustup target add $wasm_target\`" install_wasm_target
}
