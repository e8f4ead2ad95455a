"""YCSB's workloads on a space, etcd and Redis in turn, all through `grid load ycsb` with the same options."""

from __future__ import annotations

import json
import os
import time
from argparse import Namespace
from dataclasses import dataclass
from itertools import product
from pathlib import Path

from etcd_servers import running_etcd
from grid_servers import running_grid
from processes import processor_s
from redis_servers import running_redis
from results import say
from runs import Run, Work, loaded
from tables import Runs, comparison_text

LOAD_S_MAX = 1800
# The servers count as quiet below this share of one core.
QUIET_SHARE = 0.25
QUIET_SAMPLE_S = 0.15
QUIET_SAMPLES_MAX = 20
SYNCED_REDIS = "redis, always, WAIT 1"


@dataclass(frozen=True)
class Side:
    name: str
    # The load generator's command line, with the options that name the servers.
    command: list[str]
    pids: list[int]

    def run(self, work: Work, batch: int) -> Run:
        words = [work.kind, f"--connections={work.people}", f"--duration={work.seconds}s", f"--batch={batch}"]
        output = loaded([*self.command, *words], work, lambda: self.pids)
        report = json.loads(output.text)
        count = report["operations"]
        run = output.run(count, count, report["seconds"], report["p50_ms"], report["p99_ms"])
        say(f"{work.kind}, batches of {batch}, {self.name}: {run.requests_per_s:,.0f}/s, {report['retries']} retries")
        return run


def await_quiet(sides: list[Side]) -> None:
    """Lets snapshots and log rewrites end, so that they do not slow down the next side."""
    pids = [pid for side in sides for pid in side.pids]
    for _ in range(QUIET_SAMPLES_MAX):
        before = sum(map(processor_s, pids))
        time.sleep(QUIET_SAMPLE_S)
        if sum(map(processor_s, pids)) - before < QUIET_SHARE * QUIET_SAMPLE_S:
            return
    say("the servers are still busy, which may slow down the next run")


def measure(sides: list[Side], options: Namespace) -> dict[str, Runs]:
    found = {}
    # Sides with the same servers share their records.
    for side in {tuple(side.pids): side for side in reversed(sides)}.values():
        side.run(Work("load", 16, LOAD_S_MAX, 1, None), 50)
    for batch, workload in product(options.batches, options.workloads):
        # Without writes, the two Redis settings do the same.
        chosen = [side for side in sides if workload != "C" or side.name != SYNCED_REDIS]
        work = Work(workload, options.connections, options.seconds, options.rounds, None)
        runs: Runs = {side.name: [] for side in chosen}
        for number in range(options.rounds):
            for side in chosen[::-1] if number % 2 else chosen:
                await_quiet(sides)
                runs[side.name].append(side.run(work, batch))
        title = f"{workload}, batches of {batch}"
        print(f"\n{comparison_text(title, runs)}\n")
        found[title] = runs
    return found


def compare_rates(directory: Path, options: Namespace) -> dict[str, Runs]:
    with (
        running_grid(os.environ["GRID"], directory, options.partitions, has_database=False) as grid,
        running_etcd(os.environ["ETCD"], directory) as (etcd_ports, etcd_pids),
        running_redis(os.environ["REDIS"], directory) as (_, synced),
        running_redis(os.environ["REDIS"], directory, has_log=False) as (default,),
    ):
        synced.configure()
        ycsb = [*grid.gateways.command, "load", "ycsb", f"--records={options.records}"]
        sides = [
            Side(grid.name, ycsb, grid.nodes()),
            Side("etcd", [*ycsb, *(f"--etcd=127.0.0.1:{port}" for port in etcd_ports)], etcd_pids),
            Side(SYNCED_REDIS, [*ycsb, f"--redis=127.0.0.1:{synced.ports[0]}", "--wait-for-replica"], synced.pids),
            Side(default.name, [*ycsb, f"--redis=127.0.0.1:{default.ports[0]}"], default.pids),
        ]
        print(f"{options.records:,} records, {options.connections} connections; each operation counts as a request")
        return measure(sides, options)
