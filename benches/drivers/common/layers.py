"""Where the nodes' processor time goes: samples of their stacks, each put down to one layer.

    a sample ── in a call of the system? ── yes ──► what KERNEL says of the call
        └────── no, or KERNEL does not know it ───► the innermost module that PROGRAM knows: whose work it is

What neither table knows works for whoever called it: the standard library, JSON, hashes, copies of memory. Only what
nobody that they know has called is `other`.
"""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from grid_servers import Grid
from runs import Work, ended

# Beginnings of modules; of several that fit, the longest counts.
PROGRAM = {
    "messages": ["gateway", "app_api", "app_api_core", "tungstenite", "tokio_tungstenite", "hyper", "axum"],
    "forwarding": ["grid::transport", "grid::client", "grid::service"],
    "consensus": ["openraft", "grid"],
    "log": ["grid::wal", "grid::raft::log_store", "grid::raft::group_store"],
    "apply": [
        "app_rules",
        "processing_unit",
        "grid_core",
        "grid::replica::state",
        "grid::raft::state_machine",
        "blake3",
    ],
    "change feed": ["grid::feed", "gateway::topics", "app_api_core::topics"],
    "pump": ["data_pump", "app_sql", "app_projections", "sqlx"],
    "allocator": ["mi", "_mi", "grid_allocator", "__rustc"],
    "runtime": ["tokio::runtime"],
    # Encoding and socket calls count towards their caller's layer.
    "": [
        "grid_core::codec",
        "grid_core::entry",
        "app_rules::auctions::auction::messages",
        "app_rules::ticketing::box_office::messages",
        "tokio::runtime::io::registration",
    ],
}
# Parts of the names of calls and of what they do; the outermost function that fits decides.
KERNEL = {
    "log": ["fsync", "fdatasync", "pwrite", "fallocate"],
    "sockets": ["epoll", "send", "recv", "writev", "accept", "sock", "tcp", "net_rx"],
    "allocator": ["page_fault", "madvise", "mmap", "munmap"],
    "runtime": ["futex", "eventfd", "sched_yield", "nanosleep"],
}
OTHER = "other"

FREQUENCY_HZ = 499
# So much of each stack is kept; what is further out decides nothing.
STACK_BYTES = 16_384
KERNEL_BEGINS = 0xFFFF_8000_0000_0000
# A source file as a module: …/tokio-1.54.1/src/io/mod.rs is tokio::io.
SOURCE = re.compile(r".*/([\w-]+?)(?:-\d[^/]*)?/src/(.+?)(?:/mod)?\.rs$")
# The crates that are not named like their folder.
CRATES = {
    "grid/core": "grid_core",
    "apps/rules": "app_rules",
    "apps/api": "app_api",
    "apps/api/core": "app_api_core",
    "apps/sql": "app_sql",
    "apps/sql/projections": "app_projections",
}
SYMBOLS = "CARGO_PROFILE_RELEASE_STRIP=none CARGO_PROFILE_RELEASE_DEBUG=line-tables-only cargo build --release"


class Missing(Exception):
    """Why there is no profile, and what to do about it."""


@dataclass(frozen=True)
class Frame:
    """An address on a stack; in the program's own file it is a place there, and a function only by `modules_at`."""

    address: int
    function: str
    file: str


@dataclass(frozen=True)
class Layer:
    """A layer's part of all samples, and of what that part is made, both in percent of all."""

    percent: float
    parts: dict[str, float]


def profiled(grid: Grid, program: str, work: Work, directory: Path) -> dict[str, Layer]:
    """Loads the grid once more, while its nodes are looked at; the dearest layer first."""
    for tool, package in {"perf": "linux-perf", "addr2line": "binutils", "readelf": "binutils"}.items():
        if not shutil.which(tool):
            raise Missing(f"{tool} is not installed: apt-get install {package}")
    if ".symtab" not in tool_says("readelf", "-SW", program):
        raise Missing(f"{program} has no symbols: {SYMBOLS}")
    recording = directory / f"{work.kind}.perf"
    command = ["perf", "record", "--quiet", "--event=cpu-clock", f"--freq={FREQUENCY_HZ}", "--clockid=CLOCK_MONOTONIC"]
    command += [f"--call-graph=dwarf,{STACK_BYTES}", "--proc-map-timeout=10000", f"--output={recording}"]
    command += [f"--pid={','.join(map(str, grid.nodes()))}"]
    with ended(subprocess.Popen(command, stderr=subprocess.PIPE, text=True, process_group=0)) as perf:
        start, end = grid.load(work).span
        perf.send_signal(signal.SIGINT)
        _, complaint = perf.communicate()
    if not recording.exists():
        raise Missing(f"perf may not look: {complaint.strip()}")
    wanted = "--fields=time,ip,sym,dso"
    text = tool_says("perf", "script", "--no-inline", "--ns", wanted, f"--input={recording}")
    recording.unlink()
    samples = list(stacks(text, start, end))
    if not samples:
        raise Missing("the nodes were never seen at work: try more --seconds")
    if not any(frame.address >= KERNEL_BEGINS for sample in samples for frame in sample):
        raise Missing("perf may not look into the kernel: sysctl kernel.perf_event_paranoid=1")
    return layers(samples, str(Path(program).resolve()))


