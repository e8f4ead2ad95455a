"""Buyers and bidders whose client library has the addresses of both sites."""

from __future__ import annotations

import itertools
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from spacegrid import Error
from spacegrid.blocking import Client

from ..world.site import Site, expect
from .business import HOST, create_event, from_now

PAUSE_S = 0.2
TIMEOUT_S = 300


@dataclass(frozen=True)
class Write:
    kind: str
    acknowledged_at: float
    # The list that has the write, its reader's token, and the write's ID.
    path: str
    token: str
    id: str


class Traffic:
    def __init__(self, site: Site, urls: list[str], lineage: str) -> None:
        self._site, self._urls, self._lineage = site, urls, lineage
        self.writes: list[Write] = []
        self.errors: list[str] = []
        self._event_id = create_event(site)
        terms = {"title": "Jug", "item": {"name": "Jug"}, "currency": "EUR", "starting_price": "1.00"}
        times = {"start_time": from_now(-1), "end_time": from_now(3600), "increment": "1.00"}
        self._auction_id = site.call("auctions", site.token(HOST, "host"), **terms, **times)["auction_id"]

    @contextmanager
    def running(self) -> Iterator[None]:
        stop, amounts = threading.Event(), itertools.count(1)
        # These clients learn the lineage by themselves, and stay connected throughout.
        tokens = [self._site.new_user("bidder") for _ in range(2)]
        bidders = [(Client(self._urls, token=token, timeout=TIMEOUT_S), token) for token in tokens]

        def repeat(act: Callable[[], None]) -> None:
            while not stop.wait(PAUSE_S):
                try:
                    act()
                except Error as error:
                    self.errors.append(repr(error))

        with ThreadPoolExecutor() as pool:
            acts = (partial(self._buy, stop), lambda: self._bid(bidders, next(amounts)))
            threads = [pool.submit(repeat, act) for act in acts]
            try:
                self.await_writes()
                yield
            finally:
                stop.set()
                for client, _ in bidders:
                    client.close()
            for thread in threads:
                thread.result()

    def _note(self, kind: str, path: str, token: str, write_id: str) -> None:
        self.writes.append(Write(kind, time.time(), path, token, write_id))

    def _bid(self, bidders: list[tuple[Client, str]], amount: int) -> None:
        client, token = bidders[amount % len(bidders)]
        bid = client.call("place_bid", {"auction_id": self._auction_id, "amount": f"{amount}.00"})
        self._note("bid", "me/bids?limit=1000", token, bid["bid_id"])

    def _buy(self, stop: threading.Event) -> None:
        token, event = self._site.token(str(uuid.uuid4())), {"event_id": self._event_id}
        with Client(self._urls, token=token, timeout=TIMEOUT_S, lineage=self._lineage) as client:
            hold = client.call("hold_seats", event | {"quantity": 1})
            order_id = client.call("check_out", event | {"hold_id": hold["hold_id"]})["order_id"]
            self._note("order", "orders", token, order_id)
            while not stop.wait(PAUSE_S):
                client.call("refresh_order", event | {"order_id": order_id})
                if tickets := client.call("own_tickets")["items"]:
                    self._note("ticket", "me/tickets", token, tickets[0]["ticket_id"])
                    return

    def await_writes(self) -> None:
        """Waits for a bid and a paid ticket."""
        count = len(self.writes)
        self._site.wait("a sale", lambda: {"bid", "ticket"} <= {one.kind for one in self.writes[count:]})

    def longest_pause_s(self, since: float) -> float:
        """Between two paid tickets, or two bids."""
        times = [[one.acknowledged_at for one in self.writes if one.kind == kind] for kind in ("ticket", "bid")]
        pauses = [end - start for own in times for start, end in itertools.pairwise(own) if end > since]
        expect(pauses, "nothing was sold")
        return max(pauses)

    def lost(self, site: Site) -> list[Write]:
        lists = {key: site.request(*key).decode() for key in {(one.path, one.token) for one in self.writes}}
        return [one for one in self.writes if one.id not in lists[one.path, one.token]]
