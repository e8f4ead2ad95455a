"""Any server that speaks the gateway's protocol, loaded over WebSockets by `grid load`."""

from __future__ import annotations

import json
import subprocess
from dataclasses import dataclass
from typing import Any

from processes import Pids
from runs import PATIENCE_S, Run, Work, loaded

VENUE = "samples/arena.json"
# As many as `grid load bidding` creates single auctions.
LOTS = 100


@dataclass(frozen=True)
class Gateways:
    """The command line of `grid`, with the options that locate the gateways."""

    command: list[str]

    def said(self, *words: str, seconds: int = 0) -> Any:
        """Runs a command that must succeed, and returns its JSON output."""
        command = [*self.command, *words]
        done = subprocess.run(command, check=False, stdout=subprocess.PIPE, text=True, timeout=seconds + PATIENCE_S)
        if done.returncode:
            raise SystemExit(f"this ended with {done.returncode}: {' '.join(command)}\n{done.stdout}".rstrip())
        return json.loads(done.stdout)

    def load(self, work: Work, servers: Pids, database: Pids = tuple) -> Run:
        """A run without the check: processor time is counted back from the generator's end."""
        heard = loaded([*self.command, *self._words(work), "--no-check"], work, servers, database)
        figures = json.loads(heard.text)["runs"][0]["figures"]
        if figures["failed"]:
            raise SystemExit(f"{figures['failed']} requests of {work.title} failed: {figures['errors']}")
        latency = figures["latency"]
        accepted = sum(figures["succeeded"].values())
        return heard.run(figures["requests"], accepted, figures["seconds"], latency["p50_ms"], latency["p99_ms"])

    def figures(self, work: Work) -> Any:
        """The load generator's own figures for one run."""
        return self.said(*self._words(work), "--no-check", seconds=work.seconds)["runs"][0]["figures"]

    def check(self, work: Work) -> str:
        """A run that reads every write back. A failed check ends the comparison."""
        found = self.said(*self._words(work), "--no-database", seconds=work.seconds)["runs"][0]["check"]
        read_back = "tickets" if work.kind == "sale" else work.title
        text = f"{found['acknowledged']:,} {read_back} read back, missing {found['acknowledged_but_missing']}"
        if work.kind in ("bid", "lot"):
            return text
        return f"{text}, sold twice {found['sold_twice']}, held twice {found['held_twice']}"

    def _words(self, work: Work) -> list[str]:
        words = ["--connections", str(work.people), "--duration", f"{work.seconds}s"]
        words += ["--rate", str(work.rate_per_s)] if work.rate_per_s else []
        if work.kind == "bid":
            return ["load", "bidding", *words]
        if work.kind == "lot":
            return ["load", "bidding", "--lots", str(LOTS), *words]
        # A sale sells its event out, so each run has its own.
        return ["load", "onsale", "--event", self.said("import", "venue", VENUE)["event_id"], *words]
