"""The resident memory of an entry beyond its key and value, on a node that has all partitions and on a Redis replica.

Writes also fill the buffers of the log and the change feed, which do not grow with the state. So a control grid gets as
many writes, to a thousand keys. The report gives the growth both with and without the control's.
"""

from __future__ import annotations

import os
import re
import time
from argparse import Namespace
from contextlib import ExitStack
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from grid_servers import IDEMPOTENCY_LIFETIME_S, Grid, running_grid
from redis_servers import running_redis
from resp import ask
from results import say
from tables import table

CONTROL_KEYS = 1000
LOAD_S_MAX = 1800
# Memory is at rest when it has fallen by less than 1 % in this time.
REST_S = 4


def resident_bytes(pid: int) -> int:
    """Without the pages of files, which the kernel may evict."""
    return int(Path(f"/proc/{pid}/status").read_text().partition("RssAnon:")[2].split()[0]) * 1024


def at_rest(pids: list[int]) -> list[int]:
    while True:
        before = sum(map(resident_bytes, pids))
        time.sleep(REST_S)
        sizes = [resident_bytes(pid) for pid in pids]
        if sum(sizes) >= 0.99 * before:
            return sizes


def metric(grid: Grid, name: str) -> float:
    """The sum over all partitions."""
    with build_opener(ProxyHandler({})).open(grid.metrics_requests()[0], timeout=30) as response:
        values = re.findall(rf"^{name}\b.* (\S+)$", response.read().decode(), re.MULTILINE)
    if not values:
        raise SystemExit(f"the grid has no metric {name}")
    return sum(map(float, values))


def report(title: str, grids: list[Grid], growth: list[int], entries: int, payload: float) -> None:
    full, control, redis = growth
    allocated = [metric(grid, "grid_memory_used_bytes") for grid in grids]
    further = max(1, entries - CONTROL_KEYS)
    sizes = {
        "spacegrid, with its buffers": (full, entries),
        "spacegrid, less the control": (full - control, further),
        "the same, allocated instead of resident": (round(allocated[0] - allocated[1]), further),
        "redis": (redis, entries),
    }
    rows = [[name, f"{size / 1e6:.0f}", f"{size / count - payload:.0f}"] for name, (size, count) in sizes.items()]
    print(f"\n{table([title, 'growth, MB', 'bytes beyond key and value'], rows)}")
    for name in ("grid_remembered_commands", "grid_remembered_bytes", "grid_feed_bytes"):
        print(f"{name}: {metric(grids[0], name):,.0f}; in the control {metric(grids[1], name):,.0f}")


def compare_memory(directory: Path, options: Namespace) -> None:
    def write(grid: Grid, records: int, *words: str) -> float:
        """Returns the mean bytes of a key with its value."""
        sizes = [f"--records={records}", "--fields=1", "--batch=50", f"--connections={options.connections}"]
        done = grid.gateways.said("load", "ycsb", "load", *sizes, *words, seconds=LOAD_S_MAX)
        return float(done["written_bytes"] / done["operations"])

    with ExitStack() as stack:
        grids, pids = [], []
        for place in (directory / "full", directory / "control"):
            place.mkdir()
            grid = running_grid(os.environ["GRID"], place, None, has_database=False, nodes=1)
            grids.append(stack.enter_context(grid))
            pids.append(int((place / "grid/node-1/node.pid").read_text()))
        (redis,) = stack.enter_context(running_redis(os.environ["REDIS"], directory, has_log=False))
        pids.append(redis.pids[1])
        empty, entries = at_rest(pids), options.thousands * CONTROL_KEYS

        def growth() -> list[int]:
            return [size - empty[index] for index, size in enumerate(at_rest(pids))]

        payload = write(grids[0], entries)
        write(grids[1], CONTROL_KEYS, f"--passes={options.thousands}")
        expiry = time.monotonic() + IDEMPOTENCY_LIFETIME_S + 2
        write(grids[0], entries, f"--redis=127.0.0.1:{redis.ports[0]}", "--wait-for-replica")
        grown = growth()
        if (stored := int(ask(redis.ports[1], "DBSIZE"))) != entries:
            raise SystemExit(f"the Redis replica has {stored} of {entries} entries")
        print(f"{entries:,} entries, each with {payload:.0f} bytes of key and value")
        report("with idempotency records", grids, grown, entries, payload)
        if not options.no_wait:
            say("waiting ten minutes for the idempotency records to expire")
            time.sleep(max(0, expiry - time.monotonic()))
            report("after their expiry", grids, growth(), entries, payload)
        # This fails if a read does not find its entry.
        grids[0].gateways.said("load", "ycsb", "c", f"--records={entries}", "--batch=16", "--duration=1s")
