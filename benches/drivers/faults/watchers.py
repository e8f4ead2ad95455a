"""Subscribers that stay with one gateway, and resume there whenever it turns them away."""

import asyncio
import json
from contextlib import suppress
from typing import Any

from websockets.exceptions import WebSocketException

from .entities import SEATS, SPACE, Entities, euros, seat_items
from .gateway import Gateway
from .ledger import View

RECONNECT_PAUSE_S = 0.5
# The messages by which a gateway tells a subscriber that it no longer gets updates.
ENDINGS = ("goodbye", "error", "space_ended")


class Watcher:
    """Each has its own connection, so that a warning about one topic cannot cover for another."""

    def __init__(self, gateway: Gateway, name: str, kinds: tuple[str, ...], topic: dict[str, str]) -> None:
        self.view = View(gateway.name, name, kinds)
        self._gateway = gateway
        self._subscription: dict[str, object] = {"type": "subscribe", "id": 1, **topic}

    async def run(self) -> None:
        while True:
            with suppress(OSError, WebSocketException):
                async with self._gateway.websocket() as socket:
                    await socket.send(json.dumps(self._subscription))
                    while (message := json.loads(await socket.recv()))["type"] not in ENDINGS:
                        self._receive(message)
            self.view.set_live(False)
            await asyncio.sleep(RECONNECT_PAUSE_S)

    def _receive(self, message: dict[str, Any]) -> None:
        view, data = self.view, message.get("data", {})
        match message["type"]:
            case "snapshot" if "sections" in data:
                view.see(seat_items(zip(SEATS, data["sections"][0]["states"], strict=True)))
            case "snapshot" if data["bids"]:
                view.see(("bid", str(amount + 1)) for amount in range(euros(data["current_price"])))
            case "seats_changed":
                view.see(seat_items(data["seats"]))
            case "bid_placed":
                view.see([("bid", str(euros(data["amount"])))])
            case "space_changes":
                view.see(("entry", change["key"]) for change in data["changes"])
                view.set_live(data["synced"])
                if data["reset"]:
                    self._subscription.pop("from", None)
        if message["type"] == "snapshot" or data.get("mode") == "replayed":
            view.set_live(True)
        if message.get("cursor"):
            self._subscription["from"] = message["cursor"]


def watchers_at(gateway: Gateway, entities: Entities) -> list[Watcher]:
    return [
        Watcher(gateway, "sale", ("hold", "ticket"), {"event_id": entities.event_id}),
        Watcher(gateway, "auction", ("bid",), {"auction_id": entities.auction_id}),
        Watcher(gateway, "space", ("entry",), {"topic": "space", "space": SPACE}),
    ]
