"""The table of results, for the terminal and for the manual."""

from dataclasses import dataclass, field
from math import floor

from page_tables import table

from .cluster import CHECKOUT, PROCESSES, STANDALONE
from .load import Audit
from .rows import VICTIM, Trial
from .service import FULL, Limits, Service

PAGE = CHECKOUT / "docs/reference/faults.md"


@dataclass
class Result:
    title: str
    problems: list[str] = field(default_factory=list)
    # Empty if the run broke off.
    cells: list[str] = field(default_factory=list)
    note: str = ""


def cells_of(trial: Trial, service: Service, audit: Audit) -> list[str]:
    ready = ", ".join("standalone" if process == STANDALONE else str(process) for process in service.stayed_ready)
    return [
        f"{floor(1000 * service.share) / 10:g} %",
        "all" if len(service.stayed_ready) == len(PROCESSES) else ready or "none",
        f"{service.lag_s:.1f} s",
        str(audit.lost),
        f"{audit.rejected_but_present:,} of {audit.rejected:,}",
        f"{service.client_failures} failed" if service.client_failures else f"{service.client_latency_s:.1f} s",
        str(trial.elections),
        ", ".join(f"`{code}`" for code in trial.findings) or "nothing",
    ]


def text_of(results: list[Result], limits: Limits) -> str:
    header = [f"within {limits.latency_s:g} s", "stayed ready", "untold lag", "lost", "rejected but present"]
    header += ["our clients' slowest call", "elections", "the doctor finds"]
    rows = [
        [result.title + (" (**failed**)" if result.problems else ""), *(result.cells or [""] * len(header))]
        for result in results
    ]
    notes = [f"* {result.title[0].upper()}{result.title[1:]}: {result.note}." for result in results if result.note]
    return "\n".join([table(["fault", *header], rows), "", *notes]).rstrip()


def write_page(results: list[Result], partitions: int, setup: str) -> None:
    page = f"""# Measured faults

<!-- Generated: edit benches/drivers/faults/report.py, and run `benches/measure-faults --write-docs SETUP`. -->

`benches/measure-faults` runs a sale, an auction and a space at {FULL.writes_per_s} writes/s, with writers and \
watchers at three nodes and a standalone gateway.
Node {VICTIM} has the fault. The share of timely requests is that of the worst ready gateway, from \
{FULL.settle_s:g} s after the fault began, or after a fault of all disks ended.
[Fault drills](../development/fault-drills.md#columns) defines the columns. Setup: {setup}, {partitions} partitions, \
no PostgreSQL, one run.

{text_of(results, FULL)}
"""
    PAGE.write_text(page)
