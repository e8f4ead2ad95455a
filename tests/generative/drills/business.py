"""Random business that a restore forgets and the customers repeat, and what they are owed in the end."""

from __future__ import annotations

import time
import uuid
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import Enum, auto
from random import Random
from typing import Any

from ..world.provider import Provider
from ..world.site import Site, expect

HOST = str(uuid.uuid4())
PARTY = {"name": "Hall Ltd", "address": "1 Quay"}
PRICE = 20
TICKETS = 3
BALANCE = 100


def euros(amount: int) -> dict[str, str]:
    return {"amount": f"{amount}.00", "currency": "EUR"}


def from_now(seconds: float) -> str:
    return datetime.fromtimestamp(time.time() + seconds, UTC).isoformat()


def create_event(site: Site, starts_in_s: float = 3600) -> str:
    rows = [{"name": str(row), "seats": 50} for row in range(1, 21)]
    seating = [{"name": "A", "price": f"{PRICE}.00", "rows": rows}]
    terms = {"on_sale_at": from_now(-60), "starts_at": from_now(starts_in_s), "max_seats_per_buyer": TICKETS}
    event = site.call("events", site.token(HOST, "host"), name="Gala", currency="EUR", sections=seating, **terms)
    return str(event["event_id"])


def buy(site: Site, buyer: str, event_id: str, quantity: int = 1) -> tuple[str, list[Any]]:
    """Returns the ID and the tickets of a buyer's first order."""
    hold = site.call(f"events/{event_id}/holds", buyer, quantity=quantity)
    order_id = site.call("orders/check-out", buyer, event_id=event_id, hold_id=hold["hold_id"])["order_id"]

    def is_paid() -> bool:
        site.call("orders/refresh", buyer, event_id=event_id, order_id=order_id)
        return len(site.call("me/tickets", buyer)["items"]) == quantity

    site.wait("a payment", is_paid)
    return order_id, site.call("me/tickets", buyer)["items"]


class Timing(Enum):
    """When a customer turns to the restored grid."""

    REPEATS_BEFORE_RELEASE = auto()
    REPEATS_AFTER_RECONCILIATION = auto()
    # Has done nothing in the lost period, so the restored grid must really pay.
    BEGINS_BEFORE_RELEASE = auto()


@dataclass
class Customer:
    user: str
    timing: Timing
    order_id: str
    payment_id: str
    returned_tickets: list[str]
    withdrawal: int


