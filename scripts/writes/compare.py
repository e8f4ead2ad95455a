"""The write path beside Redis: see scripts/compare-writes, which starts this."""

from __future__ import annotations

import argparse
import json
import os
import resource
import signal
import sys
import tempfile
from contextlib import ExitStack
from dataclasses import asdict, replace
from pathlib import Path

from grid_servers import Grid, running_grid
from layers import Layer, Missing, profiled
from redis_servers import Redis, running_redis
from runs import Work
from tables import Runs, comparison_text, layers_text, medians, ratios

KINDS = ("hold", "bid")
# What a process opens beside its connections.
OWN_FILES = 1000
WARM_UP_S = 3


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/compare-writes", description="Holds and bids beside Redis.")
    parser.add_argument("--pairs", type=int, default=5, help="how often each is measured, in turn [%(default)s]")
    parser.add_argument("--seconds", type=int, default=6, help="how long each run is [%(default)s]")
    parser.add_argument("--connections", type=int, default=1000, help="each with one request in flight [%(default)s]")
    parser.add_argument("--partitions", type=int, help="of the grid [default: the configured number]")
    parser.add_argument("--database", action="store_true", help="the grid writes to a PostgreSQL of its own meanwhile")
    parser.add_argument("--json", action="store_true", help="one JSON document instead of tables")
    return parser.parse_args()


def allow_files(count: int) -> None:
    """Lets this process, and those that it starts, open so many files."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < count:
        sys.exit(f"a process may not open {count} files: raise `ulimit -Hn`, or take fewer --connections")
    if soft != resource.RLIM_INFINITY and soft < count:
        resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def compare(sides: list[Grid | Redis], work: Work, pairs: int) -> Runs:
    """Every side's runs: all sides in turn, then all again."""
    for side in sides:
        side.load(replace(work, seconds=WARM_UP_S))
    runs: Runs = {side.name: [] for side in sides}
    for pair in range(pairs):
        for side in sides:
            run = side.load(work)
            runs[side.name].append(run)
            say(f"{work.kind}s, {pair + 1} of {pairs}, {side.name}: {run.requests_per_s:,.0f}/s")
    return runs


def compare_builds(builds: dict[str, str], work: Work, options: argparse.Namespace) -> Runs:
    """Each run has a grid of its own, and the builds take turns at being first: which node leads what, and where its
    memory lies, makes two grids of one build differ by more than most changes do."""
    runs: Runs = {name: [] for name in builds}
    for pair in range(options.pairs):
        for name in list(builds)[:: -1 if pair % 2 else 1]:
            with (
                tempfile.TemporaryDirectory(prefix="compare-writes-") as directory,
                running_grid(builds[name], Path(directory), options.partitions, options.database) as grid,
            ):
                grid.load(replace(work, seconds=WARM_UP_S))
                runs[name].append(grid.load(work))
            say(f"{work.kind}s, {pair + 1} of {options.pairs}, {name}: {runs[name][-1].servers_us:.1f} µs")
    return runs


def document(runs: Runs, layers: dict[str, Layer] | None) -> dict[str, object]:
    """One kind of work for programs."""
    ours, *others = runs
    return {
        "medians": {name: medians(own) for name, own in runs.items()},
        "ratios": {name: ratios(runs[ours], runs[name]) for name in others},
        "layers": layers and {name: asdict(layer) for name, layer in layers.items()},
        "runs": {name: [asdict(run) for run in own] for name, own in runs.items()},
    }


def main() -> None:
    options = arguments()
    allow_files(options.connections + OWN_FILES)
    program = os.environ["GRID"]
    # Whoever ends this ends what it has started.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    found: dict[str, dict[str, object]] = {}
    if before := os.environ.get("BEFORE"):
        builds = {"this build": program, "the other build": before}
        for kind in KINDS:
            runs = compare_builds(builds, Work(kind, options.connections, options.seconds), options)
            found[kind] = document(runs, None)
            if not options.json:
                print(f"\n{comparison_text(kind, runs)}", flush=True)
        if options.json:
            print(json.dumps(found))
        return
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="compare-writes-")))
        grid = stack.enter_context(running_grid(program, directory, options.partitions, options.database))
        redis = stack.enter_context(running_redis(os.environ["REDIS"], directory))
        sides: list[Grid | Redis] = [grid, *redis]
        if not options.json:
            print("\n".join(f"{side.name}: {side.promise}, when it answers" for side in sides))
        for kind in KINDS:
            work = Work(kind, options.connections, options.seconds)
            runs = compare(sides, work, options.pairs)
            layers = None
            try:
                layers = profiled(grid, program, work, directory)
            except Missing as missing:
                say(f"the {kind}s' processor time by layer is missing: {missing}")
            found[kind] = document(runs, layers)
            if not options.json:
                print(f"\n{comparison_text(kind, runs)}")
            if layers and not options.json:
                print(f"\n{layers_text(kind, layers, medians(runs[grid.name])['servers_us'])}", flush=True)
    if options.json:
        print(json.dumps(found))


if __name__ == "__main__":
    main()
