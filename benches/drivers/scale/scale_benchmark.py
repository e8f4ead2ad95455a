"""Operates three nodes at each size of state. Exits with 1 if data is lost, a node exits, or a cost is too high."""

from __future__ import annotations

import argparse
import os
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import filler_unit
from scale_cluster import FOUNDERS, REPLACEMENT, Cluster, Failed, running_postgres
from scale_usage import Step, gigabytes, measured, memory_bytes, newest_snapshots_bytes
from scale_workload import HALL_ROWS, ITEM_BYTES, ROW_SEATS, Workload

# Ten times the state may take 15 times the processor time.
PROCESSOR_GROWTH_MAX = 1.5
# Shorter times are within the error of counting clock ticks.
PROCESSOR_S_MIN = 0.1
PEAK_TO_REST_MAX = 1.5
DISK_SNAPSHOTS_MAX, DISK_EXTRA_BYTES = 4, 10**9
# A node is at rest when its memory has fallen by less than 1 % in this time.
REST_S = 5
SMOKE_ITEMS = 8
KILLED, REPLACED = 2, 3


@dataclass
class Result:
    size_gb: float
    logs: Path
    steps: list[Step] = field(default_factory=list)
    # Bytes by node. A replacement or a restored node is compared with the node whose state it has.
    rest: dict[int, int] = field(default_factory=dict)
    snapshots: dict[int, int] = field(default_factory=dict)


def resident(cluster: Cluster) -> dict[int, int]:
    cluster.check_running()
    return {node: memory_bytes(process.pid, "VmRSS") for node, process in cluster.nodes.items()}


def resident_at_rest(cluster: Cluster) -> dict[int, int]:
    cluster.catch_up()
    samples = [resident(cluster)]
    while len(samples) <= REST_S or any(size < 0.99 * samples[-1 - REST_S][node] for node, size in samples[-1].items()):
        time.sleep(1)
        samples.append(resident(cluster))
    return samples[-1]


