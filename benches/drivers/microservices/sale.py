"""One run of `grid load sales` against either side, with its correctness check."""

from __future__ import annotations

import json
import os
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from processes import processor_s
from runs import ended

from .side import Side
from .waiting import TIMEOUT_S


@dataclass(frozen=True)
class Load:
    seconds: int
    # Requests per second. Without a rate, each connection sends as soon as it has a response.
    rate: int | None = None
    events: int = 1
    seats: int = 100_000
    connections: int = 1000
    paying_percent: int = 20
    watches_seat_map: bool = False
    idle_before_s: int = 0

    def arguments(self) -> list[str]:
        words = [f"--duration={self.seconds}s", f"--events={self.events}", f"--seats={self.seats}"]
        words += [f"--connections={self.connections}", f"--paying={self.paying_percent}"]
        words += [f"--rate={self.rate}"] if self.rate else []
        return words + (["--seat-map-age"] if self.watches_seat_map else [])


class CheckFailed(Exception):
    def __init__(self, side: Side, report: Any) -> None:
        super().__init__(f"{side.name} failed the check: {report['check']}, seat map {report['seat_map_age']}")
        self.report = report


class Sale:
    """A running load generator, which has its own timeout for each phase."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self._process = process
        self.event = self.await_phase("created")

    def await_phase(self, phase: str) -> str:
        assert self._process.stderr and self._process.stdout
        line = ""
        for line in self._process.stderr:
            if line.startswith(phase):
                return line.removeprefix(phase).strip()
        raise RuntimeError(f"the load generator exited before the phase {phase}: {line}{self._process.stdout.read()}")

    def send(self, line: str) -> None:
        print(line, file=self._process.stdin, flush=True)

    def stop(self) -> None:
        self.send("stop")


def processor_times(side: Side) -> dict[str, float]:
    return {name: sum(map(processor_s, pids)) for name, pids in side.components().items()}


def sell(side: Side, load: Load, meanwhile: Callable[[Sale], None] = lambda _: None) -> Any:
    """Returns the generator's report. `processor_s` includes the asynchronous work after the last response."""
    command = [os.environ["GRID_LOAD"], "--json", *side.load_options, "sales", "--stepwise", "--no-database"]
    pipe = subprocess.PIPE
    with (
        subprocess.Popen([*command, *load.arguments()], stdin=pipe, stdout=pipe, stderr=pipe, text=True) as process,
        ended(process),
    ):
        sale = Sale(process)
        side.settle()
        time.sleep(load.idle_before_s)
        sale.send("go")
        sale.await_phase("started")
        before = processor_times(side)
        meanwhile(sale)
        sale.await_phase("ended")
        end = time.monotonic()
        side.settle()
        catch_up_s = time.monotonic() - end
        used = {name: seconds - before[name] for name, seconds in processor_times(side).items()}
        report = json.loads(process.communicate("go\n", TIMEOUT_S)[0])
    if "error" in report:
        raise RuntimeError(f"the load generator failed: {report['error']}")
    if not report["ok"]:
        raise CheckFailed(side, report)
    return {**report, "processor_s": used, "catch_up_s": catch_up_s}