class Business:
    """An event with paid orders, filled wallets and an auction sale. Create it before the backups."""

    def __init__(self, site: Site, provider: Provider, random: Random, customers_per_timing: int) -> None:
        self.provider, self.random = provider, random
        # When each number that a customer has seen was issued, by whichever grid.
        self.documents: dict[str, str] = {}
        self.event_id, host = create_event(site, 86_400), site.token(HOST, "host")
        site.call("shows/edit", host, event_id=self.event_id, billing={"issuer": PARTY})
        site.call("sales/returns", host, event_id=self.event_id, steps=[{"hours_before": 1, "percent": 100}])
        self.customers = [self._new_customer(site, timing) for timing in list(Timing) * customers_per_timing]
        # These invoices survive, and their credit notes are lost.
        for customer in self.customers[::2]:
            self._request_invoice(site, customer)
        terms = {"title": "Jugs", "currency": "EUR", "first_end": from_now(3600), "issuer": PARTY}
        self.sale_id = site.call("saleroom/create", host, terms=terms)["sale_id"]
        lot = {"label": "1", "title": "Jug", "start": euros(100), "closing": "live", "consignor": "C1"}
        self._office(site, "saleroom/set-lots", lots=[lot])
        self._office(site, "saleroom/publish")

    def _new_customer(self, site: Site, timing: Timing) -> Customer:
        user = str(uuid.uuid4())
        site.call("wallets/top-up", site.token(user), money=euros(BALANCE))
        order_id, tickets = buy(site, site.token(user), self.event_id, TICKETS)
        site.wait("a top-up", lambda: self._balance(site, user) == BALANCE)
        payment_id = self.provider.find(kind="charge", entity=self.event_id)[-1]["payment_id"]
        returned = [ticket["ticket_id"] for ticket in self.random.sample(tickets, self.random.randrange(1, TICKETS))]
        # At most half, so that the balance would cover a second payout.
        return Customer(user, timing, order_id, payment_id, returned, self.random.randint(5, BALANCE // 2))

    def _balance(self, site: Site, user: str) -> float:
        wallets = site.call("wallets", site.token(user))["wallets"]
        return sum(float(wallet["balance"]["available"]["amount"]) for wallet in wallets)

    def _see(self, number: str, issued_at: str) -> None:
        expect(self.documents.setdefault(number, issued_at) == issued_at, f"the number {number} was issued twice")

    def _request_invoice(self, site: Site, customer: Customer) -> None:
        """Each request names another recipient, and so replaces an earlier invoice."""
        to = PARTY | {"name": f"Firm {uuid.uuid4()}"}
        invoice = self._order(site, customer, "orders/invoice", to=to)
        for one in (invoice, *invoice.get("replaced", [])):
            for document in (one, *one["credit_notes"]):
                self._see(document["number"], document["issued_at"])

    def _order(self, site: Site, customer: Customer, path: str, **fields: object) -> Any:
        return site.call(path, site.token(customer.user), event_id=self.event_id, order_id=customer.order_id, **fields)

    def _return_tickets(self, site: Site, customer: Customer) -> None:
        for ticket in customer.returned_tickets:
            self._order(site, customer, "orders/return", tickets=[ticket])

    def _withdraw(self, site: Site, customer: Customer) -> None:
        site.call("wallets/withdraw", site.token(customer.user), money=euros(customer.withdrawal))

    def serve(self, site: Site, *timings: Timing) -> None:
        """These customers return tickets, withdraw money and request invoices, in a random order."""
        customers = [customer for customer in self.customers if customer.timing in timings]
        acts = (self._return_tickets, self._withdraw, self._request_invoice)
        steps = [(act, customer) for act in acts for customer in customers]
        self.random.shuffle(steps)
        for act, customer in steps:
            act(site, customer)
        # The replies show the credit notes of all returns.
        for customer in customers:
            self._request_invoice(site, customer)

    def _office(self, site: Site, path: str, **fields: object) -> Any:
        return site.call(path, site.token(HOST, "host"), sale_id=self.sale_id, **fields)

    def hold_auction(self, site: Site) -> None:
        """Issues an invoice, a seller's statement and a credit note."""

        def read(path: str, query: str = "") -> Any:
            return site.call(f"saleroom/{path}?sale_id={self.sale_id}{query}", site.token(HOST, "host"))

        def clerk(action: str, **fields: object) -> None:
            step = read("rings")["rings"][0]["step"]
            self._office(site, "saleroom/run-ring", ring=1, step=step, action=action, **fields)

        paddle = self._office(site, "saleroom/register-floor-bidder", billing=PARTY)["paddle"]
        clerk("open")
        clerk("floor_bid", amount=euros(100))
        clerk("sell", paddle=paddle)
        clerk("end_sale")
        site.wait("the sale's invoice", lambda: bool(read("invoices")["total"]))
        self._office(site, "invoices/record-payment", number=1, amount=euros(100), method="bank_transfer")
        self._office(site, "saleroom/issue-statements", codes=["C1"])
        site.call("invoices/credit", site.new_user("manager"), sale_id=self.sale_id, number=1)
        invoices = [page["invoice"] for page in read("invoices")["invoices"]]
        for document in (*invoices, read("statement", "&number=1")["statement"]):
            self._see(document["reference"], document["issued_at"])

    def check_paid_once(self, site: Site, *timings: Timing) -> None:
        """Waits until the grid considers these customers paid, and compares that with the provider's books."""
        for customer in self.customers:
            if customer.timing in timings:
                self._check_customer(site, customer)

    def _check_customer(self, site: Site, customer: Customer) -> None:
        token, owed = site.token(customer.user), PRICE * len(customer.returned_tickets)

        def is_settled() -> bool:
            refunds = site.call("orders", token)["orders"][0].get("refunds", [])
            is_sent = all(refund["stage"] == "sent" for refund in refunds)
            is_booked = sum(float(refund["money"]["amount"]) for refund in refunds) == owed
            return is_sent and is_booked and not site.call("wallets", token)["payments"]

        site.wait(f"the refunds and the payout of {customer}", is_settled)
        refunded = self.provider.amounts(kind="refund", payment_id=customer.payment_id)
        expect(sum(refunded) == owed, f"{customer} is owed {owed}, and was refunded {refunded}")
        payouts = self.provider.amounts(kind="payout", entity=customer.user)
        expect(payouts == [customer.withdrawal], f"{customer} got the payouts {payouts}")
        balance = self._balance(site, customer.user)
        expect(balance == BALANCE - customer.withdrawal, f"{customer} has a balance of {balance}")
