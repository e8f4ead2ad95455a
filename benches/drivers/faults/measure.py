"""Runs a sale, an auction and a space through faults, each on a new grid. Exit code 1 if a check fails.

docs/development/fault-drills.md describes the checks.
"""

import argparse
import asyncio
from contextlib import asynccontextmanager
from functools import partial
from math import inf
from pathlib import Path
from statistics import mean
from tempfile import TemporaryDirectory
from time import monotonic, process_time

from results import say

from .cluster import CHECKOUT, NODES, Cluster
from .command import PARTITIONS, executable, run_and_exit
from .ledger import clock
from .load import Load, under_load
from .report import Result, cells_of, text_of, write_page
from .rows import OBSERVER, ROWS, SMOKE_ROWS, Row, Trial
from .service import FULL, SMOKE, Limits, Probe, Service, Window, judge
from .waiting import POLL_S, Failed, becomes_true, in_background, wait_for


async def await_answers(load: Load, window: Window, limits: Limits) -> None:
    """The fault must outlast the window's requests, or its end would rescue them."""
    writes, clients = load.sent_between(window.since, window.end), {client.view.source for client in load.clients}
    await becomes_true(lambda: all(write.answered < inf for write in writes), limits.latency_s)
    await becomes_true(lambda: all(write.answered < inf for write in writes if write.source in clients))


async def pass_window(seconds: float) -> None:
    """Reports this script's own delays, which add to every latency and to each hop through a relay."""
    start, used_s, delays = monotonic(), process_time(), []
    while (before := monotonic()) < start + seconds:
        await asyncio.sleep(POLL_S)
        delays.append(monotonic() - before - POLL_S)
    say(
        f"  the script used {100 * (process_time() - used_s) / seconds:.0f} % of a core, "
        f"and ran {1000 * mean(delays):.0f} ms late on average, at most {1000 * max(delays):.0f} ms"
    )


async def observe(trial: Trial, probes: dict[int, Probe], is_outage: bool) -> Service:
    onset, limits = monotonic(), trial.limits
    say(f"  {clock(onset)} the fault has {'ended' if is_outage else 'begun'}")
    await asyncio.sleep(limits.settle_s)
    for number in range(1, limits.windows_max + 1):
        start = monotonic()
        say(f"  {clock(start)} measuring for {limits.window_s:g} s")
        await pass_window(limits.window_s)
        window = Window(start if is_outage or limits.windows_max > 1 else onset, start, monotonic())
        await await_answers(trial.load, window, limits)
        service = judge(trial.load, probes, trial.paused, window, limits)
        if not service.problems or service.is_unsafe or number == limits.windows_max:
            break
        for problem in service.problems:
            say(f"  window {number} of at most {limits.windows_max} does not pass: {problem}")
    return service


async def run_row(cluster: Cluster, row: Row, limits: Limits, result: Result) -> None:
    async def terms() -> int:
        return sum((await cluster.replicas(OBSERVER, "term")).values())

    async with under_load(cluster, row.writes_per_s or limits.writes_per_s, cluster.binaries[OBSERVER]) as load:
        trial = Trial(cluster, load, limits, result.problems)
        probes = {process: Probe(gateway, limits.latency_s) for process, gateway in cluster.gateways.items()}
        terms_before = await terms()
        async with in_background(*(probe.run() for probe in probes.values())), asynccontextmanager(row.fault)(trial):
            service = await observe(trial, probes, row.is_outage)
            result.problems += service.problems
            trial.elections = await terms() - terms_before
            trial.findings = await wait_for("the doctor", partial(cluster.findings, *NODES))
        say(f"  {clock(monotonic())} recovering, and reading {len(load.writes):,} writes back")
        for link in cluster.links.values():
            link.restore()
        audit = await load.audit()
        result.problems += audit.problems
        result.cells, result.note = cells_of(trial, service, audit), trial.note
        await cluster.await_ready(*cluster.gateways)


async def run(options: argparse.Namespace) -> bool:
    limits, partitions = (SMOKE, len(NODES)) if options.smoke else (FULL, PARTITIONS)
    names = options.rows or (SMOKE_ROWS if options.smoke else list(ROWS))
    results = []
    for number, name in enumerate(names, 1):
        row, start = ROWS[name], monotonic()
        say(f"[{number}/{len(names)}] {name}: {row.title}")
        results.append(result := Result(row.title))
        with TemporaryDirectory(prefix="faults.") as directory:
            cluster = Cluster(options.binary, Path(directory).resolve(), partitions, row.tool)
            try:
                await run_row(cluster, row, limits, result)
            except Failed as error:
                result.problems.append(str(error))
            if result.problems:
                cluster.keep_logs()
        for problem in result.problems:
            say(f"  FAILED: {problem}")
        say(f"  {'failed' if result.problems else 'passed'} in {monotonic() - start:.0f} s")
    print(text_of(results, limits), flush=True)
    if options.write_docs:
        write_page(results, partitions, options.write_docs)
    if failed := [name for name, result in zip(names, results, strict=True) if result.problems]:
        say(f"Repeat the failed rows with --rows {' '.join(failed)}")
    return not failed


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="benches/measure-faults",
        description=__doc__,
        epilog="rows:\n" + "\n".join(f"  {name:16}{row.title}" for name, row in ROWS.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    default = str(CHECKOUT / "target/release/grid")
    parser.add_argument("--binary", type=executable, default=default, metavar="PATH", help="default: the release build")
    parser.add_argument("--rows", nargs="+", choices=ROWS, metavar="ROW", help="default: all; a row may be repeated")
    parser.add_argument(
        "--smoke", action="store_true", help="two rows, with limits for a debug build on a busy machine"
    )
    parser.add_argument(
        "--write-docs",
        metavar="SETUP",
        help="write docs/reference/faults.md; SETUP names the build profile and the processor",
    )
    options = parser.parse_args()
    if options.write_docs and (options.smoke or options.rows):
        parser.error("--write-docs needs a full run: leave out --smoke and --rows")
    run_and_exit(run(options))


if __name__ == "__main__":
    main()
