"""The nodes' processor time and context switches by thread name, and their memory, read from /proc."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from entry_memory import resident_bytes
from processes import processor_s

from .deployment import Deployment


@dataclass(frozen=True)
class Usage:
    """Times and counts are totals since the processes started."""

    at_s: float
    thread_ns: Counter[str]
    switches: Counter[str]
    nodes_s: float
    # Includes the backends and autovacuum workers that have exited.
    database_s: float
    largest_node_mb: float


class UsageMeter:
    """A thread that has exited keeps the values of its last reading."""

    def __init__(self, deployment: Deployment) -> None:
        self._nodes, self._postmaster = deployment.nodes, deployment.postmaster
        self._threads: dict[Path, tuple[str, int, int]] = {}

    def read(self) -> Usage:
        for pid in self._nodes:
            if not Path(f"/proc/{pid}").exists():
                raise SystemExit(f"the node with process ID {pid} has exited during the run")
            for task in Path(f"/proc/{pid}/task").iterdir():
                with suppress(FileNotFoundError, ProcessLookupError):
                    # The main thread has the name of the program's file, which may differ between builds.
                    name = "main" if task.name == str(pid) else (task / "comm").read_text().strip()
                    running_ns, _, time_slices = map(int, (task / "schedstat").read_text().split())
                    self._threads[task] = (name, running_ns, time_slices)
        thread_ns: Counter[str] = Counter()
        switches: Counter[str] = Counter()
        for name, running_ns, time_slices in self._threads.values():
            thread_ns[name] += running_ns
            switches[name] += time_slices
        return Usage(
            time.monotonic(),
            thread_ns,
            switches,
            nodes_s=sum(map(processor_s, self._nodes)),
            database_s=processor_s(self._postmaster) if self._postmaster else 0,
            largest_node_mb=max(map(resident_bytes, self._nodes)) / 1e6,
        )
