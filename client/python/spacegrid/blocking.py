"""The same API without `await`. A background thread runs the connection, and any number of threads can share it."""

import asyncio
import contextlib
import functools
import inspect
import math
import os
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from typing import Any, Generic, ParamSpec, Self, TypeVar
from uuid import UUID

from . import _client, _lease, _space, _streams
from ._errors import Closed
from ._gateways import Token, Trust
from ._runner import Runner
from ._space import LEASE_S, Where, is_failure
from ._wire import Duration, seconds

__all__ = ["Client", "Entity", "Lease", "Space", "Stream"]

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")


class _Runner(Runner):
    """Wraps async methods, and keeps their signatures."""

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
        self._pid: int | None = None

    def _run(self, work: Callable[[], Awaitable[R]]) -> R:
        self._pid = self._pid or os.getpid()
        if self._pid != os.getpid():
            raise RuntimeError("this watch was opened before the process forked: open one in each process")
        return self._runner.run(work)

    @property
    def is_live(self) -> bool:
        return self._pid == os.getpid() and self._stream.is_live

    @property
    def cursor(self) -> str | None:
        return self._stream.cursor

    def next(self, timeout: Duration | None = None) -> T:
        """Raises TimeoutError after `timeout`, and loses nothing."""

        async def read() -> T:
            async with asyncio.timeout(None if timeout is None else seconds(timeout)):
                return await self._stream.next()

        return self._run(read)

    def close(self) -> None:
        try:
            if self._pid in (None, os.getpid()):
                self._run(self._stream.close)
        except Closed:
            return

    def __enter__(self) -> Self:
        self._run(self._stream.__aenter__)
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


class Lease(Generic[T]):
    """See `spacegrid.Lease`. A lost lease cannot interrupt blocking code, so call `check` between steps."""

    def __init__(self, runner: _Runner, lease: _lease.Lease[T]) -> None:
        self._lease = lease
        self.key, self.value, self.token, self.deliveries = lease.key, lease.value, lease.token, lease.deliveries
        self.failures = lease.failures
        self.check = lease.check
        self.patch = runner.call(lease.patch)
        self.ack = runner.call(lease.ack)
        self.release = runner.call(lease.release)

    @property
    def remaining(self) -> float:
        return self._lease.remaining

    @property
    def is_held(self) -> bool:
        return self._lease.is_held


class Space(Generic[T]):
    """See `spacegrid.Space`."""

    def __init__(self, runner: _Runner, space: _space.Space[T]) -> None:
        self._runner = runner
        self._space = space
        self.name = space.name
        self.read = runner.call(space.read)
        self.write = runner.call(space.write)
        self.patch = runner.call(space.patch)
        self.increment = runner.call(space.increment)
        self.touch = runner.call(space.touch)
        self.delete = runner.call(space.delete)
        self.batch = runner.call(space.batch)
        self.count = runner.call(space.count)
        self.query = runner.call(space.query)
        self.take = runner.call(space.take)
        self.ack = runner.call(space.ack)
        self.renew = runner.call(space.renew)
        self.release = runner.call(space.release)
        self.query_all = runner.iterator(space.query_all)
        self.watch = runner.stream(space.watch)
        self.live_copy = runner.stream(space.live_copy)

    @contextlib.contextmanager
    def lock(self, key: str, *, lease: Duration = LEASE_S, wait: Duration = math.inf) -> Iterator[Lease[T]]:
        """See `spacegrid.Space.lock`. If the lease was lost, the end of the block raises LeaseLost."""
        held, has_failed = self._runner.run(lambda: self._space._acquire(key, lease, wait), undo=self._abandon), True
        try:
            yield Lease(self._runner, held)
            has_failed = False
        finally:
            self._runner.run(lambda: held._unlock(has_failed))

    def work(
        self,
        handler: Callable[[Lease[T]], object],
        *,
        prefix: str | None = None,
        where: Where | None = None,
        group: str | None = None,
        lease: Duration = LEASE_S,
        stop: threading.Event | None = None,
    ) -> None:
        """See `spacegrid.Space.work`. The handler runs in the calling thread."""
        is_stopped = stop.is_set if stop else bool
        take = functools.partial(self._space._next_job, lease, is_stopped, prefix=prefix, where=where, group=group)
        with contextlib.suppress(Closed):
            while not is_stopped():
                if job := self._runner.run(take, undo=self._abandon):
                    settle = self._runner.call(job._settle)
                    try:
                        result = handler(Lease(self._runner, job))
                        if inspect.isgenerator(result) or inspect.isasyncgen(result):
                            raise TypeError("the handler returned a generator, which has not run: remove its `yield`")
                        if inspect.isawaitable(result):
                            raise TypeError("an async handler needs spacegrid.Client, not the blocking client")
                    except BaseException as error:
                        if not is_failure(error, is_cancelled=False):
                            self._runner.call(job._unlock)(has_failed=True)
                            raise
                        settle(error)
                    else:
                        settle(None)

    def _abandon(self, held: _lease.Lease[T] | None) -> None:
        """A lease that arrives as its caller is interrupted would otherwise be renewed for ever."""
        if held:
            self._space._session.spawn(held._unlock(has_failed=True))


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
        lineage: str | None = None,
    ) -> None:
        self._client = _client.Client(
            urls, user=user, roles=roles, token=token, ca=ca, timeout=timeout, decimals=decimals, lineage=lineage
        )
        self._runner = _Runner()
        self.call = self._runner.call(self._client.call)
        self.whoami = self._runner.call(self._client.whoami)
        self.items = self._runner.iterator(self._client.items)
        self.subscribe = self._runner.stream(self._client.subscribe)

    def space(self, name: str) -> Space[Any]:
        return Space(self._runner, self._client.space(name))

    def entity(self, address: str) -> Entity:
        return Entity(self._runner, self._client.entity(address))

    def close(self) -> None:
        self._runner.close(self._client.close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
