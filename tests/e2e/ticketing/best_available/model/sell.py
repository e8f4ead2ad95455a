"""Sells halls at a gateway by chance, and compares every answer with the model's.

    python3 sell.py http://127.0.0.1:7700 --sales 10000 [--seed N] [HALL.json ...]

A file has `sections` as `create_event` takes them; without files the halls are random. Each is sold out, then the next
comes. The gateway must trust its callers. It prints what was seen as JSON, or the first difference, and then exits 1.
"""

from __future__ import annotations

import argparse
import json
import sys
import time
import uuid
from collections import Counter
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from http.client import HTTPConnection
from pathlib import Path
from random import Random
from urllib.parse import urlsplit

from choosing import best_available
from hall import Json, Party, Seat, read_hall
from promises import broken_promise, picture, row_of_all
from random_halls import random_hall

# How many of a hundred parties are so large.
SIZES_PERCENT = {1: 6, 2: 42, 3: 20, 4: 20, 5: 4, 6: 4, 8: 2, 12: 2}
# After so many refusals in a row somebody picks seats by label, or what no party fits would never be sold.
REFUSALS_MAX = 2
ANSWER_WAIT_S = 60
ATTEMPTS_MAX = 100
RETRY_PAUSE_S = 0.2


class Difference(Exception):
    """The gateway does not do what it should."""


class Gateway:
    def __init__(self, url: str) -> None:
        self.connection = HTTPConnection(urlsplit(url).netloc, timeout=ANSWER_WAIT_S)

    def ask(self, user: uuid.UUID, method: str, path: str, body: Json | None = None) -> Json:
        """The answer, or the refusal with its `code`."""
        headers = {"x-user-id": str(user), "idempotency-key": str(uuid.uuid4()), "content-type": "application/json"}
        for _ in range(ATTEMPTS_MAX):
            self.connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
            response = self.connection.getresponse()
            answer: Json = json.load(response)
            if response.status not in (429, 503):
                return answer
            time.sleep(RETRY_PAUSE_S)
        raise Difference(f"{path} stays unavailable")


