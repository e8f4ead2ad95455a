"""The command line of benches/compare-microservices."""

from __future__ import annotations

import argparse
import json
import os
import platform
import re
import subprocess
import time
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any

from needs import allow_connections
from results import say

from . import correctness, scenarios, sections, tuning
from .page import PAGE, write_page, write_section
from .side import Side
from .spacegrid import Spacegrid, running_spacegrid
from .stack import Stack, running_stack

Starts = dict[str, Callable[[], AbstractContextManager[Side]]]

RESULTS = Path("target/compare-microservices")
PAIRS_MIN = 3
SIDES: Starts = {Spacegrid.name: running_spacegrid, Stack.name: running_stack}
TUNING_STEPS: Starts = {step: partial(running_stack, settings) for step, settings in tuning.settings().items()}


def in_turn(measure: Callable[[Any], Any], starts: Starts = SIDES) -> Callable[[int], Any]:
    """Only one side runs at a time. The order alternates, so that a drift of the machine favours neither."""

    def run(pairs: int) -> sections.Runs:
        runs: sections.Runs = {name: [] for name in starts}
        for pair in range(pairs):
            for name in reversed(starts) if pair % 2 else starts:
                say(f"  {pair + 1} of {pairs}: {name}")
                with starts[name]() as side:
                    runs[name].append(measure(side))
        return runs

    return run


FAULTS = {
    "leader": (scenarios.kill_leader, "leader or primary killed"),
    "database": (scenarios.freeze_databases, f"databases frozen for {scenarios.DATABASE_AWAY_S} s"),
    "orders": (scenarios.crash_order_logic, "order logic killed"),
}
SCENARIOS: dict[str, tuple[Callable[[int], Any], Callable[[Any], sections.Section]]] = {
    "check": (lambda _: correctness.check(), sections.check),
    "hot": (in_turn(partial(scenarios.sales, 1)), sections.sales),
    "small": (in_turn(partial(scenarios.sales, scenarios.SMALL_EVENTS)), sections.sales),
    "burst": (in_turn(scenarios.burst), sections.burst),
    **{
        name: (in_turn(partial(scenarios.failure, fault)), partial(sections.failure, title))
        for name, (fault, title) in FAULTS.items()
    },
    "rule": (in_turn(scenarios.rule_change), sections.rule_change),
    "footprint": (in_turn(scenarios.footprint), sections.footprint),
    "tuning": (in_turn(tuning.measure, TUNING_STEPS), sections.tuning),
}


def arguments() -> argparse.Namespace:
    description = f"Measures Spacegrid and the microservices, and rewrites the tables and charts of {PAGE}."
    parser = argparse.ArgumentParser(prog="benches/compare-microservices", description=description)
    add = parser.add_argument
    add("scenarios", nargs="*", metavar="SCENARIO", help=f"{', '.join(SCENARIOS)} [all but tuning]")
    add("--pairs", type=int, default=PAIRS_MIN, help="runs of each side; fewer than %(default)s are only printed")
    add("--redraw", action="store_true", help=f"use the results in {RESULTS} instead of measuring")
    add("--text-only", action="store_true", help="only write the page from page.md.in, with its published results")
    options = parser.parse_args()
    if options.text_only:
        return options
    options.scenarios = options.scenarios or [name for name in SCENARIOS if name != "tuning"]
    if options.pairs < 1:
        parser.error("--pairs must be at least 1")
    for name in options.scenarios:
        if name not in SCENARIOS:
            parser.error(f"there is no scenario {name}: choose from {', '.join(SCENARIOS)}")
        if options.redraw and not (RESULTS / f"{name}.json").exists():
            parser.error(f"{name} has no results yet: run it without --redraw")
    for program in (os.environ["GRID"], os.environ["GRID_LOAD"]):
        if not options.redraw and not os.access(program, os.X_OK):
            parser.error(f"there is no {program}: scripts/build-dist, or set GRID")
    return options


def provenance(name: str, pairs: int) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    machine = f"{len(os.sched_getaffinity(0))} cores of {model[1] if model else platform.machine()}"
    build = subprocess.check_output([os.environ["GRID"], "--version"], text=True).strip()
    runs = "one run" if name == "check" else f"{pairs} runs"
    return f"{runs} of each, with `{build}`, on {machine}, {time.strftime('%Y-%m-%d')}."


def main() -> None:
    options = arguments()
    if options.text_only:
        write_page({})
        return
    allow_connections(scenarios.STEADY.connections)
    RESULTS.mkdir(parents=True, exist_ok=True)
    for name in options.scenarios:
        measure, describe = SCENARIOS[name]
        stored = RESULTS / f"{name}.json"
        say(name)
        if not options.redraw:
            runs = measure(options.pairs)
            stored.write_text(
                json.dumps({"pairs": options.pairs, "about": provenance(name, options.pairs), "runs": runs})
            )
        result = json.loads(stored.read_text())
        section = describe(result["runs"])
        print(f"\n{section.table}\n", flush=True)
        if result["pairs"] >= PAIRS_MIN:
            write_section(name, section, result["about"])


if __name__ == "__main__":
    main()
