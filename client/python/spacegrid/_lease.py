"""Leases that renew themselves, for locks and workers.

A lease counts from when its take or renewal was first sent. The grid starts it later, so the holder gives up first.
"""

import asyncio
import contextlib
import math
import os
import time
import traceback
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import TYPE_CHECKING, Generic, Self, TypeVar

from ._connection import LOG
from ._entries import Batch, Entry
from ._errors import BadRequest, Closed, Error, LeaseLost, OutcomeUnknown
from ._wire import Duration, delay_ms

if TYPE_CHECKING:
    from ._space import Space

T = TypeVar("T")

# Allows for clocks that run at different rates.
TRUSTED_SHARE = 0.99
RENEWALS_PER_LEASE = 3
# The grid keeps no more.
ERROR_BYTES_MAX = 1024


class Lease(Generic[T]):
    """A held lock or job. `token` is its fencing token; the other fields are those of its `Entry`."""

    def __init__(self, space: "Space[T]", entry: Entry[T], length_s: float, sent_at: float) -> None:
        self.key, self.value, self.token, self.deliveries = entry.key, entry.value, entry.version, entry.deliveries
        self.failures = entry.failures
        self._space = space
        self._entry = entry
        self._version = entry.version
        self._updating = asyncio.Lock()
        self._requested_s = length_s
        self._is_lock = False
        self._set_term(sent_at, length_s)
        self._pid = os.getpid()
        self._is_finished = False
        self._cause: Error | None = None
        # The error of an `ack` or a `release` that has changed nothing.
        self._rejection: Exception | None = None
        self._renewals: asyncio.Task[None]

    def _set_term(self, sent_at: float, length_s: float) -> None:
        self._until = sent_at + length_s * TRUSTED_SHARE
        self._renew_at = sent_at + length_s / RENEWALS_PER_LEASE

    @property
    def remaining(self) -> float:
        """The seconds for which the lease is certain without a further renewal."""
        return 0 if self._is_finished or self._pid != os.getpid() else self._granted_s()

    def _granted_s(self) -> float:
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
            self._version = (await self._space.patch(self.key, patch, if_version=self._version)).version

    async def ack(self, results: Batch | None = None) -> None:
        """Finishes the job now, atomically with `results`, whose keys need the job's `{group}`.

        If that is rejected, the lease goes on. Unless the handler then finishes the job, it counts as failed.
        """
        batch = Batch().ack(self._entry)
        batch.operations += results.operations if results else []
        await self._end(lambda: self._space.batch(batch) if results else self._space.ack(self._entry))

    async def release(self, *, delay: Duration = 0) -> None:
        """Returns the entry now. It can be taken again after `delay`, or if that is rejected, as a failed job can."""
        unlock = (self._is_lock and self.value is None) or None
        try:
            await self._end(lambda: self._space._release(self._entry, delay_ms=delay_ms(delay), unlock=unlock))
        except (BadRequest, ValueError) as error:
            with contextlib.suppress(Error):
                await self._fail(error)
            raise

    async def _fail(self, failure: BaseException) -> None:
        text = "".join(traceback.format_exception_only(failure)).strip().encode(errors="replace")
        summary = text[:ERROR_BYTES_MAX].decode(errors="ignore")
        await self._end(lambda: self._space._release(self._entry, error=summary))

    async def _end(self, request: Callable[[], Awaitable[object]]) -> None:
        """The renewals go on until the request has its answer."""
        self.check()
        self._is_finished = True
        try:
            await request()
        except Exception as error:
            if not isinstance(error, LeaseLost | OutcomeUnknown):
                self._is_finished, self._rejection = False, error
            raise
        finally:
            if self._is_finished:
                self._renewals.cancel()

    async def _start(self) -> Self | None:
        """None if the lease has already ended."""
        entry = self._entry
        # After a long wait, or if the entry expires first, only a renewal shows how much of the lease is left.
        if self._renew_at <= time.monotonic() or entry.leased_until == entry.expires_at or entry._is_tentative:
            sent_at = time.monotonic()
            try:
                self._set_term(sent_at, await self._space._renew(entry, self._requested_s))
            except LeaseLost:
                self._until = -math.inf
            except (asyncio.CancelledError, Error):
                self._space._return_unused(entry)
                raise
        if not self.is_held:
            LOG.warning("a lease of %s ended before it arrived: if that repeats, lengthen it", self._space.name)
            return None
        self._renewals = self._space._session.spawn(self._keep_renewing())
        return self

    async def _keep_renewing(self) -> None:
        try:
            while self._granted_s():
                await asyncio.sleep(self._renew_at - time.monotonic())
                sent_at = time.monotonic()
                async with asyncio.timeout(self._granted_s()):
                    try:
                        length_s = self._granted_s() and await self._space._renew(self._entry, self._requested_s)
                        if self._granted_s():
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
            LOG.warning("an entry of %s is free only when its lease lapses: %s", self._space.name, error)
        finally:
            self._renewals.cancel()

    async def _settle(self, failure: BaseException | None) -> None:
        """Ends a job after its handler. The grid decides when a failed one returns."""
        failure = failure or (None if self._is_finished else self._rejection)
        try:
            if failure:
                LOG.error("the job %r of %s failed", self.key, self._space.name, exc_info=failure)
                if self.is_held:
                    await self._fail(failure)
            elif not self._is_finished:
                await self.ack()
        except Error as error:
            LOG.error("the job %r of %s may run again: %s", self.key, self._space.name, error)
        finally:
            self._renewals.cancel()
