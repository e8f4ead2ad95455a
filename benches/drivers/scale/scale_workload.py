"""Fills a grid, writes to it steadily, and reads back every acknowledged write."""

from __future__ import annotations

import hashlib
import itertools
import json
import secrets
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any

import filler_unit
from scale_cluster import Cluster, Failed

CLIENTS = 24
RETRY_S_MAX = 120
RETRIED = (HTTPStatus.TOO_MANY_REQUESTS, HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT)
# Half of a unit's limit in one partition.
UNIT_BYTES_PER_PARTITION = 64 << 20
ITEM_BYTES = filler_unit.ROWS * filler_unit.TEXT_BYTES
ITEMS_PER_EVENT = 50
HALL_ROWS, ROW_SEATS = 50, 100
STEADY_WRITERS = 4
STEADY_PAUSE_S = 0.1
MANAGER = str(uuid.uuid4())


class Client:
    """A connection to node 1, which runs throughout. Retries use the same idempotency key."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._connection = HTTPConnection("127.0.0.1", cluster.ports[1], timeout=30)

    def close(self) -> None:
        self._connection.close()

    def send(self, path: str, body: object = None, user: str = MANAGER) -> Any:
        method, content = ("GET", None) if body is None else ("POST", json.dumps(body).encode())
        headers = {"X-User-Id": user, "X-Roles": "manager", "Idempotency-Key": secrets.token_hex(16)}
        deadline = time.monotonic() + RETRY_S_MAX
        while True:
            try:
                self._connection.request(method, path, content, headers)
                response = self._connection.getresponse()
                status, text = response.status, response.read().decode()
            except (OSError, HTTPException) as error:
                self.close()
                status, text = HTTPStatus.SERVICE_UNAVAILABLE, repr(error)
            if status < HTTPStatus.MULTIPLE_CHOICES:
                return json.loads(text)
            self._cluster.check_running()
            if status not in RETRIED or time.monotonic() > deadline:
                raise Failed(f"{method} {path}: {status} {text}")
            time.sleep(0.05)


@dataclass(frozen=True)
class Write:
    """An acknowledged write: the path that reads it, and a test of the response."""

    path: str
    is_in: Callable[[Any], bool]


def exactly(path: str, value: object) -> Write:
    def digest(of: object) -> bytes:
        return hashlib.sha256(json.dumps(of, sort_keys=True).encode()).digest()

    expected = digest(value)
    return Write(path, lambda response: digest(response) == expected)


class Workload:
    def __init__(self, cluster: Cluster, size_bytes: int) -> None:
        self._cluster = cluster
        self._units = size_bytes // (UNIT_BYTES_PER_PARTITION * cluster.partitions) + 1
        self.items = 0
        self.events: list[str] = []
        self.bulk: list[Write] = []
        self.steady: list[Write] = []
        for number in range(self._units):
            module = cluster.directory / "filler.wasm"
            module.write_bytes(filler_unit.assemble(f"filler{number}"))
            cluster.run("unit", "deploy", str(module))

    def add(self, items: int) -> None:
        """Adds entities of the units, and events in proportion."""
        self._in_parallel(range(self.items, self.items + items), self._add_item)
        self.items += items

    def read_back(self, writes: Sequence[Write]) -> None:
        def read(client: Client, number: int) -> None:
            response = client.send(writes[number].path)
            if not writes[number].is_in(response):
                raise Failed(f"an acknowledged write is lost: {writes[number].path} returns {str(response)[:300]}")

        self._in_parallel(range(len(writes)), read)

    @contextmanager
    def writing_steadily(self) -> Iterator[None]:
        stop, numbers = threading.Event(), itertools.count()

        def write() -> None:
            with closing(Client(self._cluster)) as client:
                while not stop.wait(STEADY_PAUSE_S):
                    number, state = next(numbers), {"text": secrets.token_urlsafe(750)}
                    client.send(f"{self._item(number)}/set", state)
                    self.steady.append(exactly(f"{self._item(number)}/get", state))
                    if number % 4 == 0:
                        self.steady.append(buy(client, self.events[number // 4 % len(self.events)], 1))

        with ThreadPoolExecutor(STEADY_WRITERS) as pool:
            writers = [pool.submit(write) for _ in range(STEADY_WRITERS)]
            try:
                yield
            finally:
                stop.set()
                for writer in writers:
                    writer.result()

    def await_steady_write(self) -> None:
        """Waits for a write that is sent after this call. Each writer may have an earlier one in flight."""
        wanted = len(self.steady) + STEADY_WRITERS + 1
        self._cluster.wait("a steady write", lambda: len(self.steady) >= wanted)

    def _item(self, number: int) -> str:
        return f"/v1/units/filler{number % self._units}/item/{number}"

    def _add_item(self, client: Client, number: int) -> None:
        self.bulk.append(exactly(f"{self._item(number)}/checksum", client.send(f"{self._item(number)}/fill", {})))
        if number % ITEMS_PER_EVENT:
            return
        rows = [{"name": secrets.token_hex(5), "seats": ROW_SEATS} for _ in range(HALL_ROWS)]
        terms = {
            "name": f"Concert {number}",
            "currency": "EUR",
            "on_sale_at": "2020-01-01T00:00:00Z",
            "starts_at": f"{time.gmtime().tm_year + 2}-01-01T20:00:00Z",
            "max_seats_per_buyer": 8,
            "sections": [{"name": "Stalls", "price": "50.00", "rows": rows}],
        }
        event = f"/v1/events/{client.send('/v1/events', terms)['event_id']}"
        self.events.append(event)
        self.bulk.extend([exactly(f"{event}/layout", client.send(f"{event}/layout")), buy(client, event, 8)])

    def _in_parallel(self, numbers: range, task: Callable[[Client, int], None]) -> None:
        remaining, stop = iter(numbers), threading.Event()

        def work() -> None:
            try:
                with closing(Client(self._cluster)) as client:
                    while not stop.is_set() and (number := next(remaining, None)) is not None:
                        task(client, number)
            finally:
                stop.set()

        with ThreadPoolExecutor(CLIENTS) as pool:
            try:
                for worker in [pool.submit(work) for _ in range(CLIENTS)]:
                    worker.result()
            finally:
                stop.set()


def buy(client: Client, event: str, quantity: int) -> Write:
    buyer = str(uuid.uuid4())
    hold = client.send(f"{event}/holds", {"quantity": quantity}, buyer)["hold_id"]
    bought = client.send(f"{event}/holds/{hold}/confirm", {"payment_reference": buyer}, buyer)
    tickets = {ticket["ticket_id"] for ticket in bought["tickets"]}
    return Write(f"{event}/tickets?limit=1000", lambda page: tickets <= {one["ticket_id"] for one in page["items"]})
