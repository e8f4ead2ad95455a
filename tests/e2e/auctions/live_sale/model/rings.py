"""Live lots and their rings, by docs/guides/live.md. Absentee bids follow the model of timed lots in `bidding`."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field, replace
from typing import Any

from bidding import Bid, Lot, Paddle, Room
from figures import cents, cents_or_none, euros

UNDO_MAX = 20
ANSWER_INCREMENTS_MAX = 5
NEXT_LOTS_SHOWN = 10
ON_THE_BLOCK = ("open", "fair_warning", "paused")
ACTIONS_IN_A_PAUSE = ("resume", "set_ask", "set_increment", "skip")


class Rejected(Exception):
    """A command that changes nothing. `code` is the error code, or the outcome of an online bid."""

    def __init__(self, code: str, case: str) -> None:
        super().__init__(case)
        self.code, self.case = code, case


def require(condition: object, case: str, code: str = "bad_request") -> None:
    if not condition:
        raise Rejected(code, case)


@dataclass
class LiveLot(Lot):
    phase: str = "waiting"
    step: int = 0
    # The clerk's ask for the next bid, and increment for this lot.
    asked: int | None = None
    increment: int | None = None
    # By paddle: the channel of its latest bid.
    channels: dict[int, str] = field(default_factory=dict)

    def has_winner(self) -> bool:
        return self.leader is not None and self.price >= (self.reserve or 0)

    def is_led_by(self, paddle: Paddle | None) -> bool:
        return self.leader is not None and self.leader.paddle is paddle

    def phase_after_correction(self) -> str:
        """An ask, an increment or an undo ends a fair warning, but no pause."""
        return "paused" if self.phase == "paused" else "open"

    def snapshot(self) -> LiveLot:
        bids = {number: replace(bid) for number, bid in self.bids.items()}
        leader = bids[self.leader.paddle.number] if self.leader else None
        return replace(self, bids=bids, leader=leader, channels=dict(self.channels))


@dataclass
class Ring:
    lots: list[LiveLot] = field(default_factory=list)
    latest: LiveLot | None = None
    # After a reopening: the lot at which the ring was.
    interrupted_at: LiveLot | None = None
    # What each undo reverts, and the lot before it.
    undoable: deque[tuple[str, LiveLot]] = field(default_factory=lambda: deque(maxlen=UNDO_MAX))

    def step(self) -> int:
        return self.latest.step if self.latest else 0

    def is_busy(self) -> bool:
        return self.latest is not None and self.latest.phase in ON_THE_BLOCK

    def queue(self) -> list[LiveLot]:
        after = self.latest.number if self.latest else 0
        if self.interrupted_at:
            after = self.interrupted_at.number - 1
        return sorted((lot for lot in self.lots if lot.phase == "waiting"), key=lambda lot: lot.number <= after)


class LiveRoom(Room):
    def __init__(self, terms: dict[str, Any]) -> None:
        super().__init__(terms, b"")
        self.live_lots: list[LiveLot] = []
        self.rings: dict[int, Ring] = {}
        self.steps = 0
        # The shared paddle of unidentified floor bidders.
        self.floor: Paddle | None = None
        self.is_ended = False

    def has_ended(self) -> bool:
        return self.is_ended

    def add(self, about: dict[str, Any]) -> None:
        lot = LiveLot(len(self.lots) + 1, about, 0)
        self.lots.append(lot)
        self.live_lots.append(lot)
        self.rings.setdefault(about["ring"], Ring()).lots.append(lot)

    def add_paddle(self, user: str, limit: int | None) -> Paddle:
        self.paddles.append(Paddle(len(self.paddles) + 1, user, limit))
        return self.paddles[-1]

    def named_paddle(self, number: int) -> Paddle:
        require(number <= len(self.paddles), "unknown paddles", "not_found")
        return self.paddles[number - 1]

    def next_ask(self, lot: Lot, price: int) -> int:
        increment = self.live_lots[lot.number - 1].increment
        if increment:
            return (price if increment % 100 else price // 100 * 100) + increment
        assert "steps" not in self.terms, "the model knows only the default ladder"
        return (price // self.step(price) + 1) * self.step(price)

    def answer_to(self, lot: Lot, bid: int) -> int:
        ask, most = self.next_ask(lot, bid), bid + ANSWER_INCREMENTS_MAX * self.step(bid)
        self.seen["answers capped"] += ask > most
        return min(ask, most)

    def ask(self, lot: LiveLot) -> int:
        return lot.asked or (self.next_ask(lot, lot.price) if lot.leader else lot.start)

    def take_step(self, lot: LiveLot, phase: str) -> None:
        self.steps += 1
        lot.step, lot.phase = self.steps, phase

    def bid_absentee(self, paddle: Paddle, lot: LiveLot, sent: dict[str, Any]) -> None:
        require(lot.phase == "waiting", "absentee bids on opened lots")
        amount, maximum = cents_or_none(sent, "amount"), cents_or_none(sent, "maximum")
        if lot.is_led_by(paddle):
            require(maximum, "absentee bids of the leader", "leading_already")
            require((maximum or 0) >= lot.price, "absentee bids below the ask", "below_ask")
        else:
            require((amount or maximum or 0) >= self.ask(lot), "absentee bids below the ask", "below_ask")
            require(paddle.room(lot) >= (amount or self.ask(lot)), "absentee bids over a limit", "over_limit")
        taken = lot.taken
        self.bid(paddle, lot, amount, maximum)
        if lot.taken > taken:
            lot.channels[paddle.number] = "absentee"
            self.seen["absentee bids"] += 1
            self.seen["absentee bids on skipped lots"] += lot.step > 0
            self.take_step(lot, "waiting")

    def check_bidder(self, paddle: Paddle, lot: LiveLot, amount: int, channel: str) -> None:
        if lot.is_led_by(paddle) and paddle is not self.floor:
            require(not lot.has_winner(), f"{channel} bids of the leader", "leading_already")
        require(amount <= paddle.room(lot), f"{channel} bids over a limit", "over_limit")

    def place(self, paddle: Paddle, lot: LiveLot, amount: int, channel: str) -> None:
        undoable = self.rings[lot.about["ring"]].undoable
        self.seen["bids beyond the reach of undo"] += len(undoable) == UNDO_MAX
        undoable.append(("bids", lot.snapshot()))
        self.seen[f"{channel} bids"] += 1
        leader, bid = lot.leader, Bid(paddle, amount, amount)
        reach = lot.reach(leader) if leader else 0
        lot.put(bid)
        if leader and leader.paddle is not paddle and reach >= amount:
            lot.price = min(reach, self.answer_to(lot, amount))
            lot.why = "earlier" if reach == amount else "above_next"
            self.seen["ties won by a maximum" if reach == amount else "bids answered by a maximum"] += 1
            if lot.reserve is not None and lot.price < lot.reserve <= reach:
                lot.price, lot.why = lot.reserve, "reserve"
        else:
            if leader and leader.paddle is paddle:
                bid.most = max(amount, leader.most)
                self.seen["own bids raised below the reserve"] += paddle is not self.floor
            elif leader:
                self.seen["maximums stopped by a limit"] += leader.most >= amount
                leader.most = reach
            lot.leader, lot.price, lot.why = bid, amount, "bid"
        lot.channels[paddle.number] = channel
        lot.asked, lot.taken = None, lot.taken + 1
        self.seen["fair warnings ended by a bid"] += lot.phase == "fair_warning"
        self.take_step(lot, "open")

    def bid_online(self, paddle: Paddle, lot: LiveLot, offered: int) -> None:
        require(lot.phase in ON_THE_BLOCK, "online bids after the hammer", "not_open")
        require(lot.phase != "paused", "online bids in a pause", "paused")
        ask = self.ask(lot)
        require(offered >= ask, "stale asks", "below_ask")
        self.check_bidder(paddle, lot, ask, "online")
        self.seen["online bids placed below their amount"] += offered > ask
        self.place(paddle, lot, ask, "online")

    def enter_bid(self, lot: LiveLot, sent: dict[str, Any], channel: str) -> None:
        require("paddle" in sent or channel == "floor", "phone bids without a paddle")
        amount = cents_or_none(sent, "amount") or self.ask(lot)
        require(amount > lot.price, "clerks' bids at or below the price")
        if "paddle" in sent:
            paddle = self.named_paddle(sent["paddle"])
        else:
            paddle = self.floor = self.floor or self.add_paddle("", None)
        self.check_bidder(paddle, lot, amount, channel)
        self.place(paddle, lot, amount, channel)

    def sell(self, ring: Ring, lot: LiveLot, sent: dict[str, Any]) -> None:
        require(lot.has_winner() or (lot.leader and "reason" in sent), "hammers without a winning bid")
        before = lot.snapshot()
        if lot.is_led_by(self.floor):
            assert self.floor
            require("paddle" in sent, "hammers without the floor bidder's paddle")
            buyer = self.named_paddle(sent["paddle"])
            require(lot.price <= buyer.room(lot), "hammers over a limit", "over_limit")
            del lot.bids[self.floor.number]
            lot.leader = Bid(buyer, lot.price, lot.price)
            lot.put(lot.leader)
            lot.channels[buyer.number] = "floor"
            self.seen["floor bidders named at the hammer"] += 1
        self.seen["hammers below the reserve"] += not lot.has_winner()
        self.close(ring, lot, before, "sold")

    def close(self, ring: Ring, lot: LiveLot, before: LiveLot, state: str) -> None:
        ring.undoable.append(("hammers", before))
        lot.state = state
        self.take_step(lot, "closed")

    def check_binding(self, lot: LiveLot, restored: LiveLot, case: str) -> None:
        """Rejects a step that would make the leader of `restored` use more than their limit."""
        if restored.leader and restored.price > lot.binds(restored.leader.paddle.number):
            require(restored.price <= restored.leader.paddle.room(lot), case, "over_limit")

    def undo(self, ring: Ring) -> None:
        require(ring.latest and ring.undoable, "undos with nothing to revert")
        assert ring.latest
        lot, (kind, before) = ring.latest, ring.undoable[-1]
        self.check_binding(lot, before, "undos over a limit")
        ring.undoable.pop()
        self.seen[f"{kind} undone"] += 1
        phase = lot.phase_after_correction()
        vars(lot).update(vars(before))
        self.take_step(lot, phase)

    def turn_to(self, ring: Ring, lot: LiveLot) -> None:
        ring.undoable.clear()
        ring.latest, lot.state, lot.asked = lot, "open", None
        self.take_step(lot, "open")

    def named_lot(self, ring: Ring, sent: dict[str, Any]) -> LiveLot:
        lot = self.live_lots[int(sent["lot"]) - 1]
        require(any(lot is other for other in ring.lots), "lots of another ring")
        return lot

    def open(self, ring: Ring, sent: dict[str, Any]) -> None:
        require(not ring.is_busy(), "second lots in a ring")
        require(ring.queue(), "openings without a waiting lot")
        lot = self.named_lot(ring, sent) if "lot" in sent else ring.queue()[0]
        require(lot.phase == "waiting", "openings without a waiting lot")
        self.seen["jumps"] += lot is not ring.queue()[0]
        ring.interrupted_at = None
        self.turn_to(ring, lot)

    def reopen(self, ring: Ring, sent: dict[str, Any]) -> None:
        require(not ring.is_busy(), "second lots in a ring")
        lot = self.named_lot(ring, sent) if "lot" in sent else ring.latest
        require(lot, "reopenings before the first lot", "lot_not_open")
        assert lot
        require(lot.phase == "closed", "reopenings of lots that are not closed")
        self.check_binding(lot, lot, "reopenings over a limit")
        self.seen[f"{lot.state} lots reopened"] += 1
        self.seen["earlier lots reopened"] += lot is not ring.latest
        if lot is not ring.latest:
            ring.interrupted_at = ring.interrupted_at or ring.latest
        self.turn_to(ring, lot)

    def act_on_lot(self, ring: Ring, lot: LiveLot, sent: dict[str, Any]) -> None:
        action = sent["action"]
        require(lot.phase != "paused" or action in ACTIONS_IN_A_PAUSE, "actions in a pause")
        require(lot.phase != "open" or action != "resume", "resumptions without a pause")
        if action in ("floor_bid", "phone_bid"):
            self.enter_bid(lot, sent, action.removesuffix("_bid"))
        elif action == "set_ask":
            require(cents(sent["amount"]) > lot.price, "asks at or below the price")
            ring.undoable.append(("asks", lot.snapshot()))
            lot.asked = cents(sent["amount"])
            self.seen["asks below the start"] += lot.asked < lot.start
            self.take_step(lot, lot.phase_after_correction())
        elif action == "set_increment":
            ring.undoable.append(("increments", lot.snapshot()))
            lot.increment, lot.asked = cents_or_none(sent, "amount"), None if lot.leader else lot.asked
            self.take_step(lot, lot.phase_after_correction())
        elif action == "sell":
            self.sell(ring, lot, sent)
        elif action == "pass":
            require(not lot.has_winner(), "passes with a winning bid")
            self.close(ring, lot, lot.snapshot(), "passed")
        elif action == "skip":
            require(not lot.is_led_by(self.floor), "skips with an unidentified leader")
            ring.undoable.clear()
            lot.asked = None
            self.take_step(lot, "waiting")
        else:
            self.take_step(lot, {"fair_warning": "fair_warning", "pause": "paused", "resume": "open"}[action])

    def act(self, sent: dict[str, Any]) -> None:
        ring, action = self.rings[sent["ring"]], sent["action"]
        require(not self.is_ended, "undos after the invoice")
        require(sent["step"] == ring.step(), "stale steps", "stale_step")
        if action == "end_sale":
            require(not any(lot.is_unfinished() for lot in self.lots), "early ends of the sale")
            self.is_ended = True
        elif action == "open":
            self.open(ring, sent)
        elif action == "reopen":
            self.reopen(ring, sent)
        elif action == "undo":
            self.undo(ring)
        else:
            require(ring.is_busy(), "actions without a current lot")
            assert ring.latest
            self.act_on_lot(ring, ring.latest, sent)
        self.seen[action] += 1

    def lot_row(self, lot: LiveLot) -> dict[str, Any]:
        row = lot.told()
        # A live lot's end follows the clock, which is no input.
        del row["ends_at"]
        channel = lot.channels[lot.leader.paddle.number] if lot.leader else None
        live = {"ring": lot.about["ring"], "phase": lot.phase, "channel": channel}
        return {**row, "step": lot.step, "ask": euros(self.ask(lot) if lot.state == "open" else None), "live": live}

    def ring_row(self, ring: Ring) -> dict[str, Any]:
        queue = [lot.number for lot in ring.queue()]
        now = self.lot_row(ring.latest) if ring.latest else None
        return {"step": ring.step(), "now": now, "next": queue[:NEXT_LOTS_SHOWN], "waiting": len(queue)}
