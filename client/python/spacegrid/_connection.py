"""One WebSocket: sends concurrent requests in batches, and routes answers by their ID. It never retries."""

import asyncio
import itertools
import json
import logging
import os
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal, Protocol, TypeAlias

from websockets.asyncio.client import ClientConnection
from websockets.exceptions import ConnectionClosed

from ._errors import Rejected
from ._wire import Message

# A batch fits the 64 KiB of every gateway. One with spaces also takes a value of that size with its call.
CALL_BYTES_MAX = 65 << 10
PAYLOAD_BYTES_MAX = (64 << 10) - 64
ID_BYTES_MAX = 24
BATCH_CALLS_MAX = 256
# At 64, a gateway stops reading, and would leave pings unanswered.
MESSAGES_IN_FLIGHT_MAX = 48
URGENT_IN_FLIGHT_MAX = 56

LOG = logging.getLogger("spacegrid")

# A waiting take goes alone too, and does not count as in flight. Urgent requests are batched ahead of all others.
Mode: TypeAlias = Literal["batched", "alone", "waiting", "urgent"]


class Listener(Protocol):
    def on_message(self, message: Message, size: int) -> None: ...

    def on_disconnect(self) -> None: ...


@dataclass(slots=True)
class Request:
    """One attempt. Its answer is None if the connection ends first."""

    body: bytes
    mode: Mode
    is_sent: bool = False
    answer: asyncio.Future[Message | None] = field(default_factory=asyncio.Future)
    # Gets the answer if the caller has stopped waiting.
    on_late: Callable[[Message], None] | None = None

    def resolve(self, answer: Message | None) -> None:
        if not self.answer.done():
            self.answer.set_result(answer)
        elif answer and self.on_late:
            self.on_late(answer)


class Connection:
    def __init__(self, socket: ClientConnection, decoder: json.JSONDecoder) -> None:
        self._socket = socket
        self._decoder = decoder
        self._ids = itertools.count(1)
        self._unsent: deque[Request] = deque()
        self._urgent: deque[Request] = deque()
        self._in_flight: dict[int, list[Request]] = {}
        self._waiting: dict[int, list[Request]] = {}
        self._can_send = asyncio.Event()
        # By topic ID. The listener at None gets the messages of every topic.
        self.listeners: dict[str | None, Listener] = {}
        self.is_open = True
        self.opened_at = time.monotonic()
        self.goodbye: Message = {}

    def send(self, body: bytes, mode: Mode = "alone") -> Request:
        """Queues a JSON object that has no `id` yet. Cancelling the answer withdraws an unsent request."""
        if len(body) + ID_BYTES_MAX > CALL_BYTES_MAX:
            advice = f"the call has {len(body)} bytes, too many for a message of 65 KiB: split it, or use HTTP"
            raise Rejected("message_too_large", advice)
        request = Request(body, mode)
        if self.is_open:
            (self._urgent if mode == "urgent" else self._unsent).append(request)
            self._can_send.set()
        else:
            request.resolve(None)
        return request

    def abort(self) -> None:
        self.is_open = False
        self._socket.transport.abort()

    async def run(self) -> None:
        """Returns when the connection has ended."""
        pid = os.getpid()
        writer = asyncio.create_task(self._write())
        try:
            while True:
                text = (await self._socket.recv(decode=False)).decode()
                self._receive(self._decoder.decode(text), len(text))
        except ConnectionClosed as error:
            LOG.info("the connection has ended: %s", error)
        except (ValueError, LookupError, TypeError, AttributeError):
            LOG.exception("the gateway sent a malformed message")
        finally:
            # A forked child gets here when it exits, and must leave its parent's connection open.
            if pid == os.getpid():
                self.is_open = False
                writer.cancel()
                sent = [*self._in_flight.values(), *self._waiting.values()]
                for request in itertools.chain(self._urgent, self._unsent, *sent):
                    request.resolve(None)
                for listener in list(self.listeners.values()):
                    listener.on_disconnect()
                await self._socket.close()

    async def _write(self) -> None:
        """Wakes after the tasks that are ready have queued their calls, so batching adds no delay."""
        try:
            while await self._can_send.wait():
                self._can_send.clear()
                while requests := self._next_requests(self._urgent, URGENT_IN_FLIGHT_MAX) or self._next_requests(
                    self._unsent, MESSAGES_IN_FLIGHT_MAX
                ):
                    number = next(self._ids)
                    (self._waiting if requests[0].mode == "waiting" else self._in_flight)[number] = requests
                    body = requests[0].body
                    if len(requests) > 1:
                        calls = b",".join(with_id(next(self._ids), request.body) for request in requests)
                        body = b'{"type":"batch","calls":[%b]}' % calls
                    await self._socket.send(with_id(number, body), text=True)
        except ConnectionClosed:
            # The reader still handles the answers that have arrived, and then ends the other requests.
            return

    def _next_requests(self, queue: deque[Request], in_flight_max: int) -> list[Request]:
        requests: list[Request] = []
        size = 0
        while queue and len(requests) < BATCH_CALLS_MAX and len(self._in_flight) < in_flight_max:
            request = queue[0]
            if not request.answer.done():
                size += len(request.body) + ID_BYTES_MAX
                may_join = request.mode in ("batched", "urgent") and size <= PAYLOAD_BYTES_MAX
                if requests and not (may_join and requests[0].mode == request.mode):
                    break
                request.is_sent = True
                requests.append(request)
            queue.popleft()
        return requests

    def _receive(self, message: Message, size: int) -> None:
        kind, number = message["type"], message.get("id", 0)
        unanswered = self._waiting if number in self._waiting else self._in_flight
        if requests := unanswered.get(number):
            is_batch = len(requests) > 1 and kind == "reply"
            answers = message["data"]["answers"] if is_batch else [message] * len(requests)
            for request, answer in zip(requests, answers, strict=True):
                request.resolve(answer)
            del unanswered[number]
            if self._unsent or self._urgent:
                self._can_send.set()
        elif kind == "error":
            LOG.warning("the gateway reports %s: %s", message["code"], message["message"])
        if kind == "goodbye":
            self.goodbye = message["data"]
        elif kind not in ("reply", "error"):
            listener = self.listeners.get(message.get("topic_id")) or self.listeners.get(None)
            if listener:
                listener.on_message(message, size)


def with_id(number: int, body: bytes) -> bytes:
    return b'{"id":%d,%b' % (number, body[1:])
