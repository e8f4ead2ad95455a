"""YCSB on this build, an older build and Redis, in alternating runs with this build's load generator."""

from __future__ import annotations

import os
from argparse import Namespace
from pathlib import Path
from statistics import median

from grid_servers import running_grid
from redis_servers import running_redis
from runs import Run
from tables import table
from ycsb_rates import SYNCED_REDIS, Side, measure


def ratio_text(ours: list[Run], theirs: list[Run]) -> str:
    ratios = [one.requests_per_s / other.requests_per_s for one, other in zip(ours, theirs, strict=True)]
    return f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def compare_builds(directory: Path, options: Namespace) -> None:
    for name in ("new", "old"):
        (directory / name).mkdir()
    with (
        running_grid(os.environ["GRID"], directory / "new", options.partitions, has_database=False) as new,
        running_grid(options.old, directory / "old", options.partitions, has_database=False) as old,
        running_redis(os.environ["REDIS"], directory) as (_, synced),
        running_redis(os.environ["REDIS"], directory, has_log=False) as (default,),
    ):
        synced.configure()
        words = ["load", "ycsb", f"--records={options.records}"]
        ycsb = [*new.gateways.command, *words]
        sides = [
            Side(f"{name}, via {via}", [*grid.gateways.command, *words, f"--via={via}"], grid.nodes())
            for via in dict.fromkeys(options.via)
            for name, grid in (("new", new), ("old", old))
        ]
        sides += [
            Side(SYNCED_REDIS, [*ycsb, f"--redis=127.0.0.1:{synced.ports[0]}", "--wait-for-replica"], synced.pids),
            Side(default.name, [*ycsb, f"--redis=127.0.0.1:{default.ports[0]}"], default.pids),
        ]
        found = measure(sides, options)
    print(f"Medians and ranges of {options.rounds} pairs. `spread` is one address, without its load balancer's cost.")
    print("Redis gets no pipelines, while `client` batches its calls.")
    for title, runs in found.items():
        redis = SYNCED_REDIS if SYNCED_REDIS in runs else default.name
        rows = []
        for via in options.via:
            ours = runs[f"new, via {via}"]
            rate = median(run.requests_per_s for run in ours)
            rows.append([via, f"{rate:,.0f}", ratio_text(ours, runs[f"old, via {via}"]), ratio_text(ours, runs[redis])])
        print("\n" + table([title, "requests/s", "times the old build", f"times {redis}"], rows))