def fill(cluster: Cluster, workload: Workload, size_bytes: int) -> None:
    """Fills in rounds, because a busy node's memory includes buffers that it frees later."""
    empty = current = min(resident(cluster).values())
    while not workload.items or current < 0.97 * size_bytes:
        item_bytes = max(ITEM_BYTES, (current - empty) // workload.items) if workload.items else 2 * ITEM_BYTES
        workload.add(max(1, (size_bytes - current) // item_bytes))
        current = min(resident_at_rest(cluster).values())


def operate(cluster: Cluster, size_gb: float, is_smoke: bool) -> Result:
    result = Result(size_gb, cluster.directory)
    database_url, backup = cluster.database_url, str(cluster.directory / "backup")
    step = partial(measured, cluster, steps=result.steps)
    cluster.start(*FOUNDERS)
    workload = Workload(cluster, int(size_gb * 1e9))
    with step("fill"):
        if is_smoke:
            workload.add(SMOKE_ITEMS)
        else:
            fill(cluster, workload, int(size_gb * 1e9))
    result.rest = resident(cluster)
    events, rows = len(workload.events), workload.items * filler_unit.ROWS
    print(f"  at rest: {gigabytes(result.rest)}; {events:,} events of {HALL_ROWS * ROW_SEATS:,} seats, {rows:,} rows")
    with workload.writing_steadily():
        workload.await_steady_write()
        with step("snapshot"):
            cluster.run("snapshot", "take")
        result.snapshots = {node: newest_snapshots_bytes(cluster.node_directory(node)) for node in FOUNDERS}
        print(f"  newest snapshots: {gigabytes(result.snapshots)}")
        with step("kill and restart"):
            cluster.stop(KILLED)
            workload.await_steady_write()
            cluster.start(KILLED)
        with step("replace"):
            cluster.stop(REPLACED, how=signal.SIGTERM)
            workload.await_steady_write()
            shutil.rmtree(cluster.node_directory(REPLACED))
            cluster.start(REPLACEMENT)
            cluster.run("node", "replace", str(REPLACED), "--with", str(REPLACEMENT), "--yes")
            cluster.catch_up()
        in_backup = workload.bulk + workload.steady
        with step("back up"):
            cluster.run("backup", "create", backup)
    with step("grid verify"):
        cluster.catch_up()
        cluster.run("verify", f"--database-url={database_url}" if database_url else "--no-database")
    workload.read_back(workload.steady)
    cluster.check_running()
    cluster.destroy()
    cluster.database_url = None
    with step("restore the backup"):
        cluster.restore("from-backup", "backup", "restore", backup)
    with step("read all from the backup"):
        workload.read_back(in_backup)
    if database_url:
        cluster.destroy()
        cluster.database_url = database_url
        with step("restore the database"):
            # The nodes were killed, so the restore cannot know that the database had caught up.
            options = [f"--database-url={database_url}", f"--keys={cluster.keys}", "--accept-data-loss"]
            cluster.restore("from-database", "restore", *options)
        with step("read all from the database"):
            workload.read_back(workload.bulk + workload.steady)
    print(f"  nothing is lost of {len(workload.bulk):,} bulk writes and {len(workload.steady):,} steady writes")
    return result


def run(options: argparse.Namespace, size_gb: float) -> Result:
    directory = Path(tempfile.mkdtemp(prefix="spacegrid-scale-", dir=options.directory)).resolve()
    # The database may run as another user.
    directory.chmod(0o711)
    print(f"{size_gb:g} GB a node, in {directory}")
    cluster = Cluster(options.binary.resolve(), directory, options.partitions)
    try:
        with ExitStack() as stack:
            if options.postgres:
                cluster.database_url = stack.enter_context(running_postgres(cluster))
            stack.callback(cluster.destroy)
            result = operate(cluster, size_gb, options.smoke)
    except Failed as failure:
        sys.exit(f"FAILED: {failure}\nThe logs are in {directory}")
    finally:
        for data in filter(Path.is_dir, list(directory.iterdir())):
            shutil.rmtree(data)
    return result


def check(line: str, value: float, bound: float) -> bool:
    print(line + ("" if value <= bound else "  EXCEEDED"))
    return value <= bound


def check_nodes(result: Result) -> list[bool]:
    verdicts = []
    for node in (*FOUNDERS, REPLACEMENT):
        original = REPLACED if node == REPLACEMENT else node
        rest, disk_max = result.rest[original], DISK_SNAPSHOTS_MAX * result.snapshots[original] + DISK_EXTRA_BYTES
        memory, during = max((step.memory[node], step.name) for step in result.steps)
        line = f"memory {memory / 1e9:5.2f} GB, {memory / rest:.2f} times that at rest, of {PEAK_TO_REST_MAX} allowed"
        verdicts.append(check(f"  node {node}: peak {line} ({during})", memory / rest, PEAK_TO_REST_MAX))
        disk, during = max((step.disk[node], step.name) for step in result.steps)
        line = f"disk   {disk / 1e9:5.2f} GB, of {disk_max / 1e9:.2f} GB allowed"
        verdicts.append(check(f"          peak {line} ({during})", disk, disk_max))
    return verdicts


def check_growth(small: Result, large: Result) -> list[bool]:
    bound = PROCESSOR_GROWTH_MAX * large.size_gb / small.size_gb
    print(f"\n{'processor seconds':28}{small.size_gb:7g} GB{large.size_gb:7g} GB     ratio, at most {bound:g}")
    verdicts = []
    for before, after in zip(small.steps, large.steps):
        ratio = after.processor_s / max(before.processor_s, PROCESSOR_S_MIN)
        line = f"{before.name:28}{before.processor_s:10.1f}{after.processor_s:10.1f}{ratio:10.1f}"
        verdicts.append(check(line, ratio, bound))
    print(f"the snapshots are {large.snapshots[1] / small.snapshots[1]:.1f} times as large")
    return verdicts


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/measure-scale", description=__doc__)
    parser.add_argument("--binary", type=Path, default=os.environ["GRID"], help="default: $GRID, or the release build")
    parser.add_argument("--sizes", type=float, nargs="+", default=[0.3, 3], metavar="GB", help="memory of each node")
    parser.add_argument("--partitions", type=int, default=16)
    parser.add_argument("--postgres", action="store_true", help="run with a PostgreSQL server")
    parser.add_argument("--directory", type=Path, help="on a disk, for data and logs; default: the temporary directory")
    parser.add_argument("--smoke", action="store_true", help="use a tiny state, and check only that nothing is lost")
    options = parser.parse_args()
    if not os.access(options.binary, os.X_OK):
        parser.error(f"there is no {options.binary}: run `cargo build --release`, or pass --binary")
    if min(options.sizes) <= 0:
        parser.error("--sizes must be positive")
    if options.directory:
        options.directory.mkdir(parents=True, exist_ok=True)
    if options.smoke:
        options.sizes, options.partitions = [0], 1
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results, verdicts = [], []
    for size_gb in sorted(options.sizes):
        results.append(run(options, size_gb))
        verdicts += [] if options.smoke else check_nodes(results[-1])
    for larger in results[1:]:
        verdicts += check_growth(results[0], larger)
    if not all(verdicts):
        logs = " and ".join(str(result.logs) for result in results)
        sys.exit(f"FAILED: {verdicts.count(False)} bounds are exceeded\nThe logs are in {logs}")
    for result in results:
        shutil.rmtree(result.logs)
    print("passed")


if __name__ == "__main__":
    main()
