"""The sale, the auction and the space that the load uses."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any
from urllib.parse import quote

from .cluster import NODES, Cluster
from .ledger import Item
from .waiting import wait_for

SPACE = "load"
ROWS = 80
ROW_SEATS = 100
SEATS = [f"A-{row + 1}-{seat + 1}" for row in range(ROWS) for seat in range(ROW_SEATS)]
# The nodes that lead them at the start. The space has entries in every partition.
SALE_LEADER = 1
AUCTION_LEADER = 3


@dataclass(frozen=True)
class Entities:
    event_id: str
    auction_id: str


async def create_entities(cluster: Cluster) -> Entities:
    past, future = ((datetime.now(UTC) + timedelta(days=days)).isoformat(timespec="seconds") for days in (-1, 1))
    rows = [{"name": str(row + 1), "seats": ROW_SEATS} for row in range(ROWS)]
    event = {
        "name": "Faults",
        "currency": "EUR",
        "on_sale_at": past,
        "starts_at": future,
        "max_seats_per_buyer": 1,
        "hold_seconds": 1800,
        "sections": [{"name": "A", "price": "10.00", "rows": rows}],
    }
    auction = {
        "item": {"name": "Faults"},
        "currency": "EUR",
        "starting_price": "1.00",
        "start_time": past,
        "end_time": future,
    }
    await create_space(cluster, SPACE)
    return Entities(
        await wait_for("a sale", partial(create_at, cluster, SALE_LEADER, "event", event)),
        await wait_for("an auction", partial(create_at, cluster, AUCTION_LEADER, "auction", auction)),
    )


async def create_space(cluster: Cluster, name: str) -> None:
    async def attempt() -> bool:
        await cluster.call(NODES[0], "POST", f"/admin/v1/spaces/{name}/create", {})
        return not (await cluster.call(NODES[0], "GET", f"/admin/v1/spaces/{name}")).get("pending")

    await wait_for("a space", attempt)


async def create_at(cluster: Cluster, node: int, kind: str, terms: object) -> str | None:
    """The grid chooses the partition. Returns None if another node leads it."""
    entity_id: str = (await cluster.call(node, "POST", f"/v1/{kind}s", terms))[f"{kind}_id"]
    response = await cluster.gateways[node].request("GET", f"/v1/{kind}s/{entity_id}")
    if not response.is_success:
        return None
    partition = int(response.headers["grid-position"].split(":")[0])
    leaders = await cluster.replicas(node, "leader")
    if node not in leaders.values():
        await cluster.move_leader(partition, node)
    return entity_id if leaders[partition] == node else None


def seat_items(states: Iterable[tuple[str, str]]) -> Iterator[Item]:
    """Takes labels with their states, as words or as first letters."""
    for seat, state in states:
        if state[0] in "hs":
            yield "hold", seat
        if state[0] == "s":
            yield "ticket", seat


def euros(money: dict[str, str] | None) -> int:
    return int(money["amount"].partition(".")[0]) if money else 0


async def stored_items(cluster: Cluster, entities: Entities) -> set[Item]:
    """Reads everything back from the leaders."""

    async def get(path: str) -> Any:
        return await wait_for("a read", partial(cluster.call, NODES[0], "GET", path))

    async def listed(path: str) -> list[Any]:
        pages = [await get(f"{path}?limit=1000")]
        while after := pages[-1].get("next"):
            pages.append(await get(f"{path}?limit=1000&after={quote(after)}"))
        return [item for page in pages for item in page["items"]]

    section = await get(f"/v1/events/{entities.event_id}/seats/A")
    return {
        *seat_items(zip(section["labels"], section["states"], strict=True)),
        *(("bid", str(euros(bid["amount"]))) for bid in await listed(f"/v1/auctions/{entities.auction_id}/bids")),
        *(("entry", entry["key"]) for entry in await listed(f"/v1/spaces/{SPACE}/entries")),
    }
