"""Computes a live sale's replies, prices, winners and invoices from its commands: python3 live_sale.py INPUTS.jsonl

It was written from docs/guides/live.md, and shares no code with the grid. PYTHONPATH must have ../../whole_sale/model.
A line is a command as ../recorder.rs writes it. The output has the gateway's fields, with null for an absent one.
"""

from __future__ import annotations

import json
import sys
from typing import Any

from figures import cents, cents_or_none, euros
from ledger import Ledger
from office import Office
from rings import LiveRoom, Rejected

# The cases that a sale must have in the test's short and full forms.
CASES = (
    "absentee bids",
    "absentee bids on skipped lots",
    "absentee bids below the ask",
    "online bids",
    "floor bids",
    "phone bids",
    "bids answered by a maximum",
    "answers capped",
    "ties won by a maximum",
    "maximums stopped by a limit",
    "own bids raised below the reserve",
    "online bids placed below their amount",
    "fair warnings ended by a bid",
    "stale asks",
    "stale steps",
    "online bids after the hammer",
    "online bids in a pause",
    "online bids of the leader",
    "online bids over a limit",
    "floor bids over a limit",
    "phone bids over a limit",
    "hammers over a limit",
    "undos over a limit",
    "reopenings over a limit",
    "unknown paddles",
    "set_ask",
    "asks below the start",
    "set_increment",
    "pause",
    "resume",
    "skip",
    "jumps",
    "passes with a winning bid",
    "floor bidders named at the hammer",
    "hammers below the reserve",
    "bids undone",
    "asks undone",
    "increments undone",
    "hammers undone",
    "bids beyond the reach of undo",
    "undos after the invoice",
    "sold lots reopened",
    "passed lots reopened",
    "earlier lots reopened",
    "lots won by absentee bids",
    "lots won by online bids",
    "lots won by floor bids",
    "lots won by phone bids",
    "lots passed below the reserve",
    "lots passed without a bid",
    "invoices to desk paddles",
)


class Sale:
    def __init__(self, creation: dict[str, Any]) -> None:
        self.room = LiveRoom(creation["sent"]["terms"])
        self.office = Office(creation["sent"]["sale_id"], creation["user"], self.room, Ledger())
        self.is_published = False

    def bid(self, call: str, user: str, sent: dict[str, Any]) -> dict[str, Any]:
        room, paddle, result = self.room, self.office.paddle_of(user), "accepted"
        lot = room.live_lots[sent["lot"] - 1]
        assert paddle
        if call == "bid":
            room.bid_absentee(paddle, lot, sent)
        else:
            try:
                room.bid_online(paddle, lot, cents(sent["amount"]))
            except Rejected as lost:
                room.seen[lost.case] += 1
                result = lost.code
        return {"result": result, "now": room.lot_row(lot), "is_leading": lot.is_led_by(paddle)}

    def apply(self, call: str, user: str, sent: dict[str, Any]) -> dict[str, Any]:
        room = self.room
        if call in ("bid", "bid-live"):
            return self.bid(call, user, sent)
        if call == "run-ring":
            room.act(sent)
            self.office.close_if_ended()
            return room.ring_row(room.rings[sent["ring"]])
        if call in ("register", "register-floor-bidder"):
            paddle = room.add_paddle(user if call == "register" else "", cents_or_none(room.terms, "limit"))
            paddle.handover = sent["handover"]
            return {"paddle": paddle.number}
        if call == "set-lots":
            for about in sent["lots"]:
                room.add(about)
                # Adding a lot to a published sale is a step.
                room.steps += self.is_published
        elif call == "publish":
            self.office.publish()
            self.is_published = True
        elif call == "set-limit":
            room.named_paddle(sent["paddle"]).limit = cents(sent["limit"])
        else:
            sys.exit(f"the model does not know {call}: add it, or leave it out of the sale")
        return {}

    def reply(self, command: dict[str, Any]) -> dict[str, Any]:
        try:
            return {"result": "accepted", **self.apply(**command)}
        except Rejected as rejected:
            self.room.seen[rejected.case] += 1
            return {"result": rejected.code}

    def results(self) -> dict[str, Any]:
        room, office, seen = self.room, self.office, self.room.seen
        for lot in room.live_lots:
            if lot.leader and lot.state == "sold":
                seen[f"lots won by {lot.channels[lot.leader.paddle.number]} bids"] += 1
            else:
                seen["lots passed below the reserve" if lot.leader else "lots passed without a bid"] += 1
        invoices = [office.told(invoice) for invoice in office.invoices]
        for invoice in invoices:
            # The grid derives the user ID of a desk's paddle.
            if not invoice["buyer"]:
                del invoice["buyer"]
                seen["invoices to desk paddles"] += 1
        return {
            "lots": [{"now": room.lot_row(lot)} for lot in room.live_lots],
            "paddles": [{"paddle": {"paddle": it.number}, "used": euros(it.used())} for it in room.paddles],
            "invoices": [{"invoice": invoice} for invoice in invoices],
            "seen": +seen,
            "missing": [case for case in CASES if not seen[case]],
        }


def main(path: str) -> None:
    with open(path, encoding="utf-8") as lines:
        creation, *commands = map(json.loads, lines)
    sale = Sale(creation)
    replies = [{"result": "accepted"}, *map(sale.reply, commands)]
    json.dump({"replies": replies, **sale.results()}, sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1])
