# shellcheck shell=bash
# Sourced by the scripts that set a machine up. A script first queues the missing tools with want_*. install_wanted then lists
# them, and installs them unless NO_INSTALL is set. Only Debian's packages need root; all else goes into target/.

wanted_packages=()
wanted_names=()
wanted_commands=()

install_seconds_max="${INSTALL_SECONDS_MAX:-240}"
install_attempts_max=3

have() {
    command -v "$1" >/dev/null
}

# download COMMAND...: a package manager can wait for ever on a stalled connection, so each attempt has a time limit.
download() {
    local attempt status limit=()
    ! have timeout || limit=(timeout --foreground --kill-after=10 "$install_seconds_max")
    for ((attempt = 1; attempt <= install_attempts_max; attempt++)); do
        ${limit[@]+"${limit[@]}"} "$@" && return || status=$?
        # Only a timeout is retried: `timeout` exits with 124, or with 137 if it had to kill the command.
        ((status == 124 || status == 137)) || break
        echo "A download did not finish in $install_seconds_max s (attempt $attempt of $install_attempts_max)." \
            "On a slow network, raise INSTALL_SECONDS_MAX." >&2
    done
    return "$status"
}

# install_from_conda FOLDER PACKAGE...
install_from_conda() {
    # An interrupted attempt leaves a folder that micromamba would refuse.
    # shellcheck disable=SC2016
    download sh -c 'rm -rf "$0" && exec micromamba create -q -y -p "$0" -c conda-forge "$@"' "$PWD/target/${1:?}" "${@:2}"
}

want_package() {
    [[ " ${wanted_packages[*]-} " == *" $1 "* ]] || wanted_packages+=("$1")
}

# want NAME COMMAND...: queues the command that installs a tool. NAME describes the tool to the user.
want() {
    wanted_names+=("$1")
    wanted_commands+=("$(printf '%q ' "${@:2}")")
}

# want_from_conda NAME ADVICE FOLDER PACKAGE...
want_from_conda() {
    if have micromamba; then
        want "$1, from conda-forge into target/$3" install_from_conda "${@:3}"
    else
        echo "Missing: $1. $2, or install micromamba (https://mamba.readthedocs.io) and run this again." >&2
    fi
}

# sudo asks for a password only in a terminal.
install_packages() {
    local as_root=(env)
    if [[ "$(id -u)" != 0 ]]; then
        have sudo || return 1
        if [[ -t 0 ]]; then as_root=(sudo env); else as_root=(sudo -n env); fi
    fi
    have apt-get && "${as_root[@]}" apt-get update -qq &&
        "${as_root[@]}" DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

# unpack_packages FOLDER PACKAGE...: needs no root, and starts no service.
unpack_packages() (
    apt=(apt-get -qq -o "APT::Sandbox::User=$(id -un)")
    lists="$PWD/target/apt-lists"
    rm -rf "${1:?}" && mkdir -p "$1" && cd "$1" || exit
    # The machine's list of packages may be missing or outdated, and only root can update it.
    if ! "${apt[@]}" download "${@:2}" 2>/dev/null; then
        apt+=(-o "Dir::State::Lists=$lists" -o "Dir::Cache=$lists")
        mkdir -p "$lists/partial" && "${apt[@]}" update && "${apt[@]}" download "${@:2}" || exit
    fi
    for package in *.deb; do
        dpkg --extract "$package" . && rm "$package" || exit
    done
)

# Fails if a wanted tool is still missing afterwards.
install_wanted() {
    local i status=0 packages="${wanted_packages[*]-}" count=${#wanted_names[@]}
    [[ -n "$packages" || "$count" != 0 ]] || return 0
    if [[ -n "${NO_INSTALL:-}" ]]; then
        echo "These tools are missing, and --no-install leaves them out:"
    else
        echo "These missing tools will be installed (./up and ./test skip this with --no-install):"
    fi
    [[ -z "$packages" ]] || echo "  Debian's packages, system-wide: sudo apt-get install $packages"
    ((count == 0)) || printf '  %s\n' "${wanted_names[@]}"
    [[ -z "${NO_INSTALL:-}" ]] || return 1

    if [[ -n "$packages" ]] && ! install_packages "${wanted_packages[@]}"; then
        echo "The packages could not be installed. As root, run: apt-get install $packages"
        status=1
    fi
    for ((i = 0; i < count; i++)); do
        eval "${wanted_commands[i]}" || { echo "Could not install ${wanted_names[i]}." && status=1; }
    done
    wanted_packages=() wanted_names=() wanted_commands=()
    return "$status"
} >&2
