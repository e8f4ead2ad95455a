"""The processor time of running processes, read from /proc."""

from __future__ import annotations

import os
import threading
import time
from collections.abc import Callable, Iterable
from itertools import pairwise
from pathlib import Path

TICKS_PER_S = os.sysconf("SC_CLK_TCK")
LOOK_PAUSE_S = 0.05

Pids = Callable[[], Iterable[int]]


def processor_s(pid: int) -> float:
    """User and system time so far of a process with all its threads and children, also of those that have ended."""
    here = Path(f"/proc/{pid}")
    try:
        # The name, in brackets, may hold anything. After it: user, system, and both again of ended children.
        fields = (here / "stat").read_text().rpartition(") ")[2].split()
        children = [child for task in (here / "task").iterdir() for child in (task / "children").read_text().split()]
    except OSError:
        return 0.0  # It has ended, and its parent counts it.
    return sum(map(int, fields[11:15])) / TICKS_PER_S + sum(processor_s(int(child)) for child in children)


class Meter:
    """Samples named groups of processes, so that a run's set-up can be left out of its processor time afterwards."""

    def __init__(self, groups: dict[str, Pids]) -> None:
        self._groups = groups
        self._looks: list[tuple[float, dict[str, float]]] = []
        self._end = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Meter:
        self._look()
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._end.set()
        self._thread.join()
        self._look()

    def _run(self) -> None:
        while not self._end.wait(LOOK_PAUSE_S):
            self._look()

    def _look(self) -> None:
        before = self._looks[-1][1] if self._looks else {}
        # The total never falls, although an exited process is missing until its parent has reaped it.
        used = {
            name: max(before.get(name, 0.0), sum(processor_s(pid) for pid in pids()))
            for name, pids in self._groups.items()
        }
        self._looks.append((time.monotonic(), used))

    def used_s(self, name: str, start: float, end: float) -> float:
        """Processor time of a group between two moments of the monotonic clock."""
        return self._at(name, end) - self._at(name, start)

    def _at(self, name: str, moment: float) -> float:
        for (before_at, before), (at, used) in pairwise(self._looks):
            if at >= moment:
                part = max(0.0, moment - before_at) / (at - before_at)
                return before[name] + part * (used[name] - before[name])
        return self._looks[-1][1][name]
