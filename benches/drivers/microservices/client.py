"""A small client of the gateway protocol, for either side."""

from __future__ import annotations

import json
import urllib.request
import uuid
from contextlib import ExitStack
from datetime import datetime, timedelta, timezone
from typing import Any

from websockets.sync.client import connect
from websockets.typing import Subprotocol

from .waiting import TIMEOUT_S, wait_until

HEADERS = {"content-type": "application/json", "x-user-id": str(uuid.uuid4()), "x-roles": "manager"}
WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def http(url: str, body: object = None) -> Any:
    """A GET, or with a body a POST."""
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), HEADERS)
    with WITHOUT_PROXY.open(request, timeout=TIMEOUT_S) as response:
        return json.load(response)


class Event:
    """A new event with one section, `A`, whose rows have the given lengths."""

    def __init__(self, url: str, rows: list[int], **terms: object) -> None:
        now = datetime.now(timezone.utc)
        named = [{"name": str(number), "seats": seats} for number, seats in enumerate(rows, 1)]
        body = {
            "name": "Rock 'n' roll",
            "currency": "EUR",
            "on_sale_at": (now - timedelta(minutes=1)).isoformat(),
            "starts_at": (now + timedelta(days=30)).isoformat(),
            "max_seats_per_buyer": 8,
            "sections": [{"name": "A", "price": "50.00", "rows": named}],
        }
        self.url = url
        self.id = http(f"{url}/v1/events", {**body, **terms})["event_id"]

    def await_states(self, states: str) -> None:
        address = f"{self.url}/v1/events/{self.id}/seats/A"
        wait_until(f"the seat map shows {states}", lambda: http(address)["states"] == states)


class Buyer:
    def __init__(self, event: Event, user: str | None = None, url: str | None = None) -> None:
        self.user = user or str(uuid.uuid4())
        self._event = event
        address = f"{(url or event.url).replace('http', 'ws', 1)}/v1/ws?user_id={self.user}"
        self._closing = ExitStack()
        socket = connect(address, subprotocols=[Subprotocol("grid.v1.json")], proxy=None, open_timeout=TIMEOUT_S)
        self._socket = self._closing.enter_context(socket)

    def close(self) -> None:
        self._closing.close()

    def send(self, kind: str, **fields: object) -> None:
        self._socket.send(json.dumps({"type": kind, "id": 1, "event_id": self._event.id, **fields}))

    def receive(self) -> Any:
        """Returns the next response's data with the code `ok`, or its rejection."""
        while "id" not in (message := json.loads(self._socket.recv(TIMEOUT_S))):
            pass
        return message if message["type"] == "error" else {"code": "ok", **message["data"]}

    def call(self, kind: str, **fields: object) -> Any:
        """Retries with the same idempotency key, as the protocol asks."""
        fields.setdefault("key", str(uuid.uuid4()))
        responses = []

        def is_decided() -> bool:
            self.send(kind, **fields)
            responses.append(self.receive())
            return responses[-1]["code"] not in ("overloaded", "unavailable")

        wait_until(f"{kind} is decided", is_decided)
        return responses[-1]

    def hold(self, **fields: object) -> Any:
        return self.call("hold_seats", **fields)

    def confirm(self, hold: Any, reference: str = "paid") -> Any:
        return self.call("confirm_hold", hold_id=hold["hold_id"], payment_reference=reference)

    def release(self, hold: Any) -> Any:
        return self.call("release_hold", hold_id=hold["hold_id"])