class Sale:
    """One event, at the gateway and in the model."""

    def __init__(self, gateway: Gateway, random: Random, hall: Json, seen: Counter[str]) -> None:
        self.gateway, self.random, self.seen = gateway, random, seen
        self.rows = read_hall(hall["sections"])
        self.seats = {seat.label: seat for row in self.rows for seat in row.seats}
        self.currency = hall.get("currency", "EUR")
        self.holds: list[tuple[uuid.UUID, str, list[Seat]]] = []
        self.refusals = 0
        now = datetime.now(timezone.utc)
        event = {
            "name": "Best available",
            "currency": self.currency,
            "on_sale_at": (now - timedelta(hours=1)).isoformat(),
            "starts_at": (now + timedelta(days=30)).isoformat(),
            "max_seats_per_buyer": 100,
            "hold_seconds": 86_400,
            "sections": hall["sections"],
        }
        created = gateway.ask(uuid.uuid4(), "POST", "/v1/events", event)
        if "event_id" not in created:
            raise Difference(f"the hall is refused: {created}\n{json.dumps(hall['sections'])}")
        self.path = f"/v1/events/{created['event_id']}/holds"

    def is_sold_out(self) -> bool:
        return not any(seat.is_free for seat in self.seats.values())

    def step(self) -> None:
        chance = self.random.random()
        if self.refusals >= REFUSALS_MAX or chance < 0.10:
            self.pick()
        elif self.holds and chance < 0.18:
            self.release()
        elif self.holds and chance < 0.22:
            self.confirm()
        else:
            self.seat(self.random_party())

    def random_party(self) -> Party:
        random = self.random
        quantity = random.choices(list(SIZES_PERCENT), list(SIZES_PERCENT.values()))[0]
        row = random.choice(self.rows)
        return Party(
            quantity,
            section=row.section if random.random() < 0.2 else None,
            price=random.choice(row.seats).price if random.random() < 0.15 else None,
            wheelchairs=min(quantity, random.choice((1, 1, 2))) if random.random() < 0.08 else 0,
            apart=random.random() < 0.25,
        )

    def hold(self, wish: Json) -> tuple[list[Seat] | None, Json]:
        buyer = uuid.uuid4()
        answer = self.gateway.ask(buyer, "POST", self.path, wish)
        if "hold_id" not in answer:
            return None, answer
        seats = [self.seats[label] for label in answer["seats"]]
        if Decimal(answer["total"]["amount"]) != sum(seat.price for seat in seats):
            raise Difference(f"the total is not that of the list: {answer}")
        self.holds.append((buyer, answer["hold_id"], seats))
        return seats, answer

    def seat(self, party: Party) -> None:
        wish = {name: value for name, value in vars(party).items() if value}
        if party.price is not None:
            wish["price"] = {"amount": str(party.price), "currency": self.currency}
        expected = best_available(self.rows, party)
        got, answer = self.hold(wish)
        wrong = broken_promise(self.rows, party, got)
        if set(got or ()) != set(expected or ()) or (got is None and answer["code"] != "not_enough_seats"):
            wrong = f"the model has {[seat.label for seat in expected or ()]}; {wrong or 'no promise is broken'}"
        if wrong:
            concerned = {*(got or ()), *(expected or ())}
            rows = [row for row in self.rows if concerned.intersection(row.seats)]
            drawn = [f"{row.seats[0].label} {row.worth} {picture(row, party, True, got or ())}" for row in rows]
            raise Difference("\n".join([f"{party} is answered {answer}", wrong, *drawn]))
        self.count(party, got)
        self.refusals = 0 if got else self.refusals + 1
        for seat in got or ():
            seat.is_taken = True

    def count(self, party: Party, got: list[Seat] | None) -> None:
        if got is None:
            self.seen["refusals"] += 1
            return
        row = row_of_all(self.rows, party, got)
        cases = {
            "sales": True,
            "couples, threes and fours": 2 <= party.quantity <= 4,
            "apart": row is None,
            "in a row with an aisle": row is not None and any(seat.has_aisle_after for seat in row.seats),
            "standing": row is not None and row.is_standing,
            "tables": row is not None and row.is_table,
            "of a section": party.section is not None,
            "of a price": party.price is not None,
            "wheelchairs": party.wheelchairs > 0,
            "poor view": any(seat.has_poor_view for seat in got),
        }
        self.seen.update(case for case, is_so in cases.items() if is_so)

    def pick(self) -> None:
        row = self.random.choice([row for row in self.rows if any(seat.is_free for seat in row.seats)])
        free = [seat for seat in row.seats if seat.is_free]
        wanted = free if row.is_table else self.random.sample(free, min(len(free), self.random.randint(1, 3)))
        got, answer = self.hold({"seats": [seat.label for seat in wanted]})
        if set(got or ()) != set(wanted):
            raise Difference(f"{[seat.label for seat in wanted]} are free, and the answer is {answer}")
        for seat in wanted:
            seat.is_taken = True
        self.refusals = 0
        self.seen["picked by label"] += 1

    def release(self) -> None:
        buyer, hold_id, seats = self.holds.pop(self.random.randrange(len(self.holds)))
        answer = self.gateway.ask(buyer, "DELETE", f"{self.path}/{hold_id}")
        if answer.get("released") != len(seats):
            raise Difference(f"a hold of {len(seats)} is released with {answer}")
        for seat in seats:
            seat.is_taken = False
        self.seen["releases"] += 1

    def confirm(self) -> None:
        buyer, hold_id, seats = self.holds.pop(self.random.randrange(len(self.holds)))
        answer = self.gateway.ask(buyer, "POST", f"{self.path}/{hold_id}/confirm", {"payment_reference": hold_id})
        tickets = {ticket["seat"]: Decimal(ticket["price"]["amount"]) for ticket in answer.get("tickets", [])}
        if tickets != {seat.label: seat.price for seat in seats}:
            raise Difference(f"{[seat.label for seat in seats]} are confirmed with {answer}")
        self.seen["confirmed"] += 1


def main() -> None:
    parser = argparse.ArgumentParser(description="Compares a gateway's best available with a model's.")
    parser.add_argument("gateway", help="such as http://127.0.0.1:7700")
    parser.add_argument("halls", nargs="*", type=Path, help="files with `sections`, which share the sales evenly")
    parser.add_argument("--sales", type=int, default=300, help="parties that get the best available")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_intermixed_args()
    gateway, random = Gateway(options.gateway), Random(options.seed)
    seen: Counter[str] = Counter()
    files = options.halls or [None]
    for number, file in enumerate(files, 1):
        until = options.sales * number // len(files)
        try:
            while seen["sales"] < until:
                hall = json.loads(file.read_bytes()) if file else {"sections": random_hall(random)}
                sale = Sale(gateway, random, hall, seen)
                if file and sale.is_sold_out():
                    sys.exit(f"{file} has no seat on sale: leave it out")
                while seen["sales"] < until and not sale.is_sold_out():
                    sale.step()
                if sale.is_sold_out():
                    sale.seat(Party(1, apart=True))
                    seen["halls sold out"] += 1
        except Difference as difference:
            sys.exit(f"{file or 'a random hall'}, seed {options.seed}, after {seen['sales']} sales: {difference}")
    print(json.dumps(seen, sort_keys=True))


if __name__ == "__main__":
    main()
