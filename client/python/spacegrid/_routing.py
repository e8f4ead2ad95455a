"""Sends a call's first attempt to the gateway of its partition's leader.

A busy client opens a direct connection to each other gateway that it was given, and asks once a second which
partitions are led there. No call waits for such a connection, and every retry uses the main one.
"""

import asyncio
import contextlib
import hashlib
import os
import struct
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from typing import Any

from ._connection import LOG, Connection
from ._errors import Error
from ._wire import Message, encode

TICK_S = 1
# Fewer calls in a tick would save less than the pings cost.
BUSY_CALLS_MIN = 10
QUIET_TICKS_MAX = 30
# For a ping, and for the last calls of a direct connection.
ANSWER_TIMEOUT_S = 2
RECONNECT_PAUSE_S = 10
# Calls for further or longer entity types use the main connection.
ENTITY_TYPES_MAX = 64
ENTITY_TYPE_LENGTH_MAX = 160
SLOTS = 4096
MASK = (1 << 64) - 1
# Takes are left out, because they may wait, and an abandoned one is released when its answer arrives.
OPERATIONS = ("read", "write", "patch", "increment", "touch", "delete", "batch", "ack", "renew", "release")
ROUTABLE = {"unit_command", "unit_query", *(f"space_{name}" for name in OPERATIONS)}


def slot_of(name: str) -> int:
    """The grid's formula: XXH3 of a version 8 UUID from the name's SHA-256."""
    key = bytearray(hashlib.sha256(f"spacegrid-{name}/".encode()).digest())
    key[6], key[8] = key[6] & 0x0F | 0x80, key[8] & 0x3F | 0x80
    low, high = struct.unpack_from("<QQ", key)
    low, high = low ^ 0x6782737BEA4239B9, high ^ 0xAF56BC3B0996523A
    product = low * high
    mixed: int = (16 + int.from_bytes(low.to_bytes(8, "little")) + high + (product ^ product >> 64)) & MASK
    mixed = (mixed ^ mixed >> 37) * 0x165667919E3779F9 & MASK
    return (mixed ^ mixed >> 32) % SLOTS


def slot_of_call(data: Message, grouped: Mapping[str, bool]) -> int:
    """Raises KeyError for an entity type that is not in `grouped`."""
    if "entity" in data:
        unit, kind, name = data["entity"].split("/", 2)
        is_grouped = grouped[f"{unit}/{kind}"]
        return slot_of(f"group/{unit}/{name.partition(':')[0]}" if is_grouped else f"entity/{data['entity']}")
    space, key = data["space"], str(data.get("operations", [data])[0]["key"])
    end = key.find("}") if key.startswith("{") else 0
    return slot_of(f"group/{space}/{key[1:end]}" if end > 1 else f"entity/{space}/entry/{key}")


async def ask_routes(connection: Connection, entity_types: Sequence[str] = ()) -> Message:
    """Empty from an older gateway, and from one that has no connections to spare."""
    async with asyncio.timeout(ANSWER_TIMEOUT_S):
        pong = await connection.send(encode({"type": "ping", "routes": entity_types})).answer
    if pong is None:
        raise ConnectionError("the connection ended")
    return dict(pong.get("data", {}).get("routes", {}))


class Router:
    """Serves one process and event loop."""

    def __init__(
        self,
        urls: Sequence[str],
        connect: Callable[[str], Awaitable[Connection]],
        spawn: Callable[[Coroutine[Any, Any, None]], asyncio.Task[None]],
    ) -> None:
        self._urls, self._connect, self._spawn = urls, connect, spawn
        self.main: Connection | None = None
        self.main_url = ""
        # The main gateway's answer. Empty while the client does not route.
        self._routes: Message = {}
        # The partitions that are led at each direct connection's gateway.
        self._direct: dict[Connection, set[int]] = {}
        self._entity_types: set[str] = set()
        self._calls = 0
        self._ticking: asyncio.Task[None] | None = None
        self._connections: dict[str, asyncio.Task[None]] = {}

    def route(self, name: str, data: Any) -> Connection | None:
        """The direct connection for a call, if there is one."""
        if len(self._urls) == 1 or name not in ROUTABLE:
            return None
        self._calls += 1
        if self._ticking is None or self._ticking.done():
            self._ticking = self._spawn(self._tick_while_busy())
        try:
            if not self._routes or data.get("stale"):
                return None
            if "entity" in data and len(self._entity_types) < ENTITY_TYPES_MAX:
                self._entity_types.add("/".join(data["entity"].split("/")[:2])[:ENTITY_TYPE_LENGTH_MAX])
            partition = slot_of_call(data, self._routes["grouped"]) * self._routes["partitions"] // SLOTS
        except (LookupError, TypeError, ValueError, AttributeError):
            # The main gateway serves an unknown entity type, and explains what is wrong with a malformed call.
            return None
        return next((one for one, leads in self._direct.items() if partition in leads and one.is_open), None)

    def _wants(self, url: str) -> bool:
        return bool(self._routes) and url != self.main_url

    async def _tick_while_busy(self) -> None:
        ticks_left = 0
        while True:
            self._calls = 0
            await asyncio.sleep(TICK_S)
            ticks_left = QUIET_TICKS_MAX if self._calls >= BUSY_CALLS_MIN else ticks_left - 1
            # Without routes, calls use the main connection, and so reopen it.
            if ticks_left <= 0 or not (self.main and self.main.is_open):
                self._routes = {}
                return
            with contextlib.suppress(ConnectionError, TimeoutError):
                self._routes = await ask_routes(self.main, list(self._entity_types))
            for url in filter(self._wants, self._urls):
                if url not in self._connections or self._connections[url].done():
                    self._connections[url] = self._spawn(self._serve(url))

    async def _serve(self, url: str) -> None:
        try:
            await self._follow_leaders(url, await self._connect(url))
        except (ConnectionError, TimeoutError, Error) as error:
            LOG.info("no direct connection to %s: %r", url, error)
        await asyncio.sleep(RECONNECT_PAUSE_S)

    async def _follow_leaders(self, url: str, connection: Connection) -> None:
        pid = os.getpid()
        try:
            while self._wants(url) and (routes := await ask_routes(connection)).get("leads") and self._routes:
                if routes.get("grid") != self._routes.get("grid"):
                    LOG.warning("%s and %s belong to different grids: remove one address", url, self.main_url)
                    return
                self._direct[connection] = set(routes["leads"])
                await asyncio.sleep(TICK_S)
            if self._direct.pop(connection, None):
                await asyncio.sleep(ANSWER_TIMEOUT_S)
        finally:
            self._direct.pop(connection, None)
            # A forked child gets here when it exits, and must leave its parent's connection open.
            if pid == os.getpid():
                connection.abort()
