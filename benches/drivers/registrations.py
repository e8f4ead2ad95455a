"""Compares the nodes' processor time for a registration in two builds. The first build's load generator drives both."""

from __future__ import annotations

import argparse
import json
import os
import tempfile
from pathlib import Path
from statistics import median

from gateways import Gateways
from grid_servers import running_grid
from ports import free_ports
from results import say

FIGURES = {"nodes_us": "µs of all nodes", "entries": "log entries", "registered_per_s": "registrations/s"}
WARM_UP_S = 3


def measure(program: str, options: argparse.Namespace) -> dict[str, float]:
    """One run on a new grid."""
    [port] = free_ports(1)
    os.environ["SPACEGRID_MAIL__SERVER_URL"] = f"smtp://127.0.0.1:{port}"
    words = ["load", "accounts", "--cost", "--mail-port", str(port), "--warm-up", f"{WARM_UP_S}s"]
    words += ["--people", str(options.people), "--people-rate", str(options.people_rate)]
    with (
        tempfile.TemporaryDirectory(prefix="measure-accounts-") as directory,
        running_grid(program, Path(directory), None, has_database=False) as grid,
    ):
        generator = Gateways([options.grid, *grid.gateways.command[1:]])
        report = generator.said(*words, seconds=4 * options.people // options.people_rate)
    return {name: report[name] for name in FIGURES}


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("give a number of at least 1")
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/measure-accounts", description=__doc__)
    parser.add_argument("grid", help=argparse.SUPPRESS)
    parser.add_argument("before", help=argparse.SUPPRESS)
    parser.add_argument("--pairs", type=positive, default=5, help="runs of each build (5)")
    parser.add_argument("--people", type=positive, default=4_500, help="registrations in each run (4500)")
    parser.add_argument("--people-rate", type=positive, default=300, help="registrations per second (300)")
    parser.add_argument("--json", action="store_true", help="print all runs as JSON")
    options = parser.parse_args()
    builds = {"this build": options.grid, "the other build": options.before}
    runs: dict[str, list[dict[str, float]]] = {name: [] for name in builds}
    for pair in range(options.pairs):
        # The builds take turns at being first, so that a drift of the machine affects both alike.
        for name in list(builds)[:: -1 if pair % 2 else 1]:
            runs[name].append(measure(builds[name], options))
            say(f"pair {pair + 1} of {options.pairs}, {name}: {runs[name][-1]['nodes_us']:,.0f} µs")
    ratios = [this["nodes_us"] / other["nodes_us"] for this, other in zip(*runs.values(), strict=True)]
    if options.json:
        print(json.dumps({"runs": runs, "processor_time_ratio": median(ratios)}))
        return
    for name, found in runs.items():
        medians = (f"{median(run[field] for run in found):,.1f} {label}" for field, label in FIGURES.items())
        print(f"{name}: {', '.join(medians)}")
    print(f"processor time of a registration: {median(ratios):.2f} times ({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
