"""Signals and memory of a server together with its child processes."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path


def with_descendants(pids: Iterable[int]) -> Iterator[int]:
    """Yields a parent before reading its children, so a caller that stops the parent misses none."""
    for pid in pids:
        yield pid
        with suppress(OSError):
            for task in Path(f"/proc/{pid}/task").iterdir():
                yield from with_descendants(map(int, (task / "children").read_text().split()))


def send(pids: Iterable[int], number: signal.Signals) -> list[int]:
    reached = []
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)
            reached.append(pid)
    return reached


def kill(pids: Iterable[int]) -> None:
    """Stops all processes first, so that none reacts to the death of another."""
    send(send(with_descendants(pids), signal.SIGSTOP), signal.SIGKILL)


@contextmanager
def frozen(pids: Iterable[int]) -> Iterator[None]:
    """To its clients, a frozen server looks like one behind a broken network."""
    stopped = send(with_descendants(pids), signal.SIGSTOP)
    try:
        yield
    finally:
        send(stopped, signal.SIGCONT)


def memory_mib(pids: Iterable[int]) -> float:
    """The proportional set size, which counts shared buffers once."""
    kib = 0
    for pid in with_descendants(pids):
        with suppress(OSError):
            lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
            kib += sum(int(line.split()[1]) for line in lines if line.startswith("Pss:"))
    return kib / 1024
