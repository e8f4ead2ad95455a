"""The rules of the sale as a client sees them. Both sides must pass these tests."""

from __future__ import annotations

import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import ClassVar

from ..client import Buyer, Event
from ..side import Side
from ..waiting import wait_until


class SaleTest(unittest.TestCase):
    side: ClassVar[Side]

    def event(self, *rows: int, **terms: object) -> Event:
        return Event(self.side.urls[0], list(rows), **terms)

    def buyer(self, event: Event, user: str | None = None, gateway: int = 0) -> Buyer:
        buyer = Buyer(event, user, self.side.urls[gateway % len(self.side.urls)])
        self.addCleanup(buyer.close)
        return buyer


class Rules(SaleTest):
    def test_a_hold_takes_all_its_seats_or_none(self) -> None:
        event = self.event(3)
        self.buyer(event).hold(seats=["A-1-2"])
        rejected = self.buyer(event).hold(seats=["A-1-1", "A-1-2"])
        self.assertEqual((rejected["code"], rejected["detail"]), ("seat_taken", {"seats": ["A-1-2"]}))
        self.assertEqual(self.buyer(event).hold(seats=["A-1-1"])["code"], "ok")
        event.await_states("hha")

    def test_best_seats_are_adjacent_in_the_first_row_that_fits(self) -> None:
        buyer = self.buyer(self.event(5, 9, max_seats_per_buyer=20))
        buyer.hold(seats=["A-1-3"])
        self.assertEqual(buyer.hold(quantity=3)["seats"], ["A-2-1", "A-2-2", "A-2-3"])
        self.assertEqual(buyer.hold(quantity=7)["code"], "not_enough_seats")
        self.assertEqual(buyer.hold(quantity=2)["seats"], ["A-1-1", "A-1-2"])

    def test_the_limit_counts_held_and_bought_seats(self) -> None:
        buyer = self.buyer(self.event(20, max_seats_per_buyer=4))
        buyer.confirm(buyer.hold(quantity=2))
        held = buyer.hold(quantity=2)
        self.assertEqual(buyer.hold(quantity=1)["detail"], {"limit": 4, "has": 4})
        self.assertEqual(buyer.release(held)["released"], 2)
        self.assertEqual(buyer.hold(quantity=2)["code"], "ok")

    def test_concurrent_requests_at_several_gateways_respect_the_limit(self) -> None:
        event = self.event(*[10] * 8, max_seats_per_buyer=2)
        user = self.buyer(event).user
        tabs = [self.buyer(event, user, gateway) for gateway in range(8)]
        with ThreadPoolExecutor(len(tabs)) as pool:
            codes = sorted(pool.map(lambda tab: tab.hold(quantity=2)["code"], tabs))
        self.assertEqual(codes, ["ok", *["too_many_seats"] * 7])

    def test_a_retry_at_another_gateway_gets_the_first_response(self) -> None:
        event = self.event(10)
        first = self.buyer(event)
        second = self.buyer(event, first.user, gateway=1)
        held = first.hold(quantity=2, key="one")
        self.assertEqual(second.hold(quantity=2, key="one"), held)
        self.assertEqual(second.hold(quantity=3, key="one")["code"], "idempotency_conflict")
        reference = 'O\'Neill "ü" \\ 100%; --'
        bought = first.confirm(held, reference)
        self.assertEqual((len(bought["tickets"]), bought["payment_reference"]), (2, reference))
        self.assertEqual(second.confirm(held, "a second payment"), bought)
        self.assertEqual(second.release(held)["code"], "hold_not_found")

    def test_another_buyer_cannot_end_a_hold(self) -> None:
        event = self.event(2)
        owner, other = self.buyer(event), self.buyer(event)
        held = owner.hold(quantity=1)
        self.assertEqual([other.confirm(held)["code"], other.release(held)["code"]], ["hold_not_found"] * 2)
        self.assertEqual(owner.confirm(held)["code"], "ok")

    def test_an_expired_hold_frees_its_seats_and_cannot_be_bought(self) -> None:
        event = self.event(2, hold_seconds=1, max_seats_per_buyer=2)
        buyer = self.buyer(event)
        held = buyer.hold(quantity=2)
        wait_until("the seats can be held again", lambda: buyer.hold(quantity=2)["code"] == "ok")
        self.assertEqual([buyer.confirm(held)["code"], buyer.release(held)["code"]], ["hold_expired"] * 2)

    def test_a_subscription_starts_with_the_current_seats(self) -> None:
        event = self.event(2, 2)
        buyer = self.buyer(event)
        buyer.confirm(buyer.hold(seats=["A-2-1"]))
        buyer.hold(seats=["A-1-1"])
        event.await_states("hasa")
        section = buyer.call("subscribe")["sections"][0]
        self.assertEqual([section[name] for name in ("states", "available", "held", "sold")], ["hasa", 2, 1, 1])

    def test_bad_requests_are_rejected(self) -> None:
        buyer = self.buyer(self.event(4))
        held = buyer.hold(quantity=1)
        responses = [buyer.hold(quantity=0), buyer.hold(seats=[7]), buyer.hold(seats="A-1-1")]
        responses += [buyer.release({"hold_id": "'"}), buyer.confirm(held, "x" * 129)]
        self.assertEqual({response["code"] for response in responses}, {"bad_request"})
        self.assertEqual(buyer.hold(seats=["B-1-1"])["code"], "not_found")
