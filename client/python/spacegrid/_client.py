"""The client, and its calls outside spaces."""

import json
from collections.abc import AsyncIterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Self
from uuid import UUID

from ._gateways import Gateways, Token, Trust
from ._session import Session
from ._space import Space
from ._streams import Feed, Subscription
from ._wire import Duration, seconds

TIMEOUT_S = 30
# Retries must end well within the ten minutes for which the grid remembers an idempotency key.
TIMEOUT_MAX_S = 300


class Entity:
    """An entity of a deployed unit."""

    def __init__(self, session: Session, address: str) -> None:
        self._session = session
        self.address = address

    async def command(self, name: str, input: object = None, *, idempotency_key: str | None = None) -> Any:
        data = {"entity": self.address, "name": name, "input": input}
        return await self._session.command("unit_command", data, idempotency_key)

    async def query(self, name: str, input: object = None) -> Any:
        return await self._session.query("unit_query", {"entity": self.address, "name": name, "input": input})

    def watch(self) -> Subscription:
        """A `snapshot` message, then a `unit_event` for each event."""
        return Subscription(Feed(self._session, {"topic": "unit", "entity": self.address}, None))


class Client:
    """A connection to one of the gateways, which all tasks of an event loop can share. It opens on first use.

    `user` and `roles` are for mode `trusted`; the default user is random.
    `token` is a token, or a function that returns a current one.
    `ca` is a private CA's PEM file. `timeout` limits each call with its retries.
    With `decimals`, numbers with a fraction arrive as exact Decimals instead of floats.
    `lineage` names the grid and its successors; with several addresses, the default is the first one met.
    """

    def __init__(
        self,
        urls: str | Sequence[str],
        *,
        user: str | UUID | None = None,
        roles: Sequence[str] = (),
        token: Token | None = None,
        ca: Trust | None = None,
        timeout: Duration = TIMEOUT_S,
        decimals: bool = False,
        lineage: str | None = None,
    ) -> None:
        if not 0 < seconds(timeout) <= TIMEOUT_MAX_S:
            raise ValueError(f"`timeout` must be above 0 and at most {TIMEOUT_MAX_S} seconds")
        decoder = json.JSONDecoder(parse_float=Decimal if decimals else None)
        self._session = Session(Gateways(urls, user, roles, token, ca, lineage), seconds(timeout), decoder)

    def space(self, name: str) -> Space[Any]:
        """For typed values, annotate the result: `jobs: Space[Job] = grid.space("jobs")`."""
        return Space(self._session, name)

    def entity(self, address: str) -> Entity:
        """`address` is `unit/type/id`."""
        return Entity(self._session, address)

    async def call(
        self,
        name: str,
        data: Mapping[str, object] | None = None,
        *,
        idempotency_key: str | None = None,
        batched: bool = False,
    ) -> Any:
        """Makes any call that `grid call` lists. Pass `batched` only for calls that the protocol allows in a batch."""
        return await self._session.command(name, data or {}, idempotency_key, "batched" if batched else "alone")

    async def whoami(self) -> dict[str, Any]:
        """The caller as the grid sees it: `user`, `roles` and the token's `expires_at`."""
        return dict(await self._session.query("get_caller", {}, "alone"))

    async def items(self, name: str, data: Mapping[str, object] | None = None) -> AsyncIterator[Any]:
        """The items of all pages of a list, such as `auctions` or `unit_find`."""
        data = dict(data or {})
        if data.get("partial"):
            raise ValueError("`items` cannot report missing partitions: read partial lists with `call`")
        while True:
            page = await self._session.query(name, data, "alone")
            for item in page["items"]:
                yield item
            if page.get("next") is None:
                return
            data["after"] = page["next"]

    def subscribe(self, **topic: object) -> Subscription:
        """Takes the fields of the protocol's `subscribe`, such as `auction_id`. Opens a connection of its own."""
        return Subscription(Feed(self._session, topic, None))

    async def close(self) -> None:
        """Ends all calls and watches. Leases remain until they lapse."""
        await self._session.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
