"""The same API without `await`. A background thread runs the connection, and any number of threads can share it."""

import asyncio
import functools
import os
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from typing import Any, Generic, ParamSpec, Self, TypeVar
from uuid import UUID

from . import _client, _space, _streams
from ._errors import Closed
from ._gateways import Token, Trust
from ._wire import Duration, seconds

__all__ = ["Client", "Entity", "Space", "Stream"]

P = ParamSpec("P")
T = TypeVar("T")


class _Runner:
    """An event loop in a thread. It starts on first use, so a server can create a client before it forks."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._started: tuple[asyncio.AbstractEventLoop, threading.Thread] | None = None
        self._pid: int | None = None
        self._calls: set[asyncio.Task[Any]] = set()
        self._is_closed = False

    def run(self, work: Callable[[], Awaitable[T]]) -> T:
        async def call() -> T:
            if task := asyncio.current_task():
                self._calls.add(task)
                task.add_done_callback(self._calls.remove)
            return await work()

        if self._pid not in (None, os.getpid()):
            raise RuntimeError("this client was used before the process forked: create one in each process")
        with self._lock:
            if self._is_closed:
                raise Closed("the client is closed")
            if self._started is None:
                loop = asyncio.new_event_loop()
                thread = threading.Thread(target=loop.run_forever, name="spacegrid", daemon=True)
                thread.start()
                self._started, self._pid = (loop, thread), os.getpid()
            future = asyncio.run_coroutine_threadsafe(call(), self._started[0])
        try:
            return future.result()
        finally:
            # Ends the call after a KeyboardInterrupt.
            future.cancel()

    def close(self, client: _client.Client) -> None:
        async def finish() -> None:
            await client.close()
            # Each waiting thread must get its error before the loop stops.
            await asyncio.gather(*self._calls, return_exceptions=True)
            await asyncio.get_running_loop().shutdown_asyncgens()

        # After a fork, the connection belongs to the parent.
        if self._pid not in (None, os.getpid()):
            return
        with self._lock:
            started, self._started, self._is_closed = self._started, None, True
        if started:
            loop, thread = started
            asyncio.run_coroutine_threadsafe(finish(), loop).result()
            loop.call_soon_threadsafe(loop.stop)
            thread.join()
            loop.close()

    def call(self, method: Callable[P, Awaitable[T]]) -> Callable[P, T]:
        @functools.wraps(method)
        def blocking(*args: P.args, **kwargs: P.kwargs) -> T:
            return self.run(lambda: method(*args, **kwargs))

        return blocking

    def iterator(self, method: Callable[P, AsyncIterator[T]]) -> Callable[P, Iterator[T]]:
        @functools.wraps(method)
        def blocking(*args: P.args, **kwargs: P.kwargs) -> Iterator[T]:
            items = method(*args, **kwargs)
            try:
                while True:
                    yield self.run(items.__anext__)
            except StopAsyncIteration:
                return

        return blocking

    def stream(self, method: Callable[P, _streams.Stream[T]]) -> "Callable[P, Stream[T]]":
        @functools.wraps(method)
        def blocking(*args: P.args, **kwargs: P.kwargs) -> Stream[T]:
            return Stream(self, method(*args, **kwargs))

        return blocking


class Stream(Generic[T]):
    """A watch, live copy or subscription. Open it with `with`, and read it with `for` or `next`."""

    def __init__(self, runner: _Runner, stream: _streams.Stream[T]) -> None:
        self._runner = runner
        self._stream = stream

    @property
    def is_live(self) -> bool:
        return self._stream.is_live

    @property
    def cursor(self) -> str | None:
        return self._stream.cursor

    def next(self, timeout: Duration | None = None) -> T:
        """Raises TimeoutError after `timeout`, and loses nothing."""

        async def read() -> T:
            async with asyncio.timeout(None if timeout is None else seconds(timeout)):
                return await self._stream.next()

        return self._runner.run(read)

    def close(self) -> None:
        try:
            self._runner.run(self._stream.close)
        except Closed:
            return

    def __enter__(self) -> Self:
        self._runner.run(self._stream.__aenter__)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        try:
            return self.next()
        except Closed:
            raise StopIteration from None


class Space(Generic[T]):
    """See `spacegrid.Space`."""

    def __init__(self, runner: _Runner, space: _space.Space[T]) -> None:
        self.name = space.name
        self.read = runner.call(space.read)
        self.write = runner.call(space.write)
        self.patch = runner.call(space.patch)
        self.increment = runner.call(space.increment)
        self.delete = runner.call(space.delete)
        self.batch = runner.call(space.batch)
        self.query = runner.call(space.query)
        self.take = runner.call(space.take)
        self.ack = runner.call(space.ack)
        self.renew = runner.call(space.renew)
        self.release = runner.call(space.release)
        self.query_all = runner.iterator(space.query_all)
        self.watch = runner.stream(space.watch)
        self.live_copy = runner.stream(space.live_copy)


class Entity:
    """See `spacegrid.Entity`."""

    def __init__(self, runner: _Runner, entity: _client.Entity) -> None:
        self.address = entity.address
        self.command = runner.call(entity.command)
        self.query = runner.call(entity.query)
        self.watch = runner.stream(entity.watch)


class Client:
    """See `spacegrid.Client`."""

    def __init__(
        self,
        urls: str | Sequence[str],
        *,
        user: str | UUID | None = None,
        roles: Sequence[str] = (),
        token: Token | None = None,
        ca: Trust | None = None,
        timeout: Duration = _client.TIMEOUT_S,
        decimals: bool = False,
    ) -> None:
        self._client = _client.Client(
            urls, user=user, roles=roles, token=token, ca=ca, timeout=timeout, decimals=decimals
        )
        self._runner = _Runner()
        self.call = self._runner.call(self._client.call)
        self.items = self._runner.iterator(self._client.items)
        self.subscribe = self._runner.stream(self._client.subscribe)

    def space(self, name: str) -> Space[Any]:
        return Space(self._runner, self._client.space(name))

    def entity(self, address: str) -> Entity:
        return Entity(self._runner, self._client.entity(address))

    def close(self) -> None:
        self._runner.close(self._client)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
