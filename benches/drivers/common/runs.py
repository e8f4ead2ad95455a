"""One run of a load, and its figures."""

from __future__ import annotations

import select
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from processes import Meter, Pids

# The time allowed beyond a load's duration, for set-up and for late replies.
PATIENCE_S = 120
WARM_UP_S = 3
FIRST_LINE_TIMEOUT_S = 30


@dataclass(frozen=True)
class Work:
    """A workload. Without a rate, each user sends the next request as soon as the previous one is answered."""

    kind: str
    people: int
    seconds: int
    pairs: int
    rate_per_s: int | None

    @property
    def title(self) -> str:
        name = {"hold": "holds", "bid": "bids", "lot": "bids on lots", "sale": "a sale"}.get(self.kind, self.kind)
        return f"{name} at {self.rate_per_s:,}/s" if self.rate_per_s else name

    def shortened(self) -> Work:
        """The same workload as a warm-up."""
        return replace(self, seconds=min(self.seconds, WARM_UP_S))


@dataclass(frozen=True)
class Run:
    """A run's figures. Both accepted and rejected requests count."""

    requests_per_s: float
    accepted_percent: float
    p50_ms: float
    p99_ms: float
    # Processor time per request: all servers together, and the grid's database separately.
    servers_us: float
    database_us: float
    # The load generator's processor time: per request, and as a share of one core.
    loader_us: float
    loader_percent: float
    # From the first request to the last answer, by the monotonic clock.
    span: tuple[float, float]


@dataclass(frozen=True)
class Heard:
    """A load generator's output and exit time. Its measurement ended just before."""

    text: str
    end: float
    meter: Meter

    def run(self, requests: int, accepted: int, seconds: float, p50_ms: float, p99_ms: float) -> Run:
        start = self.end - seconds
        servers_s, database_s, loader_s = (
            self.meter.used_s(group, start, self.end) for group in ("servers", "database", "loader")
        )
        return Run(
            requests_per_s=requests / seconds,
            accepted_percent=100 * accepted / requests,
            p50_ms=p50_ms,
            p99_ms=p99_ms,
            servers_us=1e6 * servers_s / requests,
            database_us=1e6 * database_s / requests,
            loader_us=1e6 * loader_s / requests,
            loader_percent=100 * loader_s / seconds,
            span=(start, self.end),
        )


def loaded(command: list[str], work: Work, servers: Pids, database: Pids = tuple) -> Heard:
    """Runs a load generator while the processes' time is sampled."""
    with (
        ended(subprocess.Popen(command, stdout=subprocess.PIPE, text=True)) as loader,
        Meter({"servers": servers, "database": database, "loader": lambda: [loader.pid]}) as meter,
    ):
        text, _ = loader.communicate(timeout=work.seconds + PATIENCE_S)
        end = time.monotonic()
    if loader.returncode:
        raise SystemExit(f"a load ended with {loader.returncode}: {' '.join(command)}\n{text}".rstrip())
    return Heard(text, end, meter)


def first_line(process: subprocess.Popen[str]) -> str:
    """The line that a server prints when it is ready; empty if it exits or times out."""
    if not process.stdout or not select.select([process.stdout], [], [], FIRST_LINE_TIMEOUT_S)[0]:
        return ""
    return process.stdout.readline().strip()


@contextmanager
def ended(process: subprocess.Popen[str]) -> Iterator[subprocess.Popen[str]]:
    """A process that does not outlast its use."""
    try:
        yield process
    finally:
        if process.poll() is None:
            process.terminate()
            try:
                process.wait(30)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