def tool_says(*command: str, asked: str = "") -> str:
    answer = subprocess.run(command, input=asked, check=False, capture_output=True, text=True)
    if answer.returncode:
        raise Missing(f"{command[0]} fails: {answer.stderr.strip()}")
    return answer.stdout


def stacks(text: str, start: float, end: float) -> Iterator[list[Frame]]:
    """The samples between two moments, innermost frame first, from what `perf script` writes."""
    for sample in text.split("\n\n"):
        head, *lines = sample.strip().split("\n")
        if not head or not start <= float(head.strip().rstrip(":")) <= end:
            continue
        frames = []
        for line in lines:
            address, rest = line.split(None, 1)
            function, _, file = rest.rpartition(" (")
            frames.append(Frame(int(address, 16), function, file.rstrip(")")))
        yield frames


def layers(samples: list[list[Frame]], program: str) -> dict[str, Layer]:
    # A caller's address is where it goes on; its call is just before.
    samples = [
        [Frame(frame.address - (place > 0), frame.function, frame.file) for place, frame in enumerate(sample)]
        for sample in samples
    ]
    modules = modules_at(program, {frame.address for sample in samples for frame in sample if frame.file == program})
    parts: dict[str, Counter[str]] = {}
    for sample in samples:
        layer, part = placed(sample, program, modules)
        parts.setdefault(layer, Counter())[part] += 1
    one = 100 / len(samples)
    found = {
        layer: Layer(one * count.total(), {part: one * number for part, number in count.most_common()})
        for layer, count in parts.items()
    }
    return dict(sorted(found.items(), key=lambda item: -item[1].percent))


def placed(sample: list[Frame], program: str, modules: dict[int, list[str]]) -> tuple[str, str]:
    """The layer of a sample, and the part of it: a module, or for calls of the system the layer that called."""
    calls = [frame.function for frame in sample if frame.address >= KERNEL_BEGINS][::-1]
    own = [frame for frame in sample if frame.address < KERNEL_BEGINS]
    if own and own[0].file != program:
        calls.append(own[0].function)
    known = (modules[frame.address] if frame.file == program else [frame.function] for frame in own)
    caller, module = owner(one for several in known for one in several)
    layer = purpose(calls)
    return (layer, f"for {caller}") if layer else (caller, module)


def owner(modules: Iterable[str]) -> tuple[str, str]:
    """The layer of the first module that is known, and that module."""
    for module in modules:
        fitting = [
            (len(start), layer) for layer, starts in PROGRAM.items() for start in starts if begins(module, start)
        ]
        if fitting and max(fitting)[1]:
            return max(fitting)[1], module
    return OTHER, "unknown"


def begins(module: str, start: str) -> bool:
    return re.match(rf"{start}(?![a-z0-9])", module) is not None


def purpose(calls: list[str]) -> str | None:
    """The layer of the first function that is known."""
    for function in calls:
        for layer, parts in KERNEL.items():
            if any(part in function for part in parts):
                return layer
    return None


def modules_at(program: str, places: set[int]) -> dict[int, list[str]]:
    """For places in a program's file: the modules of all functions that were inlined there, innermost first."""
    code = re.search(r"LOAD\s+(0x\w+)\s+(0x\w+)\s.* R E ", tool_says("readelf", "-lW", program))
    shift = int(code[2], 16) - int(code[1], 16) if code else 0
    asked = "\n".join(hex(place + shift) for place in sorted(places))
    command = ["addr2line", "--addresses", "--functions", "--inlines", "--demangle", f"--exe={program}"]
    found: dict[int, list[str]] = {}
    lines = iter(tool_says(*command, asked=asked).splitlines())
    for line in lines:
        if line.startswith("0x"):
            modules = found.setdefault(int(line, 16) - shift, [])
        else:
            modules.append(module_of(line, next(lines).partition(":")[0]))
    return found


def module_of(function: str, file: str) -> str:
    """Where a function is at home: by its file or, without line tables, by its own path."""
    for folder, crate in CRATES.items():
        file = file.replace(f"/{folder}/src/", f"/{crate}/src/")
    source = SOURCE.match(file)
    if source:
        return f"{source[1].replace('-', '_')}::{source[2].replace('/', '::')}"
    return function.lstrip("<&")
