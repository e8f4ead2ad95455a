"""Single auctions."""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal

from ..run import Run, after
from ..state import Exchange, Fields, NotReady
from ..step import Feature, Step, Subject
from .basics import remember

AUCTIONS = Feature("auctions")


def an_auction(*statuses: str) -> Subject:
    def subject(step: Step) -> Fields:
        has_ended = "ended" in statuses
        auction = step.thing("ended auction" if has_ended else "auction")
        view = step.call(None, "auction", id=auction.id)
        if view["status"] in ("ended", "cancelled") and not auction.is_over and not has_ended:
            auction.is_over = True
            step.memory.things["ended auction"].append(replace(auction, is_over=False))
        if statuses and view["status"] not in statuses and step.chance(0.9):
            raise NotReady
        return {"auction": auction, "view": view, "id": auction.id, "auction_id": auction.id, "host": auction.owner}

    return subject


@AUCTIONS.call("create_auction", by="host", weight=3)
def new_auction(step: Step, _: Fields) -> Fields:
    step.limit("auction", 3)
    times = {"start_time": step.time(step.one_of(-1, -1, 200)), "end_time": step.time(step.one_of(600, 3000))}
    times["withdrawal"] = step.one_of("forbidden", "while_open")
    return times | {"item": {"name": step.text()}, "reserve_price": "60.00" if step.chance(0.2) else None}


@after("create_auction")
def remember_auction(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "auction", exchange.reply["auction_id"])


@after("create_item")
def remember_item(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "item", exchange.reply["item_id"])


@AUCTIONS.call("place_bid", by="bidder", subject=an_auction("open"), weight=8)
@AUCTIONS.call("place_bid_again", by="bidder", subject=an_auction("open"))
def a_higher_bid(step: Step, scene: Fields) -> Fields:
    return {"amount": str(Decimal(scene["view"]["minimum_next"]["amount"]) + step.one_of(0, 0, 5, -1))}


@after("place_bid")
def remember_bid(run: Run, exchange: Exchange) -> None:
    remember(run, exchange, "bid", exchange.reply["bid_id"], exchange.scene["auction"])


def a_bid(step: Step) -> Fields:
    bid = step.thing("bid", lambda bid: bid.parent and not bid.parent.is_over)
    assert bid.parent
    return {"id": bid.parent.id, "bid_id": bid.id, "owner": bid.owner}


AUCTIONS.calls("withdraw_bid", "owner", a_bid)
AUCTIONS.calls("start_auction", "host", an_auction("scheduled"))
AUCTIONS.calls("close_auction", "host", an_auction("open"), weight=0.5)
AUCTIONS.calls("cancel_auction", "host", an_auction("open", "scheduled"), weight=0.2)
AUCTIONS.calls("invoice_auction", "host", an_auction("ended"), weight=0.5)
AUCTIONS.calls("create_item", "host", weight=0.3)
AUCTIONS.queries("auction bids auction_page", "nobody", an_auction())
AUCTIONS.queries("bidders", "admin", an_auction())
AUCTIONS.queries("auctions archived_auctions", "nobody")
AUCTIONS.queries("own_bids archived_bids", "bidder")
AUCTIONS.queries("item", "nobody", lambda step: {"id": step.thing("item").id})
