"""Breaks a request's latency down by stage, from the grid's own traces and metrics."""

from __future__ import annotations

import argparse
import json
import os
import re
import tempfile
import threading
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from statistics import median
from urllib.request import urlopen

from grid_servers import Grid, running_grid
from results import Result, say
from runs import Work
from tables import Figures, medians, table

SAMPLE_ONE_IN = 100
SERVER_SPAN = 2
MEASURED_CALLS = {"hold_seats", "confirm_hold", "release_hold", "place_bid"}
METRICS_TIMEOUT_S = 10

# The start and end of each span, in nanoseconds.
Trace = dict[str, tuple[int, int]]


@contextmanager
def collector(bodies: list[bytes]) -> Iterator[str]:
    """An OTLP endpoint. It only stores the requests, so that parsing them does not disturb the run."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response_only(200)
            self.end_headers()

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def complete_traces(bodies: list[bytes]) -> list[Trace]:
    traces: dict[str, Trace] = defaultdict(dict)
    resources = (resource for body in bodies for resource in json.loads(body)["resourceSpans"])
    for span in (span for resource in resources for scope in resource["scopeSpans"] for span in scope["spans"]):
        texts = {attribute["value"].get("stringValue") for attribute in span["attributes"]}
        stage = "gateway" if span["kind"] == SERVER_SPAN else span["name"]
        if stage != "gateway" or texts & MEASURED_CALLS:
            traces[span["traceId"]][stage] = (int(span["startTimeUnixNano"]), int(span["endTimeUnixNano"]))
    return [trace for trace in traces.values() if trace.keys() >= {"gateway", "queue", "replication", "apply"}]


def counters(grid: Grid) -> dict[str, float]:
    """The nodes' metrics without labels, and how often their threads have gone to sleep, summed over the nodes."""
    found: dict[str, float] = defaultdict(float)
    for request in grid.metrics_requests():
        with urlopen(request, timeout=METRICS_TIMEOUT_S) as response:
            for name, value in re.findall(r"^(\w+) (\S+)$", response.read().decode(), re.MULTILINE):
                found[name] += float(value)
    for status in (path for pid in grid.nodes() for path in Path(f"/proc/{pid}").glob("task/*/status")):
        with suppress(OSError):
            found["wake-ups"] += sum(map(int, re.findall(r"\nvoluntary_ctxt_switches:\s+(\d+)", status.read_text())))
    return found


def measure(grid: Grid, work: Work, bodies: list[bytes]) -> Figures:
    grid.load(work.shortened())
    bodies.clear()
    before = counters(grid)
    load = grid.gateways.figures(work)
    grown = {name: value - before[name] for name, value in counters(grid).items()}
    traces = complete_traces(bodies.copy())
    if not traces:
        raise SystemExit("the grid exported no traces: this needs a build with tracing")

    def between_ms(start: tuple[str, int], end: tuple[str, int]) -> float:
        return median(trace[end[0]][end[1]] - trace[start[0]][start[1]] for trace in traces) / 1e6

    def span_ms(name: str) -> float:
        return between_ms((name, 0), (name, 1))

    whole, late = load["latency"]["p50_ms"], load["send_delay"]["p50_ms"]
    syncs = grown["grid_wal_fsync_seconds_count"]
    return {
        "the load generator's timer, ms": late,
        "sockets both ways (the remainder), ms": whole - late - span_ms("gateway"),
        "parsing and forwarding, ms": between_ms(("gateway", 0), ("queue", 0)),
        "proposer, ms": span_ms("queue"),
        "log and replication, ms": span_ms("replication"),
        "  one sync of the log (mean), ms": 1e3 * grown["grid_wal_fsync_seconds_sum"] / syncs,
        "apply, ms": span_ms("apply"),
        "reply, ms": between_ms(("apply", 1), ("gateway", 1)),
        "the whole request, ms": whole,
        "commands per entry": grown["grid_entry_commands_sum"] / grown["grid_entry_commands_count"],
        "syncs per request": syncs / load["requests"],
        "wake-ups per request": grown["wake-ups"] / load["requests"],
    }


def by_stage(works: dict[str, Work], options: argparse.Namespace) -> Iterator[tuple[str, Result]]:
    bodies: list[bytes] = []
    runs: dict[str, list[Figures]] = defaultdict(list)
    with collector(bodies) as url:
        os.environ["SPACEGRID_TRACING__OTLP_URL"] = url
        os.environ["SPACEGRID_TRACING__SAMPLE_ONE_IN"] = str(SAMPLE_ONE_IN)
        for number in range(options.pairs):
            with (
                tempfile.TemporaryDirectory(prefix="compare-writes-") as directory,
                running_grid(os.environ["GRID"], Path(directory), options.partitions, options.database) as grid,
            ):
                for work in works.values():
                    say(f"{work.title}, {number + 1} of {options.pairs}")
                    runs[work.title].append(measure(grid, work, bodies))
    columns = {title: medians(own) for title, own in runs.items()}
    stages = next(iter(columns.values()))
    rows = [[stage, *(f"{column[stage]:.2f}" for column in columns.values())] for stage in stages]
    yield "stages", Result(table(["medians", *columns], rows), {"medians": columns, "runs": runs})
