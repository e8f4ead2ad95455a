"""Lots, bids, limits and the promoter by docs/guides/saleroom.md. What is refused changes nothing and is skipped."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from figures import cents, cents_or_none, euros, moment, ms

HOUR_MS = 3_600_000
# So long before its end the grid looks at a lot.
LOOKS_MS = (1000, 500, 0)
LATE_MS = 500
GOES_ON_MS = 30_000
LATE_ENDS_MAX = 10
DRAWS_MAX = 100
NO_LIMIT = 10**14


@dataclass
class Paddle:
    number: int
    user: str
    limit: int | None
    deposit: str = "not_needed"
    handover: str = "pickup"
    agrees: bool = False
    reputation: int = 50
    exemption: str | None = None
    # Every lot that it ever bid for: its use is counted from these.
    lots: dict[int, Lot] = field(default_factory=dict)

    def used(self, but: Lot | None = None) -> int:
        return sum(lot.binds(self.number) for lot in self.lots.values() if lot is not but)

    def may_bid(self) -> bool:
        return self.deposit in ("not_needed", "in_wallet", "on_card", "charged", "applied")

    def room(self, lot: Lot) -> int:
        return max(0, (NO_LIMIT if self.limit is None else self.limit) - self.used(lot)) if self.may_bid() else 0


@dataclass
class Bid:
    paddle: Paddle
    # Nothing of a maximum.
    amount: int
    # The leader's maximum; of the others, how far they went.
    most: int
    added: int = 0
    # Why the bid may be withdrawn freely: "revival" or "correction".
    freed_by: str | None = None


@dataclass
class Lot:
    number: int
    about: dict[str, Any]
    ends_at: int
    state: str = "open"
    # By paddle, the earliest first.
    bids: dict[int, Bid] = field(default_factory=dict)
    leader: Bid | None = None
    price: int = 0
    why: str | None = None
    taken: int = 0
    late_ends: int = 0

    def __post_init__(self) -> None:
        self.start = cents(self.about["start"])
        self.reserve = cents_or_none(self.about, "reserve")
        self.is_silent = self.about.get("closing") == "silent"

    def is_unfinished(self) -> bool:
        return self.state in ("open", "held_back")

    def binds(self, paddle: int) -> int:
        if paddle not in self.bids or not (self.is_unfinished() or self.state == "sold"):
            return 0
        if self.is_silent and self.is_unfinished():
            return self.bids[paddle].most
        return self.price - self.bids[paddle].added if self.leader is self.bids[paddle] else 0

    def put(self, bid: Bid) -> None:
        self.bids.pop(bid.paddle.number, None)
        self.bids[bid.paddle.number] = bid
        bid.paddle.lots[self.number] = self

    def best(self, but: Bid | None = None) -> Bid | None:
        others = (bid for bid in self.bids.values() if bid is not but)
        return max(others, key=lambda bid: bid.most + bid.added, default=None)

    def reach(self, leader: Bid) -> int:
        return max(self.price, min(leader.most, leader.paddle.room(self)))

    def rank_silent(self) -> None:
        self.leader, self.price, self.why = self.best(), 0, None
        if self.leader:
            self.price, self.why = self.leader.most + self.leader.added, "doubled" if self.leader.added else "bid"

    def promised(self) -> int:
        """What it uses of the promoter's budget."""
        if self.is_unfinished():
            return sum(bid.added for bid in self.bids.values())
        return self.leader.added if self.leader and self.state == "sold" else 0

    def told(self) -> dict[str, Any]:
        return {
            "lot": self.number,
            "state": self.state,
            "price": euros(self.price if self.leader else None),
            "why": self.why,
            "leader": self.leader.paddle.number if self.leader else None,
            "bids": self.taken,
            "ends_at": moment(self.ends_at),
            "reserve_met": None if self.reserve is None else self.price >= self.reserve,
        }


