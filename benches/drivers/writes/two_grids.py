"""Two grids in pairs: two builds, or one with two numbers of partitions."""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import mean
from typing import TypeVar

from grid_servers import Grid, running_grid
from results import Result, of_figures, of_runs, say
from runs import Run, Work
from tables import Figures

Found = TypeVar("Found")


def requests(grid: Grid, work: Work) -> Run:
    grid.load(work.shortened())
    return grid.load(work)


def transfers(grid: Grid, work: Work) -> Figures:
    """Filling the wallets warms the grid up; every balance is checked afterwards."""
    said = grid.gateways.said("load", "transfers", "--duration", f"{work.seconds}s", seconds=2 * work.seconds)
    return {f"transfers/s, alpha {phase['alpha']:g}": phase["transfers_per_s"] for phase in said["phases"]}


def idle(grid: Grid, work: Work) -> Figures:
    nodes = grid.gateways.said("load", "idle", "--duration", f"{work.seconds}s", seconds=work.seconds)["nodes"]
    names = {"core_percent": "% of a core a node", "wakeups_per_s": "wake-ups/s", "resident_mb": "MB in memory"}
    return {name: mean(node[field] for node in nodes) for field, name in names.items()}


def grids(options: argparse.Namespace) -> dict[str, tuple[str, int | None]]:
    """The program and the partitions of each."""
    program = os.environ["GRID"]
    if options.before:
        return {"this build": (program, options.partitions), "the other build": (options.before, options.partitions)}
    return {
        f"{options.partitions} partitions": (program, options.partitions),
        f"a grid of {options.against_partitions}": (program, options.against_partitions),
    }


def in_pairs(measure: Callable[[Grid, Work], Found], work: Work, options: argparse.Namespace) -> dict[str, list[Found]]:
    """Each run has a new grid, and the sides take turns at being first. The placement of leaders and memory makes
    two grids of one build differ by more than most changes do."""
    both = grids(options)
    found: dict[str, list[Found]] = {name: [] for name in both}
    for pair in range(work.pairs):
        for name in list(both)[:: -1 if pair % 2 else 1]:
            program, partitions = both[name]
            with (
                tempfile.TemporaryDirectory(prefix="compare-writes-") as directory,
                running_grid(program, Path(directory), partitions, options.database, work.kind == "transfers") as grid,
            ):
                one = measure(grid, work)
            found[name].append(one)
            glance = f": {one.requests_per_s:,.0f}/s, {one.servers_us:.1f} µs" if isinstance(one, Run) else ""
            say(f"{work.title}, {pair + 1} of {work.pairs}, {name}{glance}")
    return found


def two_grids(works: dict[str, Work], options: argparse.Namespace) -> Iterator[tuple[str, Result]]:
    for name, work in works.items():
        if measure := {"transfers": transfers, "idle": idle}.get(work.kind):
            yield name, of_figures(work, in_pairs(measure, work, options))
        else:
            yield name, of_runs(work, in_pairs(requests, work, options), None)
