"""Keeps a connection to one of the gateways, renews its token, and retries requests until their deadline."""

import asyncio
import contextlib
import json
import os
import random
import secrets
import time
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, TypeVar

from ._connection import LOG, Connection, Mode, Request
from ._doubt import Doubt
from ._errors import Closed, Error, Rejected, Unauthenticated, Unavailable, rejection
from ._gateways import Gateways, remaining_lifetime_s
from ._routing import Router
from ._wire import Message, encode

T = TypeVar("T")

# Further calls wait for their turn, which also bounds the retries that an overloaded grid gets.
CALLS_MAX = 1024
BACKOFF_MIN_S = 0.02
BACKOFF_MAX_S = 2.0
RENEWAL_PAUSE_MIN_S = 0.5
RETRIED = ("overloaded", "rate_limited", "unavailable")
# A single address may be a load balancer, so it is worth a new connection too, but at most this often.
SAME_ADDRESS_PAUSE_S = 10
# Bounds the reconnections of a client whose gateways are all cut off.
FAILOVER_PAUSE_MS = 200
# The state of each session before a fork. Its finalisers would close the parent's connection.
INHERITED: list[object] = []


def backoff() -> Iterator[float]:
    pause = BACKOFF_MIN_S
    while True:
        yield random.uniform(pause / 2, pause)
        pause = min(pause * 2, BACKOFF_MAX_S)


def key_or_random(key: str | None) -> str:
    return secrets.token_urlsafe(16) if key is None else key


