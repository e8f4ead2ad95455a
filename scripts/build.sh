# shellcheck shell=bash
# Sourced by ./up, ./test and CI: limits build jobs by cores and memory.

# Prints the memory that this process can still get, in MiB; nothing if that is unknown.
available_mib() {
    if [[ ! -r /proc/meminfo ]]; then
        sysctl -n hw.memsize 2>/dev/null | awk '{ print int($1 * 0.75 / 1048576) }' || true
        return
    fi
    local mib group file limit
    mib="$(awk '/^MemAvailable:/ { print int($2 / 1024) }' /proc/meminfo)"
    # A container's limit may be on any enclosing control group, of version 2 or 1.
    while IFS=: read -r _ _ group; do
        group+=/
        while [[ "$group" == */* ]]; do
            group="${group%/*}"
            for file in "/sys/fs/cgroup$group/memory.max" "/sys/fs/cgroup/memory$group/memory.limit_in_bytes"; do
                [[ -r "$file" ]] && read -r limit <"$file" && [[ "$limit" != max ]] && ((limit >> 20 < mib)) && mib=$((limit >> 20))
            done
        done
    done < <(grep -sE '^0::|:memory:' /proc/self/cgroup)
    echo "$mib"
}

cores() {
    nproc 2>/dev/null || getconf _NPROCESSORS_ONLN
}

# compilers_for CORES MIB LARGE: each of the LARGE largest crates needs up to 3 GiB, and any other up to 1 GiB.
compilers_for() {
    local jobs=$(($2 / 3072))
    ((jobs < $3)) || jobs=$(($2 / 1024 - 2 * $3))
    echo $((jobs < 1 ? 1 : jobs > $1 ? $1 : jobs))
}

# configure_compilers LARGE: sets `compilers`. The user's CARGO_BUILD_JOBS takes precedence.
configure_compilers() {
    # With huge pages for its allocator, rustc needs up to a fifth less time. Our own allocator reads another variable.
    if [[ -d /sys/kernel/mm/transparent_hugepage && "$(getconf PAGESIZE)" == 4096 ]]; then
        export MALLOC_CONF="${MALLOC_CONF-thp:always,metadata_thp:always}"
    fi
    local mib
    mib="$(available_mib)"
    compilers="$(compilers_for "$(cores)" "${mib:-8192}" "$1")"
    if [[ -n "${CARGO_BUILD_JOBS:-}" ]]; then
        [[ ! "$CARGO_BUILD_JOBS" =~ ^[1-9][0-9]*$ ]] || compilers="$CARGO_BUILD_JOBS"
    elif ((compilers < $(cores))); then
        export CARGO_BUILD_JOBS="$compilers"
    fi
    ((${mib:-8192} >= 3072)) || echo "Only $mib MiB of memory are free, and the build needs 3 GiB. If it is killed, add swap space." >&2
}

# announce_build NAME MINUTES: MINUTES is the processor time on a fast machine. A slow one takes more than twice as long.
announce_build() {
    # Our largest crates wait for each other, so more compilers gain little.
    local useful=$((compilers < 4 ? compilers : 4))
    local minutes=$((($2 + useful - 1) / useful))
    echo "$1 takes about $minutes to $((minutes * 5 / 2)) minutes the first time. Compilers at once: $compilers, on $(cores) cores." >&2
}

# require PROGRAM ADVICE
require() {
    command -v "$1" >/dev/null || { echo "The build needs $1: $2" >&2 && exit 2; }
}
