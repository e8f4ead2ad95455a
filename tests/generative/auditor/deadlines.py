"""Nothing ends before the time that its user was told, and nobody gets a turn in which they cannot buy."""

from __future__ import annotations

import math

from ..run import Run, after
from ..state import Exchange
from ..world.clocks import seconds_of
from .money import all_orders

MARGIN_S = 2
EXPIRY_MARGIN_S = 1
EARLY = "nothing ends early"
# Any of these may end an order or a hold on purpose.
ENDING_CALLS = "cancel_event edit_hall remove_origin forget_person"


@after("hold_seats")
def note_hold(run: Run, exchange: Exchange) -> None:
    run.books.deadlines["hold", exchange.reply["hold_id"]] = seconds_of(exchange.reply["expires_at"])


@after("check_out")
def note_order(run: Run, exchange: Exchange) -> None:
    if "pay_until" in exchange.reply:
        run.books.deadlines["order", exchange.reply["order_id"]] = seconds_of(exchange.reply["pay_until"])


@after("create_auction")
def note_auction(run: Run, exchange: Exchange) -> None:
    run.books.deadlines["auction", exchange.reply["auction_id"]] = seconds_of(exchange.fields["end_time"])


@after("close_auction")
def note_closed_auction(run: Run, exchange: Exchange) -> None:
    run.books.deadlines.pop(("auction", exchange.fields["id"]), None)


@after(f"{ENDING_CALLS} release_hold confirm_hold leave_seats choose_prices")
def note_ended_orders(run: Run, _: Exchange) -> None:
    run.books.deadlines = {key: at for key, at in run.books.deadlines.items() if key[0] != "order"}


def check_deadlines(run: Run) -> None:
    ended = {("hold", row[0]) for row in run.sql("SELECT hold_id FROM holds WHERE state = 'expired'")}
    if "close_auction" not in run.books.unsure:
        ended |= {("auction", row[0]) for row in run.sql("SELECT auction_id FROM auctions WHERE status = 'ended'")}
    for event in run.memory.things["event"] if not run.books.unsure.intersection(ENDING_CALLS.split()) else ():
        orders = all_orders(run, event.id)
        ended |= {("order", one["order_id"]) for one in orders if one["stage"] == "lapsed" and "replaced_by" not in one}
    for kind, thing_id in ended & run.books.deadlines.keys():
        if (early_s := run.books.deadlines[kind, thing_id] - run.clocks.now()) > MARGIN_S:
            run.fail(f"{EARLY}:{kind}", f"{thing_id} has ended {early_s:.0f} s early", "wrong clock")


@after("space_write space_delete")
def note_entry(run: Run, exchange: Exchange) -> None:
    expires_at = exchange.reply.get("expires_at")
    run.books.entries[exchange.fields["key"]] = (
        exchange.fields.get("value"),
        seconds_of(expires_at) if expires_at else math.inf,
    )


@after("space_read")
def check_entry(run: Run, exchange: Exchange) -> None:
    if {"space_write", "space_delete"} & run.books.unsure or exchange.fields["key"] not in run.books.entries:
        return
    value, expires_at = run.books.entries[exchange.fields["key"]]
    found, now = (exchange.reply["entry"] or {}).get("value"), run.clocks.now()
    is_older_build = bool(run.world.site.older_programs)
    if now < expires_at - EXPIRY_MARGIN_S and found != value:
        run.fail("a read returns the last write", f"{value} was written, and {found} is read", "wrong clock")
    elif now > expires_at + EXPIRY_MARGIN_S and found is not None and not is_older_build:
        text = f"{found} is read {now - expires_at:.0f} s after it has expired"
        run.fail("an expired entry is absent", text, "wrong clock", "kill", "restore")


@after("edit_event cancel_event")
def note_stopped_sale(run: Run, exchange: Exchange) -> None:
    event_id, stopped = exchange.fields["event_id"], run.books.stopped_rooms
    if exchange.call.name == "cancel_event" or exchange.fields.get("sale") == "close":
        stopped.setdefault(event_id, run.call(None, "waiting_room", id=event_id)["admitted"])
    elif "sale" in exchange.fields:
        stopped.pop(event_id, None)


@after("join_queue take_place queue_place")
def check_room(run: Run, exchange: Exchange) -> None:
    event_id = exchange.fields["id"]
    # A room follows its on-sale only once the upgrade is finished.
    if event_id not in run.books.stopped_rooms or "edit_event" in run.books.unsure or "older build" in run.past_faults:
        return
    if (more := run.call(None, "waiting_room", id=event_id)["admitted"] - run.books.stopped_rooms[event_id]) > 0:
        text = f"the room of {event_id} has admitted {more} since the on-sale stopped"
        run.fail("nobody gets a turn in which they cannot buy", text)
