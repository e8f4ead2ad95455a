"""Runs of `grid load surge` on nodes whose processor time is capped."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from http.client import HTTPException
from threading import Event
from typing import Any
from urllib.request import Request

from microservices.process_tree import frozen
from results import say

from .deployment import Deployment, deployed, fetch
from .proxy import deployed_behind_nginx
from .sale import saved_on_failure, stepwise

# Of all nodes together.
CORES = 0.5
DEMAND = 3
CAPACITY_CLIENTS = 256
SLICE_S = 0.02
# Like a period of the kernel's CPU quota, this bounds the unused time that the nodes can save.
PERIOD_S = 0.1
PROBE_INTERVAL_S = 0.5


def used_s(pids: list[int]) -> float:
    """Reads the clocks that clock_getcpuclockid(3) names on Linux, which are finer than /proc's ticks."""
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)


def cap(pids: list[int], cores: float, stop: Event) -> None:
    """Pauses the processes whenever they have used their share. Unlike a cgroup, this needs no privileges."""
    at, used, credit_s = time.monotonic(), used_s(pids), 0.0
    while not stop.wait(SLICE_S):
        now, total = time.monotonic(), used_s(pids)
        credit_s = min(cores * PERIOD_S, credit_s + cores * (now - at) - (total - used))
        at, used = now, total
        if credit_s < 0:
            with frozen(pids):
                time.sleep(min(PERIOD_S, -credit_s / cores))


def probe(url: str, results: list[tuple[float, bool]], stop: Event) -> None:
    """Uses a new connection each time, as Kubernetes does."""
    while not stop.wait(PROBE_INTERVAL_S):
        began, is_ok = time.monotonic(), True
        try:
            fetch(Request(url))
        except (OSError, HTTPException):
            is_ok = False
        results.append((time.monotonic() - began, is_ok))


@contextmanager
def in_background(*jobs: Callable[[Event], None]) -> Iterator[None]:
    stop = Event()
    with ThreadPoolExecutor(len(jobs)) as threads:
        try:
            running = [threads.submit(job, stop) for job in jobs]
            yield
        finally:
            stop.set()
        for future in running:
            future.result()


def surge(grid: Deployment, cores: float, arguments: str) -> dict[str, Any]:
    say(f"    surge {arguments}")
    probes: list[tuple[float, bool]] = []
    probing = [partial(probe, url + path, probes) for url in grid.plain_urls for path in ("/health", "/ready")]
    with stepwise(grid, "surge", *arguments.split()) as (steps, run):
        if grid.postmaster:
            grid.await_sql()
        before = grid.leader_changes()
        steps.go()
        steps.wait("started")
        began, used = time.monotonic(), used_s(grid.nodes)
        with in_background(partial(cap, grid.nodes, cores), *probing):
            steps.wait("ended")
        run["cores"] = (used_s(grid.nodes) - used) / (time.monotonic() - began)
        run.update({name: count - before[name] for name, count in grid.leader_changes().items()})
    times = ", ".join(f"{name} {run[name]['p99_s']:.2f} s" for name in ("rejection", "confirmation", "afterwards"))
    say(f"    {run['succeeded_per_s']:,.0f} successes/s, {run['elections']} elections; at p99 {times}")
    return run | {"slowest_probe_s": max(probes)[0], "failed_probes": sum(not is_ok for _, is_ok in probes)}


def run_overload(program: str, venue: str, clients: int, seconds: int) -> dict[str, Any]:
    """Each route has its own grid and its own capacity, because behind nginx the nodes do no TLS for clients."""
    with saved_on_failure() as routes:
        for route, deployment in (("directly", deployed), ("through nginx", deployed_behind_nginx)):
            say(f"  {route}")
            runs = routes[route] = {}
            with deployment(program) as grid:
                grid.grid.gateways.said("import", "venue", venue)
                runs["calm"] = surge(grid, CORES, "--connections=1 --rate=10 --duration=5s")
                runs["capacity"] = surge(grid, CORES, f"--connections={CAPACITY_CLIENTS} --duration={seconds}s")
                rate = DEMAND * runs["capacity"]["succeeded_per_s"]
                load = f"--connections={clients} --rate={rate:.0f} --duration={seconds}s"
                runs["obeying"] = surge(grid, CORES, load)
                runs["ignoring"] = surge(grid, CORES, f"{load} --ignore-retry-after")
    return routes
