"""The cost of each stage that one task or thread runs alone, from samples of the nodes' stacks."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from layers import SYMBOLS, Missing, tool_says
from page_tables import cell, number, table
from scratch import scratch_directory

from .deployment import Deployment
from .sale import Sale, run_sale

FREQUENCY_HZ = 499
# A task is recognised by its outermost functions, so the whole stack is needed.
STACK_BYTES = 32_768
# For each stage: what has one of it, and a pattern for its thread's name or its functions. The first match counts.
SAMPLED = {
    "log": ("node", r"\Awal-writer"),
    "peer connections": ("peer", r"grid::transport::(tasks|reader|wire|frame|outbound::[wW]rite)"),
    "accepting": ("listener", r"gateway::connection::accept::Listener"),
    "apply": ("partition", r"openraft::core::sm::worker|StateMachine>?::apply"),
    "Raft": ("partition", r"openraft::core::raft_core|proposer::Proposer"),
}
# The pump lags behind a saturated sale, so these come from its totals after the catch-up.
TOTALLED = {"pump": ("partition", "pump_us"), "PostgreSQL": ("partition", "database_us")}
METHOD = """\
A stage's cost is that of the busiest node, with all its peers and partitions together. The costs of the pump and of
PostgreSQL are those of the whole grid. All leave out waits for the disk and the network. Accepting is measured with a
new connection for each buyer."""


@contextmanager
def recorded(recording: Path, grid: Deployment) -> Iterator[None]:
    command = ["perf", "record", "--no-buildid", "--event=cpu-clock", f"--freq={FREQUENCY_HZ}", "--mmap-pages=16M"]
    command += ["--clockid=CLOCK_MONOTONIC", f"--call-graph=dwarf,{STACK_BYTES}", "--proc-map-timeout=10000"]
    # perf runs this shell once it records, which can take seconds, and stops when the shell's input is closed.
    command += [f"--output={recording}", f"--pid={','.join(map(str, grid.nodes))}", "--", "sh", "-c", "echo; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        if not (perf.stdout and perf.stdout.readline()):
            raise Missing("perf does not record: see its message above")
        yield


def sampled_sale(program: str, sale: Sale) -> tuple[dict[str, float], dict[str, Any]]:
    """Returns the µs per request of each stage that was seen, on the node where it costs most, and the run."""
    with scratch_directory() as directory:
        recording = directory / "stages.perf"
        run = run_sale(program, sale, profiler=partial(recorded, recording))
        start_s, end_s = run["span_s"]
        wanted = ["--no-inline", "--fields=comm,pid,ip,sym", f"--time={start_s:.6f},{end_s:.6f}"]
        text = tool_says("perf", "script", *wanted, f"--input={recording}")
    if not re.search(r"^\s*ffff\w{12} ", text, re.MULTILINE):
        raise Missing("perf may not sample the kernel: sysctl kernel.perf_event_paranoid=1")
    samples = [sample.strip() for sample in text.strip().split("\n\n")]
    by_node: dict[str, Counter[str]] = {}
    for sample in samples:
        if stage := next((name for name, (_, pattern) in SAMPLED.items() if re.search(pattern, sample)), None):
            pid = sample.partition("\n")[0].split()[-1]
            by_node.setdefault(stage, Counter())[pid] += 1
    return {stage: run["nodes_us"] * max(counts.values()) / len(samples) for stage, counts in by_node.items()}, run


def stage_costs(program: str, sale: Sale) -> dict[str, float]:
    """Runs `sale` on open connections, and for the cost of accepting again with a new connection for each buyer."""
    if not shutil.which("perf"):
        raise SystemExit("perf is not installed: apt-get install linux-perf")
    try:
        costs, run = sampled_sale(program, replace(sale, purchases=0, database=True))
        connecting, _ = sampled_sale(program, replace(sale, purchases=1, database=False))
    except Missing as problem:
        raise SystemExit(str(problem)) from None
    # Each gateway accepts only for its own share of the requests.
    costs["accepting"] = sale.nodes * connecting.get("accepting", 0)
    if unseen := [stage for stage in SAMPLED if not costs.get(stage)]:
        raise SystemExit(f"no sample shows {', '.join(unseen)}: raise --seconds, or build with symbols: {SYMBOLS}")
    return costs | {stage: run["sql"][figure] for stage, (_, figure) in TOTALLED.items()}


def stages_table(runs: list[dict[str, float]]) -> str:
    def ceiling(stage: str) -> str:
        return number(round(1e6 / median(run[stage] for run in runs), -3))

    rows = [
        [stage, owner, cell(run[stage] for run in runs), ceiling(stage)]
        for stage, (owner, _) in (SAMPLED | TOTALLED).items()
    ]
    return table(["stage", "serial for each", "µs", "ceiling, requests/s"], rows) + f"\n\n{METHOD}"
