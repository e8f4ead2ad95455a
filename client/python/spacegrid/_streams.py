"""Watches and subscriptions. Each buffers its messages, and resumes after the last one that its reader got."""

import asyncio
import json
from abc import ABC, abstractmethod
from collections import deque
from decimal import Decimal
from typing import Generic, Self, TypeVar
from uuid import uuid4

from ._connection import LOG, Connection, Request
from ._entries import Changes, Entry, Removed, parse_entry
from ._errors import Closed, Error, Unavailable, rejection
from ._session import BACKOFF_MAX_S, BACKOFF_MIN_S, Session
from ._wire import Message, encode, present

T = TypeVar("T")

# The length of unread JSON at which a feed unsubscribes, so that a slow reader never blocks the client's calls.
BUFFER_LENGTH_MAX = 64 << 20


class Feed:
    """The messages of one topic, across connections."""

    def __init__(self, session: Session, topic: Message, cursor: str | None) -> None:
        self._is_space = topic.get("topic") == "space"
        # A connection can subscribe only once to any other topic.
        self._session = session if self._is_space else session.child()
        # Copies the filter and checks it, since each resume must send the same one.
        self._topic: Message = json.loads(encode(topic), parse_float=Decimal)
        self._topic_id: str | None = None
        self._connection: Connection | None = None
        self._opening: asyncio.Task[None] | None = None
        self._buffer: deque[tuple[Message, int]] = deque()
        self._length = 0
        self._changed = asyncio.Event()
        self._end: Error | None = None
        self._is_in_snapshot = False
        self.is_stale = False
        self.cursor = cursor

    @property
    def is_open(self) -> bool:
        return self._connection is not None and self._opening is None

    async def open(self, pause_s: float = 0) -> None:
        """A cancelled call leaves the attempt running for the next one."""
        if self._end:
            raise self._end
        task = self._opening = self._opening or self._session.spawn(self._subscribe(pause_s))
        await self._session.result(task)

    async def _subscribe(self, pause_s: float) -> None:
        try:
            await asyncio.sleep(pause_s)
            await self._session.retry(self._send)
        except BaseException:
            self._unsubscribe()
            raise
        finally:
            self._opening = None

    def _send(self, connection: Connection) -> Request:
        self.on_disconnect()
        # A new ID keeps out the late messages of an earlier subscription.
        self._topic_id = str(uuid4()) if self._is_space else None
        self._connection, self._is_in_snapshot = connection, False
        connection.listeners[self._topic_id] = self
        position = present(topic_id=self._topic_id, **{"from": self.cursor})
        return connection.send(encode({"type": "subscribe", **self._topic, **position}))

    def _unsubscribe(self) -> None:
        if self._connection and self._is_space:
            self._connection.send(encode({"type": "unsubscribe", "topic": "space", "topic_id": self._topic_id}))
        elif self._connection:
            self._connection.abort()
        self.on_disconnect()

    def on_disconnect(self) -> None:
        if self._connection:
            del self._connection.listeners[self._topic_id]
            # A gateway accepts a resumed watch before it has sent the missed changes.
            self.is_stale = self._is_space
        self._connection = None
        self._changed.set()

    def on_message(self, message: Message, size: int) -> None:
        if message["type"] == "space_ended":
            self._end = rejection(message["data"]["code"], message["data"]["message"])
            self.on_disconnect()
            return
        if message["type"] == "space_changes":
            self.is_stale = not message["data"]["synced"]
        self._buffer.append((message, size))
        self._length += size
        self._changed.set()
        self._is_in_snapshot = (self._is_in_snapshot or is_reset(message)) and not message.get("cursor")
        if self._length > BUFFER_LENGTH_MAX:
            self._unsubscribe()
            # A snapshot cannot be resumed, and a new one would overflow again.
            if self._is_in_snapshot:
                self._end = Error("the watch's snapshot was read too slowly: narrow its filter, or use query_all")

    async def next(self) -> Message:
        while not self._buffer:
            if self._end:
                raise self._end
            if self.is_open:
                self._changed.clear()
                await self._changed.wait()
                continue
            try:
                await self.open(BACKOFF_MIN_S)
            except Unavailable as error:
                LOG.warning("a watch is not live, and keeps trying: %s", error)
                await asyncio.sleep(BACKOFF_MAX_S)
        message, size = self._buffer.popleft()
        self._length -= size
        if is_reset(message) or message.get("cursor"):
            self.cursor = message.get("cursor")
            # An epoch counts only with its cursor: the connection may end between `resumed` and its snapshot.
            self._topic |= present(epoch=message.get("epoch"))
        return message

    async def close(self) -> None:
        self._end = Closed("the watch is closed")
        self._buffer.clear()
        if self._opening:
            self._opening.cancel()
        if not self._is_space:
            await self._session.close()
        self._unsubscribe()


def is_reset(message: Message) -> bool:
    return bool(message["type"] == "space_changes" and message["data"]["reset"])


class Stream(ABC, Generic[T]):
    """Open it with `async with`, and read it with `async for`, which ends when it or the client is closed."""

    def __init__(self, feed: Feed) -> None:
        self._feed = feed

    @property
    def is_live(self) -> bool:
        """False while it is disconnected or catching up, or a partition sends no updates. Reading reconnects."""
        return self._feed.is_open and not self._feed.is_stale

    @property
    def cursor(self) -> str | None:
        """The position after the last item that was read. None during a snapshot."""
        return self._feed.cursor

    @abstractmethod
    async def next(self) -> T:
        """Waits for the next item. Cancelling the call loses nothing."""

    async def close(self) -> None:
        await self._feed.close()

    async def __aenter__(self) -> Self:
        try:
            if not self._feed.is_open:
                await self._feed.open()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        try:
            return await self.next()
        except Closed:
            raise StopAsyncIteration from None


class Subscription(Stream[Message]):
    """A topic's messages, each with `type` and `data`. A `snapshot` comes first, and replaces events that are lost."""

    async def next(self) -> Message:
        while (message := await self._feed.next())["type"] == "resumed":
            pass
        return message


class Watch(Stream[Changes[T]]):
    """A snapshot in pages, then each change. A new snapshot can begin at any time."""

    _is_synced = False

    async def next(self) -> Changes[T]:
        while True:
            message = await self._feed.next()
            if message["type"] != "space_changes":
                continue
            data = message["data"]
            was_synced, self._is_synced = self._is_synced, data["synced"]
            if data["reset"] or data["changes"] or was_synced != self._is_synced:
                changes = [
                    Removed(change["key"], change["removed"]) if "removed" in change else parse_entry(change)
                    for change in data["changes"]
                ]
                return Changes(data["reset"], changes, data["synced"])


class LiveCopy(Stream[dict[str, Entry[T]]]):
    """All matching entries by key: first when the snapshot is complete, then after changes. The dict is reused."""

    def __init__(self, feed: Feed) -> None:
        super().__init__(feed)
        self._watch: Watch[T] = Watch(feed)
        self._entries: dict[str, Entry[T]] = {}

    async def next(self) -> dict[str, Entry[T]]:
        while True:
            update = await self._watch.next()
            if update.reset:
                # The reader keeps its complete copy until the new one is complete.
                self._entries = {}
            for change in update.changes:
                if isinstance(change, Removed):
                    self._entries.pop(change.key, None)
                else:
                    self._entries[change.key] = change
            if update.synced:
                return self._entries
