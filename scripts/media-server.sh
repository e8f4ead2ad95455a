# shellcheck shell=bash
# Sourced by ./up and the tests: finds or installs MediaMTX, the media server of live sales.

mediamtx_version=1.17

# Debian has no package of it, so it comes from conda-forge.
install_media_server() {
    local place="$PWD/target/mediamtx"
    PATH="$PATH:$place/bin"
    command -v mediamtx >/dev/null && return
    command -v micromamba >/dev/null && micromamba create -q -y -p "$place" -c conda-forge "mediamtx=$mediamtx_version" >&2
}
