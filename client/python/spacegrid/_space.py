"""The operations of a space."""

import asyncio
import contextlib
import dataclasses
import math
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from decimal import Decimal
from typing import Any, Generic, TypeAlias, TypeVar

from ._connection import LOG, Connection, Request
from ._entries import (
    Batch,
    Counts,
    Entry,
    Kind,
    Page,
    State,
    Written,
    parse_entry,
    parse_result,
    parse_time,
    parse_written,
)
from ._errors import Closed, Error, LeaseLost, OutcomeUnknown
from ._lease import Lease
from ._session import Session, key_or_random
from ._streams import Feed, LiveCopy, Watch
from ._wire import Duration, Message, delay_ms, encode, milliseconds, present, seconds

T = TypeVar("T")
Where: TypeAlias = Mapping[str, object]

# The longest wait that a gateway accepts. Longer waits take several requests.
WAIT_MAX_S = 60
LEASE_S = 30
# An idle worker notices its `stop` event within this time.
WORKER_WAIT_S = 5
OUTAGE_PAUSE_S = 1


def is_failure(error: BaseException, is_cancelled: bool) -> bool:
    """False if the error ends the worker. A CancelledError that is not the worker's comes from the job's tasks."""
    if isinstance(error, BaseExceptionGroup):
        return all(is_failure(one, is_cancelled) for one in error.exceptions)
    return isinstance(error, Exception) or (isinstance(error, asyncio.CancelledError) and not is_cancelled)


