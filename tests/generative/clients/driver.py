"""The driver of both Python clients. drivers.py describes its protocol."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import os
import queue
import sys
import threading
from pathlib import Path
from typing import Any

import spacegrid
from spacegrid import Batch, blocking

FAN_OUT = 5000
POLL_S = 0.01


def say(*words: object) -> None:
    os.write(1, " ".join(map(str, words)).encode() + b"\n")


async def done(result: Any) -> Any:
    """Lets one handler serve both clients."""
    return await result if inspect.isawaitable(result) else result


async def next_of(lines: queue.Queue[list[str]]) -> list[str]:
    while lines.empty():
        await asyncio.sleep(POLL_S)
    return lines.get()


class Driver:
    def __init__(self, kind: str, url: str, token_file: str, space: str, lease_ms: str) -> None:
        self.is_async, self.lease_s = kind == "async", int(lease_ms) / 1000
        client = (spacegrid.Client if self.is_async else blocking.Client)(url, token=Path(token_file).read_text)
        self.space: Any = client.space(space)
        self.stop: Any = asyncio.Event() if self.is_async else threading.Event()
        self.tasks: queue.Queue[list[str]] = queue.Queue()
        self.actions: queue.Queue[list[str]] = queue.Queue()
        self.writes: list[object] = []

    def read(self) -> None:
        for line in sys.stdin:
            words = line.split()
            if words == ["stop"]:
                self.stop.set()
                say("stopping")
            else:
                (self.tasks if words[0] in ("work", "lock") else self.actions).put(words)
        os._exit(0)

    async def handle(self, held: Any) -> None:
        say("run", held.token, held.key)
        try:
            while True:
                token, action = await next_of(self.actions)
                if token == str(held.token) and not await self.prepare(held, action):
                    return await self.finish(held, action)
        finally:
            say("left", held.token)

    async def prepare(self, held: Any, action: str) -> bool:
        """False for an action that ends the handler."""
        if action == "check":
            say("held", held.token, str(held.is_held).lower())
        elif action == "add":
            await done(self.space.write(held.key, (held.value or 0) + 1, if_version=held.token))
            say("added", held.token)
        elif action == "try-bad-delay":
            with contextlib.suppress(spacegrid.BadRequest):
                await done(held.release(delay=1 << 33))
        elif action == "fan-out":
            # The blocking client would need a thread for each write, so its connection is filled directly.
            space = self.space if self.is_async else self.space._space

            async def fan_out() -> None:
                self.writes += [asyncio.create_task(space.write(f"fan/{number}", None)) for number in range(FAN_OUT)]

            await done(fan_out() if self.is_async else self.space._runner.run(fan_out))
        return action in ("check", "add", "try-bad-delay", "fan-out")

    async def finish(self, held: Any, action: str) -> None:
        if action in ("fail", "crash"):
            raise ValueError("boom") if action == "fail" else asyncio.CancelledError()
        if action in ("postpone", "bad-delay"):
            await done(held.release(delay=0.01 if action == "postpone" else 1 << 33))
        if action.startswith("reject"):
            with contextlib.nullcontext() if action == "reject" else contextlib.suppress(spacegrid.VersionConflict):
                await done(held.ack(Batch().check(f"{held.key}-absent", 1)))
        if action == "reject-ack":
            await done(held.ack())
        if action == "result":
            await done(held.ack(Batch().write(f"{held.key}-result", 1, kind="result")))

    def run_blocking(self, task: str, name: str) -> None:
        if task == "work":
            self.space.work(lambda job: asyncio.run(self.handle(job)), prefix=name, lease=self.lease_s, stop=self.stop)
        else:
            with self.space.lock(name, lease=self.lease_s) as lock:
                asyncio.run(self.handle(lock))

    async def run(self, task: str, name: str) -> None:
        if not self.is_async:
            await asyncio.to_thread(self.run_blocking, task, name)
        elif task == "work":
            await self.space.work(self.handle, prefix=name, lease=self.lease_s, stop=self.stop)
        else:
            async with self.space.lock(name, lease=self.lease_s) as lock:
                await self.handle(lock)

    async def serve(self) -> None:
        threading.Thread(target=self.read, daemon=True).start()
        while True:
            try:
                await self.run(*await next_of(self.tasks))
                say("ended ok")
            except (Exception, asyncio.CancelledError) as error:
                say("ended", getattr(error, "code", "error"))


if __name__ == "__main__":
    asyncio.run(Driver(*sys.argv[1:]).serve())