class Session:
    def __init__(self, gateways: Gateways, timeout_s: float, decoder: json.JSONDecoder) -> None:
        self._gateways = gateways
        self._timeout_s = timeout_s
        self._decoder = decoder
        self._parent: Session | None = None
        self._next_gateway = 0
        self._is_closed = False
        self._reset()

    def _reset(self) -> None:
        self._pid = os.getpid()
        self._turns = asyncio.Semaphore(CALLS_MAX)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        self._connection: Connection | None = None
        self._connecting: asyncio.Task[Connection] | None = None
        self._checking: asyncio.Task[None] | None = None
        self._token: str | None = None
        self._router = Router(self._gateways.urls, self._open_direct, self.spawn)

    def _enter_loop(self) -> None:
        """Starts afresh in a forked child, or after the previous event loop has been closed."""
        if self._parent:
            self._parent._enter_loop()
        is_forked = self._pid != os.getpid()
        if is_forked or (self._loop and self._loop.is_closed()):
            if is_forked:
                INHERITED.append(vars(self).copy())
            if not self._parent:
                self._gateways.reset()
            self._reset()
        self._loop = self._loop or asyncio.get_running_loop()
        if self._loop is not asyncio.get_running_loop():
            raise RuntimeError("this client belongs to another event loop: create one for each loop")

    @property
    def is_closed(self) -> bool:
        return self._is_closed or (self._parent is not None and self._parent.is_closed)

    def may_succeed_later(self, error: Error) -> bool:
        """Whether the same call can succeed without a change to the program or the space."""
        if isinstance(error, Unauthenticated):
            return self._gateways.can_renew
        return not isinstance(error, Rejected) or error.code in (*RETRIED, "quota_exceeded", "internal")

    def child(self) -> "Session":
        """A session with its own connection, which closes with this one."""
        child = Session(self._gateways, self._timeout_s, self._decoder)
        child._parent = self
        # Skips the gateways that this session has already left.
        child._next_gateway = max(self._next_gateway - 1, 0)
        return child

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task that outlives a cancelled caller, and ends when the session closes."""
        self._enter_loop()
        task = self._parent.spawn(work) if self._parent else asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._forget)
        return task

    def _forget(self, task: asyncio.Task[Any]) -> None:
        self._tasks.remove(task)
        error = None if task.cancelled() else task.exception()
        if error and not isinstance(error, Error | ConnectionError):
            LOG.error("a background task failed", exc_info=error)

    async def result(self, task: asyncio.Task[T]) -> T:
        """Waits for a spawned task. Neither side's cancellation spreads to the other."""
        await asyncio.wait([task])
        if task.cancelled():
            raise Closed("the client or the watch is closed")
        return task.result()

    async def close(self) -> None:
        self._enter_loop()
        self._is_closed = True
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._connection:
            self._connection.abort()

    async def command(self, name: str, data: object, key: str | None, mode: Mode = "batched") -> Any:
        key = key_or_random(key)
        body = encode({"type": name, "key": key, "data": data})
        reply = await self.retry(lambda it: it.send(body, mode), key, call=(name, data), is_urgent=mode == "urgent")
        return reply["data"]

    async def query(self, name: str, data: object, mode: Mode = "batched") -> Any:
        body = encode({"type": name, "data": data})
        return (await self.retry(lambda connection: connection.send(body, mode), call=(name, data)))["data"]

    async def retry(
        self,
        send: Callable[[Connection], Request],
        key: str | None = None,
        wait_s: float = 0,
        call: tuple[str, object] | None = None,
        is_urgent: bool = False,
    ) -> Message:
        """Calls `send` for each attempt, until one has a final answer. `key` is None if nothing can change.

        With the name and the data in `call`, the first attempt may go to the leader's gateway.
        """
        self._enter_loop()
        doubt = Doubt()
        unanswered: Request | None = None
        cause: Exception | None = None
        failure: Error
        turn = contextlib.nullcontext() if wait_s or is_urgent else self._turns
        try:
            async with asyncio.timeout(self._timeout_s + wait_s), turn:
                direct = self._router.route(*call) if call and not self.is_closed else None
                for pause in backoff():
                    try:
                        connection, direct = direct or await self._connect(), None
                    except ConnectionError as error:
                        cause = error
                        await asyncio.sleep(pause)
                        continue
                    unanswered = send(connection)
                    answer = await unanswered.answer
                    if answer is None:
                        doubt.unanswered(unanswered.is_sent)
                        cause = ConnectionError(f"the connection ended: {connection.goodbye.get('reason', 'lost')}")
                        await asyncio.sleep(pause)
                        continue
                    unanswered = None
                    if answer["type"] != "error":
                        return answer
                    cause = failure = rejection(answer["code"], answer["message"], answer.get("detail"))
                    doubt.observe(cause)
                    if cause.code not in RETRIED:
                        break
                    if cause.code == "unavailable" and (self._checking is None or self._checking.done()):
                        self._checking = self.spawn(self._leave_if_cut_off(connection))
                    await asyncio.sleep(pause + cause.detail.get("retry_after_ms", 0) / 1000)
        except TimeoutError:
            doubt.unanswered(unanswered is not None and unanswered.is_sent)
            failure = Unavailable(f"timed out after {self._timeout_s:g} s: {cause or 'no answer from a gateway'}")
            failure.__cause__ = cause
        except Error as error:
            failure = error
        raise doubt.resolve(failure, key)

    async def _leave_if_cut_off(self, connection: Connection) -> None:
        """A lost partition is no reason to leave, since it is lost at every gateway."""
        pong = await connection.send(encode({"type": "ping"})).answer
        has_others = len(self._gateways.urls) > 1
        # An older gateway does not say whether it is cut off.
        is_cut_off = pong and pong["type"] == "reply" and pong["data"].get("cut_off", has_others)
        if is_cut_off and (has_others or time.monotonic() - connection.opened_at > SAME_ADDRESS_PAUSE_S):
            connection.goodbye = {"reason": "the gateway is cut off", "retry_after_ms": FAILOVER_PAUSE_MS}
            connection.abort()

    async def _connect(self) -> Connection:
        if self.is_closed:
            raise Closed("the client is closed")
        if self._connection and self._connection.is_open:
            return self._connection
        if self._connecting is None or self._connecting.done():
            self._connecting = self.spawn(self._open())
        return await self.result(self._connecting)

    async def _open(self) -> Connection:
        """Tries each gateway once, beginning after the one that was used last."""
        goodbye = self._connection.goodbye if self._connection else {}
        await asyncio.sleep(min(goodbye.pop("retry_after_ms", 0) / 1000, BACKOFF_MAX_S))
        token = await self._gateways.token()
        # A gateway's leeway admits a token that has just expired, but the connection is closed at once.
        if token and token == self._token and goodbye.get("reason") == "session_expired":
            raise Unauthenticated("unauthenticated", "the token has expired: get a new one", {"reason": "expired"})
        urls = self._gateways.urls
        errors: list[Exception] = []
        for _ in urls:
            url = urls[self._next_gateway % len(urls)]
            self._next_gateway += 1
            try:
                socket = await self._gateways.open(url, token)
            except (ConnectionError, Error) as error:
                LOG.info("no connection: %s", error)
                errors.append(error)
                continue
            self._connection, self._token = Connection(socket, self._decoder), token
            self._router.main, self._router.main_url = self._connection, url
            self.spawn(self._serve(self._connection))
            return self._connection
        for failure in errors:
            if isinstance(failure, Unauthenticated) or all(isinstance(other, Error) for other in errors):
                raise failure
        # All calls share this pause, so their number does not multiply the attempts.
        await asyncio.sleep(BACKOFF_MAX_S / 10)
        raise ConnectionError("; ".join(map(str, errors)))

    async def _open_direct(self, url: str) -> Connection:
        """A connection to this gateway, which renews its own token and is not reopened."""
        child = self.child()
        child._token = await self._gateways.token()
        connection = Connection(await self._gateways.open(url, child._token), self._decoder)
        child.spawn(child._serve(connection))
        return connection

    async def _serve(self, connection: Connection) -> None:
        renewal = self.spawn(self._renew(connection))
        try:
            await connection.run()
        finally:
            renewal.cancel()

    async def _renew(self, connection: Connection) -> None:
        while self._gateways.can_renew and (left := remaining_lifetime_s(self._token or "")) is not None:
            await asyncio.sleep(max(left / 2, RENEWAL_PAUSE_MIN_S))
            try:
                # A disconnect must not interrupt the use of a single-use refresh token.
                token = await self.result(self.spawn(self._gateways.token()))
                answer = await connection.send(encode({"type": "authenticate", "token": token})).answer
                if answer is None:
                    return
                if answer["type"] == "error":
                    raise rejection(answer["code"], answer["message"])
                self._token = token
            except (ConnectionError, Error) as error:
                LOG.warning("the token could not be renewed: %s", error)
