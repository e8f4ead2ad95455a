"""Measures the processor time, memory and disk of each step."""

from __future__ import annotations

import os
import re
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from processes import processor_s
from scale_cluster import Cluster

SAMPLE_PAUSE_S = 0.25
PROGRESS_PAUSE_S = 15


@dataclass
class Step:
    """Sizes are peaks in bytes, by node."""

    name: str
    processor_s: float = 0
    command_memory: int = 0
    memory: dict[int, int] = field(default_factory=lambda: defaultdict(int))
    disk: dict[int, int] = field(default_factory=lambda: defaultdict(int))


def memory_bytes(pid: int, name: str) -> int:
    """`VmRSS` is the resident memory and `VmHWM` its peak. Both are 0 after the process has exited."""
    with suppress(OSError):
        if found := re.search(rf"{name}:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text()):
            return int(found[1]) * 1024
    return 0


def files(directory: Path, suffix: str = "") -> list[os.stat_result]:
    """Skips files that are deleted meanwhile, and counts hard links once."""
    found = {}
    for parent, _, names in os.walk(directory):
        for name in names:
            with suppress(FileNotFoundError):
                if name.endswith(suffix):
                    file = os.stat(os.path.join(parent, name))
                    found[file.st_ino] = file
    return list(found.values())


def newest_snapshots_bytes(node_directory: Path) -> int:
    partitions = (files(partition, ".snap") for partition in (node_directory / "snapshots").glob("p*"))
    return sum(max(snapshots, key=lambda file: file.st_mtime).st_size for snapshots in partitions if snapshots)


def children_processor_s() -> float:
    """Of the nodes, the commands and the database."""
    return processor_s(os.getpid()) - time.process_time()


def gigabytes(by_node: dict[int, int]) -> str:
    return " ".join(f"{size / 1e9:.2f}" for _, size in sorted(by_node.items())) + " GB"


@contextmanager
def measured(cluster: Cluster, name: str, steps: list[Step]) -> Iterator[None]:
    """Appends the step's figures to `steps`, and prints them."""
    step, stop = Step(name), threading.Event()
    started, processor_before = time.monotonic(), children_processor_s()

    def sample() -> None:
        for node, process in cluster.nodes.copy().items():
            step.memory[node] = max(step.memory[node], memory_bytes(process.pid, "VmHWM"))
            disk = sum(file.st_blocks * 512 for file in files(cluster.node_directory(node)))
            step.disk[node] = max(step.disk[node], disk)
        if cluster.command and cluster.command.returncode is None:
            step.command_memory = max(step.command_memory, memory_bytes(cluster.command.pid, "VmHWM"))

    def figures() -> str:
        return f"{time.monotonic() - started:.0f} s, memory {gigabytes(step.memory)}, disk {gigabytes(step.disk)}"

    def watch() -> None:
        printed = started
        while not stop.wait(SAMPLE_PAUSE_S):
            sample()
            if time.monotonic() > printed + PROGRESS_PAUSE_S:
                printed = time.monotonic()
                print(f"    {name}, so far: {figures()}")

    for process in cluster.nodes.values():
        # Resets the peak. Where that is not allowed, a step also shows the peaks of earlier steps.
        with suppress(OSError):
            Path(f"/proc/{process.pid}/clear_refs").write_text("5")
    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield
    finally:
        stop.set()
        watcher.join()
    sample()
    cluster.check_running()
    step.processor_s = children_processor_s() - processor_before
    steps.append(step)
    command = f", the command's memory {step.command_memory / 1e6:.0f} MB" if step.command_memory else ""
    print(f"  {name}: {step.processor_s:.1f} processor-s in {figures()}{command}")
