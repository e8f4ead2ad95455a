"""Twelve processes at three gateways share one lock. Needs Python 3.11 with `websockets`, and takes about a minute.

Without faults, each must get half its fair share of turns. Then holders and nodes are killed, holders are frozen, and
connections stall. By this machine's clock, no two clients may ever claim the lock at once, and tokens must rise.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import functools
import itertools
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import spacegrid
from grid_up import grid_up

LEASE_S = 1.5
TIMEOUT_S = 120


@dataclass
class Turn:
    worker: int
    token: int
    start: float
    end: float


async def compete(url: str) -> None:
    """Prints each time at which it holds the lock. After SIGUSR1, it keeps the lock until it loses it."""
    keeps = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, keeps.set)
    async with spacegrid.Client(url) as grid:
        while True:
            is_kept = False
            with contextlib.suppress(spacegrid.LeaseLost, spacegrid.Unavailable, spacegrid.OutcomeUnknown):
                async with grid.space("trial").lock("lock", lease=LEASE_S) as lock:
                    is_kept = keeps.is_set()
                    for _ in itertools.count() if is_kept else range(2):
                        # Read first, so that a freeze between these lines cannot date a claim too late.
                        now = time.monotonic()
                        lock.check()
                        # One write, so that a kill cannot cut the line. Unbuffered, `print` makes one per word.
                        os.write(sys.stdout.fileno(), f"{lock.token} {now} {int(is_kept)}\n".encode())
                        await asyncio.sleep(0.005)
            if is_kept:
                keeps.clear()


class Drill:
    def __init__(self) -> None:
        self.turns: dict[tuple[int, int], Turn] = {}
        self.workers: dict[int, asyncio.subprocess.Process] = {}
        self.stalled: int | None = None
        self.keeper: int | None = None

    async def relay(self, worker: int, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
            with contextlib.closing(target), contextlib.suppress(OSError):
                while data := await source.read(1 << 16):
                    await until(lambda: self.stalled != worker, "the end of a stall")
                    target.write(data)

        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            answers, requests = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(copy(reader, requests), copy(answers, writer))

    async def supervise(self, worker: int, gateway: str) -> None:
        relay = functools.partial(self.relay, worker, int(gateway.rpartition(":")[2]))
        server = await asyncio.start_server(relay, "127.0.0.1", 0)
        command = [sys.executable, "-m", __name__, f"127.0.0.1:{server.sockets[0].getsockname()[1]}"]
        while True:
            self.workers[worker] = process = await asyncio.create_subprocess_exec(
                *command, stdout=asyncio.subprocess.PIPE
            )
            assert process.stdout
            try:
                async for line in process.stdout:
                    token, now, is_kept = line.split()
                    turn = Turn(worker, int(token), float(now), 0)
                    self.turns.setdefault((worker, turn.token), turn).end = turn.start
                    self.keeper = worker if int(is_kept) else None
            except asyncio.CancelledError:
                process.kill()
                await process.wait()
                raise
            if await process.wait() != -signal.SIGKILL:
                raise SystemExit(f"worker {worker} failed")

    def turns_since(self, start: float) -> Counter[int]:
        return Counter(turn.worker for turn in self.turns.values() if turn.start > start)

    async def all_get_a_turn(self, count: int) -> None:
        start = time.monotonic()
        await until(lambda: len(self.turns_since(start)) == count, "a turn for each worker")

    async def inject(self, fault: str, worker: int, node: Path) -> None:
        process = self.workers[worker]
        if fault == "stall a waiter":
            self.stalled = worker
            await asyncio.sleep(2 * LEASE_S)
        else:
            process.send_signal(signal.SIGUSR1)
            await until(lambda: self.keeper == worker, "the chosen holder")
            start = time.monotonic()
            if fault == "kill a node":
                os.kill(int((node / "node.pid").read_text()), signal.SIGKILL)
                await asyncio.sleep(LEASE_S)
            if fault == "stall the holder":
                self.stalled = worker
            else:
                process.send_signal(signal.SIGSTOP if fault == "freeze the holder" else signal.SIGKILL)
            await until(lambda: bool(self.turns_since(start)), "the next holder")
            if fault == "freeze the holder":
                process.send_signal(signal.SIGCONT)
        self.stalled = None

    async def run(self, gateways: list[str], data: Path, is_short: bool) -> None:
        count = 3 if is_short else 12
        tasks = [asyncio.create_task(self.supervise(n, gateways[n % len(gateways)])) for n in range(count)]
        await self.all_get_a_turn(count)
        faults = ["stall the holder", "kill the holder"]
        if not is_short:
            start = time.monotonic()
            await asyncio.sleep(15)
            turns = self.turns_since(start)
            shares = [turns[worker] for worker in range(count)]
            print("turns without faults:", shares)
            if min(shares) < max(1, sum(shares) / count / 2):
                raise SystemExit("a worker got less than half its fair share")
            faults = [*faults, "stall a waiter", "freeze the holder", "kill a node"] * 3
        for number, fault in enumerate(faults):
            print(fault, flush=True)
            await self.inject(fault, number % count, data / f"node-{number % len(gateways) + 1}")
            await self.all_get_a_turn(count)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        ordered = sorted(self.turns.values(), key=lambda turn: turn.start)
        for earlier, later in itertools.pairwise(ordered):
            if later.start <= earlier.end or later.token <= earlier.token:
                raise SystemExit(f"two holders, or a token that did not rise: {earlier}, {later}")
        print(f"{len(ordered)} turns, {len(faults)} faults, never two holders")


async def until(condition: Callable[[], bool], awaited: str) -> None:
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"timed out waiting for {awaited}")
        await asyncio.sleep(0.02)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--short", action="store_true", help="three processes, one node and two faults")


def run(options: argparse.Namespace) -> int:
    with tempfile.TemporaryDirectory() as folder:
        data, nodes = Path(folder, "data"), 1 if options.short else 3
        with grid_up(options.binary, data, f"--nodes={nodes}", "--partitions=1", "--no-database", "--no-apps") as up:
            subprocess.check_output([*up.command, "space", "create", "trial"])
            asyncio.run(Drill().run(up.ready["gateways"], data, options.short))
    return 0


if __name__ == "__main__":
    asyncio.run(compete(sys.argv[1]))
