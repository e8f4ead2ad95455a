"""Bounded waits and background tasks."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager
from time import monotonic
from typing import Any, TypeVar

T = TypeVar("T")

WAIT_S_MAX = 120
POLL_S = 0.25


class Failed(Exception):
    """A step has failed. Unless `wait_for` retries the step, the run cannot continue."""


async def wait_for(what: str, attempt: Callable[[], Awaitable[T | None]], timeout_s: float = WAIT_S_MAX) -> T:
    """Returns the first result that is neither None nor False."""
    deadline = monotonic() + timeout_s
    while True:
        cause = ""
        try:
            if (result := await attempt()) is not None and result is not False:
                return result
        except Failed as error:
            cause = f": {error}"
        if monotonic() > deadline:
            raise Failed(f"waited {timeout_s:g} s for {what}{cause}")
        await asyncio.sleep(POLL_S)


async def becomes_true(condition: Callable[[], bool], timeout_s: float = WAIT_S_MAX) -> bool:
    deadline = monotonic() + timeout_s
    while not condition() and monotonic() < deadline:
        await asyncio.sleep(POLL_S)
    return condition()


@asynccontextmanager
async def in_background(*work: Coroutine[Any, Any, None]) -> AsyncIterator[None]:
    """Cancels the work when the block ends. Its first error interrupts the block."""
    try:
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(one) for one in work]
            yield
            for task in tasks:
                task.cancel()
    except ExceptionGroup as errors:
        first: Exception = errors
        while isinstance(first, ExceptionGroup):
            first = first.exceptions[0]
        raise first from None
