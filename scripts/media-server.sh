# shellcheck shell=bash
# Sourced by ./up and the tests, after packages.sh: finds MediaMTX, the media server of live sales. Debian has no package of it.

mediamtx_version=1.17

want_media_server() {
    PATH="$PATH:$PWD/target/mediamtx/bin"
    have mediamtx || want_from_conda "MediaMTX $mediamtx_version, for the video of live sales" \
        "Put its program from https://mediamtx.org on the PATH" mediamtx "mediamtx=$mediamtx_version"
}
