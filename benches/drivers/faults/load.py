"""Writers and watchers at every gateway, and the comparison of their answers with the grid's final state."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from functools import partial
from itertools import count, cycle
from math import inf
from pathlib import Path
from time import monotonic
from typing import Any
from uuid import uuid4

from websockets.exceptions import WebSocketException

from .clients import ClientProcess, PythonClient, javascript_client, rust_client
from .cluster import Cluster
from .entities import AUCTION_LEADER, SEATS, SPACE, Entities, create_entities, stored_items
from .gateway import Gateway
from .ledger import Item, Outcome, Write, describe, save
from .waiting import WAIT_S_MAX, Failed, becomes_true, in_background
from .watchers import watchers_at

CLIENT_WRITES_PER_S = 2
# An entry, a bid, a hold and its confirmation.
WRITES_PER_ROUND = 4
CATCH_UP_S_MAX = 60

Action = Callable[[], Coroutine[Any, Any, None]]


@dataclass(frozen=True)
class Audit:
    lost: int
    rejected: int
    rejected_but_present: int
    problems: list[str]


class Load:
    def __init__(self, cluster: Cluster, entities: Entities, writes_per_s: int, binary: Path) -> None:
        self._cluster, self._entities, self.writes_per_s = cluster, entities, writes_per_s
        self._numbers, self._seats = count(1), iter(SEATS)
        self._is_writing = True
        self._paused: set[Gateway] = set()
        self.writes: list[Write] = []
        gateways = cluster.gateways
        self._watchers = [watcher for gateway in gateways.values() for watcher in watchers_at(gateway, entities)]
        # The clients begin at the node that will fail.
        urls = [gateways[process].url for process in sorted(gateways, key=lambda process: process != AUCTION_LEADER)]
        self.clients = (
            PythonClient(urls),
            javascript_client(urls, cluster.directory / "javascript"),
            rust_client(urls, binary),
        )
        self.views = [watcher.view for watcher in self._watchers] + [client.view for client in self.clients]

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        async with in_background(*(one.run() for one in self._watchers), *(one.run() for one in self.clients)):
            if not await becomes_true(lambda: all(view.is_live for view in self.views)):
                raise Failed(f"no snapshot for {', '.join(view.name for view in self.views if not view.is_live)}")
            kinds, gateways = (self._put, self._bid, self._buy), self._cluster.gateways.values()
            direct = cycle(partial(self._unless_paused, kind, gateway) for gateway in gateways for kind in kinds)
            through_clients = cycle(partial(self._put_through, client) for client in self.clients)
            async with in_background(
                self._pace(direct, self.writes_per_s * len(kinds) / WRITES_PER_ROUND),
                self._pace(through_clients, CLIENT_WRITES_PER_S * len(self.clients)),
            ):
                await self.await_service()
                yield

    async def _pace(self, actions: Iterator[Action], per_s: float) -> None:
        """An open loop: a slow answer delays no later request. Timeouts bound the requests in flight."""
        due = monotonic()
        async with asyncio.TaskGroup() as group:
            while self._is_writing:
                group.create_task(next(actions)())
                # After a stall of this process, at most a second's requests leave at once.
                due = max(due + 1 / per_s, monotonic() - 1)
                await asyncio.sleep(due - monotonic())

    async def _unless_paused(self, kind: Callable[[Gateway], Coroutine[Any, Any, None]], gateway: Gateway) -> None:
        if gateway not in self._paused:
            await kind(gateway)

    def _begin(self, source: str, item: Item) -> Write:
        self.writes.append(Write(source, item))
        return self.writes[-1]

    async def _post(self, gateway: Gateway, item: Item, path: str, body: object, user: str | None = None) -> Any:
        write = self._begin(gateway.name, item)
        headers = {"X-User-Id": user or str(uuid4()), "Idempotency-Key": "/".join(item)}
        response = await gateway.request("POST", path, body, headers)
        if response.is_success:
            write.finish(Outcome.ACKNOWLEDGED)
            return response.json()
        if "json" in response.headers.get("content-type", ""):
            problem = response.json()
            write.fail(problem["code"], problem["detail"], problem.get("data"))
        else:
            write.finish(Outcome.UNKNOWN, response.text)
        return None

    async def _put(self, gateway: Gateway) -> None:
        key = str(next(self._numbers))
        await self._post(gateway, ("entry", key), "/v1/space-writes", {"space": SPACE, "key": key, "value": 1})

    async def _put_through(self, client: PythonClient | ClientProcess) -> None:
        await client.send(self._begin(client.view.source, ("entry", str(next(self._numbers)))))

    async def _bid(self, gateway: Gateway) -> None:
        amount = str(next(self._numbers))
        await self._post(gateway, ("bid", amount), f"/v1/auctions/{self._entities.auction_id}/bids", {"amount": amount})

    async def _buy(self, gateway: Gateway) -> None:
        seat, buyer, holds = next(self._seats, None), str(uuid4()), f"/v1/events/{self._entities.event_id}/holds"
        if seat is None:
            raise Failed("the run took so long that the sale has sold out")
        if hold := await self._post(gateway, ("hold", seat), holds, {"seats": [seat]}, buyer):
            path = f"{holds}/{hold['hold_id']}/confirm"
            await self._post(gateway, ("ticket", seat), path, {"payment_reference": seat}, buyer)

    async def burst(self, gateway: Gateway, size: int) -> None:
        """Sends writes to one partition all at once, over a new WebSocket."""
        writes = [self._begin("the rush", ("entry", f"{{rush}}{next(self._numbers)}")) for _ in range(size)]
        try:
            async with asyncio.timeout(WAIT_S_MAX), gateway.websocket() as socket:
                for number, write in enumerate(writes):
                    data = {"space": SPACE, "key": write.item[1], "value": 1}
                    await socket.send(json.dumps({"type": "space_write", "id": number, "data": data}))
                while any(write.answered == inf for write in writes):
                    answer = json.loads(await socket.recv())
                    if answer["type"] == "reply":
                        writes[answer["id"]].finish(Outcome.ACKNOWLEDGED)
                    elif answer["type"] == "error":
                        writes[answer["id"]].fail(answer["code"], answer["message"], answer.get("detail"))
        except (OSError, WebSocketException) as error:
            for write in writes:
                if write.answered == inf:
                    write.finish(Outcome.UNKNOWN, f"no response ({type(error).__name__})")

    @asynccontextmanager
    async def avoiding(self, gateway: Gateway) -> AsyncIterator[None]:
        """Drains the writers from a gateway, as a load balancer does. Watchers and our clients stay connected."""
        self._paused.add(gateway)
        await becomes_true(lambda: all(write.answered < inf for write in self.writes if write.source == gateway.name))
        yield
        self._paused.remove(gateway)

    def sent_between(self, start: float, end: float = inf) -> list[Write]:
        return [write for write in self.writes if start <= write.sent < end]

    async def await_service(self) -> None:
        """Waits until each kind of write has succeeded anew at every gateway, and through both clients."""
        start, gateways = monotonic(), self._cluster.gateways.values()
        wanted = {(gateway.name, kind) for gateway in gateways for kind in ("entry", "bid", "ticket")}
        wanted |= {(client.view.source, "entry") for client in self.clients}

        def missing() -> set[tuple[str, str]]:
            return wanted - {(write.source, write.item[0]) for write in self.sent_between(start) if write.is_success}

        if not await becomes_true(lambda: not missing(), CATCH_UP_S_MAX):
            failed = describe([write for write in self.sent_between(start) if not write.is_success])
            raise Failed(f"without a fault, {sorted(missing())} did not succeed for {CATCH_UP_S_MAX} s: {failed}")

    async def audit(self) -> Audit:
        """Ends the writers. All faults must be over."""
        await self.await_service()
        self._is_writing = False
        problems = []
        if not await becomes_true(lambda: all(write.answered < inf for write in self.writes)):
            problems.append(f"never answered: {describe([write for write in self.writes if write.answered == inf])}")
        await becomes_true(lambda: not any(view.missed(self.writes) for view in self.views), CATCH_UP_S_MAX)
        for view in self.views:
            if missed := view.missed(self.writes):
                problems.append(f"{view.name} never saw {describe(missed)}")
        stored = await stored_items(self._cluster, self._entities)
        rejected = [write for write in self.writes if write.outcome is Outcome.REJECTED]
        if lost := [one for one in self.writes if one.outcome is Outcome.ACKNOWLEDGED and one.item not in stored]:
            problems.append(f"{len(lost)} acknowledged writes are lost: {describe(lost)}")
        if present := [write for write in rejected if write.item in stored]:
            problems.append(f"{len(present)} rejected writes are present: {describe(present)}")
        return Audit(len(lost), len(rejected), len(present), problems)


@asynccontextmanager
async def under_load(cluster: Cluster, writes_per_s: int, binary: Path) -> AsyncIterator[Load]:
    """Starts the cluster and the load, and ends both. The Rust client is in the `grid-load` beside `binary`."""
    async with cluster.running():
        load = Load(cluster, await create_entities(cluster), writes_per_s, binary)
        try:
            async with load.running():
                yield load
        finally:
            save(load.writes, cluster.directory / "requests.csv")
