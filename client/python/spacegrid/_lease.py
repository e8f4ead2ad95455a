"""Leases that renew themselves, for locks and workers.

A lease counts from when its take or renewal was first sent. The grid starts it later, so the holder gives up first.
"""

import asyncio
import contextlib
import math
import os
import time
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING, Generic, Self, TypeVar

from ._connection import LOG
from ._entries import Batch, Entry
from ._errors import BadRequest, Closed, Error, LeaseLost, VersionConflict
from ._wire import Duration, seconds

if TYPE_CHECKING:
    from ._space import Space

T = TypeVar("T")

# Allows for clocks that run at different rates.
TRUSTED_SHARE = 0.99
RENEWALS_PER_LEASE = 3
RETRY_DELAY_MAX_S = 256


class Lease(Generic[T]):
    """A held lock or job. `token` is its fencing token; `key`, `value` and `deliveries` are those of the take."""

    def __init__(self, space: "Space[T]", entry: Entry[T], length_s: float, sent_at: float) -> None:
        self.key, self.value, self.token, self.deliveries = entry.key, entry.value, entry.version, entry.deliveries
        self._space = space
        self._entry = entry
        self._version = entry.version
        self._updating = asyncio.Lock()
        self._requested_s = length_s
        # A lock without a value is deleted when it is released.
        self._is_empty_lock = False
        self._set_term(sent_at, length_s)
        self._pid = os.getpid()
        self._is_finished = False
        self._cause: Error | None = None
        self._renewals: asyncio.Task[None]

    def _set_term(self, sent_at: float, length_s: float) -> None:
        self._until = sent_at + length_s * TRUSTED_SHARE
        self._renew_at = sent_at + length_s / RENEWALS_PER_LEASE

    @property
    def remaining(self) -> float:
        """The seconds for which the lease is certain without a further renewal."""
        if self._is_finished or self._pid != os.getpid():
            return 0
        return max(0, self._until - time.monotonic())

    @property
    def is_held(self) -> bool:
        return self.remaining > 0

    def check(self) -> None:
        """Raises LeaseLost unless the lease is held. Sends no request."""
        if not self.is_held:
            raise LeaseLost(
                "lease_lost", "the lease has ended, and another client may hold it: stop this work"
            ) from self._cause

    async def patch(self, patch: object) -> None:
        """Updates the entry. After another client's write it raises VersionConflict, and the lease goes on."""
        async with self._updating:
            self.check()
            self._is_empty_lock = False
            self._version = (await self._space.patch(self.key, patch, if_version=self._version)).version

    async def ack(self, results: Batch | None = None) -> None:
        """Finishes the job now, atomically with `results`, whose keys need the job's `{group}`."""
        self._finish()
        if results is None:
            await self._space.ack(self._entry)
        else:
            batch = Batch().ack(self._entry)
            batch.operations += results.operations
            await self._space.batch(batch)

    async def release(self, *, delay: Duration = 0) -> None:
        """Returns the entry now. It can be taken again after `delay`, or if that is rejected, as a failed job can."""
        is_deletable = not seconds(delay) and self._is_empty_lock
        self._finish()
        if is_deletable:
            # An entry that has been written since the take stays.
            with contextlib.suppress(VersionConflict):
                await self._space.batch(Batch().check(self.key, self.token).ack(self._entry))
                return
        try:
            await self._space.release(self._entry, delay=delay)
        except (BadRequest, ValueError):
            # Without any delay, a worker would repeat the mistake in a tight loop. If this fails too, the lease lapses.
            with contextlib.suppress(Error):
                await self._space.release(self._entry, delay=min(self._retry_delay_s(), self._requested_s))
            raise

    def _retry_delay_s(self) -> int:
        return min(1 << min(self.deliveries - 1, 32), RETRY_DELAY_MAX_S)

    def _finish(self) -> None:
        self.check()
        self._is_finished = True
        self._renewals.cancel()

    def _until_renewal_s(self) -> float:
        return self._renew_at - time.monotonic()

    async def _start(self) -> Self | None:
        """None if the lease has already ended."""
        # After a long wait, or if the entry expires first, only a renewal shows how much of the lease is left.
        if self._until_renewal_s() <= 0 or self._entry.leased_until == self._entry.expires_at:
            sent_at = time.monotonic()
            try:
                self._set_term(sent_at, await self._space._renew(self._entry, self._requested_s))
            except LeaseLost:
                self._until = -math.inf
        if not self.is_held:
            LOG.warning("a lease of %s ended before it arrived: if that repeats, lengthen it", self._space.name)
            return None
        self._renewals = self._space._session.spawn(self._keep_renewing())
        return self

    async def _keep_renewing(self) -> None:
        try:
            while self.is_held:
                await asyncio.sleep(self._until_renewal_s())
                sent_at = time.monotonic()
                async with asyncio.timeout(self.remaining):
                    try:
                        self.check()
                        length_s = await self._space._renew(self._entry, self._requested_s)
                        self.check()
                        self._set_term(sent_at, length_s)
                    except (LeaseLost, Closed):
                        return
                    except Error as error:
                        self._cause = error
                        await asyncio.sleep(self._requested_s / 10)
        except TimeoutError:
            return
        finally:
            self._until = -math.inf

    @contextlib.asynccontextmanager
    async def _guard(self) -> AsyncIterator[None]:
        """Cancels the block when the lease is lost, and raises LeaseLost."""
        is_running = True

        def interrupt(_: object) -> None:
            if is_running and not self._is_finished:
                scope.reschedule(0)

        try:
            async with asyncio.timeout(None) as scope:
                self._renewals.add_done_callback(interrupt)
                yield
        except TimeoutError:
            if scope.expired():
                self.check()
            raise
        finally:
            is_running = False

    async def _unlock(self, has_failed: bool) -> None:
        """A lost lease is raised, unless that would hide the block's own error."""
        if self._is_finished or self._pid != os.getpid():
            return
        try:
            await self.release()
        except LeaseLost:
            if not has_failed:
                raise
        except Error as error:
            LOG.warning("a lock of %s is free only when its lease lapses: %s", self._space.name, error)

    async def _settle(self, failure: BaseException | None) -> None:
        """Ends a job after its handler. An interrupted job returns at once, and a failed one with backoff."""
        delay_s = 0
        if isinstance(failure, Exception):
            LOG.error("the job %r of %s failed", self.key, self._space.name, exc_info=failure)
            delay_s = self._retry_delay_s()
        try:
            if failure is None and not self._is_finished:
                await self.ack()
            elif self.is_held:
                await self.release(delay=delay_s)
        except Error as error:
            LOG.error("the job %r of %s may run again: %s", self.key, self._space.name, error)
