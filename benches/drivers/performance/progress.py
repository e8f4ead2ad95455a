"""Prints the processor time of each process while a run lasts."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from threading import Event, Thread

from processes import processor_s
from results import say

from .deployment import Deployment

INTERVAL_S = 10


class ProcessMeter:
    """A process that has exited keeps its last reading, so a killed node lacks at most one interval."""

    def __init__(self, grid: Deployment, generator: int) -> None:
        self._grid, self._generator = grid, generator
        self._used_s: defaultdict[str, dict[int, float]] = defaultdict(dict)

    def read(self) -> dict[str, float]:
        pids = {"generator": self._generator, "PostgreSQL": self._grid.postmaster}
        # A node that is restarting has no process ID.
        with suppress(OSError, ValueError):
            pids |= {f"node {number}": pid for number, pid in enumerate(self._grid.grid.nodes(), 1)}
        for name, pid in pids.items():
            if pid:
                self._used_s[name][pid] = max(self._used_s[name].get(pid, 0), processor_s(pid))
        return {name: sum(own.values()) for name, own in self._used_s.items()} | {"script": time.process_time()}


@contextmanager
def progress(grid: Deployment, generator: int, status: Callable[[], str]) -> Iterator[dict[str, float]]:
    """Afterwards the dictionary has the seconds of processor time by process."""
    meter, stop, began = ProcessMeter(grid, generator), Event(), time.monotonic()
    first = meter.read()

    def show() -> None:
        before, before_at = first, began
        while not stop.wait(INTERVAL_S):
            used, now = meter.read(), time.monotonic()
            cores = ", ".join(f"{name} {(used[name] - before[name]) / (now - before_at):.2f}" for name in first)
            say(f"    {now - began:.0f} s, cores: {cores}. {status()}")
            before, before_at = used, now

    totals: dict[str, float] = {}
    thread = Thread(target=show, daemon=True)
    thread.start()
    try:
        yield totals
    finally:
        stop.set()
        thread.join()
        last = meter.read()
        totals.update({name: last[name] - first[name] for name in first})
        say(f"    processor time: {', '.join(f'{name} {used:.1f} s' for name, used in totals.items())}")