class Room:
    def __init__(self, terms: dict[str, Any], seed: bytes) -> None:
        self.terms, self.seed = terms, seed
        self.now = 0
        self.opened_at: int | None = None
        self.lots: list[Lot] = []
        # The latest that was planned.
        self.last_end = ms(terms["first_end"])
        self.paddles: list[Paddle] = []
        self.budget = 0
        self.draws: list[dict[str, Any]] = []
        self.seen: Counter[str] = Counter()
        # Whether a lot has just ended, or a held lot was to end.
        self.has_closed_lot = False

    def has_ended(self) -> bool:
        return self.opened_at is not None and not any(lot.is_unfinished() for lot in self.lots)

    def add(self, about: dict[str, Any]) -> None:
        if "ends_at" in about:
            end = ms(about["ends_at"])
        elif self.opened_at is None:
            turns = sum("ends_at" not in lot.about for lot in self.lots)
            end = ms(self.terms["first_end"]) + turns * self.terms["pace_s"] * 1000
        else:
            end = self.end_of_an_added_lot()
        self.lots.append(Lot(len(self.lots) + 1, about, end))
        self.last_end = max(self.last_end, end)

    def end_of_an_added_lot(self) -> int:
        pace, extension = int(self.terms["pace_s"]), int(self.terms["extension_s"])
        return max(self.last_end + pace * 1000, self.now + max(pace, extension, 1) * 1000)

    def run(self, lot: Lot, act: str, ends_at: str | None) -> None:
        if act == "withdraw" and (lot.is_unfinished() or (lot.state == "sold" and not self.has_ended())):
            self.seen["lots withdrawn"] += 1
            lot.state, lot.ends_at = "withdrawn", min(lot.ends_at, self.now)
        elif act == "hold_back" and lot.state == "open":
            lot.state = "held_back"
        elif act == "release" and lot.state == "held_back" and (ends_at is None or ms(ends_at) > self.now):
            if ends_at or lot.ends_at <= self.now:
                lot.ends_at = ms(ends_at) if ends_at else self.end_of_an_added_lot()
            lot.state, self.last_end = "open", max(self.last_end, lot.ends_at)

    def edit(self, sent: dict[str, Any]) -> None:
        lot = next(lot for lot in self.lots if lot.about["label"] == sent["label"])
        if "condition" in sent:
            for bid in lot.bids.values():
                bid.freed_by = "correction"
            if lot.bids and lot.is_unfinished():
                self.extend(lot)
        elif lot.is_unfinished() and lot.reserve is not None:
            self.lower_reserve(lot, cents_or_none(sent, "reserve"))

    def lower_reserve(self, lot: Lot, reserve: int | None) -> None:
        was_met, lot.reserve = lot.price >= (lot.reserve or 0), reserve
        if not lot.leader or lot.is_silent or was_met:
            return
        if reserve is not None and lot.price < reserve <= lot.reach(lot.leader):
            lot.price, lot.why = reserve, "reserve"
            self.seen["prices raised to a lowered reserve"] += 1
        if lot.price >= (reserve or 0):
            self.extend(lot)

    def step(self, price: int) -> int:
        if "steps" in self.terms:
            return [cents(row["step"]) for row in self.terms["steps"] if cents(row["from"]) <= price][-1]
        usual = (times * 10**zeros for zeros in range(2, 13) for times in (1, 2, 5))
        return max((step for step in usual if step * 10 <= price), default=100)

    def next_ask(self, lot: Lot, price: int) -> int:
        return price + self.step(price)

    def answer_to(self, lot: Lot, bid: int) -> int:
        return self.next_ask(lot, bid)

    def priced(self, lot: Lot, leader: Bid, reach: int) -> tuple[int, str]:
        beaten = lot.best(leader)
        if beaten is None:
            price, why = lot.start, "start"
        else:
            price = min(reach, self.answer_to(lot, beaten.most))
            why = "earlier" if beaten.most == reach else "above_next"
        if leader.amount >= price and why != "earlier":
            price, why = leader.amount, "bid"
        if lot.reserve is not None and price < lot.reserve <= reach:
            price, why = lot.reserve, "reserve"
        return price, why

    def extend(self, lot: Lot) -> None:
        end = self.now + self.terms["extension_s"] * 1000
        if not lot.is_silent and end > lot.ends_at:
            self.seen["ends moved"] += 1
            lot.ends_at = end

    def bid(self, paddle: Paddle, lot: Lot, amount: int | None, maximum: int | None) -> None:
        if lot.state != "open" or not paddle.may_bid() or lot.about.get("seller") == paddle.user:
            return
        bid = Bid(paddle, amount or 0, amount or maximum or 0)
        if lot.is_silent:
            is_step = self.bid_silently(lot, bid)
        elif lot.leader and lot.leader.paddle is paddle:
            is_step = self.change_maximum(lot, lot.leader, maximum or 0)
        else:
            is_step = self.challenge(lot, bid)
        if is_step:
            self.seen["bids"] += 1
            lot.taken += 1
            self.extend(lot)

    def bid_silently(self, lot: Lot, bid: Bid) -> bool:
        own = lot.bids.get(bid.paddle.number)
        if not (own.most + 1 if own else lot.start) <= bid.amount <= bid.paddle.room(lot):
            return False
        bid.added = own.added if own else 0
        lot.put(bid)
        lot.rank_silent()
        return True

    def change_maximum(self, lot: Lot, leader: Bid, maximum: int) -> bool:
        if maximum < lot.price:
            return False
        self.seen["maximums changed"] += 1
        if maximum > leader.most:
            leader.freed_by = None
        leader.most = maximum
        if lot.reserve is None or not lot.price < lot.reserve <= lot.reach(leader):
            return False
        lot.price, lot.why = lot.reserve, "reserve"
        return True

    def challenge(self, lot: Lot, bid: Bid) -> bool:
        ask, room = self.next_ask(lot, lot.price) if lot.leader else lot.start, bid.paddle.room(lot)
        if bid.most < ask:
            return False
        if room < max(ask, bid.amount):
            self.seen["bids over a limit"] += 1
            return False
        winner, reach = bid, min(bid.most, room)
        if lot.leader:
            leaders_reach = lot.reach(lot.leader)
            self.seen["ties"] += leaders_reach == reach
            if leaders_reach >= reach:
                bid.most, winner, reach = reach, lot.leader, leaders_reach
            else:
                self.seen["leaders stopped by their limit"] += leaders_reach < lot.leader.most
                lot.leader.most = leaders_reach
        lot.put(bid)
        lot.leader = winner
        lot.price, lot.why = self.priced(lot, winner, reach)
        return True

    def withdraw_bid(self, paddle: Paddle, lot: Lot, by_staff: bool) -> None:
        is_in_time = by_staff or lot.is_silent or self.now + HOUR_MS <= lot.ends_at
        is_open = lot.state == "open" or (by_staff and lot.is_unfinished())
        if not is_open or paddle.number not in lot.bids:
            return
        if not is_in_time:
            freed_by = lot.bids[paddle.number].freed_by
            self.seen[f"bids withdrawn freely after a {freed_by}" if freed_by else "bids that bind"] += 1
            if not freed_by:
                return
        self.seen["bids withdrawn"] += 1
        gone = lot.bids.pop(paddle.number)
        if lot.is_silent:
            lot.rank_silent()
        elif lot.leader and lot.leader is not gone:
            price, why = self.priced(lot, lot.leader, lot.reach(lot.leader))
            if price < lot.price:
                lot.price, lot.why = price, why
        else:
            for bid in lot.bids.values():
                bid.most = min(bid.most, bid.paddle.room(lot))
            lot.bids = {number: bid for number, bid in lot.bids.items() if bid.most >= max(bid.amount, lot.start)}
            lot.leader = lot.best()
            lot.price, lot.why = self.priced(lot, lot.leader, lot.leader.most) if lot.leader else (0, None)
            if lot.leader:
                lot.leader.freed_by = "revival"
        self.extend(lot)

    def next_draw(self) -> int | None:
        if self.opened_at is None or "promoter" not in self.terms or len(self.draws) == DRAWS_MAX:
            return None
        return self.opened_at + (len(self.draws) + 1) * int(self.terms["promoter"]["every_s"]) * 1000

    def weight(self, bid: Bid) -> int:
        for rule in self.terms.get("promoter_weights", []):
            low, high = cents_or_none(rule, "bid_from") or 0, cents_or_none(rule, "bid_to") or NO_LIMIT
            if bid.paddle.reputation >= rule.get("reputation_from", 0) and low <= bid.most <= high:
                return int(rule["weight"])
        return 1

    def draw(self) -> None:
        promoter, number = self.terms["promoter"], len(self.draws) + 1
        most = min(cents(promoter["most"]), self.budget - sum(lot.promised() for lot in self.lots))
        lots = (lot for lot in self.lots if lot.is_silent and lot.state == "open")
        bids = ((lot, lot.bids[paddle]) for lot in lots for paddle in sorted(lot.bids))
        among = [(lot, bid) for lot, bid in bids if bid.paddle.agrees and not bid.added and bid.most <= most]
        h = sha256(b"spacegrid promoter" + self.seed + number.to_bytes(4, "big")).digest()
        doubled, weights = None, None
        if among and int.from_bytes(h[:8], "big") % promoter["one_in"] == 0:
            weights = [self.weight(bid) for _, bid in among]
            places = [candidate for candidate, weight in zip(among, weights) for _ in range(weight)]
            self.seen["weighted draws"] += len(places) > len(among)
            lot, bid = places[int.from_bytes(h[8:16], "big") % len(places)]
            bid.added = bid.most
            lot.put(bid)
            lot.rank_silent()
            doubled = [lot.number, bid.paddle.number]
            self.seen["bids doubled"] += 1
        self.draws.append({"draw": number, "bids": len(among), "doubled": doubled, "weights": weights})

    def pass_time(self, now: int) -> None:
        """Ends and draws that are due have their turns, the earliest first."""
        before, self.now = self.now, now
        if self.opened_at is None:
            return
        self.has_closed_lot = any(lot.state == "held_back" and before < lot.ends_at <= now for lot in self.lots)
        due = [lot for lot in self.lots if lot.state == "open" and lot.ends_at - LOOKS_MS[0] <= now]
        for lot in sorted(due, key=lambda lot: lot.ends_at):
            look = min(lot.ends_at - early for early in LOOKS_MS if lot.ends_at - early > before)
            if now - look > LATE_MS and lot.late_ends < LATE_ENDS_MAX:
                self.seen["late ends"] += 1
                lot.ends_at, lot.late_ends = now + GOES_ON_MS, lot.late_ends + 1
            elif lot.ends_at <= now:
                self.draw_until(lot.ends_at - 1)
                lot.state = "sold" if lot.leader and lot.price >= (lot.reserve or 0) else "passed"
                self.seen[f"lots {lot.state}"] += 1
                self.has_closed_lot = True
        self.draw_until(now)

    def draw_until(self, until: int) -> None:
        while (at := self.next_draw()) is not None and at <= until and not self.has_ended():
            self.draw()
