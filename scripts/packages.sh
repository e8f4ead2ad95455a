# shellcheck shell=bash
# Sourced by the scripts that set a machine up.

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

# The allocator is built with make.
install_build_tools() {
    command -v make >/dev/null || install_packages make || {
        echo "the build needs make: apt-get install make" >&2
        return 2
    }
}
