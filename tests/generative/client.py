"""Sends calls to the nodes, and retries them as the client libraries do."""

from __future__ import annotations

import json
import time
import uuid
import zlib
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from urllib.parse import quote, urlencode

from .state import Exchange
from .table import JSON_TYPES
from .world.site import Site

RESPONSE_TIMEOUT_S = 15
RETRY_PAUSE_S = 0.15
# Long enough for an election.
RETRY_TIME_S = 6
RETRIED = (0, HTTPStatus.BAD_GATEWAY, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT)

Headers = list[tuple[str, str]]


def encode(exchange: Exchange, spread: int) -> tuple[str, bytes | None]:
    """The request's target and body. `spread` chooses among the call's aliases."""
    call, fields, query = exchange.call, dict(exchange.fields), {}
    path = call.paths[spread % len(call.paths)]
    for parameter in call.parameters:
        if (name := parameter["name"]) in fields:
            value = fields.pop(name)
            text = value if isinstance(value, str) else json.dumps(value)
            if parameter["in"] == "path":
                path = path.replace(f"{{{name}}}", quote(text, safe=""))
            else:
                query[name] = text
    body = fields if exchange.body is None else exchange.body
    target = f"{path}?{urlencode(query)}" if query else path
    if isinstance(body, bytes):
        return target, body
    return target, None if call.body is None else json.dumps(body).encode()


class Client:
    def __init__(self) -> None:
        self._connections: dict[int, HTTPConnection] = {}

    def close(self) -> None:
        for connection in self._connections.values():
            connection.close()

    def send(self, site: Site, exchange: Exchange, nodes: list[int], retry_s: float = RETRY_TIME_S) -> Headers:
        """Fills in the outcome. Tries `nodes` in turn, with one idempotency key."""
        label = exchange.by.label if exchange.by else "nobody"
        target, body = encode(exchange, zlib.crc32(exchange.label.encode()))
        exchange.key = exchange.key or uuid.uuid4().hex
        headers = {
            "Idempotency-Key": exchange.key,
            "X-Forwarded-For": f"198.51.100.{zlib.crc32(label.encode()) % 8}",
        }
        if exchange.token:
            headers["Authorization"] = f"Bearer {exchange.token}"
        deadline = time.monotonic() + retry_s
        while True:
            exchange.node = nodes[exchange.attempts % len(nodes)]
            exchange.attempts += 1
            received = self._attempt(site.port_of(exchange.node), exchange, (target, body, headers))
            # A feature that waits for the operator stays unavailable.
            is_lasting = "upgrade finish" in str(exchange.reply) and not exchange.is_ok
            if exchange.status not in RETRIED or is_lasting or time.monotonic() > deadline:
                return received
            time.sleep(RETRY_PAUSE_S)

    def _attempt(self, port: int, exchange: Exchange, request: tuple[str, bytes | None, dict[str, str]]) -> Headers:
        connection = self._connections.setdefault(port, HTTPConnection("127.0.0.1", port, timeout=RESPONSE_TIMEOUT_S))
        try:
            connection.request(exchange.call.method, *request)
            response = connection.getresponse()
            content = response.read()
        except (OSError, HTTPException):
            connection.close()
            exchange.status, exchange.reply = 0, None
            return []
        is_json = response.getheader("Content-Type", "").startswith(JSON_TYPES) and bool(content)
        exchange.status, exchange.reply = response.status, json.loads(content) if is_json else None
        return response.getheaders()
