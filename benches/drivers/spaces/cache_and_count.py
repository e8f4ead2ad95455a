"""The code behind `benches/measure-caches`.

Three nodes run without a database. The two caches take their writes in turn, so both meet the same machine.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import statistics
import subprocess
import tempfile
import time
import uuid
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from grid_up import grid_up
from websockets.asyncio.client import ClientConnection, connect

PARTITIONS = 4
VALUE_BYTES = 1000
BATCH_CALLS = 32
# More would overload a slow machine, and any rejection ends the run.
BATCHES_IN_FLIGHT = 4
ROUNDS = 10
COUNTS = 200
# The count's entries are written in atomic batches of one group each.
GROUP_ENTRIES = 125


async def call(socket: ClientConnection, name: str, **data: object) -> tuple[float, Any]:
    """The milliseconds that it took, and its reply."""
    began = time.perf_counter()
    await socket.send(json.dumps({"type": name, "id": 1, "data": data}))
    while (answer := json.loads(await socket.recv()))["type"] != "reply":
        if answer["type"] == "error":
            raise SystemExit(str(answer))
    return 1000 * (time.perf_counter() - began), answer["data"]


async def pump(socket: ClientConnection, messages: Iterator[str]) -> Counter[str]:
    """Sends the messages, some at a time, and counts their rejections by code."""
    rejections: Counter[str] = Counter()
    unanswered = 0
    while (message := next(messages, None)) or unanswered:
        if message:
            await socket.send(message)
            unanswered += 1
        if not message or unanswered == BATCHES_IN_FLIGHT:
            text, unanswered = str(await socket.recv()), unanswered - 1
            if '"error"' in text:
                answer = json.loads(text)
                answers = answer.get("data", {}).get("answers", [answer])
                rejections.update(one["code"] for one in answers if one["type"] == "error")
    return rejections


def writes(space: str, numbers: range) -> Iterator[str]:
    one = f'{{"type":"space_write","id":%d,"data":{{"space":"{space}","key":"%d","value":"{"x" * VALUE_BYTES}"}}}}'
    for first in numbers[::BATCH_CALLS]:
        calls = ",".join(one % (number, number) for number in range(first, min(first + BATCH_CALLS, numbers.stop)))
        yield f'{{"type":"batch","id":0,"calls":[{calls}]}}'


async def measure_cache(socket: ClientConnection, cache_bytes: int) -> None:
    per_round = cache_bytes // VALUE_BYTES
    seconds: dict[str, list[float]] = {"evicting": [], "growing": []}
    for number in range(ROUNDS):
        for space in sorted(seconds, reverse=number % 2 == 1):
            began = time.perf_counter()
            if rejections := await pump(socket, writes(space, range(number * per_round, (number + 1) * per_round))):
                raise SystemExit(f"{space}: rejections: {rejections}")
            seconds[space].append(time.perf_counter() - began)
    rates = {space: ROUNDS * per_round / sum(times) for space, times in seconds.items()}
    worst = min(growing / evicting for evicting, growing in zip(*seconds.values()))
    kept = (await call(socket, "space_count", space="evicting"))[1]["entries"]
    print(
        f"{ROUNDS * per_round:,} writes of {VALUE_BYTES} bytes to each space, none rejected; the cache keeps {kept:,}"
    )
    print(f"with eviction {rates['evicting']:,.0f}/s, without {rates['growing']:,.0f}/s")
    print(f"that is {rates['evicting'] / rates['growing']:.0%}, and {worst:.0%} in the worst of {ROUNDS} rounds")


def groups(entries: int) -> Iterator[str]:
    for group in range(entries // GROUP_ENTRIES):
        operations = [{"op": "write", "key": f"{{{group}}}{at}", "value": {"n": at}} for at in range(GROUP_ENTRIES)]
        yield json.dumps({"type": "space_batch", "id": 1, "data": {"space": "counted", "operations": operations}})


def summary(times_ms: list[float]) -> str:
    return f"median {statistics.median(times_ms):.1f} ms, slowest {max(times_ms):.1f} ms"


async def measure_count(socket: ClientConnection, writer: ClientConnection, entries: int) -> None:
    if rejections := await pump(socket, groups(entries)):
        raise SystemExit(f"counted: rejections: {rejections}")

    async def write() -> float:
        return (await call(writer, "space_write", space="counted", key="other", value=0))[0]

    print(f"a write alone: {summary([await write() for _ in range(COUNTS)])}")
    for label, selection in ("prefix", {"prefix": "{"}), ("index", {"where": {"n": {"gte": 0}}}):
        counts_ms, writes_ms = [], []
        for _ in range(COUNTS):
            write_ms, (count_ms, counts) = await asyncio.gather(
                write(), call(socket, "space_count", space="counted", **selection)
            )
            if counts["entries"] != entries:
                raise SystemExit(f"the count is {counts}")
            counts_ms.append(count_ms)
            writes_ms.append(write_ms)
        print(f"a count of {entries:,} by {label}: {summary(counts_ms)}; a write beside it: {summary(writes_ms)}")


async def measure(gateway: str, cache_bytes: int, entries: int) -> None:
    url = f"{gateway.replace('http', 'ws')}/v1/ws?user_id={uuid.uuid4()}"
    async with connect(url, compression=None, proxy=None) as socket, connect(url, proxy=None) as writer:
        await measure_count(socket, writer, entries)
        await measure_cache(socket, cache_bytes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("grid", help="the binary")
    parser.add_argument("--cache-mib", type=int, default=64)
    parser.add_argument("--entries", type=int, default=1_000_000, help=f"to count; a multiple of {GROUP_ENTRIES}")
    options = parser.parse_args()
    cache_bytes = options.cache_mib << 20
    flags = [f"--partitions={PARTITIONS}", "--no-database", "--no-apps"]
    with tempfile.TemporaryDirectory() as folder, grid_up(options.grid, Path(folder, "data"), *flags) as up:
        for name, flag, budget in [
            ("evicting", "--evict", cache_bytes // PARTITIONS),
            ("growing", "--history=none", 1 << 30),
            ("counted", "--index=n", 1 << 30),
        ]:
            subprocess.check_output([*up.command, "space", "create", name, flag])
            subprocess.check_output([*up.command, "space", "limits", name, f"--space-bytes={budget}"])
        asyncio.run(measure(up.ready["gateways"][0], cache_bytes, options.entries))


if __name__ == "__main__":
    main()
