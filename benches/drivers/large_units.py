"""Runs parts of `grid load units`, each on a new grid. Further options, such as --size=N, go to that command."""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from gateways import VENUE
from grid_servers import NODES, running_grid

# Each part's options, and those that --small changes.
PARTS: dict[str, tuple[dict[str, str], dict[str, str]]] = {
    "costs": ({"duration": "3s"}, {}),
    "http": ({"duration": "3s", "connections": "200"}, {}),
    "board": ({"duration": "1500ms"}, {"size": "20000"}),
    "migration": ({"duration": "3s"}, {"size": "50000"}),
    "rollback": ({}, {"size": "50000"}),
    "counters": ({}, {"size": "100000"}),
}
SMALL = {"rounds": "1", "duration": "1s", "connections": "100", "rate": "200"}


def run(part: str, nodes: int, words: list[str]) -> bool:
    """Returns whether the part ran to its end and found all data."""
    program = os.environ["GRID"]
    with (
        tempfile.TemporaryDirectory(prefix="spacegrid-units-") as directory,
        running_grid(program, Path(directory), None, has_database=False, nodes=nodes) as grid,
    ):
        grid.gateways.said("import", "venue", VENUE)
        print(f"\n{part}, nodes: {nodes}")
        return not subprocess.call([program, f"--data-dir={directory}/grid", "load", "units", f"--part={part}", *words])


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/measure-units", description=__doc__, allow_abbrev=False)
    parser.add_argument("parts", nargs="*", help=", ".join(PARTS))
    parser.add_argument("--small", action="store_true", help="use little data; the goals do not apply to it")
    parser.add_argument("--nodes", type=int, choices=(1, NODES), default=NODES)
    options, further = parser.parse_known_args()
    if unknown := [part for part in options.parts if part not in PARTS]:
        parser.error(f"there is no part {unknown[0]}: choose from {', '.join(PARTS)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    given, failed = {word.partition("=")[0] for word in further}, []
    for part in options.parts or PARTS:
        usual, small = PARTS[part]
        chosen = usual | SMALL | small if options.small else usual
        words = [f"--{name}={value}" for name, value in chosen.items() if f"--{name}" not in given]
        if not run(part, options.nodes, words + further):
            failed.append(part)
    if failed:
        sys.exit(f"FAILED: {', '.join(failed)}")


if __name__ == "__main__":
    main()
