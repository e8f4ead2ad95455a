"""One grid beside Redis and Tarantool: all run the whole time, and are loaded in turn."""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path

from fronts import Front, sale_on_redis, sale_on_tarantool
from grid_servers import Grid, running_grid
from layers import Missing, profiled
from redis_servers import Redis, running_redis
from results import Result, of_runs, say
from runs import Run, Work
from tables import Runs


@dataclass(frozen=True)
class SingleAuctions:
    """The yardstick for bids on lots: the same grid under the same load on single auctions."""

    grid: Grid
    name = "its single auctions"
    kinds = ("lot",)

    def load(self, work: Work) -> Run:
        return self.grid.load(replace(work, kind="bid"))

    def warm_up(self, work: Work) -> str:
        return self.grid.warm_up(replace(work, kind="bid"))


Side = Grid | Redis | Front


def others(names: list[str], directory: Path, stack: ExitStack) -> Iterator[Side]:
    if "redis" in names:
        yield from stack.enter_context(running_redis(os.environ["REDIS"], directory))
    if "redis-sale" in names:
        for appendfsync in ("everysec", "always"):
            yield stack.enter_context(sale_on_redis(appendfsync, directory))
    if "tarantool" in names:
        for quorum in (2, 3):
            yield stack.enter_context(sale_on_tarantool(quorum, directory))


def in_turn(sides: list[Side | SingleAuctions], work: Work) -> Runs:
    """Every side's runs: all sides in turn, then all again."""
    for side in sides:
        if found := side.warm_up(work.shortened()):
            say(f"{work.title}, check, {side.name}: {found}")
    runs: Runs = {side.name: [] for side in sides}
    for pair in range(work.pairs):
        for side in sides:
            run = side.load(work)
            runs[side.name].append(run)
            say(f"{work.title}, {pair + 1} of {work.pairs}, {side.name}: {run.requests_per_s:,.0f}/s")
    return runs


def beside_others(works: dict[str, Work], options: argparse.Namespace) -> Iterator[tuple[str, Result]]:
    program = os.environ["GRID"]
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="compare-writes-")))
        grid = stack.enter_context(running_grid(program, directory, options.partitions, options.database))
        sides = [grid, *others(options.sides, directory, stack)]
        if not options.json:
            print("\n".join(f"{side.name}: {side.promise}, when it answers" for side in sides))
        for name, work in works.items():
            runs = in_turn([side for side in (*sides, SingleAuctions(grid)) if work.kind in side.kinds], work)
            layers = None
            try:
                if not options.no_layers:
                    layers = profiled(grid, program, work, directory)
            except Missing as missing:
                say(f"the {work.kind}s' processor time by layer is missing: {missing}")
            yield name, of_runs(work, runs, layers)
