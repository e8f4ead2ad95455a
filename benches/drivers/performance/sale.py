"""One run of `grid load sales` on a new grid, and its costs per request."""

from __future__ import annotations

import json
import os
import select
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass
from tempfile import NamedTemporaryFile
from typing import Any

from entry_memory import resident_bytes
from grid_servers import IDEMPOTENCY_LIFETIME_S, NODES
from results import say
from runs import PATIENCE_S, ended
from tables import table

from .deployment import Deployment, deployed
from .progress import progress
from .usage import Usage, UsageMeter

SAMPLE_INTERVAL_S = 1
# Metrics cost the nodes more than /proc does, so a run reads them only once idempotency records expire.
RECORDS_EVERY_SAMPLES = 15
SET_UP_TIMEOUT_S = 1800
CHECK_PROGRESS_S = 15
SEATS_ON_SALE = 100_000
EVENT_SEATS_MIN, EVENT_SEATS_MAX = 1000, 50_000


@dataclass(frozen=True)
class Sale:
    """The defaults are the scenario of the sustained rate."""

    # Requests per second; 0 saturates the grid.
    rate: int = 0
    seconds: int = 60
    warm_up: int = 3
    events: int = 1
    connections: int = 2000
    watchers: int = 200
    # A new user with a new connection takes over after this many purchases; 0 keeps the connections open.
    purchases: int = 1
    paying: int = 20
    secure: bool = True
    database: bool = True
    check: bool = False
    nodes: int = NODES
    # Threads of each node; 0 shares the cores among the nodes.
    workers: int = 0

    def arguments(self) -> list[str]:
        seats = min(max(SEATS_ON_SALE // self.events, EVENT_SEATS_MIN), EVENT_SEATS_MAX)
        words = ["sales", "--successive", f"--events={self.events}", f"--seats={seats}"]
        words += [f"--connections={self.connections}", f"--watchers={self.watchers}", f"--paying={self.paying}"]
        words += [f"--purchases={self.purchases}", f"--warm-up={self.warm_up}s", f"--duration={self.seconds}s"]
        words += [f"--rate={self.rate}", "--give-up"] if self.rate else []
        words += ["--sql-lag"] if self.database else []
        return [*words, "--no-database" if self.check else "--no-check"]


class WatchedSale(Sale):
    """One arena, whose watchers subscribe as its page does."""

    def arguments(self) -> list[str]:
        words = [word for word in super().arguments() if not word.startswith(("--successive", "--seats", "--give-up"))]
        return [*words, "--seats=20000", "--compact", "--seat-map-age"]


class Steps:
    """Follows the phases that the load generator announces with --stepwise."""

    def __init__(self, process: subprocess.Popen[str], run: dict[str, Any]) -> None:
        assert process.stdin and process.stderr
        self._input, self._errors, self._received = process.stdin, process.stderr.fileno(), "\n"
        self._run, self._partial_line = run, b""

    def _receive(self, chunk: bytes) -> None:
        *lines, self._partial_line = (self._partial_line + chunk).split(b"\n")
        for line in (line.decode(errors="replace") for line in lines):
            word, _, rest = line.partition(" ")
            if word == "figures":
                self._run.update(json.loads(rest))
            elif word in ("created", "started", "ended"):
                self._received += f"{line}\n"
            else:
                say(f"    {line}")

    def until(self, phase: str, timeout_s: float) -> Iterator[None]:
        """Yields at every sample interval until the phase begins."""
        deadline = time.monotonic() + timeout_s
        while f"\n{phase}" not in self._received:
            if time.monotonic() > deadline:
                raise SystemExit(f"the load generator has not announced `{phase}` in {timeout_s} s:{self._received}")
            if not select.select([self._errors], [], [], SAMPLE_INTERVAL_S)[0]:
                yield
            elif chunk := os.read(self._errors, 4096):
                self._receive(chunk)
            else:
                raise EOFError(self._received)

    def wait(self, phase: str, timeout_s: float = SET_UP_TIMEOUT_S) -> None:
        for _ in self.until(phase, timeout_s):
            pass

    def event_id(self) -> str:
        return self._received.partition("\ncreated ")[2].partition("\n")[0]

    def go(self) -> None:
        print("go", file=self._input, flush=True)


@contextmanager
def saved_on_failure() -> Iterator[dict[str, Any]]:
    """An unfinished run is not a result, but its figures may have taken half an hour."""
    run: dict[str, Any] = {}
    try:
        yield run
    except BaseException:
        if run:
            with NamedTemporaryFile("w", prefix="unfinished-run.", suffix=".json", delete=False) as file:
                file.write(json.dumps(run))
            say(f"    the figures so far are in {file.name}")
        raise


@contextmanager
def stepwise(grid: Deployment, *words: str, status: Callable[[], str] = str) -> Iterator[tuple[Steps, dict[str, Any]]]:
    """Yields at the phase `created`. Afterwards the dictionary also has the report, even if its `ok` is false."""
    pipe, command = subprocess.PIPE, [*grid.load_command(*words), "--stepwise"]
    with (
        saved_on_failure() as run,
        ended(subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, text=True)) as load,
    ):
        steps = Steps(load, run)
        try:
            steps.wait("created")
            with progress(grid, load.pid, status) as used_s:
                run["processor_s"] = used_s
                yield steps, run
        except EOFError as errors:
            raise SystemExit(f"this failed: {' '.join(command)}{errors}{load.communicate()[0]}") from None
        steps.go()
        for _ in range(SET_UP_TIMEOUT_S // CHECK_PROGRESS_S):
            try:
                output, messages = load.communicate(timeout=CHECK_PROGRESS_S)
                break
            except subprocess.TimeoutExpired:
                say(f"    waiting for the check. {status()}")
        else:
            raise SystemExit(f"the check has not ended in {SET_UP_TIMEOUT_S} s: {' '.join(command)}")
        if load.returncode and '"ok":false' not in output:
            raise SystemExit(f"this ended with {load.returncode}: {' '.join(command)}\n{messages}{output}")
        run.update(json.JSONDecoder().raw_decode(output)[0])


@contextmanager
def attached(command: str | None, deployment: Deployment) -> Iterator[None]:
    """Starts a shell command, such as a profiler, and waits for it at the end."""
    if not command:
        yield
        return
    variables = {"NODES": ",".join(map(str, deployment.nodes)), "POSTMASTER": str(deployment.postmaster or "")}
    environment = os.environ | variables | {"DATA": str(deployment.data)}
    with ended(subprocess.Popen(command, shell=True, env=environment, text=True)) as process:
        yield
        if process.wait():
            say(f"the attached command ended with {process.returncode}")


def run_sale(
    program: str,
    sale: Sale,
    *,
    is_probe: bool = False,
    attach: str | None = None,
    profiler: Callable[[Deployment], AbstractContextManager[object]] = nullcontext,
) -> dict[str, Any]:
    """A probe does not wait for SQL after the load, and so has no SQL costs."""
    has_sql_costs = sale.database and not is_probe
    with (
        deployed(
            program, is_secure=sale.secure, has_database=sale.database, nodes=sale.nodes, workers=sale.workers
        ) as grid,
        stepwise(grid, *sale.arguments()) as (steps, run),
        profiler(grid),
    ):
        meter, records = UsageMeter(grid), []
        if sale.database:
            # The rows of the new seats must not count towards the requests.
            grid.await_sql()
        totals = grid.sql_totals() if has_sql_costs else {}
        created = meter.read()
        steps.go()
        steps.wait("started")
        samples = [meter.read()]
        with attached(attach, grid):
            for _ in steps.until("ended", sale.seconds + PATIENCE_S):
                samples.append(meter.read())
                at_s = samples[-1].at_s - samples[0].at_s
                if at_s >= IDEMPOTENCY_LIFETIME_S and len(samples) % RECORDS_EVERY_SAMPLES == 0:
                    [count] = grid.metrics("grid_remembered_commands")
                    records.append((at_s, count / len(grid.nodes)))
            samples.append(meter.read())
            if has_sql_costs:
                grid.await_sql()
            written = meter.read()
        run["heap_mb"] = heap_mb(grid)
        if has_sql_costs:
            totals = {name: total - totals[name] for name, total in grid.sql_totals().items()}
    if run.get("check") and not run["check"]["ok"]:
        raise SystemExit(f"the check after the sale failed: {run['check']}")
    requests = max(1, run["figures"]["requests"])
    run |= node_costs(samples[0], samples[-1], requests)
    run["span_s"] = (samples[0].at_s, samples[-1].at_s)
    run["memory_mb"] = [(sample.at_s - samples[0].at_s, sample.largest_node_mb) for sample in samples]
    run["peak_mb"] = max(sample.largest_node_mb for sample in samples)
    run["idempotency_records"] = records
    if has_sql_costs:
        # The pump is idle only before the warm-up and after the catch-up, so its costs cover both.
        warm_up_requests = sale.warm_up * (sale.rate or run["figures"]["requests_per_s"])
        run["sql"] = sql_costs(created, written, totals, requests + warm_up_requests)
        run["sql"]["catch_up_s"] = written.at_s - samples[-1].at_s
    say(f"    {summary(run)}")
    return run


def heap_mb(grid: Deployment) -> dict[str, float]:
    """The parts of the average node's resident memory. Older builds do not report their allocated bytes."""
    totals = grid.metrics("grid_remembered_bytes", "grid_feed_bytes", "grid_memory_used_bytes")
    totals.append(sum(map(resident_bytes, grid.nodes)))
    records, feeds, allocated, resident = (total / len(grid.nodes) / 1e6 for total in totals)
    rest = {"other": allocated - records - feeds, "unallocated": resident - allocated} if allocated else {}
    return {"records": records, "feeds": feeds, **rest}


def node_costs(start: Usage, end: Usage, requests: int) -> dict[str, Any]:
    switches = end.switches - start.switches
    return {
        "nodes_us": 1e6 * (end.nodes_s - start.nodes_s) / requests,
        "switches": switches.total() / requests,
        "threads": {
            name: {"us": ns / 1e3 / requests, "switches": switches[name] / requests}
            for name, ns in (end.thread_ns - start.thread_ns).most_common()
        },
    }


def sql_costs(start: Usage, end: Usage, totals: dict[str, float], requests: float) -> dict[str, float]:
    pump_us = sum(ns for name, ns in (end.thread_ns - start.thread_ns).items() if name.startswith("pump")) / 1e3
    if not pump_us:
        raise SystemExit("no thread named `pump` has run: this build's pump cannot be measured")
    database_us = 1e6 * (end.database_s - start.database_s)
    times = {"pump_us": pump_us, "database_us": database_us, "total_us": pump_us + database_us}
    return {name: total / requests for name, total in (totals | times).items()}


def summary(run: dict[str, Any]) -> str:
    figures, latency = run["figures"], run["figures"]["latency"]
    words = [f"{run['succeeded_per_s']:,.0f} successes/s", f"nodes {run['nodes_us']:.0f} µs"]
    words += [f"p50 {latency['p50_ms']:.1f} ms", f"p99 {latency['p99_ms']:.0f} ms"]
    heap = ", ".join(f"{name} {mb:.0f}" for name, mb in run["heap_mb"].items())
    words += [f"at most {run['peak_mb']:.0f} MB (at the end: {heap})"]
    if run["sql_lag"]:
        words += [f"SQL lag {run['sql_lag']['p99_ms']:.0f} ms", "sustained" if run["sustained"] else "NOT sustained"]
    problems = {name: figures.get(name) for name in ("failed", "errors", "other_errors", "refusals")}
    problems |= {name: run[name] for name in ("gave_up", "ran_out_of_seats")}
    problems["missed lag samples"] = run["sql_lag"] and run["sql_lag"]["missed"]
    problems["lost watchers"] = run["watchers"] and run["watchers"]["disconnects"]
    return ", ".join(words + [f"{name}: {value}" for name, value in problems.items() if value])


def costs_text(run: dict[str, Any]) -> str:
    rows = [["nodes", f"{run['nodes_us']:.1f}", f"{run['switches']:.3f}"]]
    rows += [[f"  {name}", f"{own['us']:.1f}", f"{own['switches']:.3f}"] for name, own in run["threads"].items()]
    rows += [["load generator", f"{run['own_cpu_us_per_request']:.1f}", ""]]
    lines = [table(["per request", "µs", "context switches"], rows)]
    if sql := run.get("sql"):
        lines += [
            f"with {sql['catch_up_s']:.1f} s of catch-up: pump {sql['pump_us']:.1f} µs + PostgreSQL "
            f"{sql['database_us']:.1f} µs = {sql['total_us']:.1f} µs; {sql['wal_bytes']:.0f} WAL bytes, "
            f"{sql['rows']:.2f} rows, {sql['transactions']:.4f} transactions"
        ]
    return "\n".join([*lines, f"largest node: {run['memory_mb'][0][1]:.0f} MB, then {run['memory_mb'][-1][1]:.0f} MB"])