class Space(Generic[T]):
    """JSON entries by key. `T` is the values' type for type checkers; only the space's schema enforces it.

    `if_version` makes a change conditional, and 0 means that the entry must be absent.
    `where` is like `{"status": "open", "priority": {"gte": 1, "lt": 5}}`, and needs an index.
    """

    def __init__(self, session: Session, name: str) -> None:
        self._session = session
        self.name = name

    def _data(self, **fields: object) -> Message:
        return present(space=self.name, **fields)

    async def read(self, key: str, *, stale: bool = False) -> Entry[T] | None:
        """With `stale`, any replica may answer, also without a leader."""
        reply = await self._session.query("space_read", self._data(key=key, stale=stale or None))
        return parse_entry(reply["entry"]) if reply["entry"] else None

    async def write(
        self,
        key: str,
        value: T,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
        delay: Duration = 0,
        kind: Kind | None = None,
        idempotency_key: str | None = None,
    ) -> Written:
        """Creates or replaces an entry. Without `ttl`, it gets the space's default lifetime; `math.inf` is none.

        No take gets the entry before `delay` has passed. With `kind="result"`, only a take of its key does.
        """
        data = self._data(key=key, ttl_ms=milliseconds(ttl), if_version=if_version, delay_ms=delay_ms(delay), kind=kind)
        data["value"] = value
        return parse_written(await self._session.command("space_write", data, idempotency_key))

    async def patch(
        self,
        key: str,
        patch: object,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
        idempotency_key: str | None = None,
    ) -> Written:
        """Merges fields into an existing entry (RFC 7396); None removes a field. Only `ttl` changes its expiry."""
        data = self._data(key=key, ttl_ms=milliseconds(ttl), if_version=if_version) | {"patch": patch}
        return parse_written(await self._session.command("space_patch", data, idempotency_key))

    async def increment(
        self,
        key: str,
        by: float | Decimal = 1,
        *,
        field: str | None = None,
        if_version: int | None = None,
        ttl: Duration | None = None,
        idempotency_key: str | None = None,
    ) -> Written:
        """Adds to the value, or to the field at a dotted path. An absent entry starts at 0, and gets `ttl`."""
        data = self._data(key=key, by=by, field=field, if_version=if_version, ttl_ms=milliseconds(ttl))
        return parse_written(await self._session.command("space_increment", data, idempotency_key))

    async def touch(
        self,
        key: str,
        *,
        ttl: Duration | None = None,
        if_version: int | None = None,
        idempotency_key: str | None = None,
    ) -> bool:
        """Restarts the lifetime, by default the space's, without a write. Returns whether the entry exists."""
        data = self._data(key=key, ttl_ms=milliseconds(ttl), if_version=if_version)
        return bool((await self._session.command("space_touch", data, idempotency_key))["touched"])

    async def delete(self, key: str, *, if_version: int | None = None, idempotency_key: str | None = None) -> bool:
        """Returns whether the entry existed."""
        data = self._data(key=key, if_version=if_version)
        return bool((await self._session.command("space_delete", data, idempotency_key))["deleted"])

    async def batch(self, batch: Batch, *, idempotency_key: str | None = None) -> list[Written | bool | None]:
        """Applies all operations or none; their keys begin with the same `{group}`.

        The result of a delete, ack, touch or retry is a bool, and that of a check, renew or release is None.
        """
        reply = await self._session.command("space_batch", self._data(operations=batch.operations), idempotency_key)
        return [parse_result(result) for result in reply["results"]]

    async def count(self, *, prefix: str | None = None, where: Where | None = None) -> Counts:
        reply = await self._session.query("space_count", self._data(prefix=prefix, where=where), "alone")
        return Counts(*(reply[field.name] for field in dataclasses.fields(Counts)))

    async def query(
        self,
        *,
        prefix: str | None = None,
        where: Where | None = None,
        limit: int = 100,
        after: str | None = None,
        reverse: bool = False,
        partial: bool = False,
        state: State | None = None,
    ) -> Page[T]:
        """One page, in the order of the keys or of the index. `partial` leaves out partitions that are down."""
        data = self._data(
            prefix=prefix, where=where, limit=limit, after=after, reverse=reverse, partial=partial or None, state=state
        )
        page = await self._session.query("space_query", data, "alone")
        return Page([parse_entry(item) for item in page["items"]], page.get("next"), page.get("is_partial", False))

    async def query_all(
        self,
        *,
        prefix: str | None = None,
        where: Where | None = None,
        reverse: bool = False,
        page_size: int = 500,
        state: State | None = None,
    ) -> AsyncIterator[Entry[T]]:
        """The entries of all pages, which are fetched as they are needed."""
        after = None
        while True:
            page = await self.query(
                prefix=prefix, where=where, limit=page_size, after=after, reverse=reverse, state=state
            )
            for entry in page.items:
                yield entry
            if (after := page.next) is None:
                return

    async def take(
        self,
        key: str | None = None,
        *,
        prefix: str | None = None,
        where: Where | None = None,
        group: str | None = None,
        lease: Duration | None = None,
        wait: Duration = 0,
        create: bool = False,
        idempotency_key: str | None = None,
    ) -> Entry[T] | None:
        """Takes one matching entry, or returns None after `wait`, which may be `math.inf`.

        With `key` or `group` and no `lease`, the entry is removed. Otherwise it is leased, by default for 30 seconds.
        With `key` and `lease`, `create` makes an absent entry, as `lock` does.
        """
        end = time.monotonic() + seconds(wait)
        # A gateway cannot withdraw a waiting take. Without a lease, a cancelled call would lose the next entry.
        must_ack = lease is None and (key, group) != (None, None) and seconds(wait) > 0
        lease_ms = milliseconds(LEASE_S if must_ack else lease)
        data = self._data(key=key, prefix=prefix, where=where, group=group, lease_ms=lease_ms, create=create or None)
        return await self._take(data, end, idempotency_key, must_ack)

    async def _take(
        self, data: Message, end: float, idempotency_key: str | None = None, must_ack: bool = False
    ) -> Entry[T] | None:
        while True:
            request_key, idempotency_key = key_or_random(idempotency_key), None
            entry = await self._take_once(data, request_key, min(end, time.monotonic() + WAIT_MAX_S))
            if entry and must_ack:
                try:
                    await self.ack(entry, idempotency_key=f"{request_key} ack")
                    entry.leased_until = None
                except LeaseLost:
                    entry = None
                except OutcomeUnknown as error:
                    raise OutcomeUnknown(error.args[0], request_key) from error.__cause__
                except Error as error:
                    # The take itself has run, and the same key returns its entry.
                    raise OutcomeUnknown(str(error), request_key) from error
            if entry or time.monotonic() >= end:
                return entry

    async def _take_once(self, data: Message, key: str, end: float) -> Entry[T] | None:
        answer: asyncio.Future[Message | None] | None = None

        def send(connection: Connection) -> Request:
            nonlocal answer
            wait_ms = max(0, math.ceil((end - time.monotonic()) * 1000))
            body = encode({"type": "space_take", "key": key, "data": data | {"wait_ms": wait_ms}})
            request = connection.send(body, "waiting" if wait_ms else "batched")
            answer, request.on_late = request.answer, self._abandon
            return request

        try:
            reply = await self._session.retry(send, key, max(0, end - time.monotonic()))
        except (asyncio.CancelledError, OutcomeUnknown):
            # The answer can arrive in the same turn of the loop as the cancellation.
            if answer and answer.done() and not answer.cancelled() and (late := answer.result()):
                self._abandon(late)
            raise
        return parse_entry(reply["data"]["entry"]) if reply["data"]["entry"] else None

    def _abandon(self, answer: Message) -> None:
        """Handles the answer to a take whose caller has stopped waiting."""
        entry = answer.get("data", {}).get("entry")
        if entry and entry.get("leased_until"):
            self._return_unused(parse_entry(entry))
        elif entry:
            LOG.warning("an abandoned take has removed an entry of %s: use a lease to prevent that", self.name)

    def _return_unused(self, entry: Entry[Any]) -> None:
        async def release() -> None:
            try:
                await self._release(entry)
            except Error as error:
                LOG.warning("an entry of %s returns only when its lease lapses: %s", self.name, error)

        self._session.spawn(release())

    async def ack(self, entry: Entry[T], *, idempotency_key: str | None = None) -> None:
        """Removes a leased entry. Like `renew` and `release`, it raises LeaseLost if the lease has ended."""
        await self._session.command("space_ack", self._data(key=entry.key, version=entry.version), idempotency_key)

    async def renew(self, entry: Entry[T], lease: Duration = LEASE_S, *, idempotency_key: str | None = None) -> None:
        """Makes the lease end `lease` from now, or when the entry expires, and updates `entry`."""
        await self._renew(entry, lease, idempotency_key)

    async def _renew(self, entry: Entry[T], lease: Duration, idempotency_key: str | None = None) -> float:
        """Returns the seconds that the grid has granted."""
        data = self._data(key=entry.key, version=entry.version, lease_ms=milliseconds(lease))
        reply = await self._session.command("space_renew", data, idempotency_key, "urgent")
        entry.version, entry.leased_until = reply["version"], parse_time(reply["leased_until"])
        return float(reply["lease_ms"]) / 1000 if "lease_ms" in reply else seconds(lease)

    async def release(self, entry: Entry[T], *, delay: Duration = 0, idempotency_key: str | None = None) -> None:
        """Returns a leased entry, which can be taken again after `delay`."""
        await self._release(entry, idempotency_key, delay_ms=delay_ms(delay))

    async def _release(self, entry: Entry[T], idempotency_key: str | None = None, **fields: object) -> None:
        data = self._data(key=entry.key, version=entry.version, **fields)
        await self._session.command("space_release", data, idempotency_key)

    @contextlib.asynccontextmanager
    async def lock(self, key: str, *, lease: Duration = LEASE_S, wait: Duration = math.inf) -> AsyncIterator[Lease[T]]:
        """Holds a lock for an `async with` block, or raises TimeoutError after `wait`. It is not reentrant.

        A lost lease cancels the block and raises LeaseLost. Needs the rights to write and take.
        """
        held, has_failed = await self._acquire(key, lease, wait), True
        try:
            async with held._guard():
                yield held
            has_failed = False
        finally:
            await held._unlock(has_failed)

    async def work(
        self,
        handler: Callable[[Lease[T]], Awaitable[object]],
        *,
        prefix: str | None = None,
        where: Where | None = None,
        group: str | None = None,
        lease: Duration = LEASE_S,
        stop: asyncio.Event | None = None,
    ) -> None:
        """Runs `handler` for one job after another, also across outages, until `stop` is set or the client closes.

        A return acknowledges the job. An exception is logged, and the job returns with backoff, or is dead.
        A lost lease is logged, and cancels the handler. An error of a take that no retry can fix is raised.
        """
        is_stopped = stop.is_set if stop else bool
        with contextlib.suppress(Closed):
            while not is_stopped():
                if job := await self._next_job(lease, is_stopped, prefix=prefix, where=where, group=group):
                    try:
                        async with job._guard():
                            await handler(job)
                    except BaseException as error:
                        worker = asyncio.current_task()
                        if not is_failure(error, is_cancelled=bool(worker and worker.cancelling())):
                            await job._unlock(has_failed=True)
                            raise
                        await job._settle(error)
                    else:
                        await job._settle(None)

    async def _acquire(self, key: str, lease: Duration, wait: Duration) -> Lease[T]:
        end = time.monotonic() + seconds(wait)
        while True:
            if held := await self._hold(lease, max(0, end - time.monotonic()), key=key, create=True):
                held._is_lock = True
                return held
            if time.monotonic() >= end:
                raise TimeoutError(
                    f"the lock {key!r} is held by another caller, or its lease ended on the way here: "
                    "try again, or pass a longer `wait` or `lease`"
                )

    async def _next_job(self, lease: Duration, is_stopped: Callable[[], bool], **selection: Any) -> Lease[T] | None:
        try:
            job = await self._hold(lease, WORKER_WAIT_S, tentative=True, **selection)
        except Error as error:
            if self._session.is_closed:
                raise Closed("the client is closed") from error
            if not self._session.may_succeed_later(error):
                raise
            LOG.warning("a worker of %s could not take a job, and keeps trying: %s", self.name, error)
            await asyncio.sleep(OUTAGE_PAUSE_S)
            return None
        if job and is_stopped():
            await job._unlock(has_failed=True)
            return None
        return job

    async def _hold(self, lease: Duration, wait_s: float, **selection: Any) -> Lease[T] | None:
        length_s, sent_at = seconds(lease), time.monotonic()
        entry = await self._take(self._data(lease_ms=milliseconds(lease), **selection), sent_at + wait_s)
        return await Lease(self, entry, length_s, sent_at)._start() if entry else None

    def watch(self, *, prefix: str | None = None, where: Where | None = None, cursor: str | None = None) -> Watch[T]:
        """The matching entries, then their changes. `cursor` continues an earlier watch with the same filter."""
        return Watch(Feed(self._session, self._data(topic="space", prefix=prefix, where=where), cursor))

    def live_copy(self, *, prefix: str | None = None, where: Where | None = None) -> LiveCopy[T]:
        """A watch that applies the changes to a dict."""
        return LiveCopy(Feed(self._session, self._data(topic="space", prefix=prefix, where=where), None))
